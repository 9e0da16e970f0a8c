import type { ApiAction } from "./types.js";

/**
 * Reports whether at most one node may process the action. A second charge would double a debt, and a second refund would
 * admit more than the limit.
 */
export function mustNotRepeat(action: ApiAction | undefined): boolean {
  return action === "charge" || action === "refund";
}

/** Reports whether the action only changes buckets, so that `whenAway` cannot answer in place of a node. */
export function needsNode(action: ApiAction | undefined): boolean {
  return action === "charge" || action === "refund" || action === "reset" || action === "renew" || action === "release";
}

/** Throws a TypeError unless the value is a number of units. JSON would turn NaN into null, which means the default cost. */
export function checkUnits(name: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) throw new TypeError(`${name}: must be a whole number, 0 or more`);
}
