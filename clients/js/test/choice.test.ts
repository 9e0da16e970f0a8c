// Which route of the policy counts for a request, where the application's routes leave a choice.
import assert from "node:assert/strict";
import { test } from "node:test";
import express from "express";
import { type Handler, Hono, type MiddlewareHandler } from "hono";
import { matchedRoutes } from "hono/route";
import { limiter } from "weir-client/express";
import { limiter as honoLimiter } from "weir-client/hono";
import { matcher } from "../dist/middleware/routes.js";
import { allowed } from "./fake.js";
import { invalid, recorder, send, serve } from "./harness.js";

/** Simulates a node whose routes each have a bucket of that name, except the free ones. With "*" it reads names as paths. */
function node(limited: string[], free: string[] = []) {
  const taken: string[] = [];
  const client = recorder(({ route = "", path = route.slice(4), action }) => {
    const all = [...limited, ...free];
    const find = matcher(all.filter((name) => name !== "*").map((name) => `GET ${name}`));
    const name = all.includes(path) ? path : all.includes("*") && (find({ method: "GET", path })?.route.slice(4) ?? "*");
    if (!name) return invalid("route");
    if (action !== "peek") taken.push(name);
    return { ...allowed, buckets: ["global", ...(free.includes(name) ? [] : [name])].map((bucket) => ({ bucket })) };
  });
  return { ...client, taken };
}

const ok: Handler = (c) => c.text("");
const bare = () => new Response();
const serves: Handler = (c, _next) => c.text("");
const pass: MiddlewareHandler = (_, next) => next();
const wrapped: MiddlewareHandler = (...args) => pass(...args);

// The first route of the policy must count for /a/b. The last column has routes without a limit.
const layouts: [string, (app: Hono) => unknown, string[], string[]?][] = [
  ["static files", (app) => app.get("/a/*", serves).get("/:x/:y", ok), ["/a/*", "/:x/:y"]],
  ["free static files", (app) => app.get("/a/*", serves).get("/:x/:y", ok), ["/a/*", "/:x/:y"], ["/a/*"]],
  ["static files by use", (app) => app.use("/a/*", serves), ["/a/*"]],
  ["a handler without arguments", (app) => app.get("/a/*", bare).get("/:x/:y", ok), ["/a/*", "/:x/:y"]],
  ["a handler that takes next", (app) => app.get("/a/b", serves).get("/a/:x", ok), ["/a/b", "/a/:x"]],
  ["wrapped middleware", (app) => app.use("/a/:x", wrapped).get("/a/b", ok), ["/a/b", "/a/:x"]],
  ["middleware for a shorter path", (app) => app.use("/a/b", pass).get("/a/b/:x?", ok), ["/a/b/:x"]],
  ["listed middleware", (app) => app.get("/a/*", pass).get("/a/:x", ok), ["/a/*"]],
  ["unlisted middleware", (app) => app.get("*", pass).get("/a/*", pass).get("/:x/b", ok), ["/:x/b"]],
  ["free middleware", (app) => app.get("*", pass).get("/a/*", pass).get("/a/b", ok), ["/a/b"], ["/*", "/a/*"]],
  ["app.all without arguments", (app) => app.all("/a/*", bare), ["/a/*"]],
  ["app.all that takes next", (app) => app.use(pass).all("/a/b", serves).get("*", ok), ["/a/b"]],
  ["a route without its optional parameter", (app) => app.get("/a/b/:x?", ok), ["/a/b"]],
  ["a route with its optional parameter", (app) => app.get("/a/b/:x?", ok), ["/a/b/:x"]],
];

for (const rest of [[], ["*"]]) {
  const policy = `${rest.length > 0 ? "with" : "without"} "*"`;
  for (const [name, register, limited, free] of layouts) {
    test(`Hono ${policy}: ${name}`, async () => {
      const { weir, taken } = node([...limited, ...rest], free);
      const app = new Hono().use(honoLimiter(weir)(matchedRoutes));
      register(app);
      for (let i = 0; i < 2; i++) assert.equal((await app.request("/a/b")).status, 200);
      assert.deepEqual(taken, [limited[0], limited[0]]);
    });
  }

  for (const [written, path, listed] of [
    ["/u{/:id}", "/u/1", "/u/:id"],
    ["/u{/:id}", "/u", "/u/:id"],
    ["/u{/:id}", "/u", "/u"],
    ["/u{/:a{/:b}}/c", "/u/1/c", "/u/:a/c"],
    ["/u/{:id}", "/u/1", "/u/:id"],
    ["/u/:id?", "/u", "/u"],
    ["/u/:id(\\d+)?", "/u/1", "/u/:id"],
    ["/u/{id}", "/u/1", "/u/:id"],
    ["/u/{id}.json", "/u/1.json", "/u/:id.json"],
    ["/f{/*rest}", "/f", "/f/*"],
    ...["{/*rest}", "/{*rest}", "/{rest...}", "/<path:p>", "/{p:path}", "/[...p]"].map((end) => [`/f${end}`, "/f/a/b", "/f/*"] as const),
  ] as const) {
    test(`Express ${policy}: ${written} counts ${path} as ${listed}`, async (t) => {
      const { weir, taken } = node([listed, ...rest]);
      const app = express().use(limiter(weir)([`GET ${written}`]));
      assert.deepEqual([await send(await serve(t, app), `GET ${path}`), taken], [404, [listed]]);
    });
  }
}

test("Express: a single route may have an optional part", async (t) => {
  const { weir, taken } = node(["/u/:id", "*"]);
  await send(await serve(t, express().get("/u{/:id}", limiter(weir)("GET /u{/:id}"))), "GET /u/1");
  assert.deepEqual(taken, ["/u/:id"]);
});

test("Hono: unlisted middleware costs no further peeks for a second", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const routes = ["/a"];
  const { weir, sent, taken } = node(routes);
  const app = new Hono().use(honoLimiter(weir)(matchedRoutes)).get("*", pass).get("/a", ok);
  await app.request("/a");
  sent.length = 0;
  await app.request("/a");
  assert.equal(sent.length, 1);
  routes.push("/*");
  now = 1000;
  await app.request("/a");
  assert.deepEqual(taken, ["/a", "/a", "/*"]);
});

test("Hono: slashes around the base path do not matter", async () => {
  for (const basePath of ["/b/", "b"]) {
    for (const form of [matchedRoutes, undefined]) {
      const { weir, taken } = node(["/login", "*"]);
      await new Hono().basePath(basePath).use(honoLimiter(weir, { basePath })(form)).get("/login", ok).request("/b/login");
      assert.deepEqual(taken, ["/login"]);
    }
  }
});

test("a missing address is logged once", async (t) => {
  t.mock.method(performance, "now", () => 0);
  const warn = t.mock.method(console, "warn", () => {});
  const { weir } = recorder(() => ({ ...allowed, allowed: false, status: 403, reason: "no_identity" }));
  const app = new Hono().use(honoLimiter(weir)());
  for (let i = 0; i < 2; i++) await app.request("/");
  assert.equal(warn.mock.callCount(), 1);
  assert.match(warn.mock.calls[0]?.arguments[0], /option caller/);
});
