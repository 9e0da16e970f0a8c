// Redis runs the commands of a connection in order, so programs often do not await a block, a reset or a refund. Weir's calls are concurrent.
import { isolated } from "../calls/queue.js";

/** The operations on one key that have not ended. */
interface Pending {
  readonly all: Set<Promise<unknown>>;
  /** Those that were started with `ahead`. */
  readonly leading: Set<Promise<unknown>>;
  /** The latest one that runs alone. */
  barrier?: Promise<unknown> | undefined;
}

/** Orders the operations on each key within one process. Only those that replace or lower a count cause any waiting. */
export class KeyOrder {
  readonly #maxWait: number;
  readonly #pending = new Map<string, Pending>();

  /** @param maxWait - milliseconds after which an operation begins anyway, so that no queue grows while weir is slow */
  constructor(maxWait: number) {
    this.#maxWait = maxWait;
  }

  /** Runs an operation beside others, but after those that were started with `alone` or `ahead`. */
  together<T>(key: string, operation: () => Promise<T>): Promise<T> {
    return this.#run(key, operation, "together");
  }

  /** Runs an operation beside earlier ones and its like, but before other later ones. */
  ahead<T>(key: string, operation: () => Promise<T>): Promise<T> {
    return this.#run(key, operation, "ahead");
  }

  /** Runs an operation after all earlier ones, and before all later ones. */
  alone<T>(key: string, operation: () => Promise<T>): Promise<T> {
    return this.#run(key, operation, "alone");
  }

  async #run<T>(key: string, operation: () => Promise<T>, order: "together" | "ahead" | "alone"): Promise<T> {
    if (isolated) return operation();
    const pending: Pending = this.#pending.get(key) ?? { all: new Set(), leading: new Set() };
    this.#pending.set(key, pending);
    let earlier = pending.barrier ? [pending.barrier] : [];
    if (order === "together") earlier = [...earlier, ...pending.leading];
    if (order === "alone") earlier = [...pending.all];
    const result = earlier.length > 0 ? this.#waitFor(earlier).then(operation) : operation();
    pending.all.add(result);
    if (order === "ahead") pending.leading.add(result);
    if (order === "alone") pending.barrier = result;
    try {
      return await result;
    } finally {
      pending.all.delete(result);
      pending.leading.delete(result);
      if (pending.barrier === result) pending.barrier = undefined;
      if (pending.all.size === 0) this.#pending.delete(key);
    }
  }

  #waitFor(operations: Promise<unknown>[]): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.#maxWait);
      Promise.allSettled(operations).then(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }
}
