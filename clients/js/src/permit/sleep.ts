/** The longest time of one timer. A longer one would fire at once. */
const maxTimer = 2 ** 31 - 1;

/** Resolves after the delay of an answer. Throws the signal's reason if it aborts first. */
export async function sleep(seconds = 0, signal?: AbortSignal): Promise<void> {
  for (let left = Math.ceil(seconds * 1000); left > 0; left -= maxTimer) {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const elapsed = new Promise((resolve) => {
      timer = setTimeout(resolve, Math.min(left, maxTimer));
    });
    await unlessAborted(elapsed, signal).finally(() => clearTimeout(timer));
  }
}

/** Returns the result of the work, or throws the signal's reason as soon as it aborts. The work goes on. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (!signal) return work;
  let abort = () => {};
  const aborted = new Promise<never>((_, reject) => {
    abort = () => reject(signal.reason);
  });
  signal.addEventListener("abort", abort);
  if (signal.aborted) abort();
  return Promise.race([aborted, work]).finally(() => signal.removeEventListener("abort", abort));
}

/** Calls the listener when the signal aborts, and returns a function that removes it. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  signal?.addEventListener("abort", listener);
  return () => signal?.removeEventListener("abort", listener);
}
