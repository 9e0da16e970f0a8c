// The middleware omits values that weir would reject, such as an email that is a number, and still counts the request.
// If a bucket needs a value that the request lacks, the error handler gets a RequestError, which names the bucket only
// in its field problem. Without "*" in the policy an unlisted route is a 500, except for OPTIONS and, with
// matchedRoutes, app.all. If details returns params with an empty value, those requests share one count under the value
// "-", except with limit().
//
// After a request has waited for its turn or a slot, the middleware skips the handler if the client has left. If the
// route's buckets cannot wait together, it warns, and requests are refused instead of waiting.

import { checkUnits } from "../actions.js";
import { aloneOf } from "../calls/alone.js";
import { logUnknownOptions } from "../calls/mistakes.js";
import type { Waiter } from "../calls/waiters.js";
import type { Client } from "../client.js";
import { RequestError } from "../errors.js";
import { accountText, hashUnsafe, idText } from "../ids.js";
import { PermitState } from "../permit/permit.js";
import { takeTurn } from "../permit/turn.js";
import type { ApiCaller, ApiRequest, Costs, Decision, Details, Refused } from "../types.js";
import { warner, warnOnce } from "../warn.js";
import { type Candidates, choose, type Location } from "./choice.js";
import { warnOfProxy } from "./forwarded.js";
import { deadlineOf, visitorOf } from "./grpc.js";
import { type BucketList, retarget, type TargetFields } from "./retarget.js";
import { type Match, wellFormed } from "./routes.js";
import { type Arrival, earlierOf, heldBuckets, SharedPermit } from "./stacked.js";

/** The options of the middleware. `Context` is Hono's context or Express' request, and `Id` the type of accounts and params. */
export interface LimitOptions<Context, Id = string> {
  /**
   * Returns the sender of the request. Without an `ip`, the address of the connection is used. Behind a proxy that is the
   * proxy's address, so set Express' `trust proxy`, or the `ip` here. Do not take the first address of X-Forwarded-For: clients
   * can write anything there, and a new address with each request evades the limits. Only the last addresses, which your own
   * proxies have appended, are reliable.
   */
  caller?: (context: Context) => CallerWith<Id> | Promise<CallerWith<Id>>;
  /** Returns values for buckets with `params.NAME` in their key, beside those of the path. Absent and empty ones are not sent. */
  params?: (context: Context) => Params<Id> | Promise<Params<Id>>;
  /** Returns the units for buckets with `counts: costs.NAME`. Unless they are whole numbers, 0 or more, the request fails. */
  costs?: (context: Context) => Costs | undefined | Promise<Costs | undefined>;
  /**
   * Returns more about the request, such as its `email`, its `cost` or the customer's own `limits`. The middleware omits texts
   * that weir would reject. If `details` throws or returns an invalid cost or limit, the request fails without being counted,
   * so catch the errors of malformed bodies.
   *
   * A `route`, `buckets` or `path` counts in place of the request's own route. The options `caller`, `params` and `costs` add to
   * the fields of the same name.
   */
  details?: (context: Context) => FurtherFields<Id> | Promise<FurtherFields<Id>>;
  /** Revokes a session that the global limit refuses. The middleware waits for it before each such refusal, so it must be safe to repeat. */
  revokeSession?: (context: Context, decision: Decision) => unknown;
  /** Gets a decision with an effect such as `notify:monthly:80`: the request took a bucket to a threshold. The middleware waits for it. */
  onNotice?: (context: Context, decision: Decision) => unknown;
  /**
   * Milliseconds for which slots are renewed after the client has left, if the framework does not show that the handler has
   * ended; 60,000 by default. After that they expire.
   */
  renewAfterDisconnect?: number;
}

/** Logs unknown options, and throws a TypeError for an invalid one. `others` are the names of the framework's own. */
export function checkOptions(options: { renewAfterDisconnect?: number }, ...others: string[]): void {
  logUnknownOptions(options, ["caller", "params", "costs", "details", "revokeSession", "onNotice", "renewAfterDisconnect", ...others]);
  const { renewAfterDisconnect: ms = 0 } = options;
  if (!(ms >= 0)) throw new TypeError(`renewAfterDisconnect: ${ms} is not a number of milliseconds, 0 or more`);
}

/** An object must be bytes, or have a text of its own, as an ObjectId does. */
export type AnyId = string | number | bigint | object;

type CallerWith<Id> = Omit<ApiCaller, "account" | "application"> & { account?: Id; application?: Id };

type FurtherFields<Id> = Details & TargetFields & { caller?: CallerWith<Id> };

type Params<Id = AnyId> = Readonly<Record<string, Id | string | number | bigint | null | undefined>>;

/** The possible routes, or the method and path for which weir finds one. */
export type Target = Candidates | Location;

/** What a framework provides about a request. */
export type RequestInfo = {
  target: Target;
  method: string;
  /** Whether the request goes ahead if the policy lacks its route. */
  optional: boolean;
  /** Browsers send preflight requests without credentials, so they go ahead if they lack a route or a value for a bucket. */
  preflight: boolean;
  /** Returns the client's address. */
  ip: () => string | undefined;
  /** Says how the framework learns the address of a visitor behind a proxy. */
  proxyRemedy: () => string;
  acceptLanguage: string | undefined;
  /** Returns a header by its name in lower case. */
  header: (name: string) => unknown;
  hasLeft: () => boolean;
  /** Reports whether outer middleware, such as a timeout, has answered the request meanwhile. */
  isAnswered: () => boolean;
  /** Calls `wake` when the client leaves, and returns a function that ends the watch. Only a request that waits for a slot needs it. */
  watch: Waiter["watch"];
  arrival: Arrival;
  /** Those of earlier limits. */
  permits: readonly PermitState[];
};

/** Tells what a request may lack. Routers answer OPTIONS without a route. One with a body is no preflight: a handler might do its work. */
export function excuses(method: string, header: (name: string) => unknown): { optional: boolean; preflight: boolean } {
  if (method !== "OPTIONS") return { optional: false, preflight: false };
  const hasBody = header("transfer-encoding") || Number(header("content-length"));
  return { optional: true, preflight: Boolean(header("origin") && header("access-control-request-method")) && !hasBody };
}

const uncounted = { headers: {}, effects: [], degraded: false, buckets: [] };

/** Refuses a request with a malformed or ambiguous path. */
export const badPath: Refused = { ...uncounted, allowed: false, status: 400, body: { code: "BAD_REQUEST", message: "The path is malformed." } };

/** Refuses a request whose client has left while it waited for a slot. Only logs show it. */
const abandoned: Refused = { ...uncounted, allowed: false, status: 499, body: { code: "CANCELLED", message: "The client has left." } };

const warnOfAddress = warner("get a 403");

/**
 * Asks weir about a request. If the decision demands it, revokes the session or sleeps before returning. The caller must end the permit.
 * There is none if the request goes ahead on the permit of an earlier limit.
 */
export async function decide<Context>(
  client: Client,
  options: LimitOptions<Context, AnyId>,
  context: Context,
  info: RequestInfo,
): Promise<PermitState | undefined> {
  const began = performance.now();
  const earlier = earlierOf(info.permits); // now, because a permit that is added later belongs to a concurrent part of a batch
  const { wanted, requestFor } = await describe(options, context, info);
  const target = Array.isArray(wanted) ? await choose(client, wanted, requestFor) : wanted;
  const request = await requestFor("allowed" in target ? { route: "*", params: {} } : target);
  warnOfProxy(client, request.caller, info.header, info.proxyRemedy);
  for (const permit of earlier) {
    if (!permit.share(client, request, info.arrival)) continue;
    if (hasNewNotice(permit)) await notify(options, context, permit);
    return undefined;
  }
  if ("allowed" in target) {
    // No node has answered the peeks. A take would wait for them once more.
    return new SharedPermit(client, request, aloneOf.get(client)?.decide(request.action, request.caller) ?? target, began, info.arrival);
  }
  const optional = info.optional || ("optional" in target && target.optional);
  const waiter: Waiter = {
    askedAt: performance.now(),
    hasWaited: false,
    hasLeft: () => info.hasLeft() || info.isAnswered(),
    deadline: () => deadlineOf(info.header, began),
    heldBuckets: () => heldBuckets(info.permits),
    watch: info.watch,
  };
  const decision = await takeTurn(client, request, waiter).catch((error): Decision => {
    const field = (error instanceof RequestError && error.problem.field) || "";
    if (field === "path") return badPath;
    const lacksValue = /^(params|costs|caller|email)\b/.test(field);
    if (field === "route" ? optional : lacksValue && info.preflight && !request.caller?.account) return { ...uncounted, allowed: true };
    throw lacksValue ? conceal(error) : error;
  });
  const { askedAt } = waiter;
  if (decision.buckets === uncounted.buckets) return new PermitState(client, request, decision, askedAt); // a later limit must ask itself
  for (const permit of earlier) permit.warnIfRepeated(request, decision, info.arrival);
  if (!decision.allowed && decision.reason === "no_identity") {
    warnOfAddress(new Error("they have no usable client address; return an ip from the option caller"));
  }
  if (decision.effects.includes("revoke_session")) await options.revokeSession?.(context, decision);
  const permit = new SharedPermit(client, request, decision, askedAt, info.arrival);
  if (decision.refundable) permit.visitor = visitorOf(info.header, began, info.hasLeft);
  if (hasNewNotice(permit)) await notify(options, context, permit);
  if (waiter.hasWaited && waiter.hasLeft()) {
    await permit.cancel();
    return new PermitState(client, request, abandoned, askedAt);
  }
  await permit.awaitTurn(undefined, options.renewAfterDisconnect);
  return permit;
}

function hasNewNotice({ isNoticed, decision }: SharedPermit): boolean {
  return !isNoticed && decision.effects.some((effect) => effect.startsWith("notify:"));
}

async function notify<Context>(options: LimitOptions<Context, AnyId>, context: Context, permit: SharedPermit): Promise<void> {
  if (!options.onNotice) return;
  permit.isNoticed = true;
  try {
    await options.onNotice(context, permit.decision);
  } catch (error) {
    await permit.cancel();
    throw error;
  }
}

/**
 * Logs an error that names a bucket and its key, and returns one that error handlers may show to the API's client. They can still
 * read its `problem`.
 */
function conceal(error: RequestError): RequestError {
  console.error(`weir: a request was rejected as invalid: ${error.message}`);
  const concealed = new RequestError(error.problem);
  concealed.message = "Internal Server Error";
  concealed.stack = `${concealed.name}: ${concealed.message}`; // Express sends it, except in production
  return Object.defineProperty(concealed, "problem", { enumerable: false });
}

/** Collects what the framework and the options know, and returns the target with a function that makes its request. */
async function describe<Context>(options: LimitOptions<Context, AnyId>, context: Context, info: RequestInfo) {
  const fields = (options.details && (await options.details(context))) ?? {};
  const { route, buckets, path, method, caller: callerOfDetails, email, locale, accept_language, when, params, ...details } = fields;
  const wanted = retarget(info.target, { route, buckets, path, method }, info.method);
  if (options.costs) details.costs = { ...details.costs, ...(await options.costs(context)) };
  if (details.cost !== undefined) checkUnits("cost", details.cost); // omitting it would make the request cheap
  for (const [name, units] of Object.entries(details.costs ?? {})) checkUnits(`costs.${name}`, units);
  let caller = await callerOf(await options.caller?.(context));
  if (callerOfDetails) caller = { ...(await callerOf(callerOfDetails)), ...present(caller) };
  const further = options.params ? await paramTexts(present(await options.params(context))) : undefined;
  if (info.preflight && !caller?.account && !hasCredentials(info)) Object.assign(details, { preflight: true });
  const requestFor = async (target: Match | Location | BucketList): Promise<ApiRequest> => {
    // Spreads cost more CPU time than this literal. JSON omits undefined fields.
    const request = {
      email: text(email),
      locale: text(locale),
      accept_language: text(accept_language) ?? info.acceptLanguage?.slice(0, maxLength), // clients may send more
      when: Array.isArray(when) ? when.filter((condition) => text(condition)).slice(0, maxLength) : undefined,
      params: "params" in target || params || further ? await paramsOf(target, params, further) : {},
    };
    const sender = { caller: Object.assign({}, caller, { ip: caller?.ip || info.ip() }) };
    return Object.assign(request, fieldsOf(target), details, sender) as ApiRequest;
  };
  return { wanted, requestFor };
}

/** Reports whether a request has a header that no browser sends with a preflight, and with which a customer could get work done. */
function hasCredentials({ header }: RequestInfo): boolean {
  return header("authorization") != null || header("cookie") != null;
}

/** Returns the fields by which a request names its target. */
function fieldsOf(target: Match | Location | BucketList): TargetFields {
  if ("route" in target) return { route: target.route };
  return "buckets" in target ? { buckets: target.buckets } : { method: target.method, path: wellFormed(target.path) };
}

/** Returns the params of the path, of the option details and of the option params. Later ones win. */
async function paramsOf(target: Match | Location | BucketList, ofDetails: Params | undefined, further: Params | undefined) {
  const known = "params" in target ? merge(target.params, await paramTexts(ofDetails)) : await paramTexts(present(ofDetails));
  return hashUnsafe(merge(known, further));
}

/** Returns the caller with its IDs as weir accepts them. */
async function callerOf(given: CallerWith<AnyId> | undefined): Promise<ApiCaller | undefined> {
  if (!given) return undefined;
  if (typeof given !== "object") warnOnce(`the option caller has returned a ${typeof given}, which names no account; return { account }`, "caller");
  const caller: Record<string, unknown> = Object.assign({ ip: given.ip }, given);
  for (const name of ["account", "application"]) {
    if (caller[name] != null) caller[name] = await accountText(caller[name]);
  }
  return caller;
}

/** Returns the text of each value, or undefined for one that is no ID. That is no error, because visitors can send arrays. */
async function paramTexts(params: Params | undefined): Promise<Params> {
  const texts: Record<string, string | undefined> = {};
  for (const [name, value] of Object.entries(params ?? {})) {
    texts[name] = await idText(value);
    if (value != null && texts[name] === undefined) {
      const shown = JSON.stringify(name.slice(0, 64)); // visitors may choose names, too
      warnOnce(`the param ${shown} is no ID, so such requests may share the count "-"; return a string, and await a promise`, "params");
    }
  }
  return texts;
}

/** Omits absent and empty values, so that they do not share a bucket. */
function present<Values extends object>(values: Values | undefined): Partial<Values> {
  return Object.fromEntries(Object.entries(values ?? {}).filter(([, value]) => value != null && value !== "")) as Partial<Values>;
}

/** Returns the headers of a refusal. The policy may set its own `Content-Type` and `Cache-Control`. */
export function refusalHeaders({ headers }: Refused): Record<string, string> {
  const names = Object.keys(headers).map((name) => name.toLowerCase());
  const all = { ...headers };
  if (!names.includes("content-type")) all["Content-Type"] = "application/json";
  if (!names.includes("cache-control")) all["Cache-Control"] = "no-store"; // or a cache could send it to other visitors
  return all;
}

/** Returns the body of a refusal: JSON, unless it is a string and the policy has set another `Content-Type`. */
export function refusalBody({ headers, body }: Refused): string {
  const isText = ([name, value]: [string, string]) => /^content-type$/i.test(name) && !/^[^;]*[/+]json\s*(;|$)/i.test(value);
  return typeof body === "string" && Object.entries(headers).some(isText) ? body : JSON.stringify(body);
}

/** Weir accepts so many characters of `Accept-Language`, and so many conditions. E-mail addresses are shorter. */
const maxLength = 1024;

/**
 * Returns the value, trimmed, if it is a string that weir accepts. Details may come from the body of a request, which can
 * contain any type. If the client sent a bad value, weir would reject the request, and it would not be counted.
 */
function text(value: unknown): string | undefined {
  const trimmed = typeof value === "string" && value.isWellFormed() ? value.trim() : "";
  return trimmed.length > 0 && trimmed.length <= maxLength ? trimmed : undefined;
}

/** Merges the parameters of the path and of the details. Buckets need a value, so "-" replaces those that weir would reject. */
function merge(path: Params, details: Params = {}): Record<string, string> {
  const values: Record<string, string> = {};
  for (const [name, value] of [...Object.entries<unknown>(path), ...Object.entries<unknown>(details)]) {
    const usable = ["string", "number", "bigint"].includes(typeof value) ? String(value).toWellFormed() : "";
    values[name] = usable || (values[name] ?? "-");
  }
  return values;
}

/** Matches both X-RateLimit-* and RateLimit-*. A refusal inside a handler drops those of the route. */
export function isLimitHeader(header: string): boolean {
  return /^(x-)?ratelimit/i.test(header);
}
