// The manual's limit on the messages of a WebSocket. Like policy.ts, it needs nodes that run policy.yaml.
import assert from "node:assert/strict";
import { on, once } from "node:events";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { Client, RefusedError } from "weir-client";
import { WebSocket, WebSocketServer } from "ws";
import { until } from "./harness.js";
import { fresh, nodes } from "./live.js";
import { runBlock } from "./manual.js";

type Handle = (message: Buffer) => unknown;

const weir = new Client({ nodes, whenAway: "throw", timeout: 60_000 });
const limitMessages = runBlock<(ws: WebSocket, caller: object, handle: Handle) => Promise<void>>(
  "messages",
  { weir, on, RefusedError },
  "limitMessages",
);

/** Returns both ends of a limited socket, and the promise of limitMessages. */
async function connect(t: TestContext, handle: Handle) {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0, maxPayload: 64 << 10 });
  await once(server, "listening");
  const visitor = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const [[ws]] = (await Promise.all([once(server, "connection"), once(visitor, "open")])) as [[WebSocket], unknown];
  t.after(() => {
    ws.terminate();
    visitor.terminate();
    server.close();
  });
  return { visitor, ws, ended: limitMessages(ws, { account: fresh() }, handle) };
}

const numbers = (count: number) => Array.from({ length: count }, (_, i) => `${i}`);

test("messages keep their order, and the first refusal closes only the socket", async (t) => {
  const handled: string[] = [];
  const { visitor, ws, ended } = await connect(t, (message) => handled.push(String(message)));
  const closed = once(visitor, "close");
  for (const number of numbers(1000)) visitor.send(number);
  await ended;
  assert.equal(ws.isPaused, false); // or the visitor's reply to the close would stay unread
  assert.deepEqual([handled, (await closed)[0]], [numbers(500), 1008]);
});

test("a flood stays outside the process while a message is handled", async (t) => {
  const { promise: proceeding, resolve: proceed } = Promise.withResolvers<void>();
  let handled = 0;
  const { visitor, ws } = await connect(t, () => proceeding.then(() => handled++));
  const received = t.mock.fn();
  ws.on("message", received);
  for (let i = 0; i < 200; i++) visitor.send(Buffer.alloc(64 << 10));
  await until(() => ws.isPaused || received.mock.callCount() === 200);
  assert.equal(received.mock.callCount(), 18); // one is being handled, and the 17th that waits has paused the socket
  proceed();
  await until(() => handled === 200);
});

test("a handler's error and a message that is too long close only the socket", async (t) => {
  const log = t.mock.method(console, "error", () => {});
  const codes = [];
  for (const message of ["fail", Buffer.alloc((64 << 10) + 1)]) {
    const { visitor, ended } = await connect(t, () => assert.fail("broken"));
    visitor.on("error", () => {}).send(message);
    const [[code]] = await Promise.all([once(visitor, "close"), ended]);
    codes.push(code);
  }
  assert.deepEqual([codes, log.mock.callCount()], [[1011, 1009], 2]);
});

test("messages that arrive before the visitor closes are handled", async (t) => {
  const handled: string[] = [];
  const { visitor, ended } = await connect(t, (message) => handled.push(String(message)));
  for (const number of numbers(100)) visitor.send(number);
  visitor.close();
  await ended;
  assert.deepEqual(handled, numbers(100));
});
