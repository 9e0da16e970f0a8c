// A call that is only late would count twice if it went to another node. So before the client gives up, it pings the same
// address. Pings wait in no queue, and their answer says for which part of its time the call should keep waiting. A node that hangs
// does not answer.
import type { Send } from "../transport/connect.js";

/** What the late calls at one address share, with times by `performance.now()`. */
export class Pings {
  readonly #send: Send;
  readonly #all: readonly Pings[];
  #sent = -Infinity; // of the latest
  #answered = -Infinity; // when the latest one with an answer was sent
  #patience = 0; // its answer, from 0 to 1
  #heard = -Infinity; // when the node last showed that it lives

  /** @param all - those of all addresses, which it joins */
  constructor(send: Send, all: Pings[] = []) {
    this.#send = send;
    this.#all = all;
    all.push(this);
  }

  /** Returns the answer to a ping that was sent since then, or 0. */
  patienceSince(time: number): number {
    return this.#answered >= time ? this.#patience : 0;
  }

  /** Notes that the node has answered a call, or that an overloaded one hears it. */
  noteAlive(): void {
    this.#heard = performance.now();
  }

  /**
   * Returns whether the node was alive in the last `ms` milliseconds, but answered no ping. Pings often need a new connection, which
   * takes long if either side is overloaded.
   */
  lag(ms: number): boolean {
    const since = performance.now() - ms;
    return this.#heard > since && this.#answered < since;
  }

  /** Sends a ping that may take `ms` milliseconds, unless one was sent in the last `gap`. It never rejects. */
  async send(ms: number, gap: number): Promise<void> {
    const sent = performance.now();
    if (sent - this.#sent < gap) return;
    this.#sent = sent;
    try {
      const { status, text } = await this.#send("v1/ping", "", ms);
      if (status >= 500 || sent < this.#answered) return;
      this.#answered = sent;
      this.#patience = 0; // any other answer grants nothing
      const { patience } = JSON.parse(text);
      if (typeof patience === "number") this.#patience = Math.min(patience, 1);
      if (this.#patience === 1) for (const heard of this.#all) heard.noteAlive();
    } catch {
      // The late call moves on, and reports the failure.
    }
  }
}

/** One try of a call at one node. */
export class Attempt {
  readonly began: number = performance.now();
  /** How many milliseconds it may take. */
  limit: number;
  readonly #pings: Pings;
  readonly #share: number;
  readonly #left: number;

  /**
   * @param share - the node's part of the call's time
   * @param left - all that is left of it
   */
  constructor(pings: Pings, share: number, left: number) {
    this.limit = share;
    this.#pings = pings;
    this.#share = share;
    this.#left = left;
  }

  /** Whether the node has said that it is overloaded. */
  get isQueued(): boolean {
    return this.limit > this.#share && this.limit >= this.#left;
  }

  /** Returns the limit. When that is near, it pings the node at intervals. */
  readonly extend = (passed: number): number => {
    const notice = this.#share * 0.6;
    if (passed < this.limit - notice || this.limit >= this.#left) return this.limit;
    // An earlier answer may be from before the other nodes noticed a hang.
    const granted = this.#left * this.#pings.patienceSince(this.began + this.#share / 3);
    if (granted > this.limit) {
      this.limit = granted;
      return this.limit;
    }
    if (passed >= this.limit && this.#pings.lag(notice)) this.limit = Math.min(passed + notice / 3, this.#left);
    if (passed < this.limit) void this.#pings.send(this.#left, notice / 3);
    return this.limit;
  };
}
