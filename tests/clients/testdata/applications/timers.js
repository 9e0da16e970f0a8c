// Sends requests through the middleware under fake timers, and then under real ones. The arguments are the kind of timers, and the nodes.
import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { mock } from "node:test";
import fakeTimers from "@sinonjs/fake-timers";
import express from "express";

const [kind, urls] = process.argv.slice(2);
setTimeout(() => assert.fail("a request hangs"), 60_000).unref();

/** Each installs fake timers, and returns a function that removes them. */
const kinds = {
  node() {
    mock.timers.enable();
    return () => mock.timers.reset();
  },
  // Jest and Vitest use this library. Jest's sandbox keeps its fake nextTick from Node's own code.
  sinon: () => fakeTimers.install({ toFake: Object.keys(fakeTimers.timers).filter((name) => name !== "nextTick") }).uninstall,
};

const restore = kinds[kind]();
const { Client } = await import("weir-client");
const { limiter } = await import("weir-client/express");
const weir = new Client({ nodes: urls.split(","), whenAway: "throw", timeout: 60_000 });
const server = express()
  .use(limiter(weir)(), (_, res) => res.end())
  .listen(0, "127.0.0.1");
await once(server, "listening");

async function expectServed() {
  for (let i = 0; i < 10; i++) {
    const [response] = await once(get({ host: "127.0.0.1", port: server.address().port }), "response");
    assert.equal(response.resume().statusCode, 200);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2); // a busy client checks its idle connections first
  }
}

await expectServed();
restore();
await expectServed();
server.close().closeAllConnections();
