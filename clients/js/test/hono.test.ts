import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import { serve } from "@hono/node-server";
import { type Context, Hono } from "hono";
import { matchedRoutes } from "hono/route";
import { Client } from "weir-client";
import { limiter, refuse } from "weir-client/hono";
import { fresh, freshAddress, nodes } from "./live.js";
import { app, logins } from "./chat-hono.js";

const server = serve({ fetch: app.fetch, port: 0, hostname: "127.0.0.1" });
await once(server, "listening");
after(() => server.close());

/** Calls the API with a token. */
const call = (method: string, path: string, token = "", body?: string) =>
  fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, {
    method,
    headers: { Authorization: token, "Accept-Language": "de" },
    ...(body === undefined ? {} : { body }),
  });

function login(credential: "session" | "bot"): string {
  const token = fresh();
  logins.set(token, { account: fresh(), credential });
  return token;
}

test("a bot gets the remaining units of each guild", async () => {
  const bot = login("bot");
  const left = ({ headers }: Response) => Number(headers.get("X-RateLimit-Remaining"));
  const first = await call("GET", "/guilds/1/emojis", bot);
  assert.deepEqual([first.status, first.headers.get("X-RateLimit-Limit"), left(first), await first.json()], [200, "60", 59, []]);
  for (const guild of ["2", "9".repeat(257)]) assert.equal(left(await call("GET", `/guilds/${guild}/emojis`, bot)), 59);
});

test("a session does not get its remaining units", async () => {
  const { status, headers } = await call("GET", "/guilds/1/emojis", login("session"));
  assert.deepEqual([status, headers.get("X-RateLimit-Limit")], [200, null]);
});

test("each webhook has its own limit and gets its remaining units", async () => {
  for (const webhook of [fresh(), fresh()]) {
    const { status, headers } = await call("POST", `/webhooks/${webhook}/secret`);
    assert.deepEqual([status, headers.get("X-RateLimit-Limit"), headers.get("X-RateLimit-Remaining")], [204, "60", "59"]);
  }
});

test("slow mode admits one message in 30 seconds, and a rejected message costs nothing", async () => {
  const path = `/channels/${fresh()}/messages`;
  const session = login("session");
  assert.equal((await call("POST", path, session, "{}")).status, 400);
  assert.equal((await call("POST", path, session, '{"content": "one"}')).status, 201);
  const refused = await call("POST", path, session, '{"content": "two"}');
  assert.equal(refused.status, 400);
  const wait = Number(refused.headers.get("Retry-After"));
  assert(wait > 1 && wait <= 30, `${wait} seconds to wait`);
  assert.equal(((await refused.json()) as { code: string }).code, "SLOWMODE_RATE_LIMITED");
  const bot = login("bot");
  for (let i = 0; i < 2; i++) assert.equal((await call("POST", path, bot, '{"content": "three"}')).status, 201);
});

test("a request without a route gets a 404", async () => {
  assert.equal((await call("GET", "/nowhere")).status, 404);
});

test("finds routes below a base path, with expressions, in any order of middleware", async () => {
  const weir = new Client({ nodes, whenAway: "closed", timeout: 10_000 });
  const limit = limiter(weir, { basePath: "/api/v1", caller: () => ({ account: "1", credential: "bot" }) });
  const guild = fresh();
  const api = new Hono().basePath("/api/v1");
  api.use(limit(matchedRoutes));
  api.use("/guilds/*", (_, next) => next());
  api.get("/guilds/:guild_id{[0-9a-f-]{36}}/emojis", (_, next) => next(), () => new Response("mine"));
  for (const path of ["/", "/unknown"]) api.get(path, (c) => c.text("never"));
  const response = await api.request(`/api/v1/guilds/${guild}/emojis`, { method: "HEAD" });
  assert.equal(response.status, 200);
  assert.equal(response.headers.get("X-RateLimit-Remaining"), "59");

  let thrown: Error | undefined;
  api.onError((error, c) => ((thrown = error), c.text("", 500)));
  for (const path of ["/", "/unknown"]) {
    assert.equal((await api.request(`/api/v1${path}`.replace(/\/$/, ""))).status, 500);
    assert.equal(thrown?.message, `route: unknown route "GET ${path}"`);
  }
});

test("the headers of a refusal inside a handler replace those of the route", async () => {
  const weir = new Client({ nodes, whenAway: "closed", timeout: 10_000 });
  const account = fresh();
  const limit = limiter(weir, { caller: () => ({ account, credential: "bot" }) });
  const api = new Hono().get("/guilds/:guild_id", limit("GET /guilds/:guild_id"), async (c) => {
    const decision = await weir.allowance("report_user", { subject: { reporter: account } });
    return decision.allowed ? c.text("reported") : refuse(c, decision);
  });
  const responses = [];
  for (let i = 0; i < 6; i++) responses.push(await api.request("/guilds/1")); // five an hour
  assert.deepEqual(responses.map(({ status }) => status), [200, 200, 200, 200, 200, 429]);
  assert.equal(responses[0]?.headers.get("X-RateLimit-Limit"), "100");
  assert.equal(responses[5]?.headers.get("X-RateLimit-Limit"), "5");
  assert(!responses[5].headers.has("X-RateLimit-Bucket"));
});

test("with whenAway closed the API answers 503 when no node answers", async () => {
  const limit = limiter(new Client({ nodes: ["http://127.0.0.1:1"], whenAway: "closed", onAway: () => {} }));
  const response = await new Hono().get("/", limit("GET /"), (c) => c.text("never")).request("/");
  assert.equal(response.status, 503);
  assert.equal(response.headers.get("Retry-After"), "1");
});

test("a request is counted whatever its body contains", async () => {
  const ip = freshAddress();
  const limit = limiter(new Client({ nodes, whenAway: "closed", timeout: 10_000 }), {
    caller: () => ({ ip }),
    details: async (c: Context) => {
      const any = await c.req.json<any>();
      return { email: any, locale: any, accept_language: any, when: [any], params: { any } };
    },
  });
  const api = new Hono().post("/", limit("POST /auth/forgot"), (c) => c.text("here"));
  const statuses = [];
  for (const any of [42, { toString: 1 }, ["a@b"], "\ud800@b", `${"a".repeat(5 << 20)}@b`, null]) {
    statuses.push((await api.request("/", { method: "POST", body: JSON.stringify(any) })).status);
  }
  assert.deepEqual(statuses, [200, 200, 200, 200, 200, 429]); // five a minute
});

test("a request with an invalid cost fails", async () => {
  const weir = new Client({ nodes, whenAway: "open" });
  for (const cost of [NaN, Infinity, -1, 1.5, "7", null] as number[]) {
    const limit = limiter(weir, { caller: () => ({ account: fresh() }), details: () => ({ cost }) });
    const api = new Hono().get("/", limit("GET /users/@me"), (c) => c.text("here")).onError((error, c) => c.text(error.message, 500));
    assert.equal(await (await api.request("/")).text(), "cost: must be a whole number, 0 or more");
  }
});

test("the middleware sends valid details and omits invalid ones", async () => {
  let sent: unknown;
  const send = async (_: unknown, call?: RequestInit) => {
    [sent] = JSON.parse(call!.body as string);
    return Response.json([{ allowed: true, headers: {}, effects: [], degraded: false, buckets: [] }]);
  };
  const weir = new Client({ nodes: ["http://one"], whenAway: "closed", fetch: send });
  const requestWith = async (details: object) => {
    const limit = limiter(weir, { caller: () => ({ ip: "::1" }), details: () => details });
    await new Hono().get("/:a", limit("GET /:a"), (c) => c.text("here")).request("/1", { headers: { "Accept-Language": "de" } });
    return sent;
  };
  const rest = { route: "GET /:a", caller: { ip: "::1" } };
  assert.deepEqual(
    await requestWith({ email: " a@b ", locale: "fr", accept_language: "it", when: ["c", 5], params: { a: 2, b: "3", c: {}, d: "" } }),
    { ...rest, can_wait: true, email: "a@b", locale: "fr", accept_language: "it", when: ["c"], params: { a: "2", b: "3", c: "-", d: "-" } },
  );
  const priced = { action: "peek", cost: 0, limits: { rows: 0 }, mode: "all" };
  assert.deepEqual(await requestWith(priced), { ...rest, ...priced, accept_language: "de", params: { a: "1" } });
  assert.deepEqual(await requestWith({ email: 1, locale: ["fr"], accept_language: {}, when: "c", params: { a: null } }), {
    ...rest,
    can_wait: true,
    accept_language: "de",
    params: { a: "1" },
  });
});
