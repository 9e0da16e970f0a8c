// A program without types can send the field `peek`. It must not become a take, whether nodes answer or not.
import assert from "node:assert/strict";
import { test } from "node:test";
import express from "express";
import { Hono } from "hono";
import { Client } from "weir-client";
import * as forExpress from "weir-client/express";
import * as forHono from "weir-client/hono";
import { send, serve } from "./harness.js";

const error = { name: "TypeError", message: 'peek: no such field; set action to "peek", or leave this field out for a take' };
const take = { route: "GET /", caller: { account: "ann" } };

for (const peek of [true, false]) {
  test(`peek: ${peek} is an error, and spends nothing at a node or in the fallback limit`, async (t) => {
    const fetch = t.mock.fn(() => Promise.reject(new Error("down")));
    const weir = new Client({ nodes: ["http://one"], whenAway: "open", fallback: { limit: 1, windowMs: 3_600_000 }, onAway() {}, fetch });
    const request = { ...take, peek };
    await assert.rejects(weir.decide(request), error);
    await assert.rejects(weir.decideAll([take, request]), error);
    await assert.rejects(weir.wait(request), error);
    await assert.rejects(weir.reserve(request, 1), error);
    await assert.rejects(weir.reserve(request, { tokens: 1 }), error);
    await assert.rejects(weir.withPermit(request, assert.fail as never), error);

    const options = { caller: () => take.caller, details: () => ({ peek }) as object };
    const messages: string[] = [];
    for (const route of [undefined, ["GET /{:id}"]]) {
      const limit = route ? forExpress.limiter(weir, options)(route) : forExpress.limiter(weir, options)();
      const app = express().use(limit, ({ message }: Error, _req: unknown, res: express.Response, _next: unknown) => {
        messages.push(message);
        res.sendStatus(500);
      });
      assert.equal(await send(await serve(t, app), "GET /"), 500);
    }
    const hono = new Hono().use(forHono.limiter(weir, options)()).onError(({ message }, c) => c.text(message, 500));
    messages.push(await (await hono.request("/")).text());
    assert.deepEqual(messages, Array(3).fill(error.message));

    assert.equal(fetch.mock.callCount(), 0);
    assert.deepEqual([(await weir.decide(take)).allowed, (await weir.decide(take)).allowed], [true, false]);
  });
}
