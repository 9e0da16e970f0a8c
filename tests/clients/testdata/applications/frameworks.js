// Runs lines of the manual in real frameworks. The arguments are the URLs of the nodes, and the repository.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import http2 from "node:http2";
import { Readable } from "node:stream";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import jwt from "@fastify/jwt";
import { Client as McpClient, StreamableHTTPClientTransport } from "@modelcontextprotocol/client";
import { NodeStreamableHTTPServerTransport } from "@modelcontextprotocol/node";
import { McpServer as McpServer1 } from "@modelcontextprotocol/sdk/server/mcp.js";
import { StreamableHTTPServerTransport } from "@modelcontextprotocol/sdk/server/streamableHttp.js";
import { McpServer } from "@modelcontextprotocol/server";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { FastifyAdapter } from "@nestjs/platform-fastify";
import { createTRPCClient, httpBatchLink } from "@trpc/client";
import { initTRPC, TRPCError } from "@trpc/server";
import { createHTTPHandler } from "@trpc/server/adapters/standalone";
import { getHTTPStatusCodeFromError } from "@trpc/server/http";
import express from "express";
import { rateLimit } from "express-rate-limit";
import fastify from "fastify";
import { buildSchema, GraphQLError, graphql } from "graphql";
import Koa from "koa";
import Koa3 from "koa3";
import passport from "passport";
import { Strategy as LocalStrategy } from "passport-local";
import { Counter } from "prom-client";
import { Client, RefusedError } from "weir-client";
import { limiter, permitOf } from "weir-client/express";
import { WeirStore } from "weir-client/express-rate-limit";
import { runnerFor } from "./manual.js";

const [urls, repository] = process.argv.slice(2);
const weir = new Client({ nodes: urls.split(","), whenAway: "throw", timeout: 60_000 });
const run = runnerFor(repository);

async function serve(t, handler) {
  const server = createServer(handler).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

async function statuses(url, users, method = "GET") {
  const all = [];
  for (const user of users) {
    const response = await fetch(url, { method, headers: { user } });
    await response.text();
    if (response.status === 429) assert.equal(response.headers.get("Cache-Control"), "no-store");
    all.push(response.status);
  }
  return all.join(" ");
}

/** Refunds without waiting, so the response must wait. */
function signIn(req) {
  permitOf(req).refund("signins");
  return "welcome";
}

async function expectCountForEachUser(site, name) {
  const ann = `${name}-ann`;
  assert.equal(await statuses(`${site}/nothing/login`, [ann, ann, ann]), "404 404 404");
  assert.equal(await statuses(`${site}/app/login`, [ann, ann, ann, `${name}-bob`]), "200 200 429 200");
  const right = Array(50).fill(ann);
  assert.equal(await statuses(`${site}/signin`, right), right.map(() => 200).join(" "));
}

test("Fastify", async (t) => {
  const app = fastify();
  app.addHook("onRequest", async (request, reply) => {
    request.user = { id: request.headers.user };
    reply.header("Access-Control-Allow-Origin", "*");
  });
  run("fastify", { app, weir, limiter });
  const handler = t.mock.fn(async () => "done");
  app.get("/signin", async (request) => signIn(request.raw));
  await app.get("/app/login", handler).ready();
  const site = await serve(t, app.routing);
  await expectCountForEachUser(site, "fastify");
  const refusal = await fetch(`${site}/app/login`, { headers: { user: "fastify-ann" } });
  assert.equal(refusal.headers.get("Access-Control-Allow-Origin"), "*");
  assert.equal(handler.mock.callCount(), 3);
});

async function withJwt(t, addLimits) {
  const app = await fastify({ trustProxy: true }).register(jwt, { secret: "secret" });
  addLimits(app);
  await app.post("/app/login", { onRequest: [(request) => request.jwtVerify()] }, async (request) => request.body).ready();
  const site = await serve(t, app.routing);
  return async (ip, ids) => {
    const got = [];
    for (const id of ids) {
      const headers = { "X-Forwarded-For": ip, Authorization: `Bearer ${id ? app.jwt.sign({ id }) : "forged"}` };
      const response = await fetch(`${site}/app/login`, { method: "POST", headers, body: "read" });
      got.push(response.ok ? await response.text() : response.status);
    }
    return got.join(" ");
  };
}

test("Fastify counts the user of a route's own onRequest", async (t) => {
  const post = await withJwt(t, (app) => run("fastify", { app, weir, limiter }));
  assert.equal(await post("198.18.0.1", ["a", "b", "c", "d", "a", "a"]), "read read read read read 429");
});

test("Fastify limits wrong tokens with the second hook", async (t) => {
  const post = await withJwt(t, (app) => {
    run("fastify", { app, weir, limiter });
    run("fastify-visitors", { app, weir, limiter });
  });
  assert.equal(await post("198.18.0.2", ["e", "", "", ""]), "read 401 401 429");
  assert.equal(await post("198.18.0.3", ["e", "e"]), "read 429");
});

test("Koa", async (t) => {
  const app = new Koa().use((ctx, next) => {
    ctx.state.user = { id: ctx.get("user") };
    return next();
  });
  run("koa", { app, weir, limiter });
  app.use((ctx) => {
    if (ctx.path === "/app/login") ctx.body = "done";
    if (ctx.path === "/signin") ctx.body = signIn(ctx.req);
  });
  await expectCountForEachUser(await serve(t, app.callback()), "koa");
});

test("Koa and Fastify count the address that the proxy has appended", async (t) => {
  const koa = new Koa({ proxy: true });
  run("koa", { app: koa, weir, limiter });
  koa.use((ctx) => {
    ctx.body = "done";
  });
  const app = fastify({ trustProxy: true });
  run("fastify", { app, weir, limiter });
  await app.get("/app/login", async () => "done").ready();
  for (const [network, handler] of [koa.callback(), app.routing].entries()) {
    const site = await serve(t, handler);
    const got = [];
    for (const [i, visitor] of [1, 1, 1, 2].entries()) {
      const headers = { "X-Forwarded-For": `192.0.2.${i}, 203.0.113.${10 * network + visitor}` };
      got.push((await fetch(`${site}/app/login`, { headers })).status);
    }
    assert.deepEqual(got, [200, 200, 429, 200]);
  }
});

test("express-rate-limit refuses no success with one hit left", async (t) => {
  const store = new WeirStore({ nodes: urls.split(","), timeout: 60_000 });
  const app = express().use(rateLimit({ limit: 1, windowMs: 3_600_000, skipSuccessfulRequests: true, store }), (_, res) => res.end());
  assert.equal(await statuses(await serve(t, app), Array(200).fill("")), Array(200).fill(200).join(" "));
});

const withHandler = {
  async Fastify(handle, isHttp2) {
    const app = fastify({ http2: isHttp2 }).addHook("onRequest", async (request) => {
      request.user = { id: request.headers.user };
    });
    run("fastify", { app, weir, limiter });
    return (await app.post("/work", (_, reply) => handle(reply.raw)).ready()).routing;
  },
  "Koa 3": (handle) => koaWithHandler(Koa3, handle),
  "Koa 4": (handle) => koaWithHandler(Koa, handle),
};

function koaWithHandler(Application, handle) {
  const app = new Application().use((ctx, next) => {
    ctx.state.user = { id: ctx.get("user") };
    return next();
  });
  run("koa", { app, weir, limiter });
  app.silent = true;
  return app.use(async (ctx) => (ctx.body = await handle(ctx.res))).callback();
}

/** Sends the user's `POST /work`, and expects the signal or the server to abort it. */
async function sendAborted(t, handler, isHttp2, user, signal) {
  if (!isHttp2) {
    const url = `${await serve(t, handler)}/work`;
    return assert.rejects(fetch(url, { method: "POST", headers: { user }, signal }).then((response) => response.text()));
  }
  const server = http2.createServer(handler).listen(0, "127.0.0.1");
  await once(server, "listening");
  const session = http2.connect(`http://127.0.0.1:${server.address().port}`);
  t.after(() => server.close() && session.destroy());
  await once(session.request({ ":method": "POST", ":path": "/work", user }, { signal }).end(), "error");
}

async function awaitFreeSlot(user) {
  const isFree = async () => (await weir.decide({ action: "peek", route: "POST /work", caller: { account: user } })).allowed;
  for (let tries = 0; !(await isFree()); tries++) {
    assert(tries < 3000, "the slot stays");
    await sleep(20);
  }
}

const lateAnswers = { nothing: () => {}, "a web stream": () => new ReadableStream({ pull: (to) => to.enqueue(new Uint8Array(1000)) }) };

for (const [framework, build] of Object.entries(withHandler)) {
  for (const [answer, late] of Object.entries(lateAnswers)) {
    for (const isHttp2 of [false, true]) {
      const user = `${framework} with HTTP/${isHttp2 ? 2 : 1} frees the slot of a visitor who has left before ${answer} is returned`;
      test(user, async (t) => {
        const visitor = new AbortController();
        const handler = await build(async (res) => {
          visitor.abort();
          await once(res, "close");
          return late();
        }, isHttp2);
        await sendAborted(t, handler, isHttp2, user, visitor.signal);
        await awaitFreeSlot(user);
      });
    }
  }
}

// Each of these bodies calls onRead when the framework reads it, and never has any data.
const silentBodies = {
  "a stream": (onRead) => new Readable({ read: () => onRead() }),
  "a web stream": (onRead) => new ReadableStream({ pull: () => onRead() }, { highWaterMark: 0 }),
};

// Koa 4 pipes a body without ending the response, and aborts a stream of HTTP/2 without destroying its response.
for (const isHttp2 of [false, true]) {
  const framework = `Koa 4 with HTTP/${isHttp2 ? 2 : 1}`;
  for (const [name, silent] of Object.entries(silentBodies)) {
    const user = `${framework} frees the slot of a visitor who leaves before the first byte of ${name}`;
    test(user, async (t) => {
      const visitor = new AbortController();
      const handler = koaWithHandler(Koa, () => silent(() => visitor.abort()));
      await sendAborted(t, handler, isHttp2, user, visitor.signal);
      await awaitFreeSlot(user);
    });
  }

  const user = `${framework} frees the slot of a handler that throws after its first byte`;
  test(user, async (t) => {
    const handler = koaWithHandler(Koa, (res) => {
      res.write("a");
      throw new Error("broken");
    });
    await sendAborted(t, handler, isHttp2, user);
    await awaitFreeSlot(user);
  });
}

test("NestJS on Fastify", async (t) => {
  const limit = limiter(weir, { caller: (req) => ({ account: req.headers.user }) });
  class Root {
    configure(consumer) {
      consumer.apply(limit()).forRoutes("*");
    }
  }
  Module({})(Root);
  const adapter = new FastifyAdapter();
  await (await NestFactory.create(Root, adapter, { logger: false })).init();
  const app = adapter.getInstance().get("/app/login", async () => "done");
  await app.get("/signin", async (request) => signIn(request.raw)).ready();
  await expectCountForEachUser(await serve(t, app.routing), "nest");
});

test("tRPC counts each call of a batch", async (t) => {
  const trpc = initTRPC.create();
  const procedure = run("trpc", { t: trpc, weir, TRPCError, RefusedError, getHTTPStatusCodeFromError }, "procedure");
  const outcomes = {
    missing: () => Promise.reject(new TRPCError({ code: "NOT_FOUND" })),
    right: ({ permit }) => permit.refund("two"),
  };
  const router = trpc.router({ login: procedure.input(String).mutation(({ ctx, input }) => outcomes[input]?.(ctx) ?? 200) });
  const url = await serve(t, createHTTPHandler({ router, createContext: () => ({ user: { id: "trpc" } }) }));
  const client = createTRPCClient({ links: [httpBatchLink({ url })] });
  await assert.rejects(client.login.mutate("missing"), /NOT_FOUND/);
  assert.equal(await client.login.mutate("right"), true);
  const results = await Promise.all([1, 2, 3].map(() => client.login.mutate().catch((error) => error.data.httpStatus)));
  assert.deepEqual(results.sort(), [200, 200, 429]);
});

// The handler that follows, the options of Passport's starter, and a callback.
const passportStyles = [
  (name, options) => [passport.authenticate(name, { failureRedirect: options.failureRedirect }), (_, res) => res.redirect("/")],
  (name, options) => passport.authenticate(name, options),
  (name) => (req, res, next) => passport.authenticate(name, (_, user) => res.redirect(user ? "/" : "/login"))(req, res, next),
];

for (const [style, authenticate] of passportStyles.entries()) {
  test(`Passport checks only the limit of wrong passwords, in style ${style}`, async (t) => {
    const checkPassword = t.mock.fn(async (name, password) => (password === "right" ? name : undefined));
    passport.serializeUser((name, done) => done(null, name));
    const app = express().use(express.urlencoded(), (req, _, next) => {
      req.session = { regenerate: (done) => done(), save: (done) => done() };
      req.user = "eve"; // she is logged in, and guesses Ann's password
      next();
    });
    const limit = limiter(weir, { caller: () => ({ ip: `198.18.1.${style}` }) });
    const styled = { use: (strategy) => passport.use(strategy), authenticate };
    run("passport", { app, passport: styled, LocalStrategy, checkPassword, permitOf, limit });
    const site = await serve(t, app);
    const logIn = async (password) => {
      const body = new URLSearchParams({ username: "ann", password });
      const response = await fetch(`${site}/login`, { method: "POST", body, redirect: "manual" });
      await response.text();
      return response.headers.get("Location") ?? response.status;
    };
    for (let i = 0; i < 25; i++) assert.equal(await logIn("right"), "/");
    const results = await Promise.all(Array(200).fill("wrong").map(logIn));
    assert.deepEqual(results.sort(), [...Array(20).fill("/login"), ...Array(180).fill(429)]);
    assert.equal(checkPassword.mock.callCount(), 45);
  });
}

test("GraphQL counts each wrong password of one query", async () => {
  const schema = buildSchema("type Query { me: ID } type Mutation { login(password: String): Boolean }");
  const checkPassword = (password) => password === "right";
  schema.getMutationType().getFields().login.resolve = run("graphql", { weir, RefusedError, GraphQLError, checkPassword }, "login");
  const passwords = [...Array(25).fill("right"), ...Array(21).fill("wrong")];
  const source = `mutation { ${passwords.map((password, i) => `try${i}: login(password: "${password}")`)} }`;
  const { data, errors } = await graphql({ schema, source, contextValue: { caller: { ip: "192.0.2.1" } } });
  assert.deepEqual(Object.values(data), [...Array(25).fill(true), ...Array(20).fill(false), null]);
  assert.equal(errors[0].extensions.code, "RATE_LIMITED");
});

test("MCP 2 counts the tool calls that succeed or are cancelled", (t) => testMcp(t, McpServer, NodeStreamableHTTPServerTransport));

test("MCP 1 does so with the manual's change", (t) => {
  const edit = (code) => code.replace(/const \{ http.*/, "const { authInfo, signal } = args.at(-1);");
  return testMcp(t, McpServer1, StreamableHTTPServerTransport, edit);
});

async function testMcp(t, Server, Transport, edit) {
  const server = new Server({ name: "shop", version: "1" });
  let outcome;
  run("mcp", { server, weir, accountOf: (auth) => auth.extra.user, search: (context) => outcome(context.mcpReq ?? context) }, "", edit);
  const transport = new Transport({ sessionIdGenerator: () => "session" });
  await server.connect(transport);
  const site = await serve(t, (req, res) => transport.handleRequest(Object.assign(req, { auth: { extra: { user: t.name } } }), res));
  const client = new McpClient({ name: "agent", version: "1" });
  t.after(() => client.close());
  await client.connect(new StreamableHTTPClientTransport(new URL(site)));
  await client.listTools();
  const call = async (tool, options) => {
    outcome = tool;
    const { isError, content } = await client.callTool({ name: "search" }, options);
    return `${isError ? "error: " : ""}${content[0].text}`;
  };

  const visitor = new AbortController();
  let cancelled;
  const leave = ({ signal }) => {
    cancelled = once(signal, "abort");
    visitor.abort();
    return cancelled.then(() => signal.throwIfAborted());
  };
  await assert.rejects(call(leave, { signal: visitor.signal }));
  await cancelled;

  const find = () => ({ content: [{ type: "text", text: "shoes" }] });
  assert.equal(await call(() => assert.fail("broken")), "error: broken");
  assert.equal(await call(() => ({ ...find(), isError: true })), "error: shoes");
  assert.equal(await call(find), "shoes");
  assert.equal(await call(find), "shoes");
  assert.equal(await call(find), "error: The rate limiter has refused this request. Try again in 1200 s.");
}

test("200 pieces of work in turn fit into one slot", async () => {
  const request = { route: "POST /work", caller: { account: "ann" } };
  for (let i = 0; i < 200; i++) assert.equal(await weir.withPermit(request, () => i), i);
  await weir.withPermit(request, () => assert.rejects(weir.withPermit(request, assert.fail), RefusedError));
});

test("a stranger spends nothing of an organisation", async (t) => {
  const app = express().use((req, _, next) => {
    req.user = req.headers.user === "ann" ? { id: "ann", org: "acme" } : undefined;
    next();
  });
  run("organisation", { app, weir, limiter });
  app.get("/orgs/:org/search", (req, res) => res.sendStatus(req.user ? 200 : 401));
  const site = await serve(t, app);
  await statuses(`${site}//orgs/acme/search`, ["eve"]); // a path that only weir takes for the route
  assert.equal(await statuses(`${site}/orgs/acme/search`, ["eve", "ann", "ann", "ann"]), "401 200 200 429");
});

test("while weir is unreachable", async (t) => {
  t.mock.method(performance, "now", () => 1000);
  const app = express();
  const nodes = [await serve(t, (_, res) => res.writeHead(503).end())];
  const unanswered = run("fallback", { app, nodes, Client, Counter, limiter, logIn: assert.fail }, "unanswered");
  const site = await serve(t, app);
  assert.equal(await statuses(site, Array(101).fill("")), `${"404 ".repeat(100)}429`);
  assert.equal(await statuses(`${site}/health`, [""]), "200");
  assert.equal(await statuses(`${site}/login`, [""], "POST"), "503");
  assert.equal((await unanswered.get()).values[0].value, 102);
});
