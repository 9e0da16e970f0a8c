// The application of the middleware's scenarios in Fastify and Koa, limited by the manual's own lines.
import { once } from "node:events";
import { createReadStream, statSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import { createRequire } from "node:module";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import fastify from "fastify";
import Koa from "koa";
import type { Client } from "weir-client";
import { limiter } from "weir-client/express";
import { fail, generate, origin, type Setup } from "./apps.js";
import { runBlock } from "./manual.js";

/** Runs a block of the manual, with the scenario's options in place of its own. */
function addLimit(block: string, app: unknown, { weir, caller }: Pick<Setup, "weir" | "caller">): void {
  const callerOf = (req: IncomingMessage) => caller(req.headers["x-api-key"] as string | undefined);
  const withOptions = (client: Client) => limiter(client, { caller: callerOf, onNotice: fail });
  runBlock(block, { app, weir, limiter: withOptions });
}

/** Does what the plugins for CORS and for mounts do, before the framework gets a request. */
function serve(listener: RequestListener, { cors, prefix }: Setup): Server {
  return createServer((req, res) => {
    if (cors) res.setHeader("Access-Control-Allow-Origin", origin);
    if (cors && req.headers["access-control-request-method"]) return res.writeHead(204).end();
    if (!req.url?.startsWith(prefix)) return res.writeHead(404).end();
    req.url = req.url.slice(prefix.length);
    return listener(req, res);
  });
}

/** Returns a stream that sends a, and b after the event finish. */
function inTwoParts({ events }: Setup): PassThrough {
  const body = new PassThrough();
  body.write("a");
  events.once("finish", () => body.end("b"));
  return body;
}

async function fastifyApp(setup: Setup): Promise<Server> {
  const { events, file } = setup;
  const app = fastify({ routerOptions: { maxParamLength: 1000 } });
  addLimit("fastify", app, setup);
  app.setErrorHandler((error, _, reply) => {
    console.error(error);
    return reply.code(500).send(error);
  });
  app.addContentTypeParser("*", (request: { url: string }, body: IncomingMessage) => {
    if (request.url === "/upload") events.emit("ran"); // Fastify reads the body before the handler
    return text(body);
  });
  const ran = <T>(body: T) => (events.emit("ran") ? body : fail());
  const ok = async () => ran("ok");
  for (const path of ["/quick", "/noticed", "/items/:id"]) app.get(path, ok);
  for (const path of ["/login", "/paid", "/upload"]) app.post(path, ok);
  app.all("/any/*", ok);
  app.get("/empty", (_, reply) => ran(reply).code(204).send());
  app.get("/broken", async () => ran(fail)());
  app.get("/slow", () => ran(once(events, "finish")).then(() => "ok"));
  app.get("/stream", async () => ran(inTwoParts(setup)));
  app.get("/download", (_, reply) => ran(reply).header("Content-Length", statSync(file).size).send(createReadStream(file)));
  app.get("/generated", async () => ran(generate()));
  await app.ready();
  return serve(app.routing, setup);
}

function koaApp(Application: typeof Koa, setup: Setup): Server {
  const { events, file } = setup;
  const app = new Application();
  app.on("error", (error) => console.error(error));
  addLimit("koa", app, setup);
  const handlers: [RegExp, (ctx: Koa.Context) => unknown][] = [
    [/^GET \/(quick|noticed|items\/[^/]+)$|^POST \/(login|paid)$|^\w+ \/any\//, () => "ok"],
    [/^GET \/empty$/, () => null],
    [/^GET \/broken$/, async () => fail()],
    [/^GET \/slow$/, () => once(events, "finish").then(() => "ok")],
    [/^GET \/stream$/, () => inTwoParts(setup)],
    [/^GET \/download$/, () => createReadStream(file)],
    [/^GET \/generated$/, generate],
    [/^POST \/upload$/, (ctx) => text(ctx.req).then(() => "ok")],
  ];
  app.use(async (ctx) => {
    const line = `${ctx.method.replace("HEAD", "GET")} ${ctx.path}`;
    const [, handle] = handlers.find(([route]) => route.test(line)) ?? [];
    if (!handle) return;
    const body = handle(ctx);
    events.emit("ran");
    ctx.body = await body;
  });
  return serve(app.callback(), setup);
}

const Koa3: typeof Koa = createRequire(import.meta.url)("koa3");

/** Like `apps`. */
export const appsOfManual = {
  Fastify: fastifyApp,
  "Koa 3": (setup: Setup) => koaApp(Koa3, setup),
  "Koa 4": (setup: Setup) => koaApp(Koa, setup),
};
