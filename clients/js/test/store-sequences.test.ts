// Seeded sequences of calls get the same answers from a store as from the library's memory store.
// They never take a count down to 0, where weir ends the window on purpose.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { ThrottlerStorageService } from "@nestjs/throttler/dist/throttler.service.js";
import type { ThrottlerStorage } from "@nestjs/throttler/dist/throttler-storage.interface.js";
import { MemoryStore, type Options, type Store } from "express-rate-limit";
import * as fc from "fast-check";
import { type RateLimiterAbstract, RateLimiterMemory, RateLimiterRes } from "rate-limiter-flexible";
import { WeirStore } from "weir-client/express-rate-limit";
import { type FastifyStore, weirStore } from "weir-client/fastify-rate-limit";
import { WeirThrottlerStorage } from "weir-client/nestjs-throttler";
import { RateLimiterWeir } from "weir-client/rate-limiter-flexible";
import { repeating } from "./effort.js";
import { hour, hours, storeCluster } from "./store-cluster.js";

const window = 3.5 * hour; // time passes in whole hours, so no call comes at an end
const numRuns = repeating ? 80 : 20;
const keys = ["alice", "bob"];

/** Returns the steps for a seed. Operations that are listed twice are twice as likely. */
async function steps<const Operation extends string>(seed: number, ...operations: Operation[]) {
  const step = fc.record({ operation: fc.constantFrom(...operations), key: fc.constantFrom(...keys), n: fc.constantFrom(1, 2, 3) });
  const sample = await fc.sample<{ operation: Operation; key: string; n: number }>(step, { seed, numRuns, plugins: [fc.unbiased()] });
  return sample.entries();
}

test("express-rate-limit", async (t) => {
  const { options, prefix, pass } = storeCluster(t);
  const [memory, weir]: [Store, Store] = [new MemoryStore(), new WeirStore({ ...options, prefix })];
  for (const store of [memory, weir]) store.init?.({ windowMs: window } as Options);
  for (const [i, { operation, key, n }] of await steps(1, "increment", "increment", "increment", "get", "decrement", "resetKey", "pass")) {
    if (operation === "pass") await pass(n * hour);
    if (operation === "pass" || (operation === "decrement" && ((await memory.get?.(key))?.totalHits ?? 0) < 2)) continue;
    const call = async (store: Store) => {
      const hits = await store[operation]?.(key);
      return hits && [hits.totalHits, hours(Number(hits.resetTime) - Date.now())];
    };
    assert.deepEqual(await call(weir), await call(memory), `step ${i}: ${operation}`);
  }
});

const LocalStore = createRequire(import.meta.url)("@fastify/rate-limit/store/LocalStore.js");

for (const [seed, setting] of ["no setting", "continueExceeding", "exponentialBackoff"].entries()) {
  test(`@fastify/rate-limit with ${setting}`, async (t) => {
    const { options, prefix, pass } = storeCluster(t);
    const backsOff = setting === "exponentialBackoff";
    const memory: FastifyStore = new LocalStore(setting === "continueExceeding", backsOff);
    const weir = new (weirStore({ ...options, prefix }))({ timeWindow: window, [setting]: true });
    const call = (store: FastifyStore, operation: "incr" | "read" | "decr", key: string) =>
      new Promise<number[]>((resolve, reject) => {
        const done = (error: Error | null, { current = 0, ttl = 0 } = {}) => (error ? reject(error) : resolve([current, hours(ttl)]));
        store[operation](key, done, window, 2);
      });
    // The memory store announces a back-off but ends it after one window. Weir keeps it, as Redis does.
    const sequence = await (backsOff ? steps(seed, "incr") : steps(seed, "incr", "incr", "incr", "incr", "read", "decr", "pass"));
    for (const [i, { operation, key, n }] of sequence) {
      if (operation === "pass") await pass(n * hour);
      if (operation === "pass" || (operation === "decr" && (await call(memory, "read", key))[0] === 1)) continue;
      const [current, ttl = 0] = await call(memory, operation, key);
      assert.deepEqual(await call(weir, operation, key), [current, Math.min(ttl, 366 * 24)], `step ${i}: ${operation}`);
    }
  });
}

for (const blockDuration of [0, 5.5 * 3600]) {
  test(`rate-limiter-flexible with a block of ${blockDuration} s`, async (t) => {
    const { options, prefix, pass } = storeCluster(t);
    const settings = { keyPrefix: prefix, points: 4, duration: window / 1000, blockDuration };
    const [memory, weir] = [new RateLimiterMemory(settings), new RateLimiterWeir({ ...settings, weir: options })];
    const others = ["penalty", "reward", "get", "set", "block", "delete", "pass"] as const;
    for (const [i, { operation, key, n }] of await steps(blockDuration, "consume", "consume", "consume", "consume", ...others)) {
      if (operation === "pass") {
        await pass(n * hour);
        for (const key of keys) if (((await memory.get(key))?.msBeforeNext ?? 0) < 0) await memory.delete(key); // as its timer would
        continue;
      }
      const used = (await memory.get(key))?.consumedPoints ?? 0;
      if ((operation === "reward" && used <= n) || (operation === "block" && used > 5)) continue; // weir's blocks lower no count
      const call = async (limiter: RateLimiterAbstract) => {
        const seconds = (n + 0.5) * 3600;
        const run = async () => {
          if (operation === "get" || operation === "delete") return limiter[operation](key);
          return operation === "set" ? limiter.set(key, n, seconds) : limiter[operation](key, operation === "block" ? seconds : n);
        };
        const [ok, res] = await run().then(
          (res) => [true, res],
          (res) => [false, res],
        );
        if (!(res instanceof RateLimiterRes)) return [ok, res];
        // The library's stores disagree on isFirstInDuration in the hit that begins a block.
        return [ok, res.consumedPoints, res.remainingPoints, hours(res.msBeforeNext), ok && res.isFirstInDuration];
      };
      assert.deepEqual(await call(weir), await call(memory), `step ${i}: ${operation}`);
    }
  });
}

for (const blockDuration of [0, 2.5 * hour]) {
  test(`@nestjs/throttler with a block of ${blockDuration} ms`, async (t) => {
    const { options, prefix, pass } = storeCluster(t);
    const memory = new ThrottlerStorageService();
    t.after(() => memory.onApplicationShutdown());
    const weir: ThrottlerStorage = new WeirThrottlerStorage({ ...options, prefix });
    const ttl = 1000 * hour; // the test cannot move rolling counts
    for (const [i, { operation, key, n }] of await steps(blockDuration, "hit", "hit", "hit", "hit", "pass")) {
      if (operation === "pass") {
        await pass(n * hour);
        continue;
      }
      const call = async (storage: ThrottlerStorage) => {
        const { totalHits, isBlocked, timeToExpire, timeToBlockExpire } = await storage.increment(key, ttl, 3, blockDuration, "default");
        if (blockDuration) return [totalHits, isBlocked, isBlocked && hours(timeToBlockExpire * 1000)];
        // For the last hit that fits, weir reports when all hits have returned.
        return [totalHits, isBlocked, totalHits !== 3 && hours(timeToExpire * 1000)];
      };
      assert.deepEqual(await call(weir), await call(memory), `step ${i}`);
    }
  });
}
