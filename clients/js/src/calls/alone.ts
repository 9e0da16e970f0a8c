// Answers in place of the nodes while none of them does, and reports that afterwards.
import type { AnyCheck, ApiRequest, CheckAnswer, Decision } from "../types.js";
import type { LocalLimiter } from "./fallback.js";

/** By client, for the middleware. */
export const aloneOf = new WeakMap<object, Alone>();

export class Alone {
  readonly #isOpen: boolean;
  readonly #limiter: LocalLimiter | undefined;
  #since: number | undefined; // undefined while nodes answer
  #unreported: { ms: number; allowed: number; refused: number } | undefined;
  #reportedAt = -Infinity;

  constructor(isOpen: boolean, limiter: LocalLimiter | undefined) {
    this.#isOpen = isOpen;
    this.#limiter = limiter;
  }

  /** Decides a request. One without a caller, such as an operation, skips the fallback limit. */
  decide(action: string | undefined, caller?: ApiRequest["caller"]): Decision {
    const wait = isTake(action) ? (this.#limiter?.take(caller) ?? 0) : 0;
    const allowed = this.#isOpen && wait === 0;
    this.#count(action, allowed);
    const rest = { effects: [], degraded: true, buckets: [], away: true as const };
    if (allowed) return { allowed, headers: {}, ...rest };
    if (wait > 0) {
      const body = { code: "RATE_LIMITED", message: "Too many requests. Please try again later.", global: false, retry_after: wait };
      return { allowed, reason: "unreachable", status: 429, headers: { "Retry-After": String(Math.ceil(wait)) }, body, ...rest };
    }
    const body = { code: "SERVICE_UNAVAILABLE", message: "This cannot be done right now. Please try again in a moment." };
    return { allowed, reason: "unreachable", status: 503, headers: { "Retry-After": "1" }, body, ...rest };
  }

  check(action: string | undefined, checks: readonly AnyCheck[]): CheckAnswer {
    const allowed = this.#isOpen;
    const retry_after = allowed ? 0 : 1;
    this.#count(action, allowed);
    const results = checks.map(({ limit }) => ({ allowed, limit, remaining: 0, retry_after, reset_after: 0, never: false }));
    const answer: CheckAnswer = { allowed, degraded: true, checks: results, away: true };
    return allowed ? answer : { ...answer, reason: "unreachable" };
  }

  /** Notes that a node has answered. Outages of less than a second share one line in ten seconds. */
  end(): void {
    const tally = this.#unreported;
    if (!tally) return;
    const now = performance.now();
    tally.ms += now - (this.#since ?? now);
    this.#since = undefined;
    if (tally.ms < 1000 && now - this.#reportedAt < 10_000) return;
    this.#unreported = undefined;
    this.#reportedAt = now;
    const seconds = (tally.ms / 1000).toFixed(1);
    console.warn(
      `weir answers again after ${seconds} s; this process allowed ${tally.allowed} and refused ${tally.refused} requests alone`,
    );
  }

  #count(action: string | undefined, allowed: boolean): void {
    if (!isTake(action)) return;
    this.#since ??= performance.now();
    this.#unreported ??= { ms: 0, allowed: 0, refused: 0 };
    this.#unreported[allowed ? "allowed" : "refused"]++;
  }
}

function isTake(action: string | undefined): boolean {
  return !action || action === "take";
}
