// A request that waits for a slot keeps its place in the node's queue by asking again. All asks happen inside one call of
// `Client.decide`, so an application that overrides this method sees one request and its final answer.
import { AwayError } from "../errors.js";
import type { ApiRequest, Decision, Refused } from "../types.js";
import { repeated } from "./nodes.js";
import type { Answer } from "./post.js";
import type { Kind, Queue } from "./queue.js";
import type { Releases } from "./releases.js";

/** A request may wait if it has a {@link Waiter} under this key. JSON omits a symbol, and a spread in an override keeps it. */
export const waiterKey = Symbol.for("weir-client.waiter");

/** The caller's side of a request that may wait for a slot. */
export interface Waiter {
  /** When the latest ask began, by `performance.now()`. The request's units were spent no earlier than that. */
  askedAt: number;
  /** Whether a node has told the request to wait. */
  hasWaited: boolean;
  hasLeft(): boolean;
  /** Returns the time by which the request needs its final answer, by `performance.now()`. */
  deadline(): number;
  /** Returns the buckets in which the request may already hold a slot, because it has passed an earlier limit. */
  heldBuckets(): readonly string[];
  /** Calls `wake` when the visitor leaves, and returns a function that ends the watch. */
  watch(wake: () => void): () => void;
}

/** An answer that is not final. */
type Placed = Refused & { place: string; ask_in?: number };

/** A waiter goes on asking for so many milliseconds while no node answers. Otherwise one lost call would let the whole queue in. */
const patience = 3000;

/** The milliseconds between two asks while no node answers. */
const outagePause = 250;

/** A waiter counts as ended if it has not asked for so many milliseconds. Cloudflare Workers end a request without running `finally`. */
const maxSilence = 60_000;

/** The requests of one client that wait for a slot. */
export class Waiters {
  readonly #queue: Queue;
  readonly #releases: Releases;
  /** The waiters in the order of their latest asks. */
  readonly #all = new Set<Waiter>();
  #max: number;

  constructor(queue: Queue, releases: Releases, max: number) {
    const isCount = Number.isInteger(max) && max >= 0;
    if (!isCount) throw new TypeError(`maxWaiting: ${max} is not a whole number, 0 or more`);
    this.#queue = queue;
    this.#releases = releases;
    this.#max = max;
  }

  /** Makes the next ask of each waiter its last try, and lets no further request wait. */
  stop(): void {
    this.#max = 0;
  }

  /** Returns the final answer to a request, which waits for a slot if it has a waiter. Throws an AwayError if no node answers. */
  ask(kind: Kind, request: ApiRequest): Promise<Answer> {
    const waiter = request?.can_wait && (request as { [waiterKey]?: Waiter })[waiterKey];
    if (!waiter || this.#max === 0) return this.#queue.add(kind, request);
    const began = performance.now();
    const first = this.#queue.add({ path: kind.path, action: kind.action, mode: kind.mode, canQueue: true }, request);
    return first.then((answer) => (isPlaced(answer) ? this.#wait(kind, request, waiter, answer, began) : answer));
  }

  async #wait(kind: Kind, request: ApiRequest, waiter: Waiter, first: Placed, began: number): Promise<Answer> {
    const place = new Place(this.#queue, kind, request, first, began);
    waiter.hasWaited = true;
    const held = waiter.heldBuckets();
    const waitsForItself = held.length > 0 && (await place.mayWaitIn(held));
    const deadline = waitsForItself ? -Infinity : waiter.deadline();
    const hasTime = () => this.#max > 0 && performance.now() + place.pause < deadline;
    let wake = () => {};
    const unwatch = hasTime() ? waiter.watch(() => wake()) : undefined;
    try {
      for (let asks = 1; ; asks++) {
        // Only the second ask puts a request into the queue. Until then it does not count in maxWaiting, or else a burst from one
        // caller would shut the others out, although its queue is about to refuse most of it.
        const sleeps = hasTime() && !waiter.hasLeft() && (asks === 1 || this.#enter(waiter));
        if (sleeps) {
          await new Promise<void>((resolve) => {
            const timer = setTimeout(resolve, place.pause);
            wake = () => {
              clearTimeout(timer);
              resolve();
            };
          });
        }
        if (waiter.hasLeft()) return place.refusal;
        waiter.askedAt = performance.now();
        const final = await (sleeps && this.#max > 0 ? place.ask() : place.tryLast());
        if (final) return final;
      }
    } finally {
      this.#all.delete(waiter);
      await place.release(this.#releases);
      unwatch?.();
    }
  }

  /** Counts the waiter as the one that has asked last. It returns false if the waiter is new, and too many wait. */
  #enter(waiter: Waiter): boolean {
    const mayWait = this.#all.delete(waiter) || this.#hasCapacity();
    if (mayWait) this.#all.add(waiter);
    return mayWait;
  }

  #hasCapacity(): boolean {
    const [oldest] = this.#all;
    if (oldest && performance.now() - oldest.askedAt > maxSilence) this.#all.delete(oldest);
    return this.#all.size < this.#max;
  }
}

/** The place of one request in a queue. */
class Place {
  /** The milliseconds until the next ask. */
  pause: number;
  readonly #queue: Queue;
  readonly #kind: Kind;
  /** A copy of the request, because the application may change its objects during the wait. */
  readonly #request: ApiRequest;
  readonly #began: number;
  #latest: Placed;
  /** When the first of the asks began that have failed since the latest answer. */
  #unansweredSince: number | undefined;
  /** Whether a node may still keep the place, or a slot that an unanswered ask has taken for it. */
  #isAtNode = true;
  /** Whether an ask may have taken a slot of which the client has not learnt. */
  #mayHideSlot = false;

  constructor(queue: Queue, kind: Kind, request: ApiRequest, first: Placed, began: number) {
    this.pause = pauseOf(first);
    this.#queue = queue;
    this.#kind = kind;
    this.#request = JSON.parse(JSON.stringify(request));
    this.#began = began;
    this.#latest = first;
  }

  /** The latest refusal, as the final answer. */
  get refusal(): Answer {
    const { place, ask_in, ...refusal } = this.#latest;
    return this.#unansweredSince === undefined ? refusal : { ...refusal, degraded: true };
  }

  /** Asks again, and returns the answer if it is final. Throws an AwayError once an outage has outlasted the waiter's patience. */
  async ask(): Promise<Answer | undefined> {
    const isPatient = this.#unansweredSince === undefined || performance.now() - this.#unansweredSince < patience;
    let answer: Answer;
    try {
      answer = await this.#send({ ...this.#kind, canQueue: true, triesHungNodes: !isPatient }, this.#withPlace());
    } catch (error) {
      if (!(error instanceof AwayError && isPatient)) throw error;
      this.pause = outagePause;
      return undefined;
    }
    if (!isPlaced(answer)) return answer;
    this.pause = pauseOf(answer);
    this.#latest = answer;
    this.#unansweredSince = undefined;
    return undefined;
  }

  /** Reports whether the bucket that is full may be one of these. An answer with a place does not name it, but a peek does. */
  async mayWaitIn(buckets: readonly string[]): Promise<boolean> {
    const peek = { ...this.#request, action: "peek", can_wait: undefined };
    const answer = await this.#queue.add({ ...this.#kind, action: "peek" }, peek).catch(() => undefined);
    const results = (answer as Decision | undefined)?.buckets;
    return results?.some(({ bucket, allowed }) => !allowed && buckets.includes(bucket)) ?? true;
  }

  /** Asks for a final answer. Without an answer the request stays refused, so that a lost call lets no waiter in. */
  tryLast(): Promise<Answer> {
    return this.#send(this.#kind, { ...this.#withPlace(), can_wait: undefined }).catch((error) => {
      if (!(error instanceof AwayError)) throw error;
      return this.refusal;
    });
  }

  /** Releases the place, with any slot that an unanswered ask has taken, unless a node has ended the wait. */
  async release(releases: Releases): Promise<void> {
    if (!this.#isAtNode) return;
    const release = { ...this.#request, action: "release", hold: this.#latest.place, mode: undefined, can_wait: undefined };
    await releases.sendPlace(this.#kind.path, release, this.#mayHideSlot);
  }

  async #send(kind: Kind, request: ApiRequest): Promise<Answer> {
    const askedAt = performance.now();
    const answer = await this.#queue.add(kind, request).catch((error) => {
      this.#unansweredSince ??= askedAt;
      this.#mayHideSlot = true;
      throw error;
    });
    if ("degraded" in answer && answer.degraded) this.#mayHideSlot = true;
    if (endsWait(answer)) this.#isAtNode = false;
    const mayCountTwice = this.#unansweredSince !== undefined && !isPlaced(answer);
    return mayCountTwice ? repeated(answer, kind.path, JSON.stringify(request)) : answer;
  }

  #withPlace(): ApiRequest {
    const waited = Math.round(performance.now() - this.#began) / 1000;
    return { ...this.#request, place: this.#latest.place, waited };
  }
}

function isPlaced(answer: Answer): answer is Placed {
  return Boolean((answer as Placed).place);
}

/** Reports whether the node has given the request a slot, or has removed its place. */
function endsWait(answer: Answer): boolean {
  if ("error" in answer || isPlaced(answer)) return false;
  const hasReachedQueue = !answer.degraded;
  return hasReachedQueue || "hold" in answer;
}

function pauseOf({ ask_in = 0 }: Placed): number {
  return Math.ceil(ask_in * 1000);
}
