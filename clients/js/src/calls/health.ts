/** How many milliseconds calls skip a node after it failed, while others answer. */
export const skipTime = 1000;

/** How many milliseconds calls skip a node at most, whatever becomes of its tests. */
const maxSkipTime = 30_000;

/**
 * How many calls in a row may time out at a node. After that takes omit it, even if no other node answers. Calls that were under way
 * together count as one, so a single stall skips no request.
 */
const maxTimeouts = 3;

/** The failures and tests of one node, with times by `performance.now()`. */
export class Health {
  /** When its latest test began. */
  tested = -Infinity;
  /** Whether the log says that it fails its tests. */
  isReported = false;
  #hasPassedTest = false; // and no call has retried it since
  #skipUntil = 0; // 0 if the latest call succeeded
  #timeouts = 0; // in a row
  #timedOut = 0; // when the latest of them was counted

  get hasFailed(): boolean {
    return this.#skipUntil > 0;
  }

  get hasTimedOut(): boolean {
    return this.#timeouts > 0;
  }

  /** Whether a take may go to the node only as its retry. */
  get hangs(): boolean {
    return this.#timeouts >= maxTimeouts;
  }

  /** Whether the node must answer a test before a call retries it. */
  get needsTest(): boolean {
    return this.hasTimedOut && !this.#hasPassedTest;
  }

  passTest(): void {
    this.#hasPassedTest = true;
  }

  /** Reports whether the node has failed, and the time to skip it is over, or fake timers have set the clock back. */
  isDue(now: number): boolean {
    const isSkipped = now < this.#skipUntil && this.#skipUntil <= now + skipTime;
    return this.hasFailed && !isSkipped;
  }

  /** Reports whether a node that is due has waited too long for a test. */
  isOverdue(now: number): boolean {
    return !isWithin(maxSkipTime - skipTime, this.#skipUntil, now);
  }

  get skipUntil(): number {
    return this.#skipUntil;
  }

  /** @param isStale - whether the node may be back, so that all calls should try it until the next timeout */
  beginRetry(now: number, isStale: boolean): void {
    if (isStale) this.#timeouts = Math.min(this.#timeouts, maxTimeouts - 1);
    this.#skipUntil = now + skipTime; // other calls keep skipping it
    this.#hasPassedTest = false;
  }

  succeed(): void {
    this.#skipUntil = 0;
    this.#timeouts = 0;
    this.isReported = false;
  }

  /** Notes the failure of a try that had `ms` milliseconds. It is a timeout if it took most of them; each transport has its own errors. */
  fail(sent: number, ms: number): void {
    const now = performance.now();
    this.#skipUntil = now + skipTime;
    if (!this.hasTimedOut) this.#hasPassedTest = false; // that was before it hung
    if (now - sent < ms / 2) {
      this.#timeouts = 0;
    } else if (sent >= this.#timedOut) {
      this.#timeouts++;
      this.#timedOut = now;
    }
  }
}

/** Reports whether less than `ms` milliseconds have passed since then. After fake timers, the clock may have jumped back. */
export function isWithin(ms: number, since: number, now: number): boolean {
  return since <= now && now < since + ms;
}
