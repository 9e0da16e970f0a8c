// Notices limiters that share a count although their limits differ. A library's memory store would keep them apart.
// If two such limiters have no prefix, the application does not start. Other pairs get a warning once they hit the same key, because
// limiters with one prefix share nothing if their keys differ.
import { warnOnce } from "../warn.js";
import type { Counter } from "./counters.js";

/** The limiter that has last hit a count, and its limit. */
type Hit = { limiter: object; limit: string };

// Visitors choose keys, so their number and length have bounds.
const maxCounts = 1000;
const maxNameLength = 512;

/** The settings of a limiter without a prefix. */
interface Claim extends Omit<Counter, "name"> {
  limit: unknown;
  /** Limiters with different tokens may count in different namespaces. */
  token: string | undefined;
  /** Limiters whose functions have different source texts may count different keys. */
  keyGenerator?: unknown;
}

const recent = new Map<string, Hit>();

/**
 * The limit of each count that a limiter without a prefix has claimed. The first hit of the process ends the claims, because a later
 * limiter may replace an earlier one, as in tests and hot reloads, and because an error would then fail a request instead of the start.
 */
let claims: Map<string, string> | undefined = new Map();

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

  /** Notes a new limiter without a prefix. It throws a TypeError if an earlier one has another limit for the same counts. */
  claim({ window, joins, limit, token, keyGenerator }: Claim, remedy = this.#remedy): void {
    const isComputed = typeof limit === "function";
    if (!claims || isComputed) return;
    const count = JSON.stringify([this.#identify({ name: this.#prefix, window, joins }), token, String(keyGenerator)]);
    const earlier = claims.get(count);
    const own = describeLimit(limit, window);
    claims.set(count, own); // a hot reload that has changed the limit succeeds at its second try
    if (earlier !== undefined && earlier !== own) {
      throw new TypeError(`weir: two limiters without a prefix would share a count, but allow ${earlier} and ${own}; ${remedy}`);
    }
  }

  /** Warns, once for each prefix, if another limiter of this process has recently hit the counter with another limit. */
  noteHit(counter: Counter, limiter: object, limit: string): void {
    claims = undefined;
    if (counter.name.length > maxNameLength) return;
    const count = this.#identify(counter);
    const last = recent.get(count);
    if (last && last.limiter !== limiter && last.limit !== limit) {
      const fault = `two limiters with the prefix ${JSON.stringify(this.#prefix)} share a count, but allow ${last.limit} and ${limit}`;
      warnOnce(`${fault}; ${this.#remedy}`, this.#prefix, recent);
    }
    if (!last && recent.size >= maxCounts) recent.clear();
    recent.set(count, { limiter, limit });
  }

  #identify({ name, window, joins }: Counter): string {
    return JSON.stringify([this.#cluster, joins ? 0 : window, name]); // a copy, because a trimmed key retains its whole source
  }
}
