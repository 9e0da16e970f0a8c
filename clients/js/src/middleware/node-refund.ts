/// <reference types="node" />
// Finds the status that a handler sends through Node. Events do not tell it: after a disconnect there is no `finish`, and at `close`
// the status is still the default.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { PermitState } from "../permit/permit.js";
import { delayLastByte } from "./last-byte.js";
import { isLimitHeader } from "./limit.js";

/** Reports whether the client has closed its connection, or its stream of HTTP/2. */
export function hasDisconnected({ socket, aborted }: IncomingMessage): boolean {
  return Boolean(aborted || socket?.destroyed || socket?.readableEnded);
}

/** Reports whether a disconnect has destroyed a body that nothing has read. A parser would fail with a 500, which refunds nothing. */
export function hasLostBody(req: IncomingMessage): boolean {
  if (!hasDisconnected(req) || req.readableEnded) return false;
  return Boolean(req.headers["transfer-encoding"] || Number(req.headers["content-length"]));
}

/** Tells the permit the status that the handler sends, and closes it with the response. The last byte waits for its refunds. */
export function refundByResponse(res: ServerResponse, permit: PermitState): void {
  const { writeHead, destroy } = res;
  res.destroy = (error) => {
    if (error) permit.fail(); // as `pipeline` does if its source fails
    return destroy.call(res, error);
  };
  res.writeHead = (...args: unknown[]) => {
    const result = Reflect.apply(writeHead, res, args);
    void permit.respond(res.statusCode);
    return result;
  };
  delayLastByte(res, () => {
    if (permit.lists(res.statusCode)) void permit.respond(res.statusCode); // outer middleware may still change another status
    return permit.close();
  });
}

/** The responses whose headers about a limit are those of a refusal. */
export const refusedResponses = new WeakSet<object>();

/** Removes the decision's headers before a 4xx that refunds. It keeps any that the handler or a refusal has set. */
export function hideHeadersFromStrangers(res: ServerResponse, permit: PermitState): void {
  const { writeHead } = res;
  res.writeHead = (...args: unknown[]) => {
    if (!res.headersSent && permit.refundsDenial(Number(args[0]))) {
      for (const [name, value] of Object.entries(permit.decision.headers)) {
        const isOfRefusal = refusedResponses.has(res) && isLimitHeader(name);
        if (!isOfRefusal && res.getHeader(name) === value) res.removeHeader(name);
      }
    }
    return Reflect.apply(writeHead, res, args);
  };
}

/** Tells the permit the status line that the handler of an upgrade writes to the socket. */
export function refundByHandshake(socket: Socket, permit: PermitState): void {
  let isFirst = true;
  for (const method of ["write", "end"] as const) {
    const original = socket[method];
    socket[method] = (...args: unknown[]) => {
      if (isFirst && args[0]) {
        isFirst = false;
        const status = /^HTTP\/1\.[01] (\d{3})/.exec(String(args[0]))?.[1];
        if (status) void permit.respond(Number(status));
      }
      return Reflect.apply(original, socket, args);
    };
  }
}
