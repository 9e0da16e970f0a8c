// A program written for the client of release 1cf5206. Its argument is the URL of a node.
import assert from "node:assert/strict";
import { Hono } from "hono";
import { Client, RequestError } from "weir-client";
import { limiter } from "weir-client/hono";

const weir = new Client({ nodes: process.argv.slice(2), whenAway: "closed", timeout: 60_000 });
const request = { route: "GET /users/@me", caller: { account: "1" } };
const check = { key: "k", limit: 10, window: "1d" };

assert.equal((await weir.decide({ ...request, action: "peek" })).buckets[0]?.remaining, 50);
await (await weir.reserveChecks([check], 8)).settle(15);
assert.equal((await weir.check([check])).allowed, false);
assert.equal((await weir.check([{ ...check, cost: 7 }], { action: "refund" })).checks[0]?.remaining, 2);
await assert.rejects(weir.decide({ ...request, route: "GET /none" }), RequestError);

const message = { subject: { channel: "7", account: "1", interval: 30 } };
assert.equal((await weir.allowance("send_message", message)).allowed, true);
assert.equal((await weir.allowance("send_message", message)).allowed, false);

const app = new Hono();
const limit = limiter(weir, { caller: () => request.caller });
app.get("/users/@me", limit(request.route), (c) => c.text("me"));
assert.equal((await app.request("/users/@me")).status, 200);
assert.equal((await weir.decide(request)).buckets[0]?.remaining, 48);
