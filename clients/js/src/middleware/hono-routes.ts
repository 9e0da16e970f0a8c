// Finds the possible handlers among the routes that Hono has matched, and names their routes as a policy does.
//
// If several patterns match a request:
//
//   - If `/a/*` is registered before `/a/b`, a request for `/a/b` counts as `/a/b` in two cases: the policy gives
//     `/a/*` no bucket, or it has the route `"*"`.
//   - Patterns of `use` and `mount` are tried last. One that covers the whole application is not tried.

/** A handler or middleware that matches a request. */
export interface HonoRoute {
  method: string;
  path: string;
  handler?: object;
}

/** Returns the function that the application registered. `app.route` wraps those of an application with an error handler. */
export function unwrap(handler: object = {}): { length?: number } {
  return "__COMPOSED_HANDLER" in handler ? unwrap(handler.__COMPOSED_HANDLER as object) : handler;
}

/** Reports whether the function takes only the context. `serveStatic` takes `next`, and wrapped middleware may declare nothing. */
export function isHandler({ handler }: HonoRoute): boolean {
  return unwrap(handler).length === 1;
}

/** Reports whether the function takes `next`, as middleware usually does. */
export function takesNext({ handler }: HonoRoute): boolean {
  return (unwrap(handler).length ?? 0) > 1;
}

/** Reports whether the route matches any rest of a path. */
export function isWildcard({ path }: HonoRoute): boolean {
  return path.endsWith("*");
}

/** Of two routes that match a request, reports whether the first is as general as the second in every segment. */
export function covers(wide: HonoRoute, narrow: HonoRoute): boolean {
  const segments = plainPath(narrow.path).split("/");
  const width = (segment = "") => (segment.endsWith("*") ? 2 : segment.startsWith(":") ? 1 : 0);
  const pattern = plainPath(wide.path).split("/");
  return (isWildcard(wide) || pattern.length === segments.length) && pattern.every((segment, i) => width(segment) >= width(segments[i]));
}

/**
 * Returns the routes that may answer, one for each path. Hono records `use` and `all` alike. Such a route is middleware if it
 * covers one with a method, and otherwise comes last unless it is clearly a handler.
 */
export function possibleHandlers(routes: readonly HonoRoute[]): HonoRoute[] {
  const hasMethod = (route: HonoRoute) => route.method !== "ALL";
  const end = routes.findIndex((route) => hasMethod(route) && isHandler(route));
  const reached = end < 0 ? routes : routes.slice(0, end + 1);
  const possible = reached.filter((route) => hasMethod(route) || !reached.some((other) => hasMethod(other) && covers(route, other)));
  const ranked = [...possible.filter((route) => hasMethod(route) || isHandler(route)), ...possible];
  return ranked.filter((route, i) => i === ranked.findIndex(({ path }) => path === route.path));
}

/** Removes the expressions of parameters, as in `/:year{[0-9]{4}}`. */
export function plainPath(path: string): string {
  const shorter = path.replace(/\{(?:\\.|[^\\{}])*\}/g, "");
  return shorter === path ? path : plainPath(shorter);
}

/** Hono's private key for a request's matches. `matchedRoutes` reads it, but this package cannot import Hono. */
let matchesKey: symbol | undefined;

/** Reports whether Hono itself is calling the middleware, rather than a handler. In doubt the answer is no. */
export function isRouted(req: { routeIndex: number }, middleware: object): boolean {
  matchesKey ??= Object.getOwnPropertySymbols(Object.getPrototypeOf(req) ?? {})[0];
  const handler: unknown = matchesKey && Reflect.get(req, matchesKey)?.[0]?.[req.routeIndex]?.[0]?.[0];
  return typeof handler === "function" && unwrap(handler) === middleware;
}
