// The README's recipes for ws and Socket.IO, and plain Node requests. Like policy.ts, it needs nodes that run policy.yaml.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import express from "express";
import { Server as SocketIO } from "socket.io";
import { io } from "socket.io-client";
import { Client } from "weir-client";
import { limiter } from "weir-client/express";
import { WebSocket, WebSocketServer } from "ws";
import { logins, withSocketIO, withWs } from "./examples/sockets.js";
import { send, serve, until } from "./harness.js";
import { fresh, nodes } from "./live.js";

const weir = new Client({ nodes, whenAway: "throw", timeout: 60_000 });

/** Starts an Express application, and returns its server and the headers of a new account. */
async function start(t: TestContext) {
  const server = createServer(express()).listen(0, "127.0.0.1");
  await once(server, "listening");
  server.on("connection", (socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  const account = fresh();
  logins.set(account, account);
  return { server, account, headers: { authorization: account }, port: (server.address() as AddressInfo).port };
}

/** Returns the open WebSocket, or the response that has refused it. */
function dial(port: number, headers: Record<string, string>): Promise<WebSocket | IncomingMessage> {
  const ws = new WebSocket(`ws://127.0.0.1:${port}/any/path`, { headers });
  return new Promise((resolve, reject) => {
    ws.on("open", () => resolve(ws)).on("error", reject);
    ws.on("unexpected-response", (_, response) => resolve(response));
  });
}

/** Returns a client of Socket.IO, and whether it has connected. */
async function join(t: TestContext, port: number, extraHeaders: Record<string, string>, transports: string[]) {
  const client = io(`http://127.0.0.1:${port}`, { extraHeaders, transports, forceNew: true, reconnection: false, timeout: 60_000 });
  t.after(() => client.close());
  const connected = await new Promise((resolve) => client.on("connect", () => resolve(true)).on("connect_error", () => resolve(false)));
  return { client, connected };
}

test("ws: two sockets connect and talk, and the third gets the refusal", async (t) => {
  const { server, port, headers } = await start(t);
  withWs(server).on("connection", (ws) => ws.on("message", (data) => ws.send(data)));
  for (const ws of [await dial(port, headers), await dial(port, headers)]) {
    assert(ws instanceof WebSocket);
    ws.send("hello");
    assert.equal(String((await once(ws, "message"))[0]), "hello");
  }
  const refusal = await dial(port, headers);
  assert(!(refusal instanceof WebSocket));
  const body = String(Buffer.concat(await refusal.toArray()));
  assert.deepEqual([refusal.statusCode, "retry-after" in refusal.headers, body], [429, true, '{"error":"chat"}']);
});

for (const transports of [["polling", "websocket"], ["polling"], ["websocket"]]) {
  test(`Socket.IO with ${transports}: two clients keep talking, and the third is refused`, async (t) => {
    const { server, port, headers } = await start(t);
    withSocketIO(server).on("connection", (socket) => socket.on("echo", (text, reply) => reply(text)));
    const joined = [];
    for (let i = 0; i < 3; i++) joined.push(await join(t, port, headers, transports));
    assert.deepEqual(
      joined.map(({ connected }) => connected),
      [true, true, false],
    );
    for (const { client } of joined.slice(0, 2)) {
      await until(() => client.io.engine.transport.name === transports.at(-1));
      for (let i = 0; i < 3; i++) assert.equal(await client.emitWithAck("echo", i), i);
    }
    assert.equal(await send(port, "GET /socket.io/other?EIO=4&transport=polling&sid=a&sid=", headers), 429);
  });
}

/** Limits the WebSockets of an account with a library. Returns a function that opens one, and returns how to close it if it is allowed. */
const rooms = {
  ws(_: TestContext, server: Server, port: number, account: string) {
    const limit = limiter<IncomingMessage>(weir, { caller: () => ({ account }) })("GET /room");
    const sockets = new WebSocketServer({ noServer: true });
    server.on("upgrade", (req, socket, head) => limit(req, socket, () => sockets.handleUpgrade(req, socket, head, () => {})));
    return async () => {
      const ws = await dial(port, {});
      return ws instanceof WebSocket ? () => ws.close() : undefined;
    };
  },
  "Socket.IO"(t: TestContext, server: Server, port: number, account: string) {
    const limit = limiter<IncomingMessage>(weir, { caller: () => ({ account }) })("GET /room");
    new SocketIO(server, { transports: ["websocket"] }).engine.use(limit);
    return async () => {
      const { client, connected } = await join(t, port, {}, ["websocket"]);
      return connected ? () => client.close() : undefined;
    };
  },
};

for (const [name, limitRooms] of Object.entries(rooms)) {
  test(`${name}: a WebSocket holds its slot until it closes`, async (t) => {
    const { server, port, account } = await start(t);
    const open = limitRooms(t, server, port, account);
    const [first, second, third] = [await open(), await open(), await open()];
    assert(first && second && !third);
    first();
    await until(async () => (await weir.decide({ route: "GET /room", caller: { account }, action: "peek" })).allowed);
    assert(await open());
  });
}

test("a client that resets its connection during the decision ends no process and keeps no slot", async (t) => {
  const { server, port, account } = await start(t);
  const client = connect(port, "127.0.0.1");
  const caller = async ({ socket }: IncomingMessage) => {
    client.resetAndDestroy();
    await new Promise((resolve) => socket.on("close", resolve));
    return { account };
  };
  client.write("GET /room HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
  const [req, socket] = (await once(server, "upgrade")) as [IncomingMessage, Socket];
  await limiter(weir, { caller })("GET /room")(req, socket, () => assert.fail("the handler has run"));
  const peek = () => weir.decide({ route: "GET /room", caller: { account }, action: "peek" });
  await until(async () => (await peek()).buckets[0]?.remaining === 2);
});

for (const route of [undefined, ["GET /shops/:shop"], "GET /shops/:shop"]) {
  test(`a plain Node server is limited by limit(${JSON.stringify(route) ?? ""})`, async (t) => {
    const account = fresh();
    const limit = limiter<IncomingMessage>(weir, { caller: () => ({ account }) })(route);
    const port = await serve(t, (req, res) => limit(req, res, (error) => res.writeHead(error ? 500 : 200).end()));
    const statuses = [];
    for (const path of ["", "?a=/b", "/", ""]) statuses.push(await send(port, `GET /shops/${account}${path}`));
    statuses.push(await send(port, `GET http://a/shops/${account}`), await send(port, `GET /shops/${fresh()}`));
    assert.deepEqual(statuses, [200, 200, 200, 503, 503, 200]);
    // new URL(req.url, base) reads each of these as the same path.
    for (const path of ["//a/shops/", "/a/../shops/", "/a/%2e%2e/shops/", "/shops\\"])
      assert.notEqual(await send(port, `GET ${path}${account}`), 200, path);
  });
}
