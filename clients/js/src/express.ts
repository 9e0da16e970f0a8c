/// <reference types="node" />
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Client } from "./client.js";
import { onDisconnect } from "./middleware/disconnect.js";
import { hasSocketHandler, isWebSocket, statusOfSocket, withoutSuffix } from "./middleware/express-ws.js";
import { type AnyId, badPath, checkOptions, decide, excuses, type LimitOptions, isLimitHeader, refusalBody, refusalHeaders, type Target } from "./middleware/limit.js";
import { arrivalOf, numberLimit } from "./middleware/node-arrival.js";
import { watchDeparture } from "./middleware/node-departure.js";
import { methodWatcher } from "./middleware/node-method.js";
import { hasDisconnected, hasLostBody, hideHeadersFromStrangers, refundByHandshake, refundByResponse, refusedResponses } from "./middleware/node-refund.js";
import { holdUntilEnd } from "./middleware/node-slots.js";
import { trackPermits } from "./middleware/permit-of.js";
import { hasOtherReading, holdUntilClose, ignoreErrors, pathOf, refuseUpgrade, splitAtMount, urlOf } from "./middleware/plain-node.js";
import { matcher, named } from "./middleware/routes.js";
import type { Arrival } from "./middleware/stacked.js";
import type { Held } from "./permit/held.js";
import type { PermitState } from "./permit/permit.js";
import type { Allowed, Refused } from "./types.js";

export type { LimitOptions } from "./middleware/limit.js";
export { permitOf } from "./middleware/permit-of.js";

/** The part of Express' `Request` that the middleware uses. */
export interface ExpressRequest {
  method: string;
  path: string;
  url?: string;
  baseUrl?: string;
  ip?: string | undefined;
  app?: { get(setting: string): unknown };
  params: Record<string, string | string[]>;
  headers: { "accept-language"?: string | undefined };
  socket: { remoteAddress?: string | undefined };
}

/** The part of Node's `IncomingMessage` that the middleware uses. */
export interface NodeRequest {
  method?: string | undefined;
  url?: string | undefined;
  headers: { "accept-language"?: string | undefined };
  socket: { remoteAddress?: string | undefined };
}

/** The socket of Node's event `upgrade`. */
export interface UpgradeSocket {
  destroy(): unknown;
}

/** The part of Express' `Response` that the middleware uses. */
export interface ExpressResponse {
  closed?: boolean;
  once?(event: "close", listener: () => void): unknown;
  statusCode: number;
  getHeaderNames(): string[];
  setHeader(name: string, value: string): unknown;
  removeHeader(name: string): void;
  end(text: string): unknown;
}

/** An Express middleware. */
export type ExpressMiddleware<Request> = (req: Request, res: ExpressResponse, next: (error?: unknown) => void) => Promise<void>;

/** An Express middleware that also takes the socket of an upgrade in place of a response. */
export type Middleware<Request> = (req: Request, res: ExpressResponse | UpgradeSocket, next: (error?: unknown) => void) => Promise<void>;

/**
 * Returns a function that creates middleware. Its argument selects the routes to limit:
 *
 * - `limit()` limits every request that reaches it. Weir finds its route in the policy by the whole path, or uses `"*"`.
 * - `limit("GET /guilds/:guild_id/emojis")` limits one route. Put it between the path and the handler.
 * - `limit(["GET /guilds/:guild_id/emojis", …])` limits all routes in the list, and no others. Put it before their handlers.
 *
 * Put the middleware after your authentication. It also takes plain Node requests, such as those of `ws` and Socket.IO, which
 * Express never sees.
 *
 * Patterns:
 *
 * - With an optional parameter, as in `/a{/:id}`, the path `/a` counts as the route `/a` if the policy lists that, and otherwise
 *   as `/a/:id`.
 * - Parameters are strings. To give `7` and `07` one count, return the number from the option `params`.
 * - A named wildcard, such as `/*object`, is a parameter, too. To count by the rest of a path, use one in place of `/*`.
 * - In a list, `/a/*` does not match `/a`. To match both, write `/a{/*rest}`. If you mount a list under a path with a wildcard,
 *   `GET /` in the list also matches paths that the list lacks.
 *
 * If a request passes a second limit that would ask the very same through the same client, that limit may reuse the permit,
 * unless it is finished or refunded. But a second limit counts, and warns, if it looks like a handler's sub-request:
 *
 * - in Fastify, Koa and plain Node;
 * - if a wrapper calls the limit in place of the router, as OpenTelemetry and Sentry do;
 * - if several routers share one result of `limit()`, or if you call `limit()` during the request;
 * - at a `use(limit())` after a route has passed the request on with `next()`.
 *
 * If a handler dispatches its own `req` and `res` again with the same URL, such sub-requests can share a permit, one at each
 * limit. To count all parts of such a batch, make the limit when a part arrives: `use((req, res, next) => limit()(req, res,
 * next))`. A router reads its bare mount path `/api` as `/api/`. That can be another route, so a limit outside the router and one
 * inside both count it.
 *
 * The warning about a method that changes after the limit covers only `POST` requests.
 *
 * With express-ws, add the middleware with `app.use`. A socket that weir refuses is closed.
 *
 * A handler can still refund after `res.destroy(error)`, which `pipeline` calls when its source fails, unless the connection had
 * closed before. A response that is destroyed before its first byte counts as a 500. So `refund_on: [5xx]` refunds it even if the
 * visitor has caused the failure, as by uploading bad gzip that you pipe into the response.
 */
export function limiter<Request extends NodeRequest = ExpressRequest>(client: Client, options: LimitOptions<Request, AnyId> = {}) {
  checkOptions(options);
  let warned = false;
  const watchMethod = methodWatcher(client);
  return (route?: string | readonly string[]): Middleware<Request> => {
    const find = finder(route);
    const serial = numberLimit();
    const middleware: Middleware<Request> = async (req, res, next) => {
      const paused = isWebSocket(req) ? (req.socket as Socket).pause() : undefined; // messages must wait for their handler
      try {
        const permits = trackPermits(req);
        if (!isResponse(req, res)) ignoreErrors(req.socket as Socket);
        else if (typeof route !== "string") watchMethod(req, res);
        let match: Target | undefined;
        if (isExpress(req)) {
          if (typeof route !== "string" && isAmbiguous(req)) return refuseAny(req, res, badPath);
          match = find(paused ? { ...withoutSuffix(req), params: req.params } : req);
        } else {
          const { method = "GET" } = req;
          const url = urlOf(req);
          if (route !== undefined && hasOtherReading(url)) return refuseAny(req, res, badPath);
          const path = pathOf(url);
          if (route === undefined) match = { method, path }; // weir counts each reading
          else match = find({ method, params: {}, ...splitAtMount(path, req.url) });
          if (!match && pathOf(req.url ?? "/") === "/") match = find({ method, params: {}, path: "/" }); // the bare mount path
        }
        if (match && !(await isAllowed(req, res, match, permits, arrivalOf(middleware, serial, req, res, next)))) return;
      } catch (error) {
        return next(error); // Express 4 ignores rejected promises
      } finally {
        paused?.resume(); // takes effect in the next tick
      }
      next();
    };
    return middleware;
  };

  async function isAllowed(req: Request, res: ExpressResponse | UpgradeSocket, match: Target, permits: PermitState[], arrival: Arrival) {
    const acceptLanguage = req.headers["accept-language"];
    const header = (name: string) => Reflect.get(req.headers, name);
    const hasLeft = () => hasDisconnected(req as NodeRequest as IncomingMessage);
    const isAnswered = () => isResponse(req, res) && Boolean((res as ServerResponse).writableEnded);
    const watch = (wake: () => void) =>
      watchDeparture(req as NodeRequest as IncomingMessage, isResponse(req, res) ? (res as ServerResponse) : undefined, wake);
    const { method = "GET" } = req;
    const { optional, preflight } = excuses(method, header);
    const proxyRemedy = () => (isExpress(req) ? remedyInExpress : remedyInNode);
    const ip = () => address(req);
    const info = { target: match, method, ip, proxyRemedy, acceptLanguage, header, optional, preflight, arrival, permits };
    const permit = await decide(client, options, req, Object.assign(info, { hasLeft, isAnswered, watch }));
    if (!permit) return true;
    permits.push(permit);
    const { decision } = permit;
    if (!decision.allowed) {
      if (!isAnswered()) refuseAny(req, res, decision);
      return false;
    }
    const goesAhead = admit(req, res, decision, permit.slots);
    if (!goesAhead) void permit.cancel();
    else if (decision.refundable) watchStatus(req, res, permit);
    return goesAhead;
  }

  function address(req: NodeRequest & Pick<ExpressRequest, "app" | "ip">): string | undefined {
    if (req.app?.get("trust proxy") !== true) return req.ip ?? req.socket.remoteAddress;
    if (!warned) console.warn(forgeable);
    warned = true;
    return req.socket.remoteAddress;
  }
}

/** Gives an allowed request its slots and headers. It returns false if the client has left, and the handler should not run. */
function admit(req: NodeRequest, res: ExpressResponse | UpgradeSocket, decision: Allowed, slots: Held | undefined): boolean {
  const socket = req.socket as Socket;
  if (!isResponse(req, res)) {
    if (slots) holdUntilClose(socket, slots);
    return !socket.destroyed;
  }
  if (decision.refundable && hasLostBody(req as IncomingMessage)) return false;
  if (slots && !holdSlots(req, res, slots)) return false;
  if (decision.delay && socket.destroyed) return false; // the client has left while it waited
  for (const [name, value] of Object.entries(decision.headers)) res.setHeader(name, value);
  return true;
}

/** Tells the permit how the application has answered. */
function watchStatus(req: NodeRequest, res: ExpressResponse | UpgradeSocket, permit: PermitState): void {
  const socket = req.socket as Socket;
  if (!isResponse(req, res)) {
    refundByHandshake(socket, permit);
    return;
  }
  hideHeadersFromStrangers(res as ServerResponse, permit);
  if (!isWebSocket(req)) refundByResponse(res as ServerResponse, permit);
  else if (socket.destroyed) void permit.cancel();
  else onDisconnect(socket, () => permit.respond(statusOfSocket(req, res as ServerResponse)));
}

function isExpress(req: NodeRequest): req is ExpressRequest {
  return typeof (req as ExpressRequest).path === "string";
}

/** Reports whether `res` can send a refusal. For an upgrade, Socket.IO passes an object that only looks like a response. */
function isResponse(req: NodeRequest, res: ExpressResponse | UpgradeSocket): res is ExpressResponse {
  return "getHeaderNames" in res || isExpress(req); // the second test takes microseconds
}

function refuseAny(req: NodeRequest, res: ExpressResponse | UpgradeSocket, refused: Refused): void {
  if (!isResponse(req, res)) refuseUpgrade(req.socket as Socket, refused);
  else if (Object.keys(refused.headers).some(isLimitHeader)) refuse(res, refused);
  else writeRefusal(res, refused); // an outer limit's headers stay
}

/** Holds the slots until the handler has ended or its WebSocket has closed. It returns false if the client has left. */
function holdSlots(req: NodeRequest, res: ExpressResponse, slots: Held): boolean {
  const socket = req.socket as Socket;
  if (res.closed || socket.destroyed) return false;
  holdUntilEnd(res as ServerResponse, socket, slots);
  if (isWebSocket(req)) onDisconnect(socket, () => hasSocketHandler(req) && slots.release());
  return true;
}

const forgeable =
  'weir: with "trust proxy" set to true, clients can forge req.ip, so limits count the address of the connection; ' +
  "set it to the number or the addresses of your proxies";

const remedyInExpress = 'set "trust proxy" to the number of your proxies';
const remedyInNode = "return the address that it has appended as ip from the option caller";

type Location = Pick<ExpressRequest, "method" | "path" | "baseUrl" | "params">;

function finder(route: string | readonly string[] | undefined): (req: Location) => Target | undefined {
  if (route === undefined) return ({ method, baseUrl = "", path }) => ({ method, path: (baseUrl + path).replace(/\/+/g, "/") });
  if (typeof route !== "string") {
    const find = matcher(route);
    return (req) => {
      const match = find(req);
      return match && (match.whole ? [match, match.whole] : [match]);
    };
  }
  const complete = named(route);
  return (req) => [complete(req, strings(req.params))];
}

/**
 * Reports whether a mounted router may see another path than the rest of `req.path`. Each router parses its part of the URL
 * anew, and with a host, a fragment or a space it uses a parser that rewrites paths: `/api//a@b/items#` reaches `/api/items`.
 */
function isAmbiguous({ url = "/", path }: ExpressRequest): boolean {
  if (url.startsWith("/") && !/[#\s]/.test(url)) return false;
  return path.includes("//") || path !== pathOf(url);
}

/** Writes a refusal. Handlers can use it after `Client.allowance`. */
export function refuse(res: ExpressResponse, refused: Refused): void {
  for (const name of res.getHeaderNames()) if (isLimitHeader(name)) res.removeHeader(name);
  refusedResponses.add(res);
  writeRefusal(res, refused);
}

function writeRefusal(res: ExpressResponse, refused: Refused): void {
  res.statusCode = refused.status;
  for (const [name, value] of Object.entries(refusalHeaders(refused))) res.setHeader(name, value);
  res.end(refusalBody(refused));
}

/** Returns the parameters without wildcards, whose values are arrays. */
function strings(params: ExpressRequest["params"]): Record<string, string> {
  return Object.fromEntries(Object.entries(params).filter((param): param is [string, string] => typeof param[1] === "string"));
}
