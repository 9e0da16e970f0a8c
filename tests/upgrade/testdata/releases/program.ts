// A program written for an earlier release's client. Its argument is the URL of a node with program.yaml, whose clock stands still.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { Client } from "weir-client";
import { limiter } from "weir-client/express";

const weir = new Client({ nodes: process.argv.slice(2), timeout: 60_000, whenAway: "throw" });

// The middleware takes plain Node requests, and upgrades.
const limit = limiter<IncomingMessage>(weir, { params: () => ({ org: "acme" }) })();
const server = createServer((req, res) => limit(req, res, (error) => res.writeHead(error ? 500 : 204).end()));
server.on("upgrade", (req, socket) => limit(req, socket, () => socket.destroy()));
await once(server.listen(0, "127.0.0.1"), "listening");

async function logIn(headers = {}): Promise<number> {
  const { port } = server.address() as AddressInfo;
  const [response] = await once(get(`http://127.0.0.1:${port}/login`, { method: "POST", headers, agent: false }), "response");
  response.resume();
  return response.statusCode;
}

assert.deepEqual([await logIn(), await logIn(), await logIn()], [204, 204, 403]);
assert.equal(await logIn({ connection: "upgrade", upgrade: "websocket" }), 403);
server.close();
