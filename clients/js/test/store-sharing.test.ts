// Limiters that share a count in weir, although their library's memory store keeps them apart.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import fastifyRateLimit from "@fastify/rate-limit";
import express from "express";
import { rateLimit } from "express-rate-limit";
import fastify from "fastify";
import { WeirStore } from "weir-client/express-rate-limit";
import { weirStore } from "weir-client/fastify-rate-limit";
import { RateLimiterWeir } from "weir-client/rate-limiter-flexible";
import { send, serve } from "./harness.js";
import { fresh, nodes } from "./live.js";

const windowMs = 86_400_000;
const weir = { nodes, timeout: 60_000 };

/** How the login's limiter differs from the API's, which allows 100 requests. */
type Login = { limit: number; windowMs: number; isSeparated: boolean };

/** Creates both limiters, and returns a function that reports whether a request is allowed. */
type Site = (t: TestContext, login: Login) => Promise<(path: "/api" | "/login") => Promise<boolean>>;

const withExpress: Site = async (t, { limit, windowMs: window, isSeparated }) => {
  const prefix = fresh();
  const app = express()
    .use("/api", rateLimit({ limit: 100, windowMs, store: new WeirStore({ ...weir, prefix }) }))
    .use("/login", rateLimit({ limit, windowMs: window, store: new WeirStore({ ...weir, prefix: isSeparated ? fresh() : prefix }) }))
    .use((_, res) => res.end());
  const port = await serve(t, app);
  return async (path) => (await send(port, `GET ${path}`)) === 200;
};

const withFastify: Site = async (_, { limit, windowMs: window, isSeparated }) => {
  const app = fastify();
  await app.register(fastifyRateLimit, { global: false, store: weirStore({ ...weir, prefix: fresh() }) });
  const keyGenerator = ({ ip }: { ip: string }) => (isSeparated ? `login:${ip}` : ip);
  app.get("/api", { preHandler: app.rateLimit({ max: 100, timeWindow: windowMs }) }, () => "");
  app.get("/login", { preHandler: app.rateLimit({ max: limit, timeWindow: window, keyGenerator }) }, () => "");
  return async (path) => (await app.inject(path)).statusCode === 200;
};

const withFlexible: Site = async (_, { limit, windowMs: window, isSeparated }) => {
  const keyPrefix = fresh();
  const limiters = {
    "/api": new RateLimiterWeir({ weir, keyPrefix, points: 100, duration: windowMs / 1000 }),
    "/login": new RateLimiterWeir({ weir, keyPrefix: isSeparated ? fresh() : keyPrefix, points: limit, duration: window / 1000 }),
  };
  return (path) => limiters[path].consume("alice").then(Boolean, () => false);
};

/** Calls the API five times, and logs in twice. It returns whether the first login was allowed, and the remedies in the log. */
async function visit(t: TestContext, site: Site, login: Partial<Login>): Promise<[boolean, (string | undefined)[]]> {
  const warn = t.mock.method(console, "warn", () => {});
  const request = await site(t, { limit: 5, windowMs, isSeparated: false, ...login });
  for (let i = 0; i < 5; i++) assert(await request("/api"));
  const isAllowed = await request("/login");
  await request("/login");
  warn.mock.restore();
  return [isAllowed, warn.mock.calls.map((call) => String(call.arguments[0]).split("; ")[1])];
}

for (const [name, site, remedy] of [
  ["express-rate-limit", withExpress, "give each WeirStore its own prefix"],
  ["@fastify/rate-limit", withFastify, "let each limiter's keyGenerator add its own prefix"],
  ["rate-limiter-flexible", withFlexible, "give each limiter its own keyPrefix"],
] as const) {
  test(`${name}: different limits on one count get one warning, and its remedy ends it`, async (t) => {
    assert.deepEqual(await visit(t, site, {}), [false, [remedy]]);
    assert.deepEqual(await visit(t, site, { isSeparated: true }), [true, []]);
  });

  test(`${name}: equal limits share a count without a warning`, async (t) => {
    assert.deepEqual(await visit(t, site, { limit: 100 }), [true, []]);
  });

  test(`${name}: another window gets a warning only if it joins the count`, async (t) => {
    const joins = site === withFlexible;
    assert.deepEqual(await visit(t, site, { windowMs: windowMs / 2 }), joins ? [false, [remedy]] : [true, []]);
    assert.deepEqual(await visit(t, site, { windowMs: windowMs / 2, limit: 100 }), [true, joins ? [remedy] : []]);
  });
}

test("limiters for different callers, and a limiter whose limit changes, get no warning", async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const options = { weir, keyPrefix: fresh(), duration: 3600 };
  const free = new RateLimiterWeir({ ...options, points: 5 });
  await free.consume("alice");
  await new RateLimiterWeir({ ...options, points: 100 }).consume("bob");
  free.points = 6;
  await free.consume("alice");
  assert.equal(warn.mock.callCount(), 0);
});

test("two functions count as different limits", async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const prefix = fresh();
  for (const limit of [() => 100, () => 5]) {
    const store = new WeirStore({ ...weir, prefix });
    store.init({ windowMs, limit });
    await store.increment("alice");
  }
  assert.equal(warn.mock.callCount(), 1);
});

test("a trimmed key does not retain its padding", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc");
  const store = new WeirStore({ ...weir, prefix: fresh() });
  store.init({ windowMs, limit: 5 });
  collect();
  const before = process.memoryUsage().heapUsed;
  for (let i = 0; i < 100; i++) await store.increment(`visitor-${i}@example.com`.padEnd(1e6).trim());
  collect();
  assert(process.memoryUsage().heapUsed - before < 50e6, "the keys hold 100 MB");
});
