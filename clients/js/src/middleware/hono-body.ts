// Holds slots until the body of a response has ended.
import type { Held } from "../permit/held.js";

/**
 * Returns the same body, whose last bytes wait for the release. If the client leaves, as `left` tells, it cancels the body and
 * releases when the body's `cancel` has finished.
 *
 * @param length - the `Content-Length`, or NaN
 * @param isHead - whether nothing will read the body, so that a stream is cancelled at once
 */
export async function releasingBody(
  body: ReadableStream<Uint8Array>,
  length: number,
  slots: Held,
  left: Promise<void>,
  isHead: boolean,
): Promise<ReadableStream> {
  const reader = body.getReader();
  const reads = [reader.read(), reader.read()];
  const whole = await Promise.race([Promise.all(reads).catch(() => {}), nextTimer()]);
  if (whole?.[1]?.done) {
    await slots.release(); // a plain body stays complete, so that the server can send its length
    return streamOf(whole[0]?.value);
  }

  const markRead = slots.limitRenewal("nothing has read a streamed response; cancel its body if you replace it");
  let stopped: Promise<boolean> | undefined;
  let cancelled: Promise<void> | undefined;
  const cancel = (reason?: unknown) => {
    if (cancelled) return;
    slots.leave(); // the request's signal may abort later, or never
    slots.limitRenewal("a streamed response has not ended after its client left; raise renewAfterDisconnect");
    const done = () => true;
    stopped = reader.cancel(reason).then(done, done);
    cancelled = stopped.then(slots.release);
  };
  void left.then(cancel);
  if (isHead) {
    cancel();
    if (await Promise.race([stopped, nextTimer()])) await cancelled; // a stream that is slow to stop must not delay the response
  }

  let sent = 0;
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>) => {
    if (!cancelled) markRead();
    const { done, value } = await (reads.shift() ?? reader.read()).catch((error) => {
      void slots.release();
      throw error;
    });
    sent += value?.byteLength ?? 0;
    if (done || sent >= length) await (cancelled ?? slots.release());
    if (done) controller.close();
    else controller.enqueue(value);
  };
  return new ReadableStream({ pull, cancel }, { highWaterMark: 0 });
}

/** Resolves after everything that needs no waiting. */
function nextTimer(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve));
}

/** Returns a stream that has ended. For bare bytes, Bun would add the type application/octet-stream. */
function streamOf(bytes: Uint8Array | undefined): ReadableStream {
  return new ReadableStream({
    start(controller) {
      if (bytes) controller.enqueue(bytes);
      controller.close();
    },
  });
}
