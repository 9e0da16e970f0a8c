// A request may pass several limits. A later one reuses a permit if it would ask the same, and otherwise warns of a double count.
//
// A batch handler may dispatch its parts with the same request object. So only limits that a router calls share a permit, each
// of them only once, and none that the application has made since that permit was asked for.
import type { Client } from "../client.js";
import { PermitState } from "../permit/permit.js";
import type { ApiRequest, Decision } from "../types.js";
import { warnOnce } from "../warn.js";

/** Where a router has called a limit. */
export interface Place {
  /** Tells the limits on a request's way apart. */
  id: unknown;
  /** The route that Express has entered last. */
  route?: object | undefined;
  /** Whether the limit is one of that route's handlers. */
  isInRoute?: boolean;
}

/** A request's arrival at a limit. */
export interface Arrival {
  /** Express' request or Hono's context. A copy of it inherits its permits. */
  context: object;
  response?: object;
  /** Set if a handler can change it, and dispatch the request again. */
  url?: string;
  /** Undefined if the application's own code has called the limit. */
  place: Place | undefined;
  /** In Express, the limit's number in the order of creation. */
  serial?: number;
  /** The number of the newest limit at that moment. */
  latestSerial?: number;
}

/** How many of a request's latest permits a limit looks at. A batch may have thousands. */
const maxEarlier = 8;

/** Returns the permits that a limit may reuse or warn of. */
export function earlierOf(permits: readonly PermitState[]): SharedPermit[] {
  return permits.slice(-maxEarlier).filter((permit) => permit instanceof SharedPermit);
}

/** Returns the buckets of the earlier limits under which a request holds slots. */
export function heldBuckets(permits: readonly PermitState[]): string[] {
  const holders = permits.filter((permit) => permit.decision.hold && permit.isIntact);
  return holders.flatMap(({ decision }) => decision.buckets.map(({ bucket }) => bucket));
}

/** The permit of a request that the middleware has asked about. */
export class SharedPermit extends PermitState {
  /** Whether an `onNotice` has got the decision. */
  isNoticed = false;
  readonly #client: Client;
  readonly #request: ApiRequest;
  /** A snapshot, because the application may change the objects that its options have returned. */
  readonly #question: string | undefined;
  readonly #arrival: Arrival;
  readonly #placeIds: unknown[];

  constructor(client: Client, request: ApiRequest, decision: Decision, askedAt: number, arrival: Arrival) {
    super(client, request, decision, askedAt);
    this.#client = client;
    this.#request = request;
    this.#question = arrival.place && JSON.stringify(request);
    this.#arrival = arrival;
    this.#placeIds = [arrival.place?.id];
  }

  /** Extends the permit to a later limit, and reports whether it could. */
  share(client: Client, request: ApiRequest, arrival: Arrival): boolean {
    if (client !== this.#client || !this.isIntact) return false;
    if (!continues(this.#arrival, arrival) || this.#placeIds.includes(arrival.place?.id)) return false;
    if (JSON.stringify(request) !== this.#question) return false;
    this.#placeIds.push(arrival.place?.id);
    return true;
  }

  /** Warns if a later limit has counted the same caller in one of this permit's buckets. */
  warnIfRepeated(request: ApiRequest, decision: Decision, arrival: Arrival): void {
    if (!this.isIntact || !hasSameUrl(this.#arrival, arrival) || !hasSameKeys(this.#request, request)) return;
    const bucket = commonBucket(this.decision, decision);
    if (!bucket) return;
    const fault = `a request has passed two limits, and counts twice in the bucket ${JSON.stringify(bucket)}`;
    warnOnce(`${fault}; remove one, or give their routes different buckets`, `twice ${bucket}`, this.#client);
  }
}

/** Reports whether routers have passed one request from the first limit to the later one. */
function continues(first: Arrival, later: Arrival): boolean {
  if (!first.place || !later.place) return false;
  if ((later.serial ?? 0) > (first.latestSerial ?? 0)) return false; // each part of a batch may get a new limit
  if (first.context !== later.context || first.response !== later.response || !hasSameUrl(first, later)) return false;
  if (first.place.isInRoute !== later.place.isInRoute) return Boolean(later.place.isInRoute);
  return first.place.route === later.place.route; // otherwise a handler has run, which may have dispatched the request
}

/** Ignores the slash that a router adds to its bare mount path. */
function hasSameUrl(first: Arrival, later: Arrival): boolean {
  const slash = /\/(?=\?|$)/;
  return first.url?.replace(slash, "") === later.url?.replace(slash, "");
}

/** A param that only one request has makes no difference, because weir may have read it from the other's path. */
function hasSameKeys(first: ApiRequest, later: ApiRequest): boolean {
  const fields = ["account", "credential", "application", "ip"] as const;
  if (first.email !== later.email || fields.some((field) => first.caller?.[field] !== later.caller?.[field])) return false;
  return Object.entries(first.params ?? {}).every(([name, value]) => value === (later.params?.[name] ?? value));
}

/** Returns a bucket of both decisions. Routes with different buckets may have `{global: 0}`, which a decision does not show. */
function commonBucket(first: Decision, later: Decision): string | undefined {
  const common = first.buckets.map(({ bucket }) => bucket).filter((name) => later.buckets.some(({ bucket }) => bucket === name));
  if (first.buckets.length === 1 && later.buckets.length === 1) return common[0];
  return common.find((name) => name !== "global");
}
