// Counters in fixed windows, for the stores of other libraries. Those compare the count with their limit themselves.
import { Client, type ClientOptions } from "./client.js";
import { AwayError } from "./errors.js";
import { hashUnsafe } from "./limit.js";
import type { Action } from "./types.js";
import { warner } from "./warn.js";

/** The options of a store. It throws if weir fails; the library's own options say whether requests then go ahead. */
export interface StoreOptions extends Omit<ClientOptions, "whenAway"> {
  /** Begins every key. Limiters with the same prefix and window share their counts. */
  prefix?: string;
}

/** The largest limit of a period. Weir therefore counts every hit, also those that the library refuses. */
const limit = 50_000_000_000;

/** Returns the period for a window in milliseconds, or throws a TypeError if weir has none. */
export function periodOf(ms: number): string {
  if (ms % 1000 === 0 && ms > 0 && ms <= 366 * 86_400_000) return `${ms / 1000}s`;
  throw new TypeError(`weir: cannot count in a window of ${ms} ms; use whole seconds, up to 366 days`);
}

/** Counts hits by key. */
export class Counters {
  readonly #client: Client;
  readonly #warn = warner("are not counted");

  constructor(options: StoreOptions) {
    this.#client = new Client({ ...options, whenAway: "throw" });
  }

  /** Applies an action, and returns the hits in the current window and the milliseconds until it ends. */
  async apply(action: Action, name: string, window: number): Promise<{ current: number; ttl: number }> {
    try {
      const period = periodOf(window);
      const { key = "" } = await hashUnsafe({ key: name.toWellFormed() });
      const { allowed, reason, checks } = await this.#client.check([{ key, limit, period }], { action });
      if (!allowed || !checks[0]) throw new AwayError(`weir could not count: ${reason}`);
      return { current: checks[0].used ?? 0, ttl: Math.round(checks[0].reset_after * 1000) };
    } catch (error) {
      this.#warn(error as Error); // the libraries may swallow it
      throw error;
    }
  }
}
