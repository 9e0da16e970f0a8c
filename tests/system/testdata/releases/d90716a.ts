// A program written for the client of release d90716a. Its argument is the URL of a node with d90716a.yaml, whose clock stands still.
import assert from "node:assert/strict";
import { type AnyCheck, Client } from "weir-client";
import { WeirThrottlerStorage } from "weir-client/nestjs-throttler";

const connection = { nodes: process.argv.slice(2), timeout: 60_000 };
const weir = new Client({ ...connection, whenAway: "throw" });

// Blocks.
const login: AnyCheck = { key: "ann", limit: 1, window: "1m", block_for: ["15m", "1h"] };
assert((await weir.check([login])).allowed);
assert.equal((await weir.check([login])).checks[0]?.retry_after, 900);

// The storage for NestJS. Its keys must not change, because processes with both clients share the blocks during a rollout.
const throttler = new WeirThrottlerStorage({ ...connection, prefix: "nest:" });
const hit = () => throttler.increment("ann", 60_000, 1, 900_000, "short");
assert.deepEqual([(await hit()).isBlocked, (await hit()).isBlocked], [false, true]);
const hits: AnyCheck = { group: "nest:short:ann", key: "hits", limit: 1, rolling: "1m", block_for: "15m" };
assert.equal((await weir.check([hits], { action: "peek" })).checks[0]?.retry_after, 900);

// Version 5 of that library passes only the key and the duration.
await throttler.increment("bob", 60_000);
assert.equal((await throttler.increment("bob", 60_000)).totalHits, 2);
