/// <reference types="node" />
// Notices that the visitor of a request to Node leaves while the request waits for a slot.
import type { IncomingMessage, ServerResponse } from "node:http";
import { onDisconnect } from "./disconnect.js";

/** The most bytes of a waiting request's body that Node reads ahead. The rest of a longer body can hide a disconnect. */
const maxReadAhead = 256 << 10;

/** Calls the listener when the connection or the stream of HTTP/2 closes, and returns a function that removes it. */
export function watchDeparture(req: IncomingMessage, res: ServerResponse | undefined, listener: () => void): () => void {
  if (res && hasUnreadUpload(req)) readAhead(req, res);
  return onDisconnect(req.socket, listener);
}

function hasUnreadUpload({ httpVersionMajor, complete, readableFlowing }: IncomingMessage): boolean {
  return httpVersionMajor === 1 && complete === false && readableFlowing === null;
}

/**
 * Enlarges the request's buffer. Node stops reading a connection while that buffer is full, and so misses the connection's end.
 * A read of more bytes than the buffer has consumes nothing.
 */
function readAhead(req: IncomingMessage, res: ServerResponse): void {
  const bytes = req.read(maxReadAhead);
  if (bytes) req.unshift(bytes);
  // After a read, Node no longer discards a body that the handler ignores, which would block the connection's next request.
  res.once("finish", () => {
    if (req.readableFlowing === null) req.resume();
  });
}
