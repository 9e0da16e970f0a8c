import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { Agent } from "undici";
import { Agent as Agent7 } from "undici7";
import { type ApiRequest, Client, type ClientOptions } from "weir-client";
import { Hints, type Keys } from "../dist/calls/hints.js";
import { allowed } from "./fake.js";
import { serve } from "./harness.js";

/** Options for each way to make calls. An address with a password needs `node:http`. */
const transports: Record<string, Partial<ClientOptions> & { login?: string }> = {
  sockets: {},
  "node:http": { login: ":secret@" },
  fetch: { fetch },
  undici: { dispatcher: new Agent() },
  "undici 7": { dispatcher: new Agent7() },
};

/** Returns a client of the nodes a, b and c. Without hints it asks them in that order. Time stands still. */
async function start(t: TestContext, { login = "", ...options }: (typeof transports)[string] = {}) {
  const cluster = {
    /** The owners of the first and of the shared bucket; "" for none. */
    first: "",
    shared: "",
    /** Replaces the headers of all nodes. */
    headers: undefined as Record<string, string> | undefined,
    broken: "",
    now: 1000,
  };
  t.mock.method(Math, "random", () => 0);
  t.mock.method(performance, "now", () => cluster.now);
  let asked = "";
  const nodes: string[] = [];
  for (const name of "abc") {
    const port = await serve(t, async (request, response) => {
      asked += name;
      const requests = (await json(request)) as unknown[];
      const { first, shared, headers, broken } = cluster;
      const hints = {
        ...(first && first !== name && { "Weir-Hop": `${name} ${first}` }),
        ...(shared && { "Weir-Shared": `${name} ${shared}` }),
      };
      response.writeHead(name === broken ? 500 : 200, headers ?? hints).end(JSON.stringify(requests.map(() => allowed)));
    });
    nodes.push(`http://${login}127.0.0.1:${port}`);
  }
  const weir = new Client({ nodes, whenAway: "throw", timeout: 60_000, ...options });

  /** Makes three calls in a row, which brings the turn back to a. It returns the nodes that got them. */
  const thrice = async (call: () => Promise<unknown>) => {
    asked = "";
    for (let i = 0; i < 3; i++) await call();
    return asked;
  };
  const ask = (request: ApiRequest) => thrice(() => weir.decide(request));
  let accounts = 0;
  const askAsStrangers = (request: ApiRequest) => thrice(() => weir.decide({ ...request, caller: { account: `new${accounts++}` } }));

  /** Lets all nodes tell their names. */
  const introduce = async () => {
    cluster.first = "stranger";
    assert.equal(await askAsStrangers({ route: "GET /" }), "abc");
    cluster.first = "";
  };
  return { weir, cluster, thrice, ask, askAsStrangers, introduce };
}

const search = { method: "GET", path: "/orgs/acme/search" };
const alice = { ...search, caller: { account: "alice" } };

for (const [transport, options] of Object.entries(transports)) {
  test(`single requests follow their caller, with ${transport}`, async (t) => {
    const { cluster, ask } = await start(t, options);
    const request = { route: "GET /", caller: { account: "7", ip: "203.0.113.7" } };
    cluster.first = "stranger";
    assert.equal(await ask(request), "abc");
    cluster.first = "b";
    assert.equal(await ask(request), "abb");
    cluster.first = "c";
    assert.equal(await ask(request), "bcc");
    cluster.broken = "c";
    assert.equal(await ask(request), "caba");
  });

  test(`new callers go to the owner of the shared bucket, with ${transport}`, async (t) => {
    const { cluster, ask, askAsStrangers } = await start(t, options);
    Object.assign(cluster, { first: "c", shared: "b" });
    assert.equal(await askAsStrangers(search), "abb"); // b is unknown until it has answered
    assert.equal(await askAsStrangers({ ...search, path: `${search.path}?q=1` }), "bbb");
    assert.equal(await ask(search), "bbb");
    assert.equal(await askAsStrangers({ ...search, path: "/orgs/other/search" }), "abb");
  });
}

test("a route and its parameters are a target, in any order", async (t) => {
  const { cluster, askAsStrangers, introduce } = await start(t);
  await introduce();
  cluster.shared = "c";
  const route = "GET /:org/:repo";
  assert.equal(await askAsStrangers({ route, params: { org: "1", repo: "2" } }), "acc");
  assert.equal(await askAsStrangers({ route, params: { repo: "2", org: "1" } }), "ccc");
  assert.equal(await askAsStrangers({ route, params: { org: "2", repo: "1" } }), "acc");
  assert.equal(await askAsStrangers({ route: "PUT /:org/:repo", params: { org: "1", repo: "2" } }), "acc");
  assert.equal(await askAsStrangers({ buckets: ["search"] }), "abc");
});

test("the caller's hint beats the target's", async (t) => {
  const { cluster, ask, askAsStrangers, introduce } = await start(t);
  await introduce();
  Object.assign(cluster, { first: "b", shared: "c" });
  assert.equal(await askAsStrangers(search), "acc");
  assert.equal(await ask(alice), "cbb");
  assert.equal(await ask({ ...search, caller: { ip: "203.0.113.7" } }), "cbb");
  assert.equal(await ask({ ...search, caller: { account: "alice", ip: "203.0.113.8" } }), "bbb");
});

test("a caller stays at the asked node if that owns its bucket", async (t) => {
  const { cluster, ask, askAsStrangers, introduce } = await start(t);
  await introduce();
  Object.assign(cluster, { first: "a", shared: "c" });
  assert.equal(await ask(alice), "aaa");
  assert.equal(await askAsStrangers(search), "ccc");
});

test("a failed owner is skipped, and a due test goes before a hint", async (t) => {
  const { cluster, askAsStrangers, introduce } = await start(t);
  await introduce();
  cluster.shared = "c";
  assert.equal(await askAsStrangers(search), "acc");
  cluster.broken = "c";
  assert.equal(await askAsStrangers(search), "caba");
  cluster.shared = "b";
  assert.equal(await askAsStrangers(search), "abb");
  Object.assign(cluster, { broken: "", now: 2000 });
  assert.equal(await askAsStrangers(search), "cbb");
});

test("an unknown owner clears a hint", async (t) => {
  const { cluster, ask, introduce } = await start(t);
  await introduce();
  Object.assign(cluster, { first: "b", shared: "c" });
  assert.equal(await ask(alice), "abb");
  cluster.first = "stranger";
  assert.equal(await ask(alice), "bcc");
  cluster.shared = "stranger";
  assert.equal(await ask(alice), "cbc");
});

test("malformed and missing headers change nothing", async (t) => {
  const { cluster, ask, askAsStrangers, introduce } = await start(t);
  await introduce();
  Object.assign(cluster, { first: "b", shared: "c" });
  assert.equal(await ask(alice), "abb");
  for (const value of [undefined, "", "a", "a  a", "a a a", "a\ta"]) {
    cluster.headers = value === undefined ? {} : { "Weir-Hop": value, "Weir-Shared": value };
    assert.equal(await ask(alice), "bbb", value);
    assert.equal(await askAsStrangers(search), "ccc", value);
    assert.equal(await ask({ route: "GET /", caller: { account: "bob" } }), "abc", value);
  }
});

test("without Weir-Shared, only the same caller follows a hint", async (t) => {
  const { cluster, ask, askAsStrangers, introduce } = await start(t);
  await introduce();
  cluster.first = "b";
  assert.equal(await ask(alice), "abb");
  assert.equal(await askAsStrangers(search), "abc");
});

test("only single decisions that may be repeated use and give hints", async (t) => {
  const { weir, cluster, thrice, ask, introduce } = await start(t);
  await introduce();
  Object.assign(cluster, { first: "b", shared: "b" });
  assert.equal(await thrice(() => weir.decideAll([alice])), "abb");
  Object.assign(cluster, { first: "c", shared: "c" });
  assert.equal(await ask({ ...alice, action: "charge" }), "abc");
  assert.equal(await thrice(() => weir.decideAll([alice, alice])), "abc");
  assert.equal(await thrice(() => Promise.all([weir.decide(alice), weir.decide(alice)])), "abc");
  assert.equal(await thrice(() => weir.allowance("login", alice as never)), "abc");
  assert.equal(await ask(alice), "bcc");
});

test("invalid requests reach a node", async (t) => {
  const { ask } = await start(t);
  for (const request of [null, 7, { caller: null, path: 7 }, { caller: "a", route: {}, params: { a: Object.create(null) } }]) {
    assert.equal(await ask(request as never), "abc");
  }
});

const owned = { status: 200, type: undefined, hop: undefined, shared: "a a", text: "" };

test("a colliding caller is unknown", () => {
  const hints = new Hints(["a", "b"]);
  const [one, other] = [0x01001234, 0xff001234 | 0].map((caller) => ({ caller, target: undefined })) as [Keys, Keys];
  hints.learn("a", one, owned);
  assert.deepEqual([hints.ownerOf(one), hints.ownerOf(other)], ["a", undefined]);
  hints.learn("b", other, owned);
  assert.deepEqual([hints.ownerOf(one), hints.ownerOf(other)], [undefined, "b"]);
});

test("nodes beyond index 254 get no hints", () => {
  const hints = new Hints(Array.from({ length: 300 }, (_, i) => i));
  const keys = { caller: 0x01000000, target: undefined };
  const owners = [0, 254, 255, 256].map((node) => {
    hints.learn(node, keys, owned);
    return hints.ownerOf(keys);
  });
  assert.deepEqual(owners, [0, 254, undefined, undefined]);
});
