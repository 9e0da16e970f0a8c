// Finds the handler among the routes that Hono has matched, and names its route as a policy does.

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

/** Reports whether the function takes `next`, by which Hono itself tells middleware from handlers. */
export function takesNext({ handler }: HonoRoute): boolean {
  return (unwrap(handler).length ?? 0) > 1;
}

/** Reports whether the route matches any rest of a path. */
export function isWildcard({ path }: HonoRoute): boolean {
  return path.endsWith("*");
}

/**
 * Returns the route of the first handler. Some handlers take `next`, too, such as `serveStatic`. So if there is only a catch-all
 * or no handler, the most specific route with a method counts.
 */
export function handlerOf(routes: readonly HonoRoute[]): HonoRoute | undefined {
  // Wrapped middleware may declare no arguments at all.
  const end = routes.findIndex((route) => !takesNext(route) && (!isWildcard(route) || unwrap(route.handler).length === 1));
  const reached = routes.filter((route, i) => i === end || ((end < 0 || i < end) && route.method !== "ALL"));
  return reached.findLast((route) => !isWildcard(route)) ?? reached.sort((a, b) => b.path.length - a.path.length)[0];
}

/** Removes the expressions and question marks of parameters, as in `/:year{[0-9]{4}}/:id?`. */
export function plainPath(path: string): string {
  const shorter = path.replace(/\{(?:\\.|[^\\{}])*\}/g, "");
  return shorter === path ? path.replaceAll("?", "") : plainPath(shorter);
}
