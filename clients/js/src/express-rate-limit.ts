import { Counters, periodOf, type StoreOptions } from "./counters.js";

export type { StoreOptions } from "./counters.js";

/** The count of a key, and the end of its window. */
export interface Hits {
  totalHits: number;
  resetTime: Date;
}

/** A store for express-rate-limit: `rateLimit({ store: new WeirStore({ nodes }) })`. Each limiter needs its own. */
export class WeirStore {
  readonly prefix: string;
  readonly #counters: Counters;
  #window = 0;

  constructor({ prefix = "rl:", ...options }: StoreOptions) {
    this.prefix = prefix;
    this.#counters = new Counters(options);
  }

  /** Throws a TypeError if weir cannot count in the window. */
  init({ windowMs }: { windowMs: number }): void {
    this.#window = windowMs;
    periodOf(windowMs);
  }

  increment(key: string): Promise<Hits> {
    return this.#apply("take", key);
  }

  async get(key: string): Promise<Hits | undefined> {
    const hits = await this.#apply("peek", key);
    return hits.totalHits > 0 ? hits : undefined;
  }

  /** Never throws, because it runs after the response, where a rejection might end the process. The hit then stays counted. */
  async decrement(key: string): Promise<void> {
    await this.#apply("refund", key).catch(() => {});
  }

  async resetKey(key: string): Promise<void> {
    await this.#apply("reset", key);
  }

  async #apply(action: "take" | "peek" | "refund" | "reset", key: string): Promise<Hits> {
    const began = Date.now(); // a late resetTime would let the library refund in the next window
    const { current, ttl } = await this.#counters.apply(action, this.prefix + key, this.#window);
    return { totalHits: current, resetTime: new Date(began + ttl) };
  }
}
