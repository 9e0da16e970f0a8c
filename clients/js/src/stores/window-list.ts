// Keeps in weir which windows a prefix has, so that a script can find a key's counts without knowing the limiters.
import { keyOf, maxSpan, type StoreClient, spanOf } from "./store-client.js";

/** How many windows a list holds. Each entry is a fixed count whose units are the window's milliseconds. */
const entries = 16;

/** Milliseconds after which a store adds its window again, in case the cluster has lost it. */
const refreshTime = 60_000;

/** The windows of the limiters with one prefix. */
export class WindowList {
  readonly #client: StoreClient;
  readonly #prefix: string;
  #addedAt = -Infinity;

  constructor(client: StoreClient, prefix: string) {
    this.#client = client;
    this.#prefix = prefix;
  }

  /** Adds the window, unless it has lately done so. It never throws, because counting does not need the list. */
  async add(window: number): Promise<void> {
    if (performance.now() - this.#addedAt < refreshTime) return;
    this.#addedAt = performance.now();
    await this.#claim(spanOf(window)).catch(() => {});
  }

  /** Returns the windows in milliseconds. */
  async read(): Promise<number[]> {
    const checks = await Promise.all(Array.from({ length: entries }, (_, i) => this.#entry(i, 1)));
    return (await this.#client.check("peek", checks)).flatMap(({ used }) => used || []);
  }

  /** Finds the window's entry, or takes the first empty one. A take of a whole limit succeeds only there. */
  async #claim(window: number): Promise<void> {
    for (let i = 0; i < entries; i++) {
      const [{ used }] = await this.#client.check("take", [await this.#entry(i, window)]);
      if (used === window) return;
    }
  }

  async #entry(index: number, units: number) {
    return { key: await keyOf(`${this.#prefix}@window${index}`), limit: units, cost: units, fixed: `${maxSpan}ms` };
  }
}
