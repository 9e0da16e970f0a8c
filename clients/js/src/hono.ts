import type { Client } from "./client.js";
import { handlerOf, type HonoRoute, isWildcard, plainPath, takesNext, unwrap } from "./hono-routes.js";
import { serveWithSlots } from "./hono-slots.js";
import { decide, excuses, type LimitOptions, isLimitHeader, refusalHeaders, type Target } from "./limit.js";
import { named } from "./routes.js";
import type { Refused } from "./types.js";

export type { LimitOptions } from "./limit.js";

/** The part of Hono's `Context` that the middleware uses. */
export interface HonoContext {
  env: any; // depends on the platform
  executionCtx?: { waitUntil(work: Promise<unknown>): void };
  req: {
    raw?: { signal: AbortSignal };
    method?: string;
    path?: string;
    routeIndex: number;
    header(name: string): string | undefined;
    param(): Record<string, string>;
  };
  res: Response;
  header(name: string, value: string): void;
  body(data: string, status: any, headers: Record<string, string>): Response;
}

/** `matchedRoutes` of `hono/route`. */
export type MatchedRoutes = (context: any) => readonly { method: string; path: string }[];

/** A Hono middleware. */
export type HonoMiddleware<Context> = (context: Context, next: () => Promise<void>) => Promise<Response | void>;

/** The options of the middleware for Hono. */
export interface HonoLimitOptions<Context> extends LimitOptions<Context> {
  /** A prefix of the API's paths that the policy's routes lack, such as `/api/v1`. */
  basePath?: string;
}

/** The middleware that `limit` has created for single routes. */
const single = new WeakSet<object>();

/**
 * Returns a function that creates middleware. Its argument selects the routes to limit:
 *
 * - `limit()` limits every request. Weir finds its route in the policy by the path, or uses `"*"`.
 * - `limit("GET /guilds/:guild_id/emojis")` limits one route, named as in the policy.
 * - `limit(matchedRoutes)` limits all routes behind it by Hono's own patterns. It does not see into `app.mount`.
 *
 * Put the middleware after your authentication.
 */
export function limiter<Context extends HonoContext = HonoContext>(client: Client, options: HonoLimitOptions<Context> = {}) {
  return (route?: string | MatchedRoutes): HonoMiddleware<Context> => {
    const find = finder(route, options.basePath ?? "");
    const middleware: HonoMiddleware<Context> = async (c, next) => {
      const match = find(c);
      if (!match) return next(); // a 404, or a preflight request
      const connection = { ip: () => socketAddress(c), acceptLanguage: c.req.header("Accept-Language") };
      const excused = excuses(match, c.req.method ?? "", (name) => c.req.header(name));
      const decision = await decide(client, options, c, { ...match, ...connection, ...excused });
      if (!decision.allowed) return refuse(c, decision);
      await (decision.release ? serveWithSlots(c, next, decision.release) : next());
      if ([...c.res.headers.keys()].some(isLimitHeader)) return;
      for (const [name, value] of Object.entries(decision.headers)) if (!c.res.headers.has(name)) c.header(name, value);
    };
    if (typeof route === "string") single.add(middleware);
    return middleware;
  };
}

/** Returns the response for a refusal. Handlers can use it after `Client.allowance`. */
export function refuse(c: HonoContext, refused: Refused): Response {
  return c.body(JSON.stringify(refused.body), refused.status, refusalHeaders(refused));
}

function finder(route: string | MatchedRoutes | undefined, basePath: string): (c: HonoContext) => Target | undefined {
  if (route === undefined) return ({ req }) => ({ method: req.method ?? "GET", path: below(basePath, req.path) });
  if (typeof route !== "string") return (c) => find(c, route(c), basePath);
  const complete = named(route);
  return ({ req }) => complete({ path: below(basePath, req.path) }, req.param());
}

/** Finds the route whose handler Hono will call, and the values of its parameters. */
function find(c: HonoContext, routes: readonly HonoRoute[], basePath: string): Target | undefined {
  const here = c.req.routeIndex;
  const behind = routes.slice(here + 1);
  const handler = handlerOf(behind);
  if (!handler) return undefined;
  const anyMethod = handler.method === "ALL";
  if (anyMethod && routes.some((route) => single.has(unwrap(route.handler)))) return undefined; // that middleware counts it
  c.req.routeIndex = here + 1 + behind.indexOf(handler); // param() returns the parameters of the handler at this index
  const params = c.req.param();
  c.req.routeIndex = here;
  const path = plainPath(below(basePath, handler.path));
  for (const part of path.split("/")) if (part.startsWith(":")) params[part.slice(1)] ??= "-"; // optional and absent
  const method = anyMethod ? c.req.method?.replace("HEAD", "GET") : handler.method;
  // Policies need not list every method of `app.all`, or middleware before a 404.
  const optional = anyMethod || (isWildcard(handler) && takesNext(handler));
  return { route: `${method} ${path}`, params, optional };
}

/** Returns the path without the base path. */
function below(basePath: string, path = "/"): string {
  return `${path}/`.startsWith(`${basePath}/`) ? path.slice(basePath.length) || "/" : path;
}

/** Returns the address of the connection if @hono/node-server provides it. */
function socketAddress(c: HonoContext): string | undefined {
  return (c.env?.server ?? c.env)?.incoming?.socket?.remoteAddress;
}
