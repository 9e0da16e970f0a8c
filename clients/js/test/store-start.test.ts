// Limiters without a prefix that would share a count. The stores check them only until the first hit of the process, so the one test
// that counts a hit comes last.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import fastifyRateLimit from "@fastify/rate-limit";
import { rateLimit } from "express-rate-limit";
import fastify from "fastify";
import { type StoreOptions, WeirStore } from "weir-client/express-rate-limit";
import { weirStore } from "weir-client/fastify-rate-limit";
import { RateLimiterWeir } from "weir-client/rate-limiter-flexible";
import { fresh } from "./live.js";

const require = createRequire(import.meta.url);
const minute = 60_000;

type Limit = number | (() => number);

/** Creates a limiter as an application does at its start. */
type Create = (options: StoreOptions, limit: Limit, window?: number) => Promise<unknown>;

const withExpress: Create = async (options, limit, windowMs = minute) => rateLimit({ store: new WeirStore(options), limit, windowMs });

const withOldestExpress: Create = async (options, max, windowMs = minute) =>
  (await import("express-rate-limit6" as string)).default({ store: new WeirStore(options), max, windowMs });

const withFastify: Create = async (options, max, timeWindow = minute) => {
  await fastify().register(fastifyRateLimit, { store: weirStore(options), max, timeWindow });
};

const withOldestFastify: Create = async (options, max, timeWindow = minute) => {
  await require("fastify4")().register(require("fastify-rate-limit8"), { store: weirStore(options), max, timeWindow });
};

const withFlexible: Create = async ({ prefix, ...weir }, points, window = minute) =>
  new RateLimiterWeir({ weir, keyPrefix: prefix, points: Number(points), duration: window / 1000 });

/** Returns the options for a cluster that no other test has, and that gets no call. */
function newCluster(): StoreOptions {
  return { nodes: [`http://127.0.0.1/ns/n${fresh()}`], fetch: () => Promise.reject(new Error("no node")) };
}

function sharingError(limits: string, remedy: string): TypeError {
  return new TypeError(`weir: two limiters without a prefix would share a count, but allow ${limits}; ${remedy}`);
}

for (const [name, create, remedy] of [
  ["express-rate-limit", withExpress, "give each WeirStore its own prefix"],
  ["express-rate-limit 6", withOldestExpress, "give each WeirStore its own prefix"],
  ["@fastify/rate-limit", withFastify, "give each weirStore its own prefix"],
  ["@fastify/rate-limit 8", withOldestFastify, "give each weirStore its own prefix"],
  ["rate-limiter-flexible", withFlexible, "give each limiter its own keyPrefix"],
] as const) {
  test(`${name}: different limits without a prefix stop the start`, async (t) => {
    t.mock.method(console, "error", () => {});
    const options = newCluster();
    await create(options, 100);
    await assert.rejects(create(options, 5), sharingError("100 in 60000 ms and 5 in 60000 ms", remedy));
  });

  test(`${name}: equal limits, prefixes, other namespaces and other tokens start`, async () => {
    const options = newCluster();
    await create(options, 100);
    await create(options, 100);
    await create({ ...options, prefix: "login" }, 5);
    await create({ ...options, prefix: "login" }, 6);
    await create(newCluster(), 5);
    await create({ ...options, token: "of-another-namespace" }, 7);
  });

  if (create === withFlexible) continue;

  test(`${name}: another window and a computed limit start`, async () => {
    const options = newCluster();
    await create(options, 100);
    await create(options, 5, 2 * minute);
    await create(options, () => 5);
  });
}

test("rate-limiter-flexible: another duration stops the start, because it joins the count", async () => {
  const options = newCluster();
  await withFlexible(options, 5);
  const error = sharingError("5 in 60000 ms and 5 in 120000 ms", "give each limiter its own keyPrefix");
  await assert.rejects(withFlexible(options, 5, 2 * minute), error);
});

test("limiters with keys of their own start", async () => {
  const options = newCluster();
  rateLimit({ store: new WeirStore(options), limit: 100 });
  rateLimit({ store: new WeirStore(options), limit: 5, keyGenerator: ({ path }) => `login:${path}` });
  await fastify().register(fastifyRateLimit, { store: weirStore(options), max: 100, keyGenerator: ({ ip }) => `search:${ip}` });
  await fastify().register(fastifyRateLimit, { store: weirStore(options), max: 5, keyGenerator: ({ ip }) => `login:${ip}` });
});

test("the default prefixes of different libraries start together", async () => {
  const options = newCluster();
  await withExpress(options, 1);
  await withFastify(options, 2);
  await withFlexible(options, 3);
});

test("@fastify/rate-limit: the limits of routes and of rateLimit() start, as does a plugin that is not global", async () => {
  const options = newCluster();
  const app = fastify();
  await app.register(fastifyRateLimit, { store: weirStore(options), max: 100 });
  app.get("/own", { config: { rateLimit: { max: 5 } } }, () => "");
  app.rateLimit({ max: 6, keyGenerator: ({ ip }) => `search:${ip}` });
  app.rateLimit({ max: 7, keyGenerator: ({ ip }) => `login:${ip}` });
  await app.ready();
  await fastify().register(fastifyRateLimit, { store: weirStore(options), global: false });
});

test("express-rate-limit: a window beyond 366 days stops the start", async (t) => {
  t.mock.method(console, "error", () => {});
  const error = new TypeError("weir: cannot count in a window of 31622400001 ms; use up to 366 days");
  await assert.rejects(withExpress(newCluster(), 5, 366 * 86_400_000 + 1), error);
});

test("a limiter that is created again with another limit starts: at the second try, or after a hit", async (t) => {
  t.mock.method(console, "warn", () => {});
  const options = newCluster();
  await withFlexible(options, 100);
  await assert.rejects(withFlexible(options, 50), /would share a count/);
  await withFlexible(options, 50);

  const store = new WeirStore(options);
  rateLimit({ store, limit: 100, windowMs: minute });
  await assert.rejects(store.increment("alice"), /no node/);
  for (const create of [withExpress, withFastify, withFlexible]) {
    await create(options, 10);
    await create(options, 20);
  }
});
