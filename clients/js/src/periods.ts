// Counts in periods that are aligned to the clock. Older clusters have only these, and stores of earlier releases use them.
import { keyOf, maxLimit, maxSpan, type StoreClient, timeLeft } from "./store-client.js";
import type { Action } from "./types.js";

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
