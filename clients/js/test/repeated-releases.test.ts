// Repeated releases, with a scripted node and simulated time.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { type ApiRequest, Client, type ClientOptions, type Decision } from "weir-client";
import { allowed, fake } from "./fake.js";
import { invalid, serve } from "./harness.js";

const request = { route: "POST /exports", caller: { account: "ann" } };
const checks = [{ key: "k", limit: 1, hold: "20s" }];
const taken = { ...allowed, hold: "h", hold_for: 20 };
const degraded = { ...allowed, degraded: true };

function lose(): never {
  throw new Error("lost");
}

/** Returns a client, and a node whose answers the test can replace. It records each call, each release, and its time in seconds. */
function scripted(t: TestContext, options: Partial<ClientOptions> = {}) {
  const releases: ApiRequest[] = [];
  const tries: number[] = [];
  const node = { take: (_: ApiRequest): object => taken, release: (_seconds: number): object => degraded };
  const answer = (ask: ApiRequest) => {
    if (ask.action !== "release") return node.take(ask);
    const seconds = (performance.now() - began) / 1000;
    releases.push(ask);
    tries.push(seconds);
    return node.release(seconds);
  };
  const calls: { path: string; id: string | null }[] = [];
  const fetch = async (url: unknown, call?: RequestInit) => {
    calls.push({ path: new URL(String(url)).pathname, id: new Headers(call?.headers).get("weir-call") });
    return Response.json(JSON.parse(String(call?.body)).map(answer));
  };
  const { weir, pass } = fake(t, { fetch, ...options });
  const began = performance.now();
  return { weir, node, pass, calls, releases, tries };
}

const endings: Record<string, (weir: Client) => Promise<unknown>> = {
  "a permit": (weir) => weir.withPermit(request, () => {}),
  checks: async (weir) => weir.keep(checks, await weir.check(checks))(),
  "a reservation": async (weir) => (await weir.reserve(request, 1)).settle(1),
  "a reservation of costs": async (weir) => (await weir.reserve(request, { tokens: 1 })).settle({ tokens: 1 }),
  "a reservation of checks": async (weir) => (await weir.reserveChecks(checks, 1)).settle(1),
};

for (const [name, end] of Object.entries(endings)) {
  test(`the degraded release of ${name} is repeated until its hold has passed`, async (t) => {
    const { weir, pass, releases, tries } = scripted(t);
    await end(weir);
    assert.deepEqual(tries, [0]);
    await pass(24_000);
    assert.deepEqual(tries, [0, 1, 3, 7, 11, 15, 19]);
    assert.deepEqual(releases.at(-1), releases[0]);
  });
}

test("a lost release is repeated until a node answers, and is reported once", async (t) => {
  const [onAway, warn] = [t.mock.fn(), t.mock.method(console, "warn")];
  const { weir, node, pass, tries } = scripted(t, { onAway });
  node.release = (seconds) => (seconds < 3 ? lose() : allowed);
  await weir.withPermit(request, () => {});
  await pass(8000);
  assert.deepEqual(tries, [0, 0, 1, 1, 3]); // a call tries the only address twice
  assert.deepEqual([onAway.mock.callCount(), warn.mock.callCount()], [1, 0]);
});

for (const [name, answer] of Object.entries({ answered: allowed, rejected: invalid("hold") })) {
  test(`a release that is ${name} is not repeated`, async (t) => {
    t.mock.method(console, "warn", () => {});
    t.mock.method(console, "error", () => {});
    const { weir, node, pass, tries } = scripted(t);
    node.release = () => answer;
    await weir.withPermit(request, () => {});
    await pass(2000);
    assert.deepEqual(tries, [0]);
  });
}

test("an override of decide sees only the first try, and its changes apply to each", async (t) => {
  const { weir, pass, releases } = scripted(t);
  const decide = t.mock.method(weir, "decide", (ask: ApiRequest) => Client.prototype.decide.call(weir, { ...ask, params: { org: "a" } }));
  await weir.withPermit(request, () => {});
  await pass(1000);
  assert.deepEqual(releases, Array(2).fill({ ...request, params: { org: "a" }, action: "release", hold: "h" }));
  assert.equal(decide.mock.callCount(), 2);
});

test("a client repeats at most 1000 releases at a time", async (t) => {
  const { weir, node, pass, tries } = scripted(t);
  const end = (i: number) => weir.keep(request, { ...taken, hold: `h${i}` } as Decision)();
  await Promise.all(Array.from({ length: 1001 }, (_, i) => end(i)));
  node.release = (seconds) => (seconds === 2 ? degraded : allowed);
  await pass(2000);
  await end(0);
  await pass(1000);
  assert.deepEqual(tries, [...Array(1001).fill(0), ...Array(1000).fill(1), 2, 3]);
});

for (const [name, last, want] of [
  ["is repeated if a lost answer may hide a slot", lose, [0.1, 1.1]],
  ["is not repeated otherwise", () => invalid("place"), [0.1]],
] as const) {
  test(`the release of a place ${name}`, async (t) => {
    t.mock.method(console, "error", () => {});
    const { weir, node, pass, tries } = scripted(t);
    node.take = ({ place }) => (place ? last() : { ...allowed, allowed: false, place: "p", ask_in: 0.1 });
    node.release = (seconds) => (seconds < 1 ? degraded : allowed);
    const ended = assert.rejects(weir.withPermit(request, () => {}));
    await pass(1);
    weir.stopWaiting();
    await pass(4000);
    await ended;
    assert.deepEqual(tries, want);
  });
}

for (const transport of ["undefined", "fetch"]) {
  test(`repetitions keep no process alive while the node hangs, with the option fetch: ${transport}`, async (t) => {
    let calls = 0;
    const port = await serve(t, (req, res) => {
      if (req.url !== "/v1/decide") res.writeHead(404).end();
      else if (++calls === 1) res.end(JSON.stringify([degraded]));
      else if (calls === 2) running.child.stdin?.end();
    });
    const program = `
      import { Client } from "weir-client";
      const weir = new Client({ nodes: ["http://127.0.0.1:${port}"], whenAway: "open", fetch: ${transport}, onAway() {} });
      process.stdin.resume();
      await weir.keep(${JSON.stringify(request)}, { hold: "h", hold_for: 3600 })();`;
    const running = promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { timeout: 60_000 });
    assert.deepEqual(await running, { stdout: "", stderr: "" });
  });
}

/** Like {@link scripted}, with a client that has seen the answer `first`. No further take is answered. */
async function unanswered(t: TestContext, first: object = taken, options: Partial<ClientOptions> = {}) {
  const script = scripted(t, options);
  script.node.take = () => first;
  await script.weir.decide(request);
  script.node.take = lose;
  script.node.release = () => allowed;
  return script;
}

const releaseOf = (take: object, hold: string) => ({ ...take, action: "release", hold });

for (const [name, first] of Object.entries({ hold: taken, place: { ...allowed, allowed: false, place: "p" } })) {
  test(`a take without an answer is released by its call, once the client has seen a ${name}`, async (t) => {
    const { weir, pass, calls, releases, tries } = await unanswered(t, first);
    await weir.decide({ ...request, mode: "all", can_wait: true });
    await pass(3000);
    assert.deepEqual([tries, releases], [[1], [releaseOf(request, `${calls[1]?.id}/0`)]]);
  });
}

test("each take of a shared call is released by its index", async (t) => {
  const { weir, pass, calls, releases } = await unanswered(t);
  const other = { route: "GET /" };
  await Promise.all([weir.decide(request), weir.decide(other)]);
  await pass(1000);
  assert.deepEqual(releases, [releaseOf(request, `${calls[1]?.id}/0`), releaseOf(other, `${calls[1]?.id}/1`)]);
});

test("decideAll releases neither peeks nor asks with a place", async (t) => {
  const { weir, pass, calls, releases } = await unanswered(t);
  await weir.decideAll([{ ...request, action: "peek" }, { ...request, place: "p" }, null as never, request]);
  await pass(1000);
  assert.deepEqual(releases, [releaseOf(request, `${calls[1]?.id}/3`)]);
});

test("a check without an answer is released at its own path", async (t) => {
  const { weir, pass, calls, releases } = await unanswered(t);
  await weir.check(checks);
  await pass(1000);
  assert.deepEqual([calls.at(-1)?.path, releases], ["/v1/check", [releaseOf({ checks }, `${calls[1]?.id}/0`)]]);
});

test("a take is not released if no node can have processed it", async (t) => {
  const { weir, node, pass, tries } = await unanswered(t);
  node.take = () => ({ error: { status: 503, detail: "this node is not ready to decide" } });
  await weir.decide(request);
  await pass(1000);
  assert.deepEqual(tries, []);
});

test("a take is not released before the client has seen a hold", async (t) => {
  const { weir, pass, tries } = await unanswered(t, allowed);
  await weir.decide(request);
  await pass(1000);
  assert.deepEqual(tries, []);
});

test("the release of a take without an answer is repeated until a 400 ends it silently", async (t) => {
  const [onAway, warn, error] = [t.mock.fn(), t.mock.method(console, "warn"), t.mock.method(console, "error")];
  const { weir, node, pass, tries } = await unanswered(t, taken, { onAway });
  node.release = (seconds) => (seconds < 3 ? lose() : invalid("hold"));
  await weir.decide(request);
  await pass(8000);
  assert.deepEqual(tries, [1, 1, 3]); // a call tries the only address twice
  assert.deepEqual([onAway.mock.callCount(), warn.mock.callCount(), error.mock.callCount()], [1, 0, 0]);
});

test("takes without an answer get half of the repetitions", async (t) => {
  const { weir, pass, tries } = await unanswered(t);
  await weir.decideAll(Array(501).fill(request));
  await pass(1000);
  assert.equal(tries.length, 500);
});

test("a take is released if its retry is rejected", async (t) => {
  const { weir, calls, pass, settle } = fake(t);
  const first = weir.decide(request);
  await settle();
  await calls[0]?.answer([taken]);
  await first;
  const rejected = assert.rejects(weir.decide(request));
  await settle();
  await calls[0]?.lose();
  await calls[0]?.answer({ status: 429, detail: "too many calls" }, 429);
  await rejected;
  await pass(1000);
  assert.equal(calls[0]?.requests[0].action, "release");
});

test("a take is released if an overloaded node lets it time out", async (t) => {
  const { weir, calls, pings, pass, settle } = fake(t);
  const first = weir.decide(request);
  await settle();
  await calls[0]?.answer([taken]);
  await first;
  Object.assign(pings, { status: 200, answer: '{"patience":1}' });
  const away = weir.decide(request);
  await pass(2100);
  await away;
  assert.equal(calls[0]?.requests[0].action, "release");
});
