// The default transport of Node, against servers that send exact bytes.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import http from "node:http";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { promisify } from "node:util";
import { Client } from "weir-client";
import { allowed } from "./fake.js";
import { serve, until } from "./harness.js";

const charge = { route: "GET /", action: "charge" } as const; // is never repeated
const answer = { ...allowed, headers: { Note: "é€😀" } };
const body = JSON.stringify([answer]);
const length = Buffer.byteLength(body);
const plain = `HTTP/1.1 200 OK\r\nContent-Length: ${length}\r\n\r\n${body}`;
const chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";

/** Returns a client whose node handles each call with a function, and the connections that the node has accepted. */
async function node(t: TestContext, respond: (socket: Socket) => unknown) {
  const sockets: Socket[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.push(socket.on("data", () => respond(socket)).on("error", () => {}));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { weir: new Client({ nodes: [url], whenAway: "throw", timeout: 60_000 }), sockets, url };
}

for (const [name, response, connections] of [
  ["a length", plain, 1],
  ["unusual spelling", `HTTP/1.1 200\r\ncontent-LENGTH:${length} \r\nX-Content-Length: 1\r\n\r\n${body}`, 1],
  ["chunks", `${chunked}1;a=b\r\n[\r\n${(length - 1).toString(16)}\r\n${body.slice(1)}\r\n0\r\n\r\n`, 1],
  ["a trailer", `${chunked}${length.toString(16).toUpperCase()}\r\n${body}\r\n0\r\nA: b\r\n\r\n`, 1],
  ["early hints", `HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n${plain}`, 1],
  ["Connection: close", plain.replace("\r\n", "\r\nConnection: Close\r\n"), 2],
  ["a short Keep-Alive", plain.replace("\r\n", "\r\nKeep-Alive: timeout=1\r\n"), 2],
  ["HTTP/1.0", plain.replace("1.1", "1.0"), 2],
  ["no length", `HTTP/1.1 200 OK\r\n\r\n${body}`, 2],
] as const) {
  for (const size of [1, 7, 1000]) {
    test(`the client reads a response with ${name}, ${size} bytes at a time`, async (t) => {
      const bytes = Buffer.from(response);
      const { weir, sockets } = await node(t, async (socket) => {
        for (let at = 0; at < bytes.length; at += size) {
          socket.write(bytes.subarray(at, at + size));
          await turn();
        }
        if (name === "no length") socket.end();
      });
      assert.deepEqual([await weir.decide(charge), await weir.decide(charge), sockets.length], [answer, answer, connections]);
    });
  }
}

for (const [name, response, reason] of [
  ["another protocol", "-ERR unknown command\r\n\r\n", /not HTTP/],
  ["an endless head", `HTTP/1.1 200 OK\r\nA: ${"a".repeat(16 << 10)}`, /not HTTP/],
  ["two lengths", plain.replace("\r\n", "\r\nContent-Length: 2\r\n"), /not HTTP/],
  ["a length and chunks", plain.replace("\r\n", "\r\nTransfer-Encoding: chunked\r\n"), /not HTTP/],
  ["a chunk without a size", `${chunked}-1\r\n`, /not HTTP/],
  ["a chunk that is too long", `${chunked}1\r\n[]\r\n`, /not HTTP/],
  ["a huge length", "HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n", /more than 64 MiB/],
  ["a part of its body", plain.slice(0, -1), /ECONNRESET/],
  ["no last chunk", `${chunked}2\r\n[]\r\n`, /ECONNRESET/],
] as const) {
  test(`a response with ${name} fails the call`, async (t) => {
    const { weir, sockets } = await node(t, (socket) => socket.end(response));
    await assert.rejects(weir.decide(charge), reason);
    assert.equal(sockets.length, 1);
  });
}

test("a long answer arrives whole", async (t) => {
  const long = { ...allowed, headers: { Note: "€".repeat(300_000) } };
  const port = await serve(t, (_, response) => response.end(JSON.stringify([long])));
  assert.deepEqual(await new Client({ nodes: [`http://127.0.0.1:${port}`], whenAway: "throw", timeout: 60_000 }).decide(charge), long);
});

test("a surplus response never answers the next call", async (t) => {
  const surplus = plain.replace("true", "null");
  const { weir, sockets } = await node(t, (socket) => socket.write(sockets.length === 1 ? plain + surplus : plain));
  assert.deepEqual([await weir.decide(charge), await weir.decide(charge)], [answer, answer]);
  sockets[1]?.write(surplus);
  await until(() => sockets.every((socket) => socket.destroyed));
  assert.deepEqual([await weir.decide(charge), sockets.length], [answer, 3]);
});

test("a connection that the node has closed is not used again", async (t) => {
  const { weir, sockets } = await node(t, (socket) => socket.end(plain));
  await weir.decide(charge);
  await until(() => sockets.every((socket) => socket.destroyed));
  assert.deepEqual(await weir.decide(charge), answer);
});

test("a call has the node's host, path and token, and its length in bytes", async (t) => {
  const port = await serve(t, async (request, response) => {
    const sent = Buffer.concat(await request.toArray()).toString();
    response.end(JSON.stringify([{ ...allowed, headers: { ...request.headers, url: request.url, sent } }]));
  });
  const weir = new Client({ nodes: [`http://127.0.0.1:${port}/a b`], whenAway: "throw", timeout: 60_000, token: "secret\n" });
  const { headers } = await weir.decide({ route: "€" });
  assert.deepEqual(headers, {
    "weir-call": headers["weir-call"],
    host: `127.0.0.1:${port}`,
    authorization: "Bearer secret",
    "content-type": "application/json",
    "content-length": "17",
    url: "/a%20b/v1/decide",
    sent: '[{"route":"€"}]',
  });
});

test("a token cannot add a header to a call", () => {
  assert.throws(() => new Client({ nodes: ["http://127.0.0.1:1"], whenAway: "throw", token: "a\r\nX-Other: b" }), TypeError);
});

test("a password in the node's address is sent", async (t) => {
  const port = await serve(t, ({ headers }, response) => response.end(JSON.stringify([{ ...allowed, headers }])));
  const weir = new Client({ nodes: [`http://:secret@127.0.0.1:${port}`], whenAway: "throw", timeout: 60_000 });
  assert.equal((await weir.decide(charge)).headers.authorization, `Basic ${btoa(":secret")}`);
});

test("tracers and mocks of Node's HTTP client see the calls", async (t) => {
  const { weir, url } = await node(t, (socket) => socket.write(plain));
  const agent = t.mock.method(http.Agent.prototype as unknown as { addRequest(): void }, "addRequest");
  await weir.decide(charge);
  assert.equal(agent.mock.callCount(), 0);

  const subscriber = t.mock.fn();
  subscribe("http.client.request.start", subscriber);
  await weir.decide(charge);
  unsubscribe("http.client.request.start", subscriber);
  const request = t.mock.method(http, "request");
  await new Client({ nodes: [url], whenAway: "throw", timeout: 60_000 }).decide(charge);
  assert.deepEqual([subscriber.mock.callCount(), request.mock.callCount()], [1, 1]);
});

test("a process waits for its call, even with mocked timers, but not for an idle connection", async (t) => {
  const { url } = await node(t, (socket) => socket.write(plain));
  const program = `
    const { Client } = await import("weir-client");
    globalThis.setTimeout = () => {};
    const { allowed } = await new Client({ nodes: ["${url}"], whenAway: "throw", timeout: 60000 }).decide({ route: "GET /" });
    console.log(allowed, process.getActiveResourcesInfo().filter((name) => /TCP|Timeout/.test(name)));`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program]);
  assert.equal(stdout, "true []\n");
});
