// The fallback limit, refunds and a handler's refusal. tests/clients runs refunds on real nodes.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, get, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import express from "express";
import { Hono } from "hono";
import { matchedRoutes } from "hono/route";
import { type ApiRequest, Client, type ClientOptions } from "weir-client";
import * as forExpress from "weir-client/express";
import * as forHono from "weir-client/hono";
import { sendMessage } from "./examples/slow-mode.js";
import { allowed } from "./fake.js";
import { fresh, nodes } from "./live.js";

const fallback = { limit: 2, windowMs: 60_000 };
const caller = () => ({ account: "ann" });

/** Returns a client whose node calls `answer`, or fails if that returns nothing. The clock stands still. */
function simulate(t: TestContext, answer: (request: ApiRequest) => object | undefined, options?: Partial<ClientOptions>) {
  const clock = { now: 1000 };
  const log: string[] = [];
  t.mock.method(performance, "now", () => clock.now);
  t.mock.method(console, "warn", (line: string) => log.push(line));
  const send = async (_: unknown, init?: RequestInit) => {
    const answers = JSON.parse(String(init?.body)).map(answer);
    return answers[0] ? Response.json(answers) : new Response("", { status: 503 });
  };
  const weir = new Client({ nodes: ["http://a"], whenAway: "open", timeout: 60_000, fetch: send, onAway: () => {}, ...options });
  return { weir, clock, log };
}

async function listen(t: TestContext, server: Server): Promise<string> {
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

for (const { name, steps } of JSON.parse(readFileSync("../scenarios.json", "utf8")).fallback.scenarios) {
  test(`fallback: ${name}`, async (t) => {
    let answers = false;
    const { weir, clock, log } = simulate(t, () => (answers ? allowed : undefined), { fallback });
    for (const { caller, action, answered = false, after_ms = 0, retry_after, logs } of steps) {
      clock.now += after_ms;
      answers = answered;
      const decision = await weir.decide({ route: "GET /", caller, action });
      assert.deepEqual([decision.allowed, !decision.away], [retry_after === 0, answered]);
      if (!decision.allowed) {
        assert.deepEqual([decision.status, decision.body.retry_after], [429, retry_after]);
        assert.deepEqual(decision.headers, { "Retry-After": String(Math.ceil(retry_after)) });
      }
      const line = `weir answers again after ${logs?.seconds}.0 s; this process allowed ${logs?.allowed} and refused ${logs?.refused} requests alone`;
      assert.deepEqual(log.splice(0), logs ? [line] : []);
    }
  });
}

test("invented callers neither refill an abuser nor lock each other out", async (t) => {
  const { weir } = simulate(t, () => undefined, { fallback: { limit: 1, windowMs: 1000 } });
  for (let round = 0; round < 90; round++) {
    const accounts = ["abuser", ...Array.from({ length: 999 }, (_, i) => `${round}/${i}`)];
    const decisions = await weir.decideAll(accounts.map((account) => ({ route: "*", caller: { account } })));
    const refused = accounts.filter((_, i) => "status" in (decisions[i] ?? {}));
    assert.deepEqual(refused, round === 0 ? [] : ["abuser"]);
  }
});

test("a fake clock locks nobody out of the fallback", async (t) => {
  const { weir, clock } = simulate(t, () => undefined, { fallback });
  for (const [now, want] of [
    [1e12, true],
    [1000, true],
    [1000, true],
    [1000, false],
  ] as const) {
    clock.now = now;
    assert.equal((await weir.decide({ route: "*", caller: caller() })).allowed, want);
  }
});

test("a bad fallback is an error", () => {
  assert.throws(() => new Client({ nodes, whenAway: "closed", fallback }), /fallback: needs whenAway/);
  for (const bad of [{ limit: 0 }, { limit: 1.5 }, { limit: 1e9 }, { windowMs: undefined }, { windowMs: "1000" }, { windowMs: 1e12 }]) {
    assert.throws(() => new Client({ nodes, whenAway: "open", fallback: Object.assign({}, fallback, bad) }), /TypeError: fallback/);
  }
});

test("the fallback applies while the middleware chooses among routes", async (t) => {
  const { weir } = simulate(t, () => undefined, { fallback });
  const app = new Hono().use(forHono.limiter(weir, { caller })(matchedRoutes)).get("/a/:id?", (c) => c.text(""));
  for (const status of [200, 200, 429]) assert.equal((await app.request("/a")).status, status);
});

/** Returns a client whose takes are refundable, and whose refunds get no answer. */
function refunding(t: TestContext) {
  const refundable = [
    { bucket: "month", statuses: ["4xx", "5xx"] },
    { bucket: "span", statuses: ["404"], within: 3 },
  ];
  const refunds: string[] = [];
  const answer = ({ undo, reserved_at }: ApiRequest) => {
    if (!undo) return { ...allowed, reserved_at: "then", refundable };
    refunds.push(`${undo} ${reserved_at}`);
  };
  return { refunds, ...simulate(t, answer) };
}

test("Express refunds once, by the status that it has sent", async (t) => {
  const { weir, refunds, clock, log } = refunding(t);
  const app = express().use(forExpress.limiter(weir)());
  app.get("/missing", (_, res) => res.status(404).send("text"));
  app.get("/slow", (_, res) => {
    clock.now += 3000;
    res.status(404).send("text");
  });
  app.get("/stream", (_, res) => {
    res.write("text");
    res.status(500).end();
  });
  const site = await listen(t, createServer(app));
  for (const [path, want] of Object.entries({ missing: ["month,span then"], slow: ["month then"], stream: [] })) {
    assert.equal(await (await fetch(`${site}/${path}`)).text(), "text");
    assert.deepEqual(refunds.splice(0), want);
  }
  assert.equal(log.length, 1);
});

test("a rejected upgrade is refunded", async (t) => {
  const { weir, refunds } = refunding(t);
  const limit = forExpress.limiter<forExpress.NodeRequest>(weir)();
  const server = createServer().on("upgrade", (req, socket) => limit(req, socket, () => socket.end("HTTP/1.1 401 Unauthorized\r\n\r\n")));
  const [response] = await once(get(await listen(t, server), { headers: { connection: "upgrade", upgrade: "websocket" } }), "response");
  await once(response.resume(), "end");
  await weir.decide({ route: "*" }); // it leaves after the refund
  assert.deepEqual(refunds, ["month then"]);
});

test("with the built-in policy, Express keeps its 404, and slow mode refuses", async (t) => {
  const weir = new Client({ nodes, whenAway: "throw", timeout: 60_000 });
  const id = fresh();
  const limit = forExpress.limiter(weir, { caller: () => ({ account: id, credential: "bot" }) });
  const app = express().set("env", "test");
  app.use((_, res, next) => {
    res.locals = { user: { id }, channel: { id, inGuild: true, seconds: 3600 } };
    next();
  });
  app.post("/channels/:id/messages", limit(), sendMessage(weir));
  app.post("/unlisted", limit(), sendMessage(weir));
  const site = await listen(t, createServer(app));
  const got = [];
  for (const path of ["/favicon.ico", "/unlisted", "/channels/1/messages", "/channels/1/messages"]) {
    const { status, headers } = await fetch(site + path, { method: "POST" });
    got.push(`${status} ${headers.get("X-RateLimit-Limit")}`);
  }
  assert.deepEqual(got, ["404 null", "500 null", "200 20", "400 null"]);
});

test("a handler's refusal in Hono has no headers of the route", async (t) => {
  const { weir } = simulate(t, () => ({ ...allowed, headers: { "X-RateLimit-Limit": "20" } }));
  const app = new Hono().use(forHono.limiter(weir)());
  app.get("/", (c) => forHono.refuse(c, { ...allowed, allowed: false, status: 400, body: { code: "NO", message: "No." } }));
  assert.deepEqual([...(await app.request("/")).headers.keys()], ["cache-control", "content-type"]);
});
