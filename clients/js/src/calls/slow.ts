// A node that answers late, but in time, would cost a worker that serves one request at a time most of its capacity. So calls
// try it last for a while. If most nodes answer late, none is slow: the cause is this process, its network or a flood.
import { overdueAfter } from "./distance.js";
import { type Health, isWithin } from "./health.js";

/** How many milliseconds an answer must be overdue to be late. It is overdue after `overdueAfter` of the quickest round trips. */
const lateMargin = 50;
/** The number of late answers in a row that make a node slow. Calls that were under way together count as one. */
const maxLate = 3;
/** How many milliseconds a late answer counts against its node. */
const lateFor = 5000;

/** A node's late answers since its latest prompt one. */
interface Lateness {
  /** In a row, without an excuse. */
  answers: number;
  latest: number;
  isReported: boolean;
}

/** Compares how soon the nodes answer, with times by `performance.now()`. */
export class Pace {
  readonly #nodes: readonly Health[];
  readonly #late = new Map<Health, Lateness>();
  #quickest = Infinity; // of all answers
  #promptAt = -Infinity; // of the latest answer that was not late

  constructor(nodes: readonly Health[]) {
    this.#nodes = nodes;
  }

  /** Reports whether other nodes should go first. */
  isSlow(node: Health, now: number): boolean {
    const answers = this.#late.get(node)?.answers ?? 0;
    if (answers < maxLate || !this.#isLate(node, now)) return false;
    const healthy = this.#nodes.filter((each) => !each.hasFailed);
    return 2 * healthy.filter((each) => this.#isLate(each, now)).length <= healthy.length;
  }

  /** Notes how long an answer took. Beside a primary that is slow from the start, only those to tests are quick. */
  noteRoundTrip(ms: number): void {
    if (ms >= 0 && ms < this.#quickest) this.#quickest = ms; // fake timers may set the clock back
  }

  /**
   * Notes the answer to a call. Reports whether to warn, because the node is still slow after others have answered promptly in its place.
   *
   * @param isExcused - whether the call is a batch, or this process is busy; it then makes no node slow
   */
  note(node: Health, sent: number, now: number, isExcused: boolean): boolean {
    this.noteRoundTrip(now - sent);
    if (now - sent < overdueAfter * this.#quickest + lateMargin) {
      this.#late.delete(node);
      this.#promptAt = now;
      return false;
    }
    const late = this.#late.get(node) ?? { answers: 0, latest: -Infinity, isReported: false };
    this.#late.set(node, late);
    const wasReplaced = late.answers >= maxLate && sent - late.latest >= lateFor && this.#promptAt > late.latest;
    if (isExcused) late.answers = 0;
    else if (sent < late.latest) return false;
    else late.answers++;
    late.latest = now;
    if (late.isReported || !wasReplaced || !this.isSlow(node, now)) return false;
    late.isReported = true;
    return true;
  }

  #isLate(node: Health, now: number): boolean {
    return isWithin(lateFor, this.#late.get(node)?.latest ?? -Infinity, now);
  }
}
