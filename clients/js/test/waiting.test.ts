// Waiting for a slot, with a scripted node and simulated time. waiting-live.ts has the tests with real nodes and servers.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Hono } from "hono";
import { timeout as honoTimeout } from "hono/timeout";
import { type ApiRequest, Client, type ClientOptions, RefusedError } from "weir-client";
import { limiter } from "weir-client/hono";
import { allowed, fake } from "./fake.js";

const request = { route: "POST /exports", caller: { account: "ann" } };
const refused = { ...allowed, allowed: false, reason: "concurrency", status: 429, body: {} };
const placed = { ...refused, place: "p", ask_in: 0.1 };
const admitted = { ...allowed, hold: "p", hold_for: 3600 };

type Ask = ApiRequest & { canQueue: boolean };

/** Answers like a node whose slots are all occupied. */
function full({ action, can_wait, place, canQueue }: Ask): object {
  if (action) return allowed;
  return can_wait && (canQueue || place) ? placed : refused;
}

/** Returns a client, and a node whose `answer` the test can replace. A call hangs if that returns nothing. With `hangs`, all calls do. */
function scripted(t: TestContext, options: Partial<ClientOptions> = {}) {
  const node = { answer: full as (ask: Ask) => object | undefined, calls: [] as Ask[][], hangs: false };
  const fetch = async (url: unknown, { body, headers, signal }: RequestInit = {}) => {
    const hang = () => new Promise((_, reject) => signal?.addEventListener("abort", () => reject(signal.reason)));
    if (node.hangs) await hang();
    if (!String(url).endsWith("v1/decide")) return Response.json([allowed], { status: String(url).endsWith("ping") ? 404 : 200 });
    const canQueue = new Headers(headers).get("Weir-Can-Queue") === "true";
    const asks: Ask[] = JSON.parse(String(body)).map((ask: object) => ({ ...ask, canQueue }));
    node.calls.push(asks);
    const answers = asks.map((ask) => node.answer(ask));
    if (answers.includes(undefined)) await hang();
    return Response.json(answers);
  };
  const { weir, pass, settle } = fake(t, { fetch, ...options });
  const outcomes: unknown[] = [];
  const start = (signal?: AbortSignal) =>
    void weir
      .withPermit(request, ({ decision }) => (decision.away ? "uncounted" : "served"), { signal })
      .catch((error) => (error instanceof RefusedError ? error.decision : error))
      .then((outcome) => outcomes.push(outcome));
  return { weir, node, pass, settle, start, outcomes, asks: () => node.calls.flat() };
}

function lose(): never {
  throw new Error("lost");
}

test("a waiter asks again with its latest place and its wait, and releases without them", async (t) => {
  const { node, pass, start, outcomes, asks } = scripted(t);
  start();
  await pass(99);
  node.answer = () => ({ ...placed, place: "q", ask_in: 0.025 });
  await pass(1);
  node.answer = () => admitted;
  await pass(25);
  const take = { ...request, can_wait: true, canQueue: true };
  assert.deepEqual(asks(), [
    take,
    { ...take, place: "p", waited: 0.1 },
    { ...take, place: "q", waited: 0.125 },
    { ...request, action: "release", hold: "p", canQueue: false },
  ]);
  assert.deepEqual(outcomes, ["served"]);
});

test("waiters are served in the order of their arrival, also those of one batch", async (t) => {
  const { weir, node, pass } = scripted(t);
  const arrivals = new Map<unknown, number>();
  let isFree = false;
  node.answer = ({ action, caller, waited = 0 }) => {
    if (action) isFree = true;
    if (action) return allowed;
    arrivals.set(caller?.account, Math.round(performance.now() - waited * 1000));
    const [first] = [...arrivals].sort(([, a], [, b]) => a - b);
    if (!isFree || first?.[0] !== caller?.account) return placed;
    arrivals.delete(caller?.account);
    isFree = false;
    return admitted;
  };
  const served: string[] = [];
  for (const accounts of ["ab", "c", "d"]) {
    for (const account of accounts) void weir.withPermit({ ...request, caller: { account } }, () => served.push(account));
    await pass(30);
  }
  isFree = true;
  await pass(500);
  assert.deepEqual([node.calls[0]?.length, served.join("")], [2, "abcd"]);
});

test("methods that return one decision get no place, even beside a waiter", async (t) => {
  const { weir, node, start } = scripted(t);
  const take = { ...request, can_wait: true };
  start();
  const decisions = await Promise.all([weir.decide(take), weir.wait(request), weir.decideAll([take]).then(([first]) => first)]);
  assert.deepEqual(decisions, [refused, refused, refused]);
  assert.deepEqual(node.calls.map((asks) => asks.map(({ canQueue }) => canQueue).join()).sort(), ["false", "false,false", "true"]);
});

test("an override of decide sees one take, and its changes apply to each ask", async (t) => {
  const { weir, node, pass, start, asks } = scripted(t);
  const seen: unknown[] = [];
  t.mock.method(weir, "decide", async (request: ApiRequest) => {
    const decision = await Client.prototype.decide.call(weir, { ...request, params: { org: "acme" } });
    seen.push(decision);
    return decision;
  });
  start();
  await pass(100);
  node.answer = () => refused;
  await pass(100);
  assert.deepEqual([seen, asks().map(({ params }) => params?.org)], [[refused], ["acme", "acme", "acme"]]);
});

test("a caller that joins and hangs up again and again releases each place at once", async (t) => {
  const { node, pass, settle, start, outcomes, asks } = scripted(t, { maxWaiting: 2 });
  start();
  for (let i = 0; i < 5; i++) {
    node.answer = (ask) => (ask.action ? allowed : { ...placed, place: ask.place ?? `p${i}` });
    const visitor = new AbortController();
    start(visitor.signal);
    await pass(150);
    visitor.abort("left");
    await settle();
    assert.deepEqual(asks().at(-1), { ...request, action: "release", hold: `p${i}`, canQueue: false });
  }
  node.answer = () => admitted;
  await pass(100);
  assert.deepEqual(outcomes, [...Array(5).fill("left"), "served"]);
});

for (const [name, answer] of Object.entries({ "its slot": admitted, "no node under open": undefined })) {
  test(`a visitor that leaves during the ask that gets ${name} is not served`, async (t) => {
    const { weir, node, pass, asks } = scripted(t, { whenAway: "open" });
    const visitor = new AbortController();
    const handler = t.mock.fn(() => new Response());
    const response = new Hono().use(limiter(weir)()).get("/", handler).request("/", { signal: visitor.signal });
    await pass(50);
    node.answer = ({ waited = 0 }) => {
      if (answer || waited >= 3) visitor.abort();
      return answer ?? lose();
    };
    await pass(answer ? 50 : 3100);
    assert.deepEqual([(await response).status, handler.mock.callCount()], [499, 0]);
    assert.equal(asks().at(-1)?.hold, "p");
  });
}

for (const [name, answer, outcome] of [
  ["is refused", full, refused],
  ["finds a slot", () => admitted, "served"],
  ["gets no answer under open", lose, { ...refused, degraded: true }],
] as const) {
  test(`after stopWaiting, a waiter has a last try, which ${name}`, async (t) => {
    const { weir, node, pass, start, outcomes, asks } = scripted(t, { whenAway: "open" });
    start();
    await pass(150);
    weir.stopWaiting();
    node.answer = answer;
    await pass(50);
    assert.deepEqual([asks()[2], outcomes], [{ ...request, place: "p", waited: 0.2, canQueue: false }, [outcome]]);
    node.answer = full;
    await pass(1000);
    start();
    await pass(0);
    assert.deepEqual([asks().at(-1)?.canQueue, outcomes[1]], [false, refused]);
  });
}

for (const timeout of [400, 8000]) {
  test(`under open, a call that times out after ${timeout} ms lets no waiter in`, async (t) => {
    const onAway = t.mock.fn();
    const { node, pass, start, outcomes } = scripted(t, { whenAway: "open", timeout, onAway });
    start();
    start();
    await pass(50);
    node.answer = () => undefined;
    await pass(timeout);
    node.answer = full;
    await pass(1500);
    assert.deepEqual([outcomes, onAway.mock.callCount()], [[], 0]);
    node.answer = () => admitted;
    await pass(100);
    assert.deepEqual(outcomes, ["served", "served"]);
  });
}

test("the three seconds of outage begin with the first ask that fails", async (t) => {
  const { node, pass, start, outcomes } = scripted(t, { whenAway: "open" });
  node.answer = () => ({ ...placed, ask_in: 0.7 });
  start();
  await pass(699);
  node.answer = lose;
  await pass(3000);
  node.answer = () => admitted;
  await pass(1);
  assert.deepEqual(outcomes, ["served"]);
});

test("a waiter tries a node that has hung before it gives up", async (t) => {
  const { node, pass, start, outcomes } = scripted(t, { whenAway: "open", timeout: 100 });
  start();
  await pass(99);
  node.hangs = true;
  await pass(3000);
  node.hangs = false;
  node.answer = () => admitted;
  await pass(400);
  assert.deepEqual(outcomes, ["served"]);
});

test("a waiter outlasts three seconds of outage, and then counts once in the fallback limit", async (t) => {
  const onAway = t.mock.fn();
  const { node, pass, start, outcomes } = scripted(t, { whenAway: "open", fallback: { limit: 1, windowMs: 60_000 }, onAway });
  start();
  start();
  await pass(1000);
  node.answer = lose;
  await pass(3099);
  assert.deepEqual(outcomes, []);
  await pass(1);
  const kinds = outcomes.map((outcome) => (outcome as { reason?: string }).reason ?? outcome);
  assert.deepEqual([kinds.sort(), onAway.mock.callCount()], [["uncounted", "unreachable"], 2]);
});

const withoutSlot = { ...allowed, degraded: true };
const invalid = { error: { status: 400, detail: "no such route", field: "route" } };

for (const [name, answer] of Object.entries({ "an outage": lose, "a degraded answer": () => withoutSlot, "an error": () => invalid })) {
  test(`a wait that ends with ${name} releases its place, with any slot that a lost answer hides`, async (t) => {
    t.mock.method(console, "error", () => {});
    const { node, pass, start, outcomes, asks } = scripted(t, { whenAway: "open" });
    start();
    await pass(50);
    node.answer = answer;
    await pass(3100);
    assert.deepEqual([outcomes.length, asks().at(-1)], [1, { ...request, action: "release", hold: "p", canQueue: false }]);
  });
}

test("the answer after a lost one is degraded, because the request may have spent its units twice", async (t) => {
  const { weir, node, pass } = scripted(t);
  const decision = weir.withPermit(request, (permit) => permit.decision);
  await pass(50);
  node.answer = lose;
  await pass(100);
  node.answer = () => admitted;
  await pass(200);
  assert.deepEqual(await decision, { ...admitted, degraded: true, taken: true });
});

test("a burst that its queue refuses does not use up maxWaiting", async (t) => {
  const { weir, node, pass, start, outcomes } = scripted(t, { maxWaiting: 2 });
  node.answer = (ask) => (ask.place && ask.caller?.account === "flood" ? refused : full(ask));
  for (let i = 0; i < 5; i++) weir.withPermit({ ...request, caller: { account: "flood" } }, () => {}).catch(() => {});
  start();
  await pass(300);
  node.answer = () => admitted;
  await pass(100);
  assert.deepEqual(outcomes, ["served"]);
});

test("a request beyond maxWaiting has its last try as soon as it is in the queue", async (t) => {
  const { node, pass, start, outcomes, asks } = scripted(t, { maxWaiting: 2 });
  for (let i = 0; i < 3; i++) start();
  await pass(100);
  assert.deepEqual([outcomes, asks().slice(6)], [[refused], [{ ...request, place: "p", waited: 0.1, canQueue: false }]]);
  node.answer = () => admitted;
  await pass(100);
  node.answer = full;
  start();
  start();
  await pass(100);
  assert.deepEqual(outcomes, [refused, "served", "served"]);
  for (const maxWaiting of [-1, 0.5, Number.NaN]) {
    assert.throws(() => new Client({ nodes: ["http://one"], whenAway: "open", maxWaiting }), /^TypeError: maxWaiting/);
  }
});

test("a waiter that the runtime has ended counts in maxWaiting for a minute", async (t) => {
  const { pass, start, outcomes } = scripted(t, { maxWaiting: 1 });
  start();
  await pass(100);
  t.mock.timers.reset(); // drops the waiter's timer, as Cloudflare Workers do
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const later = performance.now() + 60_001;
  t.mock.method(performance, "now", () => later);
  start();
  await pass(100);
  assert.deepEqual(outcomes, []);
});

test("the time for a refund counts from the last ask", async (t) => {
  const { weir, node, pass, asks } = scripted(t);
  const refunded = weir.withPermit(request, (permit) => permit.refund("calls"));
  await pass(1000);
  node.answer = () => ({ ...allowed, refundable: [{ bucket: "calls", statuses: ["handler"], within: 0.5, receipt: "r" }] });
  await pass(100);
  assert.equal(await refunded, true);
  assert.deepEqual(asks().at(-1), { ...request, action: "refund", undo: ["calls"], receipts: ["r"], canQueue: false });
});

test("a request that Hono's timeout has answered gives up its place, and its work never starts", async (t) => {
  const { weir, node, pass, asks } = scripted(t);
  const handler = t.mock.fn(() => new Response());
  const response = new Hono().use(honoTimeout(150), limiter(weir)()).get("/", handler).request("/");
  await pass(150);
  node.answer = () => admitted;
  await pass(100);
  assert.deepEqual([(await response).status, handler.mock.callCount(), asks().at(-1)?.action], [504, 0, "release"]);
});

test("a request has its last try before the deadline of gRPC", async (t) => {
  const { weir, pass, asks } = scripted(t);
  const response = new Hono().use(limiter(weir)()).request("/", { headers: { "grpc-timeout": "500m" } });
  await pass(300);
  assert.deepEqual([asks().at(-1)?.waited, asks().at(-1)?.can_wait], [0.3, undefined]);
  assert.equal((await response).status, 429);
});
