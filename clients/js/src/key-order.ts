// Redis runs the commands of a connection in order, so programs often do not await a block or a reset. Weir's calls are concurrent.
import { isolated } from "./queue.js";

/** The operations on one key that have not ended. */
interface Pending {
  readonly all: Set<Promise<unknown>>;
  /** The latest one that runs alone. */
  barrier?: Promise<unknown> | undefined;
}

/** Orders the operations on each key within one process. Only those that replace a count cause any waiting. */
export class KeyOrder {
  readonly #maxWait: number;
  readonly #pending = new Map<string, Pending>();

  /** @param maxWait - milliseconds after which an operation begins anyway, so that no queue grows while weir is slow */
  constructor(maxWait: number) {
    this.#maxWait = maxWait;
  }

  /** Runs an operation beside others, but after those that were started with `alone`. */
  together<T>(key: string, operation: () => Promise<T>): Promise<T> {
    return this.#run(key, operation, false);
  }

  /** Runs an operation after all earlier ones, and before all later ones. */
  alone<T>(key: string, operation: () => Promise<T>): Promise<T> {
    return this.#run(key, operation, true);
  }

  async #run<T>(key: string, operation: () => Promise<T>, isBarrier: boolean): Promise<T> {
    if (isolated) return operation();
    const pending: Pending = this.#pending.get(key) ?? { all: new Set() };
    this.#pending.set(key, pending);
    let earlier = pending.barrier ? [pending.barrier] : [];
    if (isBarrier) earlier = [...pending.all];
    const result = earlier.length > 0 ? this.#waitFor(earlier).then(operation) : operation();
    pending.all.add(result);
    if (isBarrier) pending.barrier = result;
    try {
      return await result;
    } finally {
      pending.all.delete(result);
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
