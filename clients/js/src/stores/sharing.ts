// Notices limiters that share a count although their limits differ. A library's memory store would keep them apart.
// It compares the keys of hits, because limiters with one prefix share nothing if their keys differ.
import { warnOnce } from "../warn.js";
import type { Counter } from "./counters.js";

/** The limiter that has last hit a count, and its limit. */
type Hit = { limiter: object; limit: string };

// Visitors choose keys, so their number and length have bounds.
const maxCounts = 1000;
const maxNameLength = 512;

const recent = new Map<string, Hit>();

/** Describes a library's limit and window, each of which may be a function. */
export function describeLimit(limit: unknown, window: unknown): string {
  return `${describe(limit)} in ${describe(window)} ms`;
}

function describe(setting: unknown): string {
  return typeof setting === "function" ? `the result of ${setting}` : String(setting);
}

/** Watches the hits of a store. */
export class SharingWatch {
  readonly #cluster: string;
  readonly #prefix: string;
  readonly #remedy: string;

  /** `remedy` says how to separate two limiters of this library. */
  constructor(nodes: readonly string[], prefix: string, remedy: string) {
    this.#cluster = [...nodes].sort().join();
    this.#prefix = prefix;
    this.#remedy = remedy;
  }

  /** Warns, once for each prefix, if another limiter of this process has recently hit the counter with another limit. */
  noteHit({ name, window, joins }: Counter, limiter: object, limit: string): void {
    if (name.length > maxNameLength) return;
    const count = JSON.stringify([this.#cluster, joins ? 0 : window, name]); // a copy, because a trimmed key retains its whole source
    const last = recent.get(count);
    if (last && last.limiter !== limiter && last.limit !== limit) {
      const fault = `two limiters with the prefix ${JSON.stringify(this.#prefix)} share a count, but allow ${last.limit} and ${limit}`;
      warnOnce(`${fault}; ${this.#remedy}`, this.#prefix, recent);
    }
    if (!last && recent.size >= maxCounts) recent.clear();
    recent.set(count, { limiter, limit });
  }
}
