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

/** Returns a client, and a node whose answers the test can replace. It records each release, and its time in seconds. */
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
  const fetch = async (_: unknown, call?: RequestInit) => Response.json(JSON.parse(String(call?.body)).map(answer));
  const { weir, pass } = fake(t, { fetch, ...options });
  const began = performance.now();
  return { weir, node, pass, releases, tries };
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
