const steps = 10;

let defer: (call: () => void) => unknown = (globalThis as { setImmediate?: typeof queueMicrotask }).setImmediate ?? setTimeout;

/**
 * Calls a function after the event loop has read its sockets. A timer comes closest where `setImmediate` is missing, or throws
 * as in the edge runtime of Next.js.
 */
export function afterReading(call: () => void): void {
  try {
    defer(call);
  } catch {
    defer = setTimeout;
    defer(call);
  }
}

/**
 * Calls `end` with an error after `ms` milliseconds. Returns a function that cancels this.
 *
 * A single timer would also count time during which this process was busy. The event loop runs due timers before it reads its
 * sockets, so the timer would end calls whose answers had already arrived. startTimeout therefore divides the time into ten
 * steps, between which the loop writes and reads. Each step counts as a tenth, no matter how late its timer fires.
 */
export function startTimeout(ms: number, end: (error: Error) => void): () => void {
  let timer: ReturnType<typeof setTimeout>;
  let cancelled = false;
  const wait = (left: number) => {
    timer = setTimeout(() => afterReading(() => {
      if (cancelled) return;
      if (left > 1) wait(left - 1);
      else end(new Error(`did not answer within ${Math.ceil(ms)} ms`));
    }), Math.ceil(ms / steps));
  };
  wait(steps);
  return () => {
    cancelled = true;
    clearTimeout(timer);
  };
}
