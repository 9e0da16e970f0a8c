// The option details may choose what counts, in place of the route or path that the framework has found.
import type { Candidates, Location } from "./choice.js";

/** The fields of `details` that choose what counts. Give only one of `route`, `buckets` and `path`. */
export interface TargetFields {
  /** A route of the policy, which counts in place of the request's own. */
  route?: string | undefined;
  /** Buckets of the policy, which count in place of the request's route. */
  buckets?: readonly string[] | undefined;
  /** A percent-encoded path, by which weir finds the route. */
  path?: string | undefined;
  /** Replaces the request's method. It cannot stand beside `route` or `buckets`. */
  method?: string | undefined;
}

/** Buckets that count without a route, with the params that the router has found. */
export interface BucketList {
  buckets: readonly string[];
  params: Record<string, string>;
}

/** Returns the target that the fields choose. Throws a TypeError if one of them would have no effect. */
export function retarget(found: Candidates | Location, fields: TargetFields, ownMethod: string): Candidates | Location | BucketList {
  const { route, buckets, path, method } = fields;
  const hasName = route != null || buckets != null;
  if (hasName && [route, buckets, path, method].filter((field) => field != null).length > 1) {
    throw new TypeError("details: return only one of route, buckets and path, and no method beside route or buckets");
  }
  const own = Array.isArray(found) ? found[0] : undefined;
  if (route != null) return [{ route, params: own?.params ?? {}, optional: own?.optional ?? false }];
  if (buckets != null) return { buckets, params: own?.params ?? {} };
  if (path != null) return { method: method ?? ownMethod, path };
  return method == null ? found : withMethod(found, method);
}

function withMethod(found: Candidates | Location, method: string): Candidates | Location {
  if (!Array.isArray(found)) return { ...found, method };
  return found.map((candidate) => ({
    ...candidate,
    route: candidate.route.replace(/^\S+(?= )/, () => method),
    location: candidate.location && { ...candidate.location, method },
  })) as Candidates;
}
