// Holds slots while a WebSocket of Hono is open.
import type { Held } from "../permit/held.js";

/** By context, when its WebSocket closes. */
const closings = new WeakMap<object, Promise<void>>();

/**
 * Makes a WebSocket hold its slots until it closes: `upgradeWebSocket((c) => holdWhileOpen(c, { onMessage }))`. Bun, Deno and
 * Cloudflare Workers need it, because they do not show the socket to middleware. On Node it changes nothing.
 *
 * Without it, the middleware stops renewing the slots after `renewAfterDisconnect`, whether the socket is open or not.
 */
export function holdWhileOpen<Events extends { onClose?(...args: never[]): unknown }>(c: object, events: NoInfer<Events>): Events {
  let close = () => {};
  closings.set(
    c,
    new Promise((resolve) => {
      close = resolve;
    }),
  );
  const onClose = (...args: never[]) => {
    close();
    return events.onClose?.(...args);
  };
  return { ...events, onClose };
}

/** Reports whether the response to a handshake accepts it. On Node and Bun, `upgradeWebSocket` returns an empty 200. */
export function acceptsSocket(response: Response): boolean {
  return response.status === 101 || (response.status === 200 && !response.body);
}

/** Releases when the WebSocket closes. `disconnected` tells that, if the platform shows the connection. */
export function holdUntilClosed(c: object, slots: Held, disconnected: Promise<void> | undefined): void {
  const closed = disconnected ?? closings.get(c);
  if (closed) void closed.then(slots.release);
  else slots.limitRenewal("this platform does not show when a WebSocket closes; wrap its events in holdWhileOpen");
}
