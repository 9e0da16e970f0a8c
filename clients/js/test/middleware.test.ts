// What the middleware sends to weir, and what it does with the answer.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { getRequestListener } from "@hono/node-server";
import type { RequestHandler } from "express";
import { type Handler, Hono, type MiddlewareHandler } from "hono";
import { matchedRoutes } from "hono/route";
import type { Client } from "weir-client";
import { type LimitOptions, limiter } from "weir-client/express";
import { limiter as honoLimiter } from "weir-client/hono";
import { allowed } from "./fake.js";
import { expresses, invalid, recorder, type Sent, send, serve } from "./harness.js";

const end: RequestHandler = (_, res) => void res.end();
const ok: Handler = (c) => c.text("");
const pass: MiddlewareHandler = (_, next) => next();
const routesOf = (sent: Sent[]) => sent.filter(({ action }) => action !== "peek").map(({ route, params }) => [route, params]);

for (const [name, express] of expresses) {
  for (const [mount, argument, line, route, params] of [
    ["/", ["POST /login"], "POST /login//", "POST /login", {}],
    ["/", ["GET /api/items"], "GET /api//items", "GET /api/items", {}],
    ["/", ["GET /café"], "GET /caf%C3%A9", "GET /café", {}],
    ["/", ["get /{a}/<int:b>"], "GET /1/%2532", "GET /:a/:b", { a: "1", b: "%32" }],
    ["/", ["GET /:a([0-9]+)/*rest"], "GET /1/2/3", "GET /:a/*", { a: "1", rest: "2/3" }],
    ["/api", ["GET /api/items"], "GET /api/items", "GET /api/items", {}],
    ["/v1/api", ["GET /:id", "GET /api/items"], "GET /v1/api/items", "GET /api/items", {}],
    ["/api", ["GET /:a/:b", "GET /items"], "GET /api/items", "GET /items", {}],
    ["/v1/shops/:shop", "GET /shops/:shop/items", "GET /v1/shops/7/items", "GET /shops/:shop/items", { shop: "7" }],
    ["/", "GET /items/:id", "GET /items", "GET /items/:id", { id: "-" }],
  ] as const) {
    test(`${name}: in a router at ${mount}, ${line} counts as ${route}`, async (t) => {
      const { weir, sent } = recorder();
      await send(await serve(t, express().use(mount, express.Router().use(limiter(weir)(argument), end))), line);
      assert.deepEqual(routesOf(sent), [[route, params]]);
    });
  }

  test(`${name}: a path that routers read differently gets a 400`, async (t) => {
    const app = express().use(limiter(recorder().weir)(["GET /:org/items"]));
    const port = await serve(t, app.use("/:org", express.Router().get("/items", end)));
    for (const path of ["/o//a@b/items#", "/o'/x/items#", "http://127.0.0.1/o'/x/items"])
      assert.equal(await send(port, `GET ${path}`), 400);
    assert.equal(await send(port, "GET http://127.0.0.1/o/items?a=//"), 200);
  });

  for (const [trust, ip, warnings] of [
    [false, "127.0.0.1", 1], // all visitors share one count
    [1, "192.0.2.2", 0],
    [true, "127.0.0.1", 2], // also that the setting is ignored
  ] as const) {
    test(`${name}: with "trust proxy" ${trust}, the address is ${ip}`, async (t) => {
      const warn = t.mock.method(console, "warn", () => {});
      const { weir, sent } = recorder();
      const port = await serve(
        t,
        express()
          .set("trust proxy", trust)
          .use(express().use(limiter(weir)("GET /"), end)),
      );
      for (let i = 0; i < 2; i++) await send(port, "GET /", { "X-Forwarded-For": "192.0.2.1, 192.0.2.2" });
      assert.deepEqual([sent[1]?.caller?.ip, warn.mock.callCount()], [ip, warnings]);
    });
  }
}

const layouts: [string, (app: Hono, named: MiddlewareHandler) => unknown, string, object][] = [
  ["middleware for GET", (app) => app.get("*", pass).get("/a/:x", pass).get("/a/:id", ok).get("*", ok), "/a/:id", { id: "7" }],
  ["wrapped middleware", (app) => app.use((...args) => pass(...args)).get("/a/:id", ok), "/a/:id", { id: "7" }],
  ["a handler that takes next", (app) => app.get("/a/:id", (c, next) => ok(c, next)).get("*", ok), "/a/:id", { id: "7" }],
  ["a wildcard handler", (app) => app.get("*", pass).get("/a/*", ok).get("/a/:id", ok), "/a/*", {}],
  ["an optional parameter", (app) => app.get("/a/:id?", ok), "/a/:id", { id: "7" }],
  ["an absent parameter", (app) => app.get("/a/7/:id?", ok), "/a/7", { id: "-" }],
  ["expressions", (app) => app.get("/:name{[^/]+}/:id{[0-9]{1}}", ok), "/:name/:id", { name: "a", id: "7" }],
  ["app.all", (app) => app.all("/a/:id", ok), "/a/:id", { id: "7" }],
  ["app.all with its own limit", (app, named) => app.all("/a/7", named, ok), "/named", {}],
];
for (const [name, register, path, params] of layouts) {
  test(`Hono: the handler's route counts: ${name}`, async () => {
    const { weir, sent } = recorder();
    const app = new Hono().use(honoLimiter(weir)(matchedRoutes));
    register(app, honoLimiter(weir)("GET /named"));
    assert.deepEqual([(await app.request("/a/7")).status, routesOf(sent)], [200, [[`GET ${path}`, params]]]);
  });
}

test("Hono: the policy need not list preflights, app.all and middleware before a 404", async () => {
  const app = new Hono().use(honoLimiter(recorder(() => invalid("route")).weir)(matchedRoutes));
  app.get("*", pass).options("/a", ok).all("/b", ok);
  const responses = await Promise.all([app.request("/a", { method: "OPTIONS" }), app.request("/b"), app.request("/c")]);
  assert.deepEqual(
    responses.map(({ status }) => status),
    [200, 200, 404],
  );
});

type Options = LimitOptions<unknown>;
const wholeHono = (weir: Client, options?: Options) => {
  const app = new Hono().onError((_, c) => c.body(null, 500));
  return getRequestListener(app.use(honoLimiter(weir, options)()).all("*", ok).fetch, { overrideGlobalObjects: false });
};
const wholeExpresses = expresses.map(([name, express]) => {
  return [name, (weir: Client, options?: Options) => express().set("env", "test").use(limiter(weir, options)(), end)] as const;
});

for (const [name, whole] of [...wholeExpresses, ["Hono", wholeHono] as const]) {
  test(`${name}: limit() sends the method, the path, params and costs`, async (t) => {
    const { weir, sent } = recorder();
    const port = await serve(
      t,
      whole(weir, {
        caller: () => ({ account: "1", credential: "api_key" }),
        params: () => ({ org: "acme", id: 7n, absent: undefined, empty: "" }),
        costs: () => ({ prompt: 900 }),
      }),
    );
    assert.equal(await send(port, "POST /a%2Fb/100%/%00?secret"), 200);
    const caller = { account: "1", credential: "api_key", ip: "127.0.0.1" };
    assert.deepEqual(sent, [
      { can_wait: true, method: "POST", path: "/a%2Fb/100%25/%2500", caller, params: { org: "acme", id: "7" }, costs: { prompt: 900 } },
    ]);
    assert.deepEqual([await send(await serve(t, whole(weir, { costs: () => ({ prompt: Number.NaN }) })), "GET /"), sent.length], [500, 1]);
  });

  test(`${name}: of the requests that weir rejects, only preflights go ahead`, async (t) => {
    const port = await serve(t, whole(recorder(({ path = "" }) => invalid(path.slice(1))).weir));
    const preflight = { method: "OPTIONS", headers: { Origin: "https://app.example", "Access-Control-Request-Method": "POST" } };
    const url = `http://127.0.0.1:${port}/params.org`;
    assert.deepEqual([(await fetch(url, preflight)).status, (await fetch(url, { ...preflight, body: "guess" })).status], [200, 500]);
    const want = {
      "GET /path": 400,
      "GET /route": 500,
      "GET /params.org": 500,
      "OPTIONS /route": 200,
      "OPTIONS /params.org": 500,
      "OPTIONS /": 500,
    };
    for (const [line, status] of Object.entries(want)) assert.equal(await send(port, line), status, line);
  });

  test(`${name}: a notice reaches the application, and the request goes ahead`, async (t) => {
    const seen: string[][] = [];
    for (const effects of [[], ["notify:monthly:80"]]) {
      const { weir } = recorder(() => ({ ...allowed, effects }));
      const onNotice = (_: unknown, decision: { effects: string[] }) => seen.push(decision.effects);
      const response = await fetch(`http://127.0.0.1:${await serve(t, whole(weir, { onNotice }))}`);
      assert.equal(response.status, 200);
    }
    assert.deepEqual(seen, [["notify:monthly:80"]]);
  });

  test(`${name}: a refusal is sent as the policy wrote it, after the session is revoked`, async (t) => {
    for (const [status, body, type] of [
      [429, { error: { type: "slow" } }],
      [599, null],
      [402, ["pay"], "application/problem+json"],
    ] as const) {
      const headers = { "Retry-After": "3", "content-type": type };
      const { weir, sent } = recorder(() => ({ ...allowed, allowed: false, status, body, headers, effects: ["revoke_session"] }));
      let revoked = false;
      const revokeSession = async () => {
        for (let i = 0; i < 50; i++) await turn(); // more than a response needs
        revoked = true;
      };
      const response = await fetch(`http://127.0.0.1:${await serve(t, whole(weir, { revokeSession }))}`, {
        headers: { "Accept-Language": "de" },
      });
      assert.deepEqual([revoked, sent[0]?.accept_language, response.status, await response.json()], [true, "de", status, body]);
      assert.deepEqual([response.headers.get("Retry-After"), response.headers.get("Content-Type")], ["3", type ?? "application/json"]);
    }
  });
}

for (const [name, express] of expresses) {
  test(`${name}: two limits share the permit of a preflight, and other requests lack the field`, async (t) => {
    const { weir, sent } = recorder();
    const limit = limiter(weir);
    const port = await serve(t, express().use(limit()).use(limit()).use(end));
    const headers = { Origin: "https://app.example", "Access-Control-Request-Method": "POST" };
    for (const method of ["OPTIONS", "POST"]) await fetch(`http://127.0.0.1:${port}/a`, { method, headers });
    const marks = sent.map(({ preflight }) => preflight);
    assert.deepEqual(marks, [true, undefined]);
  });
}
