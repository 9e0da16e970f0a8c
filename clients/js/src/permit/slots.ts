import type { Releases } from "../calls/releases.js";
import { AwayError } from "../errors.js";
import type { CheckAnswer, Decision } from "../types.js";
import { warner } from "../warn.js";

/** Frees slots. It never throws, and waits only for the first try. If that fails, further tries follow in the background. */
export type Release = () => Promise<void>;

/** The answer to a take. */
type Taken = Decision | CheckAnswer;

/** Repeats the request of a take with another action. */
type Send<Answer> = (fields: { action: "renew" | "release"; hold: string }) => Promise<Answer>;

/** Warns that slots expire before their release. */
export const warnOfLoss = warner("lose their slots");

/** Reports the errors that `onAway` has not seen. */
function report(error: Error): undefined {
  if (!(error instanceof AwayError)) warnOfLoss(error);
}

/** Frees the slots of a take, if it has any. */
export async function release({ hold, hold_for = 1 }: Taken, send: Send<unknown>, releases: Releases): Promise<void> {
  if (hold) await releases.ensure(hold, hold_for, () => send({ action: "release", hold })).catch(report);
}

/** Renews the slots of a take until they are released. It renews three times in each hold, so one renewal may fail. */
export function keep(taken: Taken, send: Send<Taken>, releases: Releases, signal?: AbortSignal): Release {
  const { hold, hold_for = 1 } = taken;
  if (!hold) return async () => {};
  let released: Promise<void> | undefined;
  const renew = async () => {
    if (signal?.aborted) return clearInterval(timer);
    const answer = await send({ action: "renew", hold }).catch(report);
    if (released || !answer || answer.allowed || answer.degraded) return;
    clearInterval(timer);
    warnOfLoss(new Error("a renewal came too late; use a longer hold"));
  };
  const timer = setInterval(renew, Math.min((hold_for * 1000) / 3, 2 ** 31 - 1));
  timer.unref?.(); // only Node has it
  return () => {
    clearInterval(timer);
    released ??= release(taken, send, releases);
    return released;
  };
}
