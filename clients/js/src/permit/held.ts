// The slots of a permit.
import type { ApiRequest, Decision } from "../types.js";
import { type Release, warnOfLoss } from "./slots.js";

/** Slots that are renewed until their release. */
export interface Held {
  /** Resolves once weir has acknowledged the release, or its first try has failed. */
  release: Release;
  /** Resolves after that. */
  released: Promise<void>;
  /** Closes the permit because the visitor will read no more, but keeps the slots. */
  leave(): void;
  /**
   * Stops the renewal after the bound, for work whose end may never show. The slots then expire, and a warning gives the reason.
   * It returns a function that cancels this.
   */
  limitRenewal(reason: string): () => void;
}

/** The part of the client that renews slots. */
export interface Keeper {
  keep(request: ApiRequest, decision: Decision, signal: AbortSignal): Release;
}

/** The permit that has the slots. */
interface Owner {
  /** A release calls this, and waits for it. */
  close(): unknown;
  leave(): void;
}

/** Renews the slots of a decision. `bound` is the option `renewAfterDisconnect`. */
export function hold(client: Keeper, request: ApiRequest, decision: Decision, { close, leave }: Owner, bound = 60_000): Held {
  const renewal = new AbortController();
  const free = client.keep(request, decision, renewal.signal);
  let timer: ReturnType<typeof setTimeout> | undefined;
  let ended = false;
  const { promise: released, resolve: resolveReleased } = Promise.withResolvers<void>();
  const cancel = () => clearTimeout(timer);
  return {
    released,
    leave,
    release() {
      ended = true;
      cancel();
      return Promise.all([close(), free()]).then(() => resolveReleased());
    },
    limitRenewal(reason) {
      cancel();
      const stop = () => {
        renewal.abort();
        warnOfLoss(new Error(reason));
      };
      if (decision.hold && !ended) timer = setTimeout(stop, Math.min(bound, 2 ** 31 - 1));
      timer?.unref?.(); // only Node has it
      return cancel;
    },
  };
}
