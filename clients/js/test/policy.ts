// Tests for nodes that run policy.yaml. `npm test` does not run them, because its nodes have the built-in policy.
import assert from "node:assert/strict";
import type { RequestListener } from "node:http";
import { test } from "node:test";
import { getRequestListener } from "@hono/node-server";
import { Hono } from "hono";
import { Client } from "weir-client";
import { type LimitOptions, limiter } from "weir-client/express";
import { limiter as honoLimiter } from "weir-client/hono";
import { expresses, send, serve, until } from "./harness.js";
import { fresh, nodes } from "./live.js";

const weir = new Client({ nodes, whenAway: "throw", timeout: 60_000 });

const builds: Record<string, (options: LimitOptions<unknown>) => RequestListener> = {
  Hono: (options) => getRequestListener(new Hono().use(honoLimiter(weir, options)()).all("*", (c) => c.text("")).fetch),
};
for (const [name, express] of expresses)
  builds[name] = (options) =>
    express()
      .use(limiter(weir, options)())
      .use((_, res) => res.end());

for (const [name, build] of Object.entries(builds)) {
  test(`${name}: one line limits a whole application`, async (t) => {
    const org = fresh();
    const port = await serve(
      t,
      build({ caller: () => ({ account: org, credential: "api_key" }), params: () => ({ org }), costs: () => ({ prompt: 40 }) }),
    );
    const expect = async (status: number, ...lines: string[]) => {
      for (const line of lines) assert.equal(await send(port, line), status, line);
    };
    await expect(200, "GET /", "GET /login", "PUT /a/1", "DELETE /b", "GET /100%", "GET /%00", "GET /caf%C3%A9", "OPTIONS /chat");
    await expect(429, "GET /c");
    await expect(200, "POST /login", "POST /LOGIN/", `GET /shops/${org}`, `HEAD /shops/${org}`, `GET /shops/${org}/?a`);
    await expect(429, "POST /login", "POST /login//");
    const refused = await fetch(`http://127.0.0.1:${port}/shops/${org}`);
    assert.deepEqual([refused.status, await refused.json()], [503, { error: "shop" }]);
    for (const status of [200, 200, 429]) {
      await expect(status, "POST /chat");
      await until(async () => (await weir.decide({ buckets: ["running"], params: { org }, action: "peek" })).allowed);
    }
  });
}

test("the README's first lines limit by address", async (t) => {
  const port = await serve(t, (await import("./examples/app.js")).app);
  for (const status of [404, 404, 429]) assert.equal(await send(port, "POST /login"), status);
});

test("a reservation without a caller occupies a slot, and settles several costs", async () => {
  const request = { method: "POST", path: "/chat", params: { org: fresh() } };
  const { settle, hold } = await weir.reserve(request, { prompt: 50, output: 20 });
  const second = await weir.reserve(request, { prompt: 1, output: 1 });
  assert.equal(!second.allowed && second.reason, "concurrency");
  assert((await weir.decide({ ...request, action: "renew", hold })).allowed);
  await settle({ prompt: 10, output: 130 });
  const [prompt, output, running] = (await weir.decide({ ...request, action: "peek" })).buckets;
  assert.deepEqual([prompt?.used, output?.debt, running?.remaining], [10, 30, 1]);
});

test("checks with periods and slots are settled and released", async () => {
  const checks = [
    { key: fresh(), limit: 100, period: "366d" },
    { key: fresh(), limit: 2, hold: "1h" },
  ];
  const remaining = async () => (await weir.check(checks, { action: "peek" })).checks.map(({ remaining }) => remaining);
  const release = weir.keep(checks, await weir.check(checks));
  const { settle } = await weir.reserveChecks(checks, 50);
  assert.deepEqual(await remaining(), [49, 0]);
  await settle(9);
  assert.deepEqual(await remaining(), [90, 1]);
  await release();
  assert.deepEqual(await remaining(), [90, 2]);
});
