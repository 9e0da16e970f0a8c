// The middleware uses each field that the option details returns, or fails the request.
import assert from "node:assert/strict";
import type { RequestListener } from "node:http";
import { test } from "node:test";
import { getRequestListener } from "@hono/node-server";
import express from "express";
import { Hono } from "hono";
import { matchedRoutes } from "hono/route";
import type { Client } from "weir-client";
import { type LimitOptions, limiter } from "weir-client/express";
import { limiter as honoLimiter } from "weir-client/hono";
import { recorder, send, serve } from "./harness.js";

type Options = LimitOptions<unknown>;
type Returned = Awaited<ReturnType<NonNullable<Options["details"]>>>;

function withExpress(route?: string) {
  return (weir: Client, options: Options) =>
    express()
      .set("env", "test")
      .post("/a/:id", limiter(weir, options)(route), (_, res) => res.end());
}

function withHono(route?: typeof matchedRoutes) {
  return (weir: Client, options: Options) =>
    getRequestListener(new Hono().use(honoLimiter(weir, options)(route)).post("/a/:id", (c) => c.text("")).fetch);
}

const builds: [name: string, knowsRoute: boolean, (weir: Client, options: Options) => RequestListener][] = [
  ["Express by path", false, withExpress()],
  ["Express by route", true, withExpress("POST /a/:id")],
  ["Hono by path", false, withHono()],
  ["Hono by route", true, withHono(matchedRoutes)],
];

const caller = { ip: "127.0.0.1" };

for (const [name, knowsRoute, build] of builds) {
  const params = knowsRoute ? { id: "7" } : {};
  const own = (method: string) => (knowsRoute ? { route: `${method} /a/:id`, params } : { method, path: "/a/7", params });
  const cases: [Returned, object][] = [
    [{ path: "/b" }, { method: "POST", path: "/b", params: {} }],
    [
      { method: "PUT", path: "/b" },
      { method: "PUT", path: "/b", params: {} },
    ],
    [{ method: "PUT" }, own("PUT")],
    [{ route: "GET /b" }, { route: "GET /b", params }],
    [{ buckets: ["b"] }, { buckets: ["b"], params }],
    [{ path: undefined, route: undefined }, own("POST")],
    [{ caller: { account: "ann" } }, { ...own("POST"), caller: { ...caller, account: "ann" } }],
  ];

  test(`${name}: details chooses what counts`, async (t) => {
    for (const [details, want] of cases) {
      const { weir, sent } = recorder();
      assert.equal(await send(await serve(t, build(weir, { details: () => details })), "POST /a/7"), 200);
      assert.deepEqual(sent, [{ can_wait: true, caller, ...want }]);
    }
  });

  test(`${name}: the option caller wins over the same field of details`, async (t) => {
    const { weir, sent } = recorder();
    const options = { caller: () => ({ account: "bob" }), details: () => ({ caller: { account: "ann", flags: ["PRO"] } }) };
    await send(await serve(t, build(weir, options)), "POST /a/7");
    assert.deepEqual(sent[0]?.caller, { ...caller, account: "bob", flags: ["PRO"] });
  });

  test(`${name}: fields of details that contradict each other fail the request`, async (t) => {
    t.mock.method(console, "error", () => {});
    const route = "GET /b";
    for (const details of [
      { route, path: "/b" },
      { route, buckets: ["b"] },
      { route, method: "PUT" },
    ] satisfies Returned[]) {
      const { weir, sent } = recorder();
      assert.equal(await send(await serve(t, build(weir, { details: () => details })), "POST /a/7"), 500);
      assert.deepEqual(sent, []);
    }
  });
}
