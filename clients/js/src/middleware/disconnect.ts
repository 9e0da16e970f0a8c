/** The part of Node's socket that tells when it closes. Adapters for serverless platforms pass an object without events. */
export interface ClientSocket {
  destroyed?: boolean;
  once?(event: "close", listener: () => void): unknown;
}

const listeners = new WeakMap<ClientSocket, Set<() => void>>();

/**
 * Calls the listener when the socket closes, and returns a function that removes it. The responses to pipelined requests get no
 * `close` of their own. They share one listener, because Node warns of more than ten.
 */
export function onDisconnect(socket: ClientSocket, listener: () => void): () => void {
  const all = listeners.get(socket) ?? new Set();
  if (!listeners.has(socket)) {
    listeners.set(socket, all);
    socket.once?.("close", () => {
      for (const listener of all) listener();
    });
  }
  all.add(listener);
  return () => all.delete(listener);
}
