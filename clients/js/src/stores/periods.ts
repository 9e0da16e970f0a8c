// Counts in periods that are aligned to the clock. Older clusters have only these, and stores of earlier releases use them.
//
// A new store carries the hits of an aligned window over until that window ends, except with NestJS. To find them,
// JavaScript makes a second call for a key's first hits, for one window after the first process has upgraded. Python
// adds a check to each call during a process's first window and the minute after it. After a rollback to 0.3, counts
// begin anew.
//
// In JavaScript, aligned windows must be whole seconds, and blocks, `continueExceeding` and `exponentialBackoff` do not
// extend them. Each value of a computed `timeWindow` or `ttl` has a count of its own, so upgrade the nodes before you
// use one. In Python, every strategy then counts in fixed windows, and `get` and `clear` need a key from `key_for`.
import type { Action } from "../types.js";
import { keyOf, maxLimit, maxSpan, type StoreClient, timeLeft } from "./store-client.js";

/** The hits of a key, and the milliseconds until they return. */
export interface Count {
  current: number;
  ttl: number;
}

/** Reports whether weir has a period for a window in milliseconds. */
export function hasPeriod(window: number): boolean {
  return window % 1000 === 0 && window > 0 && window <= maxSpan;
}

/** Applies an action to the present period. It throws a TypeError if there is none for the window. */
export async function applyInPeriod(
  client: StoreClient,
  action: Action,
  name: string,
  window: number,
  { cost = 1, limit = maxLimit }: { cost?: number; limit?: number } = {},
): Promise<Count> {
  if (!hasPeriod(window)) throw new TypeError(`weir: cannot count in a window of ${window} ms; use whole seconds, or upgrade all nodes`);
  const result = await client.count(action, { key: await keyOf(name), limit, period: `${window / 1000}s`, cost });
  return { current: result.used ?? 0, ttl: timeLeft(result, window) };
}
