// express-ws accepts a WebSocket first, and then routes it like a request, with `/.websocket` appended to its path.

/** Reports whether express-ws is routing a WebSocket. */
export function isWebSocket(req: object): boolean {
  return "wsHandled" in req;
}

/** Reports whether a handler of `app.ws` has the socket. Ordinary handlers with a wildcard get such requests, too. */
export function hasSocketHandler(req: object): boolean {
  return "wsHandled" in req && req.wsHandled === true;
}

/** Returns the method and the paths that the client has asked for. */
export function withoutSuffix({ method, baseUrl = "", path }: { method: string; baseUrl?: string; path: string }) {
  const suffix = /\/\.websocket\/?$/i;
  return { method, baseUrl: baseUrl.replace(suffix, ""), path: path.replace(suffix, "") || "/" };
}

/** Returns the status that a closed WebSocket stands for. express-ws accepts one on any path, and closes it if no handler takes it. */
export function statusOfSocket(req: object, res: { writableEnded: boolean; statusCode: number }): number {
  if (hasSocketHandler(req)) return 101;
  return res.writableEnded ? res.statusCode : 404;
}
