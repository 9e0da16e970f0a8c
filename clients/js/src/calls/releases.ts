// A lost release would leave its slots occupied, and a shared limit has only a few. So the client repeats a release in the background
// until a holder has answered it. That is safe, because a release frees only the slots of its own take.
//
// One timer sends all releases that are due. No call is under way between these rounds, so the process can end even if its calls use
// the application's own `fetch`.
import { AwayError } from "../errors.js";
import type { Detach } from "../transport/connect.js";
import type { Answer } from "./post.js";
import { isolated, type Queue } from "./queue.js";

/** The milliseconds before the first repetition. Each further pause is twice as long, up to the longest. */
const firstPause = 1000;
const longestPause = 4000;
/** The fewest milliseconds between two rounds. */
const roundGap = 250;

/** Bounds the releases that a client repeats at a time. The slots of further ones expire. */
const maxRepeated = 1000;
/** Places and unanswered takes leave half of that to slots, because an outage brings many at once, and few of them hide a slot. */
const maxForPlace = maxRepeated / 2;
/** The milliseconds for which the release of a place or an unanswered take is repeated. Their buckets' `hold` is unknown. */
const placeHold = 300_000;

/** A release that waits for its next try, with times by `performance.now()`. */
interface Repetition {
  readonly path: string;
  readonly request: unknown;
  readonly expiresAt: number;
  pause: number;
  dueAt: number;
}

/** The releases of one client. */
export class Releases {
  readonly #queue: Queue;
  readonly #detach: Detach;
  /** The `hold_for` of each hold for which {@link Releases.ensure} is running. */
  readonly #ensured = new Map<unknown, number>();
  readonly #repetitions = new Set<Repetition>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** When the next round may begin. It is infinite during a round. */
  #nextRound = -Infinity;

  constructor(queue: Queue, detach: Detach) {
    this.#queue = queue;
    this.#detach = detach;
  }

  /**
   * Makes the first try of a release through a public method of the client. If that reaches {@link Releases.send} and may be lost,
   * repetitions follow. They have the request as it was sent, with the changes of an application that overrides the method.
   */
  async ensure(hold: string, holdFor: number, firstTry: () => Promise<unknown>): Promise<void> {
    this.#ensured.set(hold, holdFor);
    try {
      await firstTry();
    } finally {
      this.#ensured.delete(hold);
    }
  }

  /** Sends a release, and returns the answer to its first try. Throws an AwayError if no node answers. */
  send(path: string, request: { hold?: unknown }): Promise<Answer> {
    const first = this.#queue.add({ path, action: "release" }, request);
    const holdFor = this.#ensured.get(request.hold);
    if (holdFor) void this.#follow(first, path, request, holdFor * 1000, maxRepeated);
    return first;
  }

  /** Releases a place in a queue, and waits for the first try. A mere place lapses by itself, so it needs no repetition. */
  async sendPlace(path: string, request: object, mayHideSlot: boolean): Promise<void> {
    const first = this.#queue.add({ path, action: "release" }, request);
    if (mayHideSlot) void this.#follow(first, path, request, placeHold, maxForPlace);
    await first.catch(() => {});
  }

  /** Releases the takes of a call that got no answer. Their holds are unknown, so the call's ID and their indexes name them. */
  addUnanswered(path: string, bodies: readonly string[], id: string): void {
    for (const [index, body] of bodies.entries()) {
      const request = JSON.parse(body);
      if (!request || (request.action || "take") !== "take" || request.place) continue; // a waiter releases its place itself
      const release = { ...request, action: "release", hold: `${id}/${index}`, mode: undefined, can_wait: undefined };
      this.#add(path, release, placeHold, maxForPlace);
    }
  }

  /** Begins the repetitions if the first try may be lost. */
  async #follow(first: Promise<Answer>, path: string, request: object, ms: number, most: number): Promise<void> {
    if (await mayBeLost(first)) this.#add(path, request, ms, most);
  }

  /** Repeats a release for `ms` milliseconds, unless `most` releases have repetitions. */
  #add(path: string, request: object, ms: number, most: number): void {
    if (isolated) return; // Cloudflare Workers end a request's timers with its response
    if (this.#repetitions.size >= most || ms <= firstPause) return;
    const now = performance.now();
    this.#repetitions.add({ path, request, expiresAt: now + ms, pause: firstPause, dueAt: now + firstPause });
    this.#schedule();
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    const earliest = Math.min(...Array.from(this.#repetitions, ({ dueAt }) => dueAt));
    const at = Math.max(earliest, this.#nextRound);
    if (at === Infinity) return;
    this.#detach(() => {
      this.#timer = setTimeout(() => void this.#round(at), Math.max(at - performance.now(), 0));
      this.#timer.unref?.(); // only Node has it
    });
  }

  /** Tries the releases that are due. The timer was set for `at`, but may fire a little earlier. */
  async #round(at: number): Promise<void> {
    this.#nextRound = Infinity;
    const now = Math.max(performance.now(), at);
    const due = [...this.#repetitions].filter(({ dueAt }) => dueAt <= now);
    await Promise.all(due.map((repetition) => this.#repeat(repetition)));
    this.#nextRound = performance.now() + roundGap;
    this.#schedule();
  }

  async #repeat(repetition: Repetition): Promise<void> {
    const { path, request, expiresAt } = repetition;
    const isLost = await mayBeLost(this.#queue.add({ path, action: "release", isBackground: true }, request));
    repetition.pause = Math.min(2 * repetition.pause, longestPause);
    repetition.dueAt = performance.now() + repetition.pause;
    if (!isLost || repetition.dueAt >= expiresAt) this.#repetitions.delete(repetition);
  }
}

/** Reports whether a release may not have reached the holder. A degraded answer can be another node's. */
function mayBeLost(release: Promise<Answer>): Promise<boolean> {
  return release.then(
    (answer) => "degraded" in answer && answer.degraded === true,
    (error) => error instanceof AwayError,
  );
}
