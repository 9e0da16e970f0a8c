// Lets a handler find the permits that the middleware has got for its request.
import { type PermitState, permitFor } from "../permit/permit.js";
import type { Permit } from "../types.js";

/** A registered symbol, because a program may load this package both as an ES module and as CommonJS. */
const key = Symbol.for("weir.permits");

type Carrier = { [key]?: PermitState[] };

/** Notes that a limit has seen the request, and returns the list to which it adds its permit. */
export function trackPermits(request: object): PermitState[] {
  const carrier: Carrier = request;
  const permits = carrier[key] ?? [];
  carrier[key] = permits;
  return permits;
}

/**
 * Returns the permit of Express' or Node's request, or of Hono's context. It ends with the response. With stacked limits it acts
 * on each, and has the last one's decision. If the request is not counted, it gives nothing back.
 */
export function permitOf(request: object): Permit {
  return permitFor(() => (request as Carrier)[key]);
}
