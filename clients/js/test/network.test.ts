// Failures of real connections. The nodes run in this process, and timeouts count turns of its event loop, so its speed does not matter.
import assert from "node:assert/strict";
import dns from "node:dns";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { Agent } from "undici";
import { AwayError, Client } from "weir-client";
import { allowed } from "./fake.js";
import { serve } from "./harness.js";

const take = { route: "GET /" };
const charge = { ...take, action: "charge" } as const;
const repeated = { ...allowed, degraded: true, taken: true };
const allow = (response: ServerResponse) => response.end(JSON.stringify([allowed]));

/** Replaces the resolver, and makes clients begin with their first node. */
function resolveBy(t: TestContext, lookup: (done: (error: Error | null, found?: dns.LookupAddress[]) => void) => void): void {
  t.mock.method(dns, "lookup", (_host: string, _options: object, done: () => void) => setImmediate(lookup, done));
  t.mock.method(Math, "random", () => 0);
}

for (const [name, code, options] of [
  ["does not resolve", "ENOTFOUND", {}],
  ["does not resolve for fetch", "EAI_AGAIN", { fetch }],
  ["is never resolved", undefined, { timeout: 400 }],
] as const) {
  test(`a charge goes to the next node if a name ${name}`, async (t) => {
    const port = await serve(t, (_, response) => allow(response));
    resolveBy(t, (done) => code && done(Object.assign(new Error(code), { code })));
    const weir = new Client({ nodes: ["http://gone.test", `http://127.0.0.1:${port}`], whenAway: "throw", timeout: 60_000, ...options });
    assert.deepEqual(await weir.decide(charge), allowed);
  });
}

for (const [name, fail] of Object.entries({
  hangs: () => {},
  "answers 503": (response: ServerResponse) => response.writeHead(503).end(),
  "answers 499": (response: ServerResponse) => response.writeHead(499).end(),
  "closes the connection": (response: ServerResponse) => response.destroy(),
})) {
  test(`charges are sent once if a proxy ${name}`, async (t) => {
    let calls = 0;
    const node = `http://127.0.0.1:${await serve(t, ({ url }, response) => url !== "/v1/ping" && ++calls && fail(response))}`;
    const weir = new Client({ nodes: [node, node], whenAway: "throw", timeout: 400 });
    await Promise.all([1, 2].map(() => assert.rejects(weir.decide(charge), name.endsWith("499") ? /not from weir/ : AwayError)));
    assert.equal(calls, 1);
  });
  if (name.endsWith("499")) continue;

  test(`behind a load balancer, a new connection is tried if the node of all idle ones ${name}`, async (t) => {
    const toFirstNode = new Set<object>();
    let failing = false;
    const port = await serve(t, ({ socket }, response) => {
      if (!failing) toFirstNode.add(socket);
      (failing && toFirstNode.has(socket) ? fail : allow)(response);
    });
    const weir = new Client({ nodes: [`http://127.0.0.1:${port}`], whenAway: "throw", timeout: 400 });
    await Promise.all([1, 2, 3].map(() => weir.decideAll([take])));
    failing = true;
    assert.deepEqual(await weir.decide(take), repeated);
  });
}

test("behind a load balancer, a connection that has answered since is tried before a new one", async (t) => {
  const sockets: Socket[] = [];
  const { promise: arrived, resolve: arrive } = Promise.withResolvers<void>();
  const port = await serve(t, ({ socket }, response) => {
    if (sockets.push(socket) === 1) arrive();
    else allow(response);
  });
  const weir = new Client({ nodes: [`http://127.0.0.1:${port}`], whenAway: "throw", timeout: 600_000 });
  const failing = weir.decideAll([take]);
  await arrived;
  const now = performance.now.bind(performance);
  t.mock.method(performance, "now", () => now() + 100);
  await weir.decideAll([take]);
  sockets[0]?.destroy();
  assert.deepEqual(await failing, [repeated]);
  assert.deepEqual(
    sockets.map((socket) => sockets.indexOf(socket)),
    [0, 1, 1],
  );
});

test("if a name has several addresses and the first hangs, another is tried", async (t) => {
  const port = await serve(t, () => {});
  await serve(t, (_, response) => allow(response), "127.0.0.2", port);
  const found = ["127.0.0.1", "127.0.0.2"].map((address) => ({ address, family: 4 }));
  resolveBy(t, (done) => done(null, found));
  assert.deepEqual(await new Client({ nodes: [`http://weir.test:${port}`], whenAway: "throw", timeout: 400 }).decide(take), repeated);
});

test("a dispatcher does not send a charge on a connection that opens too late", async (t) => {
  let calls = 0;
  const port = await serve(t, (_, response) => ++calls && allow(response));
  let resolve = () => {};
  resolveBy(t, (done) => {
    resolve = () => done(null, [{ address: "127.0.0.1", family: 4 }]);
  });
  const dispatcher = new Agent();
  await dispatcher.request({ origin: `http://127.0.0.1:${port}`, path: "/", method: "HEAD" }); // loads undici's parser
  const weir = new Client({ nodes: [`http://slow.test:${port}`, `http://127.0.0.1:${port}`], whenAway: "throw", timeout: 400, dispatcher });
  assert.deepEqual(await weir.decide(charge), allowed);
  resolve();
  await dispatcher.close();
  assert.equal(calls, 2);
});

test("a dispatcher repeats a charge after weir's 503, but not after a timeout", async (t) => {
  let calls = 0;
  const port = await serve(t, (request, response) => {
    if (request.url === "/v1/ping") return;
    if (++calls < 3) response.writeHead(503, { "Content-Type": "application/problem+json" }).end('{"detail": "too many connections"}');
  });
  const [origin, dispatcher] = [`http://127.0.0.1:${port}`, new Agent()];
  await dispatcher.request({ origin, path: "/", method: "HEAD" }); // loads undici's parser
  const weir = new Client({ nodes: [origin, origin, origin], whenAway: "throw", timeout: 400, dispatcher });
  await assert.rejects(weir.decide(charge), /too many connections; \S+ did not answer within \d+ ms$/);
  await dispatcher.close();
  assert.equal(calls, 3);
});
