/** How many milliseconds calls skip a node after it failed, while others answer. */
const skipTime = 1000;

/**
 * How many calls in a row may time out at a node. After that it gets one call a second until it answers, so that an outage does not
 * delay every request. Calls that were under way together count as one, so a single stall skips no request.
 */
const maxTimeouts = 3;

/**
 * How many milliseconds the test of a node may be overdue. After that this process has been idle or frozen, and the node may be back,
 * so all calls try it until the next timeout.
 */
const staleTime = skipTime / 2;

/** The failures of one node, with times by `performance.now()`. It needs no timer, because requests test the node. */
export class Health {
  #skipUntil = 0; // 0 if the latest call succeeded
  #timeouts = 0; // in a row
  #timedOut = 0; // when the latest of them was counted

  get hasFailed(): boolean {
    return this.#skipUntil > 0;
  }

  get hasTimedOut(): boolean {
    return this.#timeouts > 0;
  }

  /** Whether only a test may go to the node. */
  get hangs(): boolean {
    return this.#timeouts >= maxTimeouts;
  }

  /** Reports whether the node has failed and should be tested. */
  isDue(now: number): boolean {
    return this.#skipUntil > 0 && this.#skipUntil <= now;
  }

  beginTest(now: number): void {
    if (now - this.#skipUntil > staleTime) this.#timeouts = Math.min(this.#timeouts, maxTimeouts - 1);
    this.#skipUntil = now + skipTime; // other calls keep skipping it
  }

  succeed(): void {
    this.#skipUntil = 0;
    this.#timeouts = 0;
  }

  /** Notes the failure of a try that had `ms` milliseconds. It is a timeout if it took most of them; each transport has its own errors. */
  fail(sent: number, ms: number): void {
    const now = performance.now();
    this.#skipUntil = now + skipTime;
    if (now - sent < ms / 2) {
      this.#timeouts = 0;
    } else if (sent >= this.#timedOut) {
      this.#timeouts++;
      this.#timedOut = now;
    }
  }
}
