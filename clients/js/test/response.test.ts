// Properties of the parser of HTTP responses. With FUZZ_SECONDS, as scripts/fuzz sets it, each runs for that long.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { ResponseReader } from "../dist/transport/response.js";

const seconds = Number(process.env.FUZZ_SECONDS ?? 0);
const runs = seconds > 0 ? { numRuns: Number.MAX_SAFE_INTEGER, plugins: [fc.interruptAfterTimeLimit(1000 * seconds)] } : { numRuns: 300 };

const offsets = fc.array(fc.nat(400), { maxLength: 20 });

/** Divides bytes at the offsets. No part is empty. */
function divide(bytes: Buffer, offsets: number[]): Buffer[] {
  const starts = [0, ...offsets].sort((a, b) => a - b);
  return starts.map((start, i) => bytes.subarray(start, starts[i + 1])).filter((part) => part.length > 0);
}

/** Valid responses, with the result that the parser must return. */
const responses = fc
  .record({
    interim: fc.constantFrom("", "HTTP/1.1 100 Continue\r\n\r\n", "HTTP/1.1 103 Early Hints\r\nContent-Length: 5\r\n\r\n"),
    status: fc.constantFrom(200, 400, 503),
    framing: fc.constantFrom("length", "chunks", "close"),
    text: fc.string({ unit: fc.oneof(fc.constantFrom("\r\n", "0", "HTTP/1.1 200 OK"), fc.string({ unit: "grapheme", maxLength: 3 })) }),
    chunks: offsets,
    extension: fc.constantFrom("", ";a=b", " ;a"),
    trailer: fc.constantFrom("", "A: b\r\n", "A: b\r\nContent-Length: 1\r\n"),
  })
  .map(({ interim, status, framing, text, chunks, extension, trailer }) => {
    const body = Buffer.from(text);
    const framed = {
      length: [`Content-Length: ${body.length}\r\n\r\n`, body],
      close: ["\r\n", body],
      chunks: [
        "Transfer-Encoding: chunked\r\n\r\n",
        ...divide(body, chunks).flatMap((chunk) => [`${chunk.length.toString(16)}${extension}\r\n`, chunk, "\r\n"]),
        `0${extension}\r\n${trailer}\r\n`,
      ],
    }[framing];
    const parts = [`${interim}HTTP/1.1 ${status} Reason\r\nContent-Type: a/b\r\nWeir-Hop: c d\r\nWeir-Shared: c e\r\n`, ...framed];
    const want = { status, type: "a/b", hop: "c d", shared: "c e", text, keep: framing === "close" ? 0 : Number.POSITIVE_INFINITY };
    return { bytes: Buffer.concat(parts.map((part) => Buffer.from(part))), want };
  });

/** Valid responses in which some bytes were replaced, added or removed. */
const damaged = fc
  .tuple(
    responses,
    fc.array(
      fc.tuple(
        fc.nat(300),
        fc.nat(3),
        fc.oneof(
          fc.string({ unit: "binary", maxLength: 3 }),
          fc.constantFrom("\r", "\n", "\r\n", "ffffffff", "-1", "\r\nContent-Length: 2", "a".repeat(16_300)),
        ),
      ),
      { minLength: 1, maxLength: 4 },
    ),
  )
  .map(([{ bytes }, edits]) =>
    edits.reduce((all, [at, length, text]) => Buffer.concat([all.subarray(0, at), Buffer.from(text), all.subarray(at + length)]), bytes),
  );

/** Returns what a connection makes of the parts: a response, nothing, or the message of an error. */
function outcome(parts: Buffer[]) {
  const reader = new ResponseReader();
  try {
    for (const [i, part] of parts.entries()) {
      const response = reader.add(part);
      if (response) return i < parts.length - 1 ? { ...response, keep: 0 } : response; // surplus bytes close a connection
    }
    return reader.end();
  } catch (error) {
    return (error as Error).message;
  }
}

test("one reader returns each valid response with its last byte, however the bytes are divided", async () => {
  const property = fc.property(fc.array(fc.tuple(responses, offsets), { maxLength: 3 }), (series) => {
    const reader = new ResponseReader();
    for (const [{ bytes, want }, offsets] of series) {
      const results = divide(bytes, offsets).map((part) => reader.add(part));
      if (want.keep === 0) results.push(reader.end());
      assert.deepEqual(results, [...Array(results.length - 1).fill(undefined), want]);
      if (want.keep === 0) return;
    }
  });
  await fc.assert(property, runs);
});

test("a damaged response has the same outcome however its bytes are divided, and only the parser's own errors", async () => {
  const property = fc.property(damaged, offsets, (bytes, offsets) => {
    const whole = outcome([bytes]);
    assert.deepEqual(outcome(divide(bytes, offsets)), whole);
    if (typeof whole === "string") assert.match(whole, /^sent an answer (that is not HTTP|of more than 64 MiB)$/);
  });
  await fc.assert(property, runs);
});

test("the parser copies each byte of a chunked body once", (t) => {
  const chunks = Array(1000).fill("5\r\nabcde\r\n");
  const parts = ["HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", ...chunks, "0\r\n\r\n"].map((part) => Buffer.from(part));
  const { mock } = t.mock.method(Buffer, "concat");
  const response = outcome(parts);
  const copied = mock.calls.reduce((sum, { result }) => sum + Number(result?.length), 0);
  assert.deepEqual([typeof response === "object" && response.text, copied], ["abcde".repeat(1000), 5000]);
});

test("the parser limits the lines around chunks, and the sum of the chunks", () => {
  const head = Buffer.from("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
  const large = [Buffer.from("100000\r\n"), Buffer.alloc(1 << 20), Buffer.from("\r\n")];
  assert.equal(outcome([head, Buffer.from(`1;${"a".repeat(16 << 10)}`)]), "sent an answer that is not HTTP");
  assert.equal(outcome([head, ...Array(65).fill(large).flat()]), "sent an answer of more than 64 MiB");
});
