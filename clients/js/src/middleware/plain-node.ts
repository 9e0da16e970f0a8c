/// <reference types="node" />
// Requests that have not passed through Express, such as the upgrades that ws and Socket.IO take from the server.
import { STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { Held } from "../permit/held.js";
import type { Refused } from "../types.js";
import { onDisconnect } from "./disconnect.js";
import { refusalBody, refusalHeaders } from "./limit.js";

/** Returns the URL of a request. Fastify's adapter for middleware, which also sets `ips`, cuts the matched pattern out of `url`. */
export function urlOf(req: { url?: string | undefined; originalUrl?: string }): string {
  const whole = "ips" in req ? req.originalUrl : undefined;
  return whole ?? req.url ?? "/";
}

/** Splits a path where that adapter has cut it. If nothing is left of `url`, its pattern may be a wildcard, which is no mount path. */
export function splitAtMount(whole: string, url = "/"): { baseUrl: string; path: string } {
  const rest = pathOf(url);
  if (rest === whole || rest === "/") return { baseUrl: "", path: whole };
  const depth = rest.split("/").filter(Boolean).length;
  const cut = [...whole.matchAll(/\/[^/]/g)].at(-depth)?.index ?? 0;
  return { baseUrl: whole.slice(0, cut), path: whole.slice(cut) };
}

/** Returns the path of a request's URL as the client has written it. */
export function pathOf(url: string): string {
  return url.replace(/^\w+:\/\/[^/?#]*|[?#].*/gs, "") || "/";
}

/** Reports whether a handler may read another path than `pathOf`, as `new URL` does with `//host/a`, `/b/../a` and `/b\..\a`. */
export function hasOtherReading(url: string): boolean {
  return /^\/\/|\\|\/(\.|%2e){1,2}(\/|$)/i.test(pathOf(url));
}

/** Keeps an error of the socket from ending the process. Node removes its own listener before it reports an upgrade. */
export function ignoreErrors(socket: Socket): void {
  socket.on("error", () => {});
}

/** Holds the slots until the socket closes. */
export function holdUntilClose(socket: Socket, slots: Held): void {
  if (socket.destroyed) void slots.release();
  else onDisconnect(socket, slots.release);
}

/** Answers an upgrade with a refusal, and closes the connection. */
export function refuseUpgrade(socket: Socket, refused: Refused): void {
  const body = refusalBody(refused);
  const headers = new Headers(refusalHeaders(refused)); // rejects line breaks
  headers.set("Content-Length", String(Buffer.byteLength(body)));
  headers.set("Connection", "close");
  let head = `HTTP/1.1 ${refused.status} ${STATUS_CODES[refused.status] ?? ""}\r\n`;
  headers.forEach((value, name) => {
    head += `${name}: ${value}\r\n`;
  });
  socket.end(`${head}\r\n${body}`, () => socket.destroy());
}
