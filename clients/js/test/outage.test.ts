// How many requests of a worker wait while nodes hang, in simulated time. A worker serves one request at a time.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Client, type ClientOptions } from "weir-client";
import { allowed } from "./fake.js";

const busy = 20; // milliseconds between the requests of a busy worker
const trace = new AsyncLocalStorage<string>();

/** Returns a worker whose nodes have names of one letter. Each text in `nodes` lists the nodes to which its field applies. */
function start(t: TestContext, names = "abc", options: Partial<ClientOptions> = {}) {
  const nodes = { hang: "", hangAtTakes: "", refuse: "", rejectPeeks: "", losePeeks: "", primary: "", delay: 0 };
  const seen = { takes: "", peeks: "", tracedPeeks: 0, away: 0, log: [] as string[] };
  const send = (url: string, { signal, body }: RequestInit) =>
    new Promise((resolve, reject) => {
      const { hostname: name, pathname } = new URL(url);
      const isPeek = pathname === "/v1/check";
      if (isPeek) seen.peeks += name;
      if (isPeek && trace.getStore()) seen.tracedPeeks++;
      if (pathname === "/v1/decide") seen.takes += name;
      if (isPeek && nodes.losePeeks.includes(name)) return;
      if (nodes.refuse.includes(name)) return reject(new Error("ECONNREFUSED"));
      signal?.addEventListener("abort", () => reject(signal.reason));
      if (nodes.hang.includes(name) || pathname === "/v1/ping") return;
      if (!isPeek && nodes.hangAtTakes.includes(name)) return;
      const response = {
        status: isPeek && nodes.rejectPeeks.includes(name) ? 403 : 200,
        headers: new Map(name === nodes.primary ? [["Weir-Hop", `${name} ${name}`]] : []),
        text: async () => JSON.stringify(JSON.parse(String(body)).map(() => allowed)),
      };
      if (nodes.delay) setTimeout(() => resolve(response), nodes.delay);
      else resolve(response);
    });

  let now = 1000;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(Math, "random", () => 0);
  t.mock.method(console, "warn", (line: string) => seen.log.push(line));
  performance.now = () => now; // a mock would record each call
  t.after(() => Reflect.deleteProperty(performance, "now"));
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
  return { nodes, seen, work, pass };
}

for (const [name, names, refuse, timeout, pause] of [
  ["all hang", "abc", "", 1000, busy],
  ["one address", "a", "", 1000, busy],
  ["one refuses", "abc", "a", 1000, busy],
  ["slow handlers", "abc", "", 1000, 800],
  ["a long timeout", "abc", "", 5000, 100],
] as const) {
  test(`a worker waits three times while no node answers: ${name}`, async (t) => {
    const { nodes, seen, work } = start(t, names, { timeout });
    Object.assign(nodes, { hang: "abc", refuse });
    assert.deepEqual(await work(200, pause), { waited: 3, unanswered: 200 });
    assert.equal(seen.away, 200);
  });
}

for (const primary of ["", "b"]) {
  for (const pause of [busy, 1200, 2000]) {
    test(`a worker waits once for one hung node: primary "${primary}", pauses of ${pause} ms`, async (t) => {
      const { nodes, work } = start(t);
      nodes.primary = primary;
      for (let outage = 0; outage < 2; outage++) {
        nodes.hang = "";
        await work(pause === busy ? 60 : 3, pause);
        nodes.hang = "b";
        assert.deepEqual(await work(60, pause), { waited: 1, unanswered: 0 });
      }
    });
  }
}

for (const [name, fields] of [
  ["are answered", {}],
  ["get a proxy's 403", { rejectPeeks: "abc" }],
  ["never end", { losePeeks: "abc", primary: "" }],
] as const) {
  test(`requests count again when the nodes return, if tests ${name}`, async (t) => {
    const { nodes, seen, work } = start(t, "abc", { whenAway: "closed" });
    Object.assign(nodes, { hang: "abc", primary: "b", ...fields });
    await work(110, busy);
    nodes.hang = "";
    assert.equal((await work(55, busy)).waited, 0);
    seen.takes = "";
    assert.deepEqual(await work(5, busy), { waited: 0, unanswered: 0 });
    if (nodes.primary) assert.equal(seen.takes, "bbbbb");
  });
}

test("an idle worker notices that the nodes return", async (t) => {
  const { nodes, work, pass } = start(t);
  nodes.hang = "abc";
  assert.deepEqual(await work(10, 2000), { waited: 10, unanswered: 10 });
  assert.deepEqual(await work(200, busy), { waited: 1, unanswered: 200 });
  await pass(2000);
  nodes.hang = "";
  assert.deepEqual(await work(10, busy), { waited: 0, unanswered: 0 });
});

// Here the tests are answered, although the retries time out. The bounds are the results of release 0.11, which has no tests.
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

test("each hidden node beside a primary causes one warning, until it has answered", async (t) => {
  const { nodes, seen, work } = start(t);
  nodes.primary = "a";
  await trace.run("a request", () => work(1, 1000));
  assert.deepEqual([seen.peeks, seen.tracedPeeks], ["bc", 0]);
  for (let outage = 0; outage < 2; outage++) {
    seen.peeks = "";
    nodes.hang = "bc";
    assert.deepEqual(await work(62, 1000), { waited: 0, unanswered: 0 });
    const warnedOf = seen.log.splice(0).map((line) => /beside the primary: (\S+)/.exec(line)?.[1]);
    assert.deepEqual(warnedOf.sort(), ["http://b/", "http://c/"]);
    await work(60, 1000);
    nodes.hang = "";
    await work(60, 1000);
    assert.deepEqual([seen.peeks, seen.log], ["bcbcbc", []]);
  }
});

test("a ring without timeouts gets no tests", async (t) => {
  const { nodes, seen, work } = start(t);
  nodes.refuse = "b";
  assert.deepEqual(await work(70, 1000), { waited: 0, unanswered: 0 });
  assert.equal(seen.peeks, "");
});
