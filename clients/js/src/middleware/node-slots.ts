/// <reference types="node" />
// Holds slots for a handler that writes to Node's response. Node does not tell when it has ended, so its last action stands for that.
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Held } from "../permit/held.js";
import { onDisconnect } from "./disconnect.js";
import { delayLastByte } from "./last-byte.js";

/**
 * Releases when the handler ends or destroys the response, even if the client has left long before. After a disconnect, a stream that
 * is piped into the response counts as the handler, and the release waits until it has closed.
 */
export function holdUntilEnd(res: ServerResponse, socket: Socket, slots: Held): void {
  delayLastByte(res, slots.release);
  let left = false;
  let stopped = false; // whether the handler has given the response up
  let sources = 0; // piped streams that are open
  const stop = () => {
    stopped = true;
    if (sources === 0) void slots.release();
  };

  res.on("pipe", (source) => {
    sources++;
    source.once("close", () => {
      sources--;
      if (stopped || left || socket.destroyed) stop();
    });
  });

  const { destroy } = res;
  res.destroy = (error) => {
    if (left || !socket.destroyed) stop(); // Node itself destroys pipelined responses while the connection closes
    return destroy.call(res, error);
  };

  const leave = () => {
    if (left) return;
    left = true;
    slots.limitRenewal("a handler has not ended its response after its client left; call res.end(), or raise renewAfterDisconnect");
    if (res.writableEnded) void slots.release();
    else if (res.headersSent && isClosedByServer(socket)) stop(); // as Express does if a handler throws in the middle of a response
  };
  res.once("close", leave);
  void slots.released.then(onDisconnect(socket, leave));
  if (res.closed || socket.destroyed) leave();
}

function isClosedByServer(socket: Socket): boolean {
  return socket.destroyed && !socket.readableEnded && !socket.errored;
}
