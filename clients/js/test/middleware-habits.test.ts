// Small habits of the middleware on which applications can depend.
import assert from "node:assert/strict";
import { test } from "node:test";
import express from "express";
import { Hono } from "hono";
import * as forExpress from "weir-client/express";
import * as forHono from "weir-client/hono";
import { allowed } from "./fake.js";
import { recorder, serve } from "./harness.js";

const refused = { ...allowed, allowed: false as const, status: 503, body: { code: "NO", message: "No." } };

test("an option may be null", async () => {
  const limit = forHono.limiter(recorder().weir, { params: null, details: null, costs: null, caller: null } as never);
  const app = new Hono().get("/", limit("GET /"), (c) => c.text(""));
  assert.equal((await app.request("/")).status, 200);
});

test("a wrapper of decide can tell a route from a path", async (t) => {
  const { weir } = recorder();
  const decide = t.mock.method(weir, "decide");
  const limit = forHono.limiter(weir);
  await new Hono().use(limit(), limit("GET /")).request("/");
  const fields = decide.mock.calls.map(({ arguments: [request] }) => ["route", "method", "path"].filter((name) => name in request));
  assert.deepEqual(fields, [["method", "path"], ["route"]]);
});

test("under Fastify's adapter, routes may lack the middleware's prefix", async () => {
  for (const route of [["GET /items/:id"], "GET /items/:id"]) {
    const { weir, sent } = recorder();
    const req = { ips: undefined, originalUrl: "/api/items/7?a=/b", url: "/items/7?a=/b", headers: {}, socket: {} };
    await forExpress.limiter<forExpress.NodeRequest>(weir)(route)(req, { getHeaderNames: () => [] } as never, assert.ifError);
    assert.deepEqual([sent[0]?.route, sent[0]?.params], ["GET /items/:id", { id: "7" }]);
  }
});

test("under Fastify's adapter, the bare prefix is a list's root, unless the list has the whole path", async () => {
  for (const [originalUrl, url, want] of [
    ["/api", "/", "GET /"],
    ["/api/?a=1", "/?a=1", "GET /"],
    ["/api/a/b/c", "/a/b/c", undefined],
    ["/ann/shop", "/", "GET /:owner/:name"], // a wildcard has matched
  ]) {
    const { weir, sent } = recorder();
    const limit = forExpress.limiter<forExpress.NodeRequest>(weir)(["GET /", "GET /:owner/:name"]);
    const req = { ips: undefined, originalUrl, url, headers: {}, socket: {} };
    await limit(req, { getHeaderNames: () => [] } as never, assert.ifError);
    assert.equal(sent[0]?.route, want, originalUrl);
  }
});

test("a handler's refusal in Hono keeps the policy's other headers", async () => {
  const { weir } = recorder(() => ({ ...allowed, headers: { "X-Plan": "free" } }));
  const app = new Hono().use(forHono.limiter(weir)()).get("/", (c) => forHono.refuse(c, refused));
  assert.equal((await app.request("/")).headers.get("X-Plan"), "free");
});

test("the middleware's refusal keeps an outer limit's headers if it has none", async (t) => {
  const outer = recorder(() => ({ ...allowed, headers: { "RateLimit-Limit": "20" } })).weir;
  const inner = recorder(() => refused).weir;
  const port = await serve(t, express().use(forExpress.limiter(outer)(), forExpress.limiter(inner)()));
  const hono = new Hono().use(forHono.limiter(outer)(), forHono.limiter(inner)());
  for (const { status, headers } of [await fetch(`http://127.0.0.1:${port}`), await hono.request("/")]) {
    assert.deepEqual([status, headers.get("RateLimit-Limit")], [503, "20"]);
  }
});
