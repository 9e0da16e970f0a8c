import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import { Client } from "weir-client";
import { limiter, refuse } from "weir-client/express";
import { matcher } from "../dist/middleware/routes.js";
import { fresh, nodes } from "./live.js";
import { app, bots } from "./chat-express.js";

const server = app.listen(0, "127.0.0.1");
await once(server, "listening");
after(() => server.close());

const call = (path: string, token: string, method = "GET") =>
  fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, { method, headers: { Authorization: token } });

function login(): string {
  const token = fresh();
  bots.set(token, fresh());
  return token;
}

test("limits one route", async () => {
  const response = await call("/guilds/1/emojis", login());
  assert.deepEqual([response.status, response.headers.get("X-RateLimit-Remaining"), await response.json()], [200, "59", []]);
});

test("limits a list of routes below another path", async () => {
  const bot = login();
  for (const [method, path, limit] of [
    ["GET", "/guilds/1", "100"],
    ["HEAD", "/GUILDS/1/?a=b", "100"],
    ["GET", "/users/@me", "40"],
  ] as const) {
    const response = await call(`/api/v1${path}`, bot, method);
    assert.deepEqual([response.status, response.headers.get("X-RateLimit-Limit")], [200, limit], path);
  }
  assert.equal((await call("/api/v1/nowhere", bot)).status, 404);
});

test("the headers of a refusal inside a handler replace those of the route", async () => {
  const weir = new Client({ nodes, whenAway: "closed", timeout: 10_000 });
  const account = fresh();
  const limit = limiter(weir, { caller: () => ({ account, credential: "bot" }) });
  app.get("/api/v1/users/@me/report", limit("GET /users/@me"), async (_, res) => {
    const decision = await weir.allowance("report_user", { subject: { reporter: account } });
    if (decision.allowed) res.send("reported");
    else refuse(res, decision);
  });
  const responses = [];
  for (let i = 0; i < 6; i++) responses.push(await call("/api/v1/users/@me/report", "")); // five an hour
  assert.deepEqual(responses.map(({ status }) => status), [200, 200, 200, 200, 200, 429]);
  assert.equal(responses[0]?.headers.get("X-RateLimit-Limit"), "40");
  assert.equal(responses[5]?.headers.get("X-RateLimit-Limit"), "5");
  assert(!responses[5].headers.has("X-RateLimit-Bucket"));
});

test("an unknown route is answered with 500", async (t) => {
  t.mock.method(console, "error", () => {}); // Express logs the error there
  const limit = limiter(new Client({ nodes, whenAway: "open", timeout: 10_000 }));
  app.get("/unknown", limit("GET /unknown"), (_, res) => res.send("never"));
  assert.equal((await call("/unknown", "")).status, 500);
});

test("without an address from the API, that of the connection counts", async () => {
  for (const ip of [undefined, ""]) {
    const limit = limiter(new Client({ nodes, whenAway: "closed", timeout: 10_000 }), { caller: () => ({ ip }) });
    const path = `/${fresh()}`;
    app.get(`${path}/:guild_id`, limit("GET /guilds/:guild_id/emojis"), (_, res) => res.send("here"));
    assert.equal((await call(`${path}/${fresh()}`, "")).status, 200);
  }
});

test("a literal segment has precedence over a parameter, and a parameter over a wildcard", () => {
  const find = matcher(["GET /a/*", "GET /a/:b/c", "GET /a/b/:c", "HEAD /a/b/:c", "GET /", "GET /d/*", "GET /d"]);
  for (const [method, path, want] of [
    ["GET", "/a/b/c", { route: "GET /a/b/:c", params: { c: "c" } }],
    ["GET", "/a/x%2Fy/c", { route: "GET /a/:b/c", params: { b: "x/y" } }],
    ["GET", "/a/x/d", { route: "GET /a/*", params: {} }],
    ["HEAD", "/a/b/c", { route: "HEAD /a/b/:c", params: { c: "c" } }],
    ["HEAD", "/a/x/c", { route: "GET /a/:b/c", params: { b: "x" } }],
    ["GET", "/A/B/C/", { route: "GET /a/b/:c", params: { c: "C" } }],
    ["GET", "/a/b/%", { route: "GET /a/b/:c", params: { c: "%" } }],
    ["GET", "/", { route: "GET /", params: {} }],
    ["GET", "/a", undefined],
    ["GET", "/a/", { route: "GET /a/*", params: {} }],
    ["GET", "/d/", { route: "GET /d", params: {} }],
    ["POST", "/a/b/c", undefined],
  ] as const) {
    assert.deepEqual(find({ method, path }), want, `${method} ${path}`);
  }
  assert.throws(() => matcher(["/a"]), TypeError);
});
