import type { PermitState } from "../permit/permit.js";
import type { HonoContext } from "./hono-context.js";
import { serveWithSlots } from "./hono-slots.js";
import { acceptsSocket } from "./hono-sockets.js";
import { hasDisconnected, hasLostBody, refundByResponse } from "./node-refund.js";

/** Reports whether the client has closed its connection, or only its own half. */
export function hasHungUp(c: HonoContext): boolean {
  const { incoming } = c.env?.server ?? c.env ?? {};
  return incoming ? hasDisconnected(incoming) : Boolean(c.req.raw?.signal.aborted);
}

/** Runs the handler, and tells the permit the status of its response. A stream can still refund after that. */
export async function serveWithRefund(c: HonoContext, next: () => Promise<void>, permit: PermitState): Promise<void> {
  const { incoming, outgoing } = c.env?.server ?? c.env ?? {}; // of @hono/node-server
  if (outgoing) refundByResponse(outgoing, permit);
  let reached = false;
  const handler = async () => {
    if (incoming && hasLostBody(incoming)) {
      c.res = new Response(null, { status: 499 });
      return;
    }
    reached = true;
    let status = 500;
    try {
      await next();
      status = statusOf(c);
    } finally {
      await permit.respond(status);
    }
  };
  // Elsewhere only a wrapped body shows its end and a disconnect. It hides a file from the platform, so the policy must ask for it.
  const needsWrapper = !outgoing && permit.lists("handler");
  if (permit.slots || needsWrapper) {
    await serveWithSlots(c, handler, permit.hold());
  } else {
    await handler();
    if (!outgoing) await permit.close();
  }
  if (!reached) await permit.cancel();
}

function statusOf(c: HonoContext): number {
  const { outgoing } = c.env?.server ?? c.env ?? {};
  if (outgoing?.headersSent) return outgoing.statusCode; // the handler writes to it
  if (c.finalized === false) return 500; // the handler has returned no response
  const isHandshake = !outgoing && c.req.header("Upgrade")?.toLowerCase() === "websocket";
  return isHandshake && acceptsSocket(c.res) ? 101 : c.res.status;
}
