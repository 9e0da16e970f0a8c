import type { Client } from "./client.js";
import type { Candidate } from "./middleware/choice.js";
import type { HonoContext } from "./middleware/hono-context.js";
import { hasHungUp, serveWithRefund } from "./middleware/hono-refund.js";
import { covers, type HonoRoute, isHandler, isRouted, isWildcard, plainPath, possibleHandlers, takesNext, unwrap } from "./middleware/hono-routes.js";
import { serveWithSlots, watchVisitor } from "./middleware/hono-slots.js";
import { type AnyId, checkOptions, decide, excuses, type LimitOptions, isLimitHeader, refusalBody, refusalHeaders, type Target } from "./middleware/limit.js";
import { trackPermits } from "./middleware/permit-of.js";
import { named } from "./middleware/routes.js";
import type { Refused } from "./types.js";

export type { HonoContext } from "./middleware/hono-context.js";
export { holdWhileOpen } from "./middleware/hono-sockets.js";
export type { LimitOptions } from "./middleware/limit.js";
export { permitOf } from "./middleware/permit-of.js";

/** `matchedRoutes` of `hono/route`. */
export type MatchedRoutes = (context: any) => readonly { method: string; path: string }[];

/** A Hono middleware. */
export type HonoMiddleware<Context> = (context: Context, next: () => Promise<void>) => Promise<Response | void>;

/** The options of the middleware for Hono. */
export interface HonoLimitOptions<Context, Id = string> extends LimitOptions<Context, Id> {
  /** A prefix of the API's paths that the policy's routes lack, such as `/api/v1`. */
  basePath?: string;
}

/** The middleware that `limit` has created for single routes. */
const single = new WeakSet<object>();

/** The contexts that `refuse` has answered. They get no headers about the route's limit. */
const refusals = new WeakSet<object>();

const proxyRemedy = () => "return the address that it has appended as ip from the option caller";

/**
 * Returns a function that creates middleware. Its argument selects the routes to limit:
 *
 * - `limit()` limits every request. Weir finds its route in the policy by the path, or uses `"*"`.
 * - `limit("GET /guilds/:guild_id/emojis")` limits one route, named as in the policy.
 * - `limit(matchedRoutes)` limits all routes behind it by Hono's own patterns.
 *
 * Put the middleware after your authentication.
 *
 * Hono does not distinguish handlers from middleware, so several patterns may match one request. `limit(matchedRoutes)` counts
 * the first of them that the policy lists, which can cost a second call to weir.
 *
 * - It ignores a parameter's regular expression, so write `:id{[0-9]+}` as `:id` in the policy.
 * - With `/a/:id?`, the path `/a` counts as the route `/a` if the policy lists that, and otherwise as `/a/:id`.
 * - Parameters are strings. To give `7` and `07` one count, return the number from the option `params`.
 * - To count by the rest of a path, use a parameter such as `/:object{.+}` in place of `/*`.
 * - `/a/*` also serves `/a`. With `limit()`, list both routes in the policy.
 *
 * A second limit that would ask the very same through the same client may reuse the permit. `methodOverride` dispatches a new
 * request, so a limit before it counts both the `POST` and the `DELETE`, without a warning.
 *
 * On Bun, Deno and Cloudflare Workers, a stream can refund after your route's function has returned only if `refund_on` lists the
 * word `handler`.
 */
export function limiter<Context extends HonoContext = HonoContext>(client: Client, options: HonoLimitOptions<Context, AnyId> = {}) {
  checkOptions(options, "basePath");
  return (route?: string | MatchedRoutes): HonoMiddleware<Context> => {
    const find = finder(route, `/${options.basePath ?? ""}/`.replace(/\/+/g, "/").slice(0, -1));
    const middleware: HonoMiddleware<Context> = async (c, next) => {
      const permits = trackPermits(c);
      const match = find(c);
      if (!match) return next(); // a 404, or a preflight request
      const header = (name: string) => c.req.header(name);
      const method = c.req.method ?? "GET";
      const { optional, preflight } = excuses(method, header);
      const acceptLanguage = header("Accept-Language");
      const arrival = { context: c, place: isRouted(c.req, middleware) ? { id: c.req.routeIndex } : undefined };
      const ip = () => socketAddress(c);
      const info = { target: match, method, ip, proxyRemedy, acceptLanguage, header, optional, preflight, arrival, permits };
      const hadResponse = c.finalized;
      const isAnswered = () => !hadResponse && Boolean(c.finalized);
      const visitor = { hasLeft: () => hasHungUp(c), isAnswered, watch: (wake: () => void) => watchVisitor(c, wake) };
      const permit = await decide(client, options, c, Object.assign(info, visitor));
      if (!permit) return next();
      permits.push(permit);
      const { decision } = permit;
      if (!decision.allowed) return responseFor(c, decision);
      const { slots } = permit;
      if (decision.delay && !slots && hasLeft(c)) {
        await permit.cancel();
        return new Response(null, { status: 499 });
      }
      if (decision.refundable) await serveWithRefund(c, next, permit);
      else await (slots ? serveWithSlots(c, next, slots) : next());
      if (permit.refundsDenial(c.res.status)) return;
      if ([...c.res.headers.keys()].some(isLimitHeader)) return;
      for (const [name, value] of Object.entries(decision.headers)) {
        if (refusals.has(c) && isLimitHeader(name)) continue;
        if (!c.res.headers.has(name)) c.header(name, value);
      }
    };
    if (typeof route === "string") single.add(middleware);
    return middleware;
  };
}

/** Returns the response for a refusal. Handlers can use it after `Client.allowance`. */
export function refuse(c: HonoContext, refused: Refused): Response {
  refusals.add(c);
  return responseFor(c, refused);
}

function responseFor(c: HonoContext, refused: Refused): Response {
  c.header("Cache-Control", undefined); // once middleware has read c.res, its headers replace those of a response
  return c.body(refusalBody(refused), refused.status, refusalHeaders(refused));
}

function finder(route: string | MatchedRoutes | undefined, basePath: string): (c: HonoContext) => Target | undefined {
  if (route === undefined) return ({ req }) => ({ method: req.method ?? "GET", path: below(basePath, req.path) });
  if (typeof route !== "string") return (c) => find(c, route(c), basePath);
  const complete = named(route);
  return ({ req }) => [complete({ path: below(basePath, req.path) }, req.param())];
}

/** Finds the routes whose handlers Hono may call. */
function find(c: HonoContext, routes: readonly HonoRoute[], basePath: string): Target | undefined {
  const start = c.req.routeIndex + 1;
  const hasOwnLimit = routes.some((route) => single.has(unwrap(route.handler)));
  // Middleware for the whole application also matches 404s, and that for CORS answers preflights.
  const isMiddleware = (route: HonoRoute) => takesNext(route) && (below(basePath, route.path) === "/*" || c.req.method === "OPTIONS");
  const behind = routes.slice(start).filter((route) => route.method !== "ALL" || !(hasOwnLimit || isMiddleware(route)));
  const [first, ...others] = possibleHandlers(behind).flatMap((route, i, all) => {
    const broad = all.slice(i + 1).some((later) => covers(route, later));
    return candidatesOf(c, route, paramsAt(c, routes.indexOf(route, start)), basePath).map((candidate) => ({ ...candidate, broad }));
  });
  return first && [first, ...others];
}

/** Returns the parameters of the matched route at this index. */
function paramsAt({ req }: HonoContext, index: number): Record<string, string> {
  const here = req.routeIndex;
  req.routeIndex = index;
  const params = req.param();
  req.routeIndex = here;
  return params;
}

/** Returns the names that a policy may have for a route: without its absent parameters, and with "-" for them. */
function candidatesOf({ req }: HonoContext, route: HonoRoute, known: Record<string, string>, basePath: string): Candidate[] {
  const params = { ...known };
  const path = plainPath(below(basePath, route.path));
  const short = path.replace(/\/:(\w+)\?/g, (part, name) => {
    params[name] ??= "-";
    return known[name] ? part : "";
  });
  const anyMethod = route.method === "ALL";
  const method = anyMethod ? (req.method ?? "GET").replace("HEAD", "GET") : route.method;
  // Policies need not list every method of `app.all`, or middleware before a 404.
  const optional = anyMethod || (isWildcard(route) && takesNext(route));
  const requested = below(basePath, req.path).replace(/\/?$/, "/"); // Hono's /a/* also matches /a
  const location = anyMethod && isWildcard(route) && !isHandler(route) ? { method, path: requested } : undefined;
  return [...new Set([short || "/", path])].map((name) => ({ route: `${method} ${name.replaceAll("?", "")}`, params, optional, location }));
}

/** Returns the path without the base path. */
function below(basePath: string, path = "/"): string {
  return `${path}/`.startsWith(`${basePath}/`) ? path.slice(basePath.length) || "/" : path;
}

/** Reports whether the client has closed its connection. */
function hasLeft(c: HonoContext): boolean {
  return Boolean((c.env?.server ?? c.env)?.incoming?.socket?.destroyed ?? c.req.raw?.signal.aborted);
}

/** Returns the address of the connection if @hono/node-server provides it. */
function socketAddress(c: HonoContext): string | undefined {
  return (c.env?.server ?? c.env)?.incoming?.socket?.remoteAddress;
}
