import type { Held } from "../permit/held.js";
import { onAbort } from "../permit/sleep.js";
import { type ClientSocket, onDisconnect } from "./disconnect.js";
import { releasingBody } from "./hono-body.js";
import type { HonoContext } from "./hono-context.js";
import { acceptsSocket, holdUntilClosed } from "./hono-sockets.js";
import { watchDeparture } from "./node-departure.js";
import { holdUntilEnd } from "./node-slots.js";

/** Runs the handler, and releases when it has returned and its response or WebSocket has ended. */
export async function serveWithSlots(c: HonoContext, next: () => Promise<void>, slots: Held): Promise<void> {
  const { incoming, outgoing } = c.env?.server ?? c.env ?? {}; // of @hono/node-server; a WebSocket has no `outgoing`
  const socket = incoming?.socket;
  const signal = socket ? undefined : c.req.raw?.signal;
  keepAlive(c, slots.released);
  if (socket?.destroyed || signal?.aborted) {
    c.res = new Response(null, { status: 499 }); // the client has left, so the handler need not run
    return slots.release();
  }
  const left = departure(socket, signal, slots);
  const isHandshake = !outgoing && c.req.header("Upgrade")?.toLowerCase() === "websocket";
  try {
    await next();
    if (outgoing?.headersSent && !outgoing.writableEnded) return holdUntilEnd(outgoing, socket, slots); // the handler writes to it
    if (isHandshake && acceptsSocket(c.res)) return holdUntilClosed(c, slots, socket && left);
    if (outgoing?.headersSent || !c.res.body) return slots.release();
    const length = Number(c.res.headers.get("Content-Length") ?? Number.NaN);
    c.res = new Response(await releasingBody(c.res.body, length, slots, left, c.req.method === "HEAD"), c.res);
  } catch (error) {
    await slots.release();
    throw error;
  }
}

/** Calls `wake` when the client of a request that waits for a slot leaves, and returns a function that ends the watch. */
export function watchVisitor(c: HonoContext, wake: () => void): () => void {
  const { incoming, outgoing } = c.env?.server ?? c.env ?? {}; // of @hono/node-server
  const unwatch = incoming?.socket ? watchDeparture(incoming, outgoing, wake) : onAbort(c.req.raw?.signal, wake);
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  keepAlive(c, ended); // so that the request can still release its place
  return () => {
    unwatch();
    end();
  };
}

/** Resolves when the client leaves. */
function departure(socket: ClientSocket | undefined, signal: AbortSignal | undefined, slots: Held): Promise<void> {
  return new Promise((resolve) => {
    if (socket) void slots.released.then(onDisconnect(socket, resolve));
    else signal?.addEventListener("abort", () => resolve());
  });
}

/** Keeps Cloudflare Workers from cancelling work after the response. */
function keepAlive(c: HonoContext, work: Promise<void>): void {
  try {
    c.executionCtx?.waitUntil(work);
  } catch {
    // On other platforms, reading executionCtx throws.
  }
}
