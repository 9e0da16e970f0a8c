import { Counters, periodOf, type StoreOptions } from "./counters.js";
import type { Action } from "./types.js";

export type { StoreOptions } from "./counters.js";

type Count = (key: string, done: (error: Error | null, result?: { current: number; ttl: number }) => void, timeWindow: number) => void;

/** What @fastify/rate-limit expects of a store. */
export interface FastifyStore {
  incr: Count;
  read: Count;
  decr: Count;
  child(settings: object): FastifyStore;
}

/** The plugin's settings for all routes, or with `routeInfo` for one. */
interface Settings {
  timeWindow?: unknown;
  continueExceeding?: boolean;
  exponentialBackoff?: boolean;
  routeInfo?: { method?: string | string[]; url?: string };
}

/** Returns a store for @fastify/rate-limit: `app.register(rateLimit, { store: weirStore({ nodes }) })`. */
export function weirStore({ prefix = "fastify-rate-limit-", ...options }: StoreOptions): new (settings: object) => FastifyStore {
  const counters = new Counters(options);
  return class Store {
    readonly #prefix: string;
    readonly incr = this.#count("take");
    readonly read = this.#count("peek");
    readonly decr = this.#count("refund");

    constructor({ timeWindow, routeInfo, ...settings }: Settings) {
      for (const name of ["continueExceeding", "exponentialBackoff"] as const) {
        if (settings[name]) throw new TypeError(`weir: ${name} is not supported, because weir cannot extend a window`);
      }
      if (typeof timeWindow === "number") periodOf(timeWindow);
      this.#prefix = prefix + JSON.stringify(routeInfo ? [routeInfo.method, routeInfo.url] : []);
    }

    child(settings: Settings): FastifyStore {
      return new Store(settings);
    }

    #count(action: Action): Count {
      return (key, done, timeWindow) => void counters.apply(action, this.#prefix + key, timeWindow).then((hits) => done(null, hits), done);
    }
  };
}
