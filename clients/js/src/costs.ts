// Costs and limits that JSON would turn into null, which means the default.
import type { ApiAction, Costs } from "./types.js";
import { warnOnce } from "./warn.js";

/** A request or a check. */
interface Priced {
  cost?: number;
  costs?: Costs;
  limits?: Readonly<Record<string, number>>;
}

/** Warns of NaN and Infinity. In a take or peek, it replaces an infinite cost with one that no bucket admits. */
export function withFiniteCosts<T extends Priced>(request: T, action: ApiAction | undefined): T {
  const becomesNull = isNotFinite(request?.cost) || hasNotFinite(request?.costs) || hasNotFinite(request?.limits);
  if (!becomesNull) return request;
  warnOnce("a cost or limit is NaN or infinite; check how you compute it", "finite");
  if (!["take", "peek"].includes(action ?? "take")) return request; // such a charge would lock the caller out
  const costs = request.costs && Object.fromEntries(Object.entries(request.costs).map(([name, units]) => [name, finite(units)]));
  return { ...request, cost: finite(request.cost), costs };
}

function isNotFinite(value: unknown): boolean {
  return typeof value === "number" && !Number.isFinite(value);
}

function hasNotFinite(values: object | undefined): boolean {
  return values != null && Object.values(values).some(isNotFinite);
}

function finite(units: number | undefined): number | undefined {
  return units === Infinity ? Number.MAX_SAFE_INTEGER : units;
}
