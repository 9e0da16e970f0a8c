// A program written for the client of release 04d4559. Its argument is the URL of a node with 04d4559.yaml, whose clock stands still.
import assert from "node:assert/strict";
import fastifyRateLimit from "@fastify/rate-limit";
import type { Options } from "express-rate-limit";
import fastify from "fastify";
import { Hono } from "hono";
import { type AnyCheck, Client } from "weir-client";
import { WeirStore } from "weir-client/express-rate-limit";
import { weirStore } from "weir-client/fastify-rate-limit";
import { limiter } from "weir-client/hono";
import { WeirThrottlerStorage } from "weir-client/nestjs-throttler";
import { RateLimiterWeir } from "weir-client/rate-limiter-flexible";

const connection = { nodes: process.argv.slice(2), timeout: 60_000, maxConnectionAge: 3_600_000 };
const weir = new Client({ ...connection, whenAway: "throw" });

// Turns.
const provider: AnyCheck = { key: "provider", limit: 10, window: "10h", burst: 1, wait: "90m" };
assert((await weir.wait([provider])).allowed);
assert.equal((await weir.check([provider])).delay, 3600);
await weir.pause([{ ...provider, key: "paused" }], 7200);
assert(!(await weir.wait([{ ...provider, key: "paused" }])).allowed);

// Notices.
const effects: unknown[] = [];
const limit = limiter(weir, {
  caller: () => ({ account: "1" }),
  params: () => ({ org: "acme" }),
  details: () => ({ cost: 300 }),
  onNotice: (_, decision) => void effects.push(decision.effects),
});
const app = new Hono().use(limit()).post("/chat", (c) => c.text(""));
for (let i = 0; i < 3; i++) await app.request("/chat", { method: "POST" });
assert.deepEqual(effects, [["notify:monthly:50"]]);

// Stores. Their keys must not change, because processes with both clients share the counts during a rollout.
async function used(check: AnyCheck): Promise<number | undefined> {
  return (await weir.check([check], { action: "peek" })).checks[0]?.used;
}

const store = new WeirStore(connection);
store.init({ windowMs: 60_000 } as Options);
await store.increment("ann");
assert.equal((await store.increment("ann")).totalHits, 2);
assert.equal(await used({ key: "rl:ann@60000ms", limit: 9, fixed: "1m" }), 2);

const api = fastify();
await api.register(fastifyRateLimit, { max: 2, timeWindow: 60_000, keyGenerator: () => "ann", store: weirStore(connection) });
api.get("/", () => "");
for (const status of [200, 200, 429]) assert.equal((await api.inject("/")).statusCode, status);
assert.equal(await used({ key: "fastify-rate-limit-[]ann@60000ms", limit: 9, fixed: "1m" }), 3);

const logins = new RateLimiterWeir({ weir: connection, keyPrefix: "login", points: 2, duration: 60, blockDuration: 900 });
assert.equal((await logins.consume("ann", 2)).remainingPoints, 0);
await assert.rejects(logins.consume("ann"), { msBeforeNext: 900_000 });
assert.equal(await used({ key: "login:ann", limit: 9, fixed: "1m" }), 3);

const throttler = new WeirThrottlerStorage({ ...connection, prefix: "nest:" });
const hit = () => throttler.increment("ann", 60_000, 2, 1000, "short");
assert.deepEqual([(await hit()).totalHits, (await hit()).totalHits], [1, 2]);
assert.equal(await used({ group: "nest:short:ann", key: "hits", limit: 9, rolling: "1m" }), 2);
assert((await hit()).isBlocked);
