/// <reference types="node" />
// When a connection may serve another call.
import perfHooks from "node:perf_hooks";
import timers from "node:timers";

/** Tests may replace `setImmediate` later. In `Deno.serve` it does not wake the event loop, so a timer serves there. */
const defer: (call: () => void) => unknown = "Deno" in globalThis ? setTimeout : timers.setImmediate;

/** Whether a test has replaced it already, with the fake of Sinon or of `node:test`. That may never fire. */
const isFake = "clock" in defer || defer.name.startsWith("bound #");

/** Returns a function that reports whether a connection that opens now is too old. Jitter keeps connections from ending together. */
export function startAgeing(): (maxAge: number) => boolean {
  const opened = performance.now();
  const jitter = 1 - Math.random() / 5;
  return (maxAge) => performance.now() - opened >= maxAge * jitter;
}

/**
 * Waits until the event loop has read its sockets. While this process was busy, a proxy may have closed an idle connection or
 * repeated a response on it, which would seem to answer the next call. The first callback may run before the loop reads again.
 */
export function socketsRead(): Promise<void> {
  if (isFake) return Promise.resolve();
  return new Promise((resolve) => defer(() => defer(resolve)));
}

/** Returns a clock in milliseconds that stands still while Node's event loop waits for events, and so watches its sockets. */
export function busyTime(): number {
  return performance.now() - (perfHooks.performance.nodeTiming?.idleTime ?? 0);
}
