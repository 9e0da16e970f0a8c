// The warning about a proxy whose visitors share one count.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { RequestListener } from "node:http";
import { type TestContext, test } from "node:test";
import { getRequestListener } from "@hono/node-server";
import express from "express";
import { Hono } from "hono";
import type { Client } from "weir-client";
import { limiter } from "weir-client/express";
import { limiter as honoLimiter } from "weir-client/hono";
import { recorder, send, serve } from "./harness.js";

type Case = { name: string; ip: string; account: string; headers: [string, string][]; warns: boolean };
const cases: Case[] = JSON.parse(readFileSync("../forwarded.json", "utf8")).cases;

function watchWarnings(t: TestContext): () => string[] {
  const warn = t.mock.method(console, "warn", () => {});
  return () => warn.mock.calls.map((call) => String(call.arguments[0]));
}

for (const { name, ip, account, headers, warns } of cases) {
  test(`${name}: ${warns ? "one warning" : "no warning"}`, async (t) => {
    const warnings = watchWarnings(t);
    const limit = honoLimiter(recorder().weir, { caller: () => ({ ip, account }) });
    const app = new Hono().use(limit()).get("/", (c) => c.text(""));
    for (let i = 0; i < 2; i++) {
      assert.equal((await app.request("/", { headers })).status, 200);
      assert.equal(warnings().length, Number(warns));
    }
  });
}

test("the forwarding headers are not read after the warning", async (t) => {
  const warnings = watchWarnings(t);
  const limit = limiter<Parameters<RequestListener>[0]>(recorder().weir)();
  const read = t.mock.fn(() => "203.0.113.7");
  const port = await serve(t, (req, res) => {
    Object.defineProperty(req.headers, "x-forwarded-for", { get: read });
    limit(req, res, () => res.end());
  });
  for (let i = 0; i < 2; i++) {
    assert.equal(await send(port, "GET /"), 200);
    assert.deepEqual([warnings().length, read.mock.callCount()], [1, 1]);
  }
});

function inExpress(weir: Client, trust: number): RequestListener {
  return express()
    .set("trust proxy", trust)
    .use(limiter(weir)())
    .use((_, res) => res.end());
}

function inHono(weir: Client): RequestListener {
  return getRequestListener(new Hono().use(honoLimiter(weir)()).get("/", (c) => c.text("")).fetch, { overrideGlobalObjects: false });
}

function inNode(weir: Client): RequestListener {
  const limit = limiter<Parameters<RequestListener>[0]>(weir)();
  return (req, res) => limit(req, res, () => res.end());
}

const setUps: [string, (weir: Client) => RequestListener, string[]][] = [
  ["Express", (weir) => inExpress(weir, 0), ['set "trust proxy" to the number of your proxies']],
  ["Express that trusts its proxy", (weir) => inExpress(weir, 1), []],
  ["Hono", inHono, ["return the address that it has appended as ip from the option caller"]],
  ["plain Node", inNode, ["return the address that it has appended as ip from the option caller"]],
];

const condition = /; this matters only if a limit counts by address; if a proxy is in front, let it append to X-Forwarded-For, and (.*);/;

for (const [name, create, remedies] of setUps) {
  test(`${name} gets its own remedy at the first forwarded request`, async (t) => {
    const warnings = watchWarnings(t);
    const port = await serve(t, create(recorder().weir));
    assert.equal(await send(port, "GET /"), 200);
    assert.deepEqual(warnings(), []);
    assert.equal(await send(port, "GET /", { "X-Forwarded-For": "10.0.0.5" }), 200);
    const named = warnings().map((warning) => condition.exec(warning)?.[1]);
    assert.deepEqual(named, remedies);
  });
}
