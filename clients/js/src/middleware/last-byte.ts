/// <reference types="node" />
// Delays the end of Node's response, so that a client that has read it finds its slot free.
import type { ServerResponse } from "node:http";

/**
 * Calls `before` when the handler completes the response, and sends the last bytes when its result has resolved. The handler
 * completes it with `end`, or with the `write` that reaches its `Content-Length`. To the handler it seems to be sent at once.
 * If `before` returns nothing, the calls pass unchanged.
 */
export function delayLastByte(res: ServerResponse, before: () => Promise<unknown> | undefined): void {
  const { write, end } = res;
  let written = 0;
  let delayed: (() => unknown)[] | undefined; // the calls since the response was completed
  let resumed = false;

  const delay = (until: Promise<unknown>) => {
    if (!res.headersSent) res.writeHead(res.statusCode); // fixes the headers, but does not send them
    const calls: (() => unknown)[] = [];
    const restore = delayDestroy(res, calls);
    const resume = () => {
      resumed = true;
      restore();
      Reflect.deleteProperty(res, "writableEnded");
      for (const call of calls) call();
    };
    until.then(resume).catch((error) => res.destroy(error));
    return calls;
  };

  res.write = (...args: unknown[]) => {
    written += sizeOf(args);
    const until = !delayed && written >= contentLength(res) && before();
    if (until) delayed = delay(until);
    if (!delayed || resumed) return Reflect.apply(write, res, args);
    delayed.push(() => Reflect.apply(write, res, args));
    return true;
  };

  res.end = (...args: unknown[]) => {
    if (resumed) return Reflect.apply(end, res, args);
    const size = sizeOf(args);
    const until = before();
    if (!until) return Reflect.apply(end, res, args);
    if (needsLength(res)) res.setHeader("Content-Length", size);
    delayed ??= delay(until);
    delayed.push(() => Reflect.apply(end, res, args));
    return Object.defineProperty(res, "writableEnded", { value: true, configurable: true });
  };
}

/**
 * Adds a `destroy` of the connection to the delayed calls, and returns a function that ends this. Express destroys it if a handler
 * throws after its response, which must still arrive.
 */
function delayDestroy({ socket }: ServerResponse, calls: (() => unknown)[]): () => void {
  if (!socket) return () => {}; // a pipelined response waits for the connection
  const { destroy } = socket;
  socket.destroy = (error) => {
    if (error) return destroy.call(socket, error);
    calls.push(() => socket.destroy());
    return socket;
  };
  return () => {
    socket.destroy = destroy;
  };
}

/** Returns the number of bytes in the arguments of `write` or `end`. Like those, it throws a TypeError for other data. */
function sizeOf([chunk, encoding]: unknown[]): number {
  if (!chunk || typeof chunk === "function") return 0;
  return Buffer.byteLength(chunk as string, typeof encoding === "string" ? (encoding as BufferEncoding) : undefined);
}

/** Returns the declared length, or NaN. `getHeader` may not know the headers that were passed to `writeHead`. */
function contentLength(res: ServerResponse & { _contentLength?: unknown }): number {
  return Number(res.getHeader("content-length") ?? res._contentLength ?? Number.NaN);
}

/** Reports whether `end` would add a `Content-Length`. It cannot once the headers are fixed. */
function needsLength(res: ServerResponse): boolean {
  if (res.headersSent || res.req?.method === "HEAD" || res.statusCode === 204 || res.statusCode === 304) return false;
  return !["content-length", "transfer-encoding", "trailer"].some((name) => res.hasHeader(name));
}
