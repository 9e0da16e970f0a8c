// Applications mock and override the client's public methods, so the other parts must call those.
import assert from "node:assert/strict";
import { test } from "node:test";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { Hono } from "hono";
import { Client } from "weir-client";
import { limiter } from "weir-client/express";
import { WeirStore } from "weir-client/express-rate-limit";
import { limiter as honoLimiter } from "weir-client/hono";
import { allowed } from "./fake.js";
import { recorder, send, serve } from "./harness.js";

test("middleware, stores and withPermit call the public methods", async (t) => {
  const called: string[] = [];
  for (const name of ["decide", "decideAll", "check", "keep"] as const) {
    const original = Client.prototype[name];
    t.mock.method(Client.prototype, name, function (this: Client, ...args: { action?: string }[]) {
      called.push(`${name} ${args[0]?.action ?? ""}`.trim());
      return Reflect.apply(original, this, args);
    });
  }
  const take = { ...allowed, hold: "h", hold_for: 3600, refundable: [{ bucket: "b", statuses: ["404"] }] };
  const { weir } = recorder(({ action }) => (action ? allowed : take));
  const ofPermit = ["decide", "decide refund", "decide release", "keep"];

  await weir.withPermit({ route: "GET /" }, (permit) => permit.finish(404));
  assert.deepEqual(called.splice(0).sort(), ofPermit);

  await send(await serve(t, express().use(limiter(weir)())), "GET /");
  assert.deepEqual(called.splice(0).sort(), ofPermit);

  const response = await new Hono().use(honoLimiter(weir, { caller: () => ({ account: "ann" }) })()).request("/");
  await response.text();
  assert.deepEqual(called.splice(0).sort(), ofPermit);

  const fetch = async () => Response.json([{ allowed: true, checks: [{ allowed: true, used: 1, reset_after: 60 }] }]);
  const store = new WeirStore({ nodes: ["http://one"], fetch });
  rateLimit({ store });
  await store.increment("ann");
  assert.deepEqual([...new Set(called)], ["check"]);
});
