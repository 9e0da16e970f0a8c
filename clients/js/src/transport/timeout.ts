const steps = 10;

/** Is called after each step of a timeout, and may return a longer one. Both are milliseconds from its start. */
export type Extend = (passed: number) => number | undefined;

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
 * Calls `end` with an error after `ms` milliseconds. Returns a function that cancels this. With `unref`, the process may end first.
 *
 * A single timer would also count time during which this process was busy. The event loop runs due timers before it reads its
 * sockets, so the timer would end calls whose answers had already arrived. startTimeout therefore divides the time into ten
 * steps, between which the loop writes and reads. A step whose timer fires very late still counts as a tenth.
 */
export function startTimeout(ms: number, end: (error: Error) => void, extend?: Extend, unref = false): () => void {
  const step = Math.ceil(ms / steps);
  let timer: ReturnType<typeof setTimeout>;
  let cancelled = false;
  let passed = 0;
  const wait = (length: number) => {
    const began = performance.now();
    timer = setTimeout(() => afterReading(() => {
      if (cancelled) return;
      const took = performance.now() - began;
      passed += took < 2 * step ? Math.max(took, length) : length;
      const limit = extend?.(passed) ?? ms;
      if (passed < limit) wait(Math.min(step, Math.ceil(limit - passed)));
      else end(new Error(`did not answer within ${Math.ceil(limit)} ms`));
    }), length);
    if (unref) (timer as { unref?(): void }).unref?.(); // a fake timer may be a number
  };
  wait(step);
  return () => {
    cancelled = true;
    clearTimeout(timer);
  };
}
