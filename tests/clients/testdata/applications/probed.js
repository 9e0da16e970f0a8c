// The applications of probe_test.go, set up for one proxy. The arguments are a host, whose port 3000 lists their URLs, and the repository.
import { once } from "node:events";
import { createServer } from "node:http";
import fastifyRateLimit from "@fastify/rate-limit";
import { getRequestListener } from "@hono/node-server";
import { All, Controller, Module } from "@nestjs/common";
import { APP_GUARD, NestFactory } from "@nestjs/core";
import { ExpressAdapter } from "@nestjs/platform-express";
import { FastifyAdapter } from "@nestjs/platform-fastify";
import { ThrottlerGuard, ThrottlerModule } from "@nestjs/throttler";
import { initTRPC, TRPCError } from "@trpc/server";
import { createHTTPHandler } from "@trpc/server/adapters/standalone";
import { getHTTPStatusCodeFromError } from "@trpc/server/http";
import express from "express";
import { rateLimit } from "express-rate-limit";
import fastify from "fastify";
import { Hono } from "hono";
import { matchedRoutes } from "hono/route";
import { rateLimiter } from "hono-rate-limiter";
import Koa from "koa";
import passport from "passport";
import { Strategy as LocalStrategy } from "passport-local";
import { Client, RefusedError } from "weir-client";
import { limiter, permitOf } from "weir-client/express";
import { WeirStore } from "weir-client/express-rate-limit";
import { weirStore } from "weir-client/fastify-rate-limit";
import { limiter as forHono } from "weir-client/hono";
import { WeirThrottlerStorage } from "weir-client/nestjs-throttler";
import { RateLimiterWeir } from "weir-client/rate-limiter-flexible";
import { runnerFor } from "./manual.js";

const [host, repository] = process.argv.slice(2);
const run = runnerFor(repository);
const options = { nodes: [process.env.LIMITER_NODES], timeout: 60_000 };
const weir = new Client({ ...options, whenAway: "throw" });
const day = 86_400_000;

const appended = (header) => header?.split(",").at(-1)?.trim();
const addressInHono = (c) => appended(c.req.header("X-Forwarded-For"));
const limitHono = forHono(weir, { caller: (c) => ({ ip: addressInHono(c) }) });
const newExpress = () => express().set("trust proxy", 1);

function addRoutes(app, handler) {
  app.get("/runs", handler);
  app.post("/login", handler);
  return app;
}

const withExpress = (middleware) => addRoutes(newExpress().use(middleware), (_, res) => res.send("done"));
const withHono = (middleware) => getRequestListener(addRoutes(new Hono().use(middleware), (c) => c.text("done")).fetch);

async function withFastify(trustProxy, addLimit) {
  const app = fastify({ trustProxy });
  await addLimit(app);
  await addRoutes(app, async () => "done").ready();
  return app.routing;
}

function withKoa() {
  const app = new Koa({ proxy: true });
  run("koa", { app, weir, limiter });
  app.use((ctx) => {
    if (/^(GET \/runs|HEAD \/runs|POST \/login)\/?$/i.test(`${ctx.method} ${ctx.path}`)) ctx.body = "done"; // as @koa/router
  });
  return app.callback();
}

/** Limits with the guard of the module's options, or else with weir's middleware. */
async function withNest(adapter, guard) {
  class Pages {
    serve() {
      return "done";
    }
  }
  All(["runs", "login"])(Pages.prototype, "serve", Object.getOwnPropertyDescriptor(Pages.prototype, "serve"));
  Controller()(Pages);
  class Root {
    configure(consumer) {
      if (!guard) run("nestjs", { consumer, weir, limiter, accountOf: () => undefined });
    }
  }
  Module({ controllers: [Pages], ...guard })(Root);
  await (await NestFactory.create(Root, adapter, { logger: ["error"] })).init();
  const app = adapter.getInstance();
  await app.ready?.();
  return app.routing ?? app;
}

function withTRPC() {
  const t = initTRPC.create();
  const procedure = run("trpc", { t, weir, TRPCError, RefusedError, getHTTPStatusCodeFromError }, "procedure");
  const createContext = ({ req }) => ({ ip: appended(req.headers["x-forwarded-for"]) });
  return createHTTPHandler({ router: t.router({ login: procedure.mutation(() => "done") }), createContext });
}

function withPassport() {
  const app = newExpress().use(express.json());
  run("passport", { app, passport, LocalStrategy, checkPassword: async () => undefined, permitOf, limit: limiter(weir) });
  return app;
}

function withFlexible() {
  const limits = new RateLimiterWeir({ weir: options, points: 5, duration: day / 1000 });
  return withExpress((req, res, next) =>
    limits.consume(req.ip).then(
      () => next(),
      () => res.sendStatus(429),
    ),
  );
}

const applications = {
  Express: withExpress(limiter(weir)()),
  "Express with a list": withExpress(limiter(weir)(["GET /runs", "POST /login"])),
  Hono: withHono(limitHono()),
  "Hono with matchedRoutes": withHono(limitHono(matchedRoutes)),
  Fastify: await withFastify(true, (app) => run("fastify", { app, weir, limiter })),
  Koa: withKoa(),
  "NestJS on Express": await withNest(new ExpressAdapter(newExpress())),
  "NestJS on Fastify": await withNest(new FastifyAdapter({ trustProxy: "loopback" })),
  "NestJS on Fastify that trusts all": await withNest(new FastifyAdapter({ trustProxy: true })),
  tRPC: withTRPC(),
  Passport: withPassport(),
  "express-rate-limit": withExpress(rateLimit({ limit: 5, windowMs: day, store: new WeirStore(options) })),
  "hono-rate-limiter": withHono(rateLimiter({ limit: 5, windowMs: day, keyGenerator: addressInHono, store: new WeirStore(options) })),
  "fastify-rate-limit": await withFastify("loopback", (app) =>
    app.register(fastifyRateLimit, { max: 5, timeWindow: day, store: weirStore(options) }),
  ),
  "rate-limiter-flexible": withFlexible(),
  "nestjs-throttler": await withNest(new ExpressAdapter(newExpress()), {
    imports: [ThrottlerModule.forRoot({ throttlers: [{ limit: 5, ttl: day }], storage: new WeirThrottlerStorage(options) })],
    providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }],
  }),
};

const urls = {};
for (const [name, handler] of Object.entries(applications)) {
  const server = createServer(handler).listen(0, "127.0.0.1");
  await once(server, "listening");
  urls[name] = `http://127.0.0.1:${server.address().port}`;
}
createServer((_, res) => res.end(JSON.stringify(urls))).listen(3000, host);
