// How many requests of a worker wait while nodes hang, in simulated time. A worker serves one request at a time.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Client, type ClientOptions } from "weir-client";
import { allowed, fakeLoad } from "./fake.js";

const busy = 20; // milliseconds between the requests of a busy worker
const trace = new AsyncLocalStorage<string>();

/** Returns a worker whose nodes have names of one letter. Each text in `nodes` lists the nodes to which its field applies. */
function start(t: TestContext, names = "abc", options: Partial<ClientOptions> = {}) {
  const nodes = { hang: "", hangAtTakes: "", refuse: "", peeks: "", primary: "", delay: 0, late: "", late_by: 0 };
  const seen = { takes: "", peeks: "", tracedPeeks: 0, away: 0, log: [] as string[] };
  const send = (url: string, { signal, body }: RequestInit) =>
    new Promise((resolve, reject) => {
      const { hostname: name, pathname } = new URL(url);
      const isPeek = pathname === "/v1/check";
      if (isPeek) seen.peeks += name;
      if (isPeek && trace.getStore()) seen.tracedPeeks++;
      if (pathname === "/v1/decide") seen.takes += name;
      const fate = isPeek ? nodes.peeks : "";
      if (fate === "lost") return;
      if (fate === "error") return reject(new Error("the context has no tenant"));
      if (Number(fate)) return resolve({ status: Number(fate), headers: new Map(), text: async () => "no" });
      if (nodes.refuse.includes(name)) return reject(new Error("ECONNREFUSED"));
      signal?.addEventListener("abort", () => reject(signal.reason));
      if (nodes.hang.includes(name) || fate === "hang" || pathname === "/v1/ping") return;
      if (!isPeek && nodes.hangAtTakes.includes(name)) return;
      const response = {
        status: 200,
        headers: new Map(name === nodes.primary ? [["Weir-Hop", `${name} ${name}`]] : []),
        text: async () => JSON.stringify(JSON.parse(String(body)).map(() => allowed)),
      };
      const delay = nodes.delay + (nodes.late.includes(name) ? nodes.late_by : 0);
      if (delay) setTimeout(() => resolve(response), delay);
      else resolve(response);
    });

  let now = 1000;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(Math, "random", () => 0);
  t.mock.method(console, "warn", (line: string) => seen.log.push(line));
  performance.now = () => now; // a mock would record each call
  t.after(() => Reflect.deleteProperty(performance, "now"));
  const loop = fakeLoad(t);
  const pass = async (ms: number) => {
    for (const end = now + ms; now < end; await turn()) {
      now += 20;
      t.mock.timers.tick(20);
    }
  };
  const urls = [...names].map((name) => `http://${name}`);
  const weir = new Client({ nodes: urls, whenAway: "open", onAway: () => seen.away++, fetch: send as typeof fetch, ...options });

  /** Serves requests, with a pause after each. It counts those that took longer than an answer does, and those that got none. */
  const work = async (requests: number, pause: number) => {
    const served = { waited: 0, unanswered: 0 };
    for (let i = 0; i < requests; i++) {
      const began = now;
      let isDone = false;
      const decision = weir.decide({ route: "GET /" }).finally(() => {
        isDone = true;
      });
      await turn();
      while (!isDone) await pass(20);
      if (now - began > nodes.delay) served.waited++;
      if ((await decision).away) served.unanswered++;
      await pass(pause);
    }
    return served;
  };
  return { nodes, seen, work, loop, weir, pass };
}

const { scenarios } = JSON.parse(readFileSync("../scenarios.json", "utf8")).outages as {
  scenarios: { name: string; nodes: string; timeout?: number; steps: { set?: object; requests: number; pause: number }[] }[];
};

for (const { name, nodes: names, timeout, steps } of scenarios) {
  test(name, async (t) => {
    const { nodes, seen, work } = start(t, names, { timeout });
    for (const [step, { set, requests, pause, ...want }] of steps.entries()) {
      Object.assign(nodes, set);
      Object.assign(seen, { takes: "", peeks: "", away: 0, log: [] });
      const served = await trace.run("a request", () => work(requests, pause));
      const warned = seen.log.flatMap((line) => /(?:slow|beside the primary).*http:..(.)/.exec(line)?.[1] ?? []);
      const got = { step, ...served, takes: seen.takes, tests: seen.peeks.length, warned: warned.sort().join("") };
      assert.deepEqual(got, { ...got, warned: "", ...want });
      assert.deepEqual([seen.away, seen.tracedPeeks], [served.unanswered, 0]);
    }
  });
}

// Here the tests are answered, although the retries time out. The bounds are the results of a client that sends no tests.
for (const [fields, pause, waited, unanswered] of [
  [{ delay: 400 }, busy, 34, 49],
  [{ delay: 400 }, 1200, 35, 35],
  [{ hangAtTakes: "abc" }, busy, 85, 100],
  [{ hangAtTakes: "b" }, 1200, 99, 0],
] as const) {
  test(`misleading tests make nothing worse: ${JSON.stringify(fields)}, pauses of ${pause} ms`, async (t) => {
    const { nodes, work } = start(t);
    Object.assign(nodes, fields);
    const got = await work(100, pause);
    assert(got.waited <= waited && got.unanswered <= unanswered, JSON.stringify(got));
  });
}

test("a clock that jumps back, as after fake timers, locks no client out", async (t) => {
  const { nodes, work } = start(t, "a");
  const clock = performance.now;
  performance.now = () => clock() + 3_600_000;
  nodes.hang = "a";
  await work(5, busy);
  performance.now = clock;
  nodes.hang = "";
  assert.deepEqual(await work(5, busy), { waited: 0, unanswered: 0 });
});

test("a busy event loop keeps its primary", async (t) => {
  const { nodes, seen, work, loop } = start(t);
  nodes.primary = "a";
  await work(1, busy);
  loop.load = 0.7;
  nodes.delay = 160;
  await work(9, busy);
  assert.equal(seen.takes, "a".repeat(10));
});

for (const [name, rounds, calls, size] of [
  ["late batches", 5, 1, 2],
  ["calls that are late together", 1, 5, 1],
] as const) {
  test(`${name} make no node slow`, async (t) => {
    const { nodes, seen, work, weir, pass } = start(t);
    nodes.primary = "a";
    await work(1, busy);
    nodes.delay = 160;
    for (let round = 0; round < rounds; round++) {
      for (let i = 0; i < calls; i++) void weir.decideAll(Array(size).fill({ route: "GET /" }));
      await pass(200);
    }
    await work(1, busy);
    assert.equal(seen.takes, "aaaaaaa");
  });
}
