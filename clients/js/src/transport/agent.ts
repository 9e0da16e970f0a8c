/// <reference types="node" />
// Applies the rules for reusing connections to those of Node's HTTP client.
import type { Socket } from "node:net";
import { startAgeing } from "./reuse.js";

const ages = new WeakMap<Socket, (maxAge: number) => boolean>();

/** Closes a connection on which bytes arrive between calls. Node would discard them or give them to the next call. */
function closeOnSurplus(this: Socket): void {
  this.destroy();
}

/** Notes that a call uses the connection. */
export function beginCall(socket: Socket): void {
  if (!ages.has(socket)) ages.set(socket, startAgeing());
  socket.off("data", closeOnSurplus);
}

/** Closes the connection if it is too old, and otherwise watches it until the next call. */
export function endCall(socket: Socket, maxAge: number): void {
  if (ages.get(socket)?.(maxAge)) socket.destroy();
  else socket.on("data", closeOnSurplus);
}
