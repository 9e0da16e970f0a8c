// Keeps in weir since when limiters have used fixed counts, so that a new process need not look for counts that ended long ago.
import { keyOf, maxLimit, maxSpan, type StoreClient } from "./store-client.js";

/** The first use of each window with one prefix. It is the beginning of a fixed count with the longest span. */
export class FirstUse {
  readonly #client: StoreClient;
  readonly #prefix: string;
  readonly #times = new Map<number, Promise<number>>(); // by window, as values of `performance.now()`

  constructor(client: StoreClient, prefix: string) {
    this.#client = client;
    this.#prefix = prefix;
  }

  /** Returns the milliseconds since any process first asked about this window. It asks weir once, and counts from then if that fails. */
  async age(window: number): Promise<number> {
    const time = this.#times.get(window) ?? this.#ask(window).catch(() => performance.now());
    this.#times.set(window, time);
    return performance.now() - (await time);
  }

  async #ask(window: number): Promise<number> {
    const check = { key: await keyOf(`${this.#prefix}@since${window}`), limit: maxLimit, fixed: `${maxSpan}ms` };
    const [{ reset_after }] = await this.#client.check("take", [check]);
    return performance.now() - (maxSpan - reset_after * 1000);
  }
}
