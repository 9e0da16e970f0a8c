// The application of the middleware's scenarios in each framework, set up as the README says.
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { ReadableStream } from "node:stream/web";
import { createAdaptorServer, upgradeWebSocket } from "@hono/node-server";
import { serveStatic } from "@hono/node-server/serve-static";
import cors from "cors";
import type { Express, Request } from "express";
import expressWs from "express-ws";
import { type Context, Hono, type MiddlewareHandler } from "hono";
import { cors as honoCors } from "hono/cors";
import { matchedRoutes } from "hono/route";
import { stream } from "hono/streaming";
import type { Client } from "weir-client";
import { limiter } from "weir-client/express";
import { holdWhileOpen, limiter as honoLimiter } from "weir-client/hono";
import { WebSocketServer } from "ws";
import { expresses } from "./harness.js";

export const origin = "https://app.example";

/** What an application needs from its scenario. */
export interface Setup {
  weir: Client;
  /** Returns the caller with this API key. */
  caller(key: string | undefined): { account?: string; ip: string };
  cors: boolean;
  prefix: string;
  /** The path of the download. */
  file: string;
  /** Emits `ran` when a handler begins, and `finish` when it may continue. */
  events: NodeJS.EventEmitter;
}

function expressApp(express: (typeof expresses)[number][1], { weir, caller, prefix, file, events, ...setup }: Setup): Server {
  const app = express().set("env", "development"); // it sends the stacks of errors
  const root: Express = prefix ? express().use(prefix, app) : app;
  const server = createServer(root);
  const sockets = expressWs(app, server, { leaveRouterUntouched: true }).app;
  const limit = limiter(weir, { caller: (req: Request) => caller(req.get("X-API-Key")), onNotice: fail });
  if (setup.cors) app.use(cors({ origin }));
  app.use(prefix ? limit(["GET /items/:id"]) : limit()); // limit() would need the prefix in the policy

  const ran = () => events.emit("ran");
  const ok = (_: unknown, res: Express["response"]) => void (ran() && res.send("ok"));
  app
    .get(["/quick", "/noticed", "/items/:id"], ok)
    .post(["/login", "/paid"], ok)
    .all(/^\/any\//, ok);
  app.get("/empty", (_, res) => void (ran() && res.sendStatus(204)));
  app.get("/broken", () => ran() && fail());
  app.get("/slow", (_, res) => {
    events.once("finish", () => res.send("ok")).emit("ran");
  });
  app.get("/stream", (_, res) => {
    res.write("a");
    events.once("finish", () => res.end("b")).emit("ran");
  });
  app.get("/download", (_, res) => void (ran() && res.sendFile(file, { dotfiles: "allow" })));
  app.get("/generated", (_, res) => {
    ran();
    pipeline(Readable.fromWeb(generate()), res).catch(() => {});
  });
  app.post("/upload", (req, res, next) => {
    ran();
    text(req).then(() => res.send("ok"), next);
  });
  sockets.ws("/socket", ran);
  return server;
}

/** `form` is the argument of `limit`. Without `onNode`, Hono gets only what all platforms provide. */
function honoApp(form: typeof matchedRoutes | undefined, onNode: boolean, { weir, caller, prefix, file, events, ...setup }: Setup): Server {
  const app = new Hono().basePath(prefix);
  const limit = honoLimiter(weir, { caller: (c: Context) => caller(c.req.header("X-API-Key")), basePath: prefix, onNotice: fail });
  if (setup.cors) app.use(honoCors({ origin }));
  const limited = limit(form);
  app.use(onNode ? limited : withoutNode(limited));

  const ran = () => events.emit("ran");
  const wait = () => {
    const finished = once(events, "finish");
    ran();
    return finished;
  };
  const ok = (c: Context) => (ran() ? c.text("ok") : fail());
  app.on("GET", ["/quick", "/noticed", "/items/:id"], ok).on("POST", ["/login", "/paid"], ok);
  // matchedRoutes knows only these patterns.
  for (const path of ["named", "paid", "orgs/:org", "both/:org", "held/:org", "*"]) app.all(`/any/${path}`, ok);
  app.get("/empty", (c) => (ran() ? c.body(null, 204) : fail()));
  app.get("/broken", (_) => {
    ran();
    return fail();
  });
  app.get("/slow", (c) => wait().then(() => c.text("ok")));
  app.get("/stream", (c) =>
    stream(c, async (body) => {
      await body.write("a");
      await wait();
      await body.write("b");
    }),
  );
  app.get("/download", serveStatic({ path: file, onFound: () => void ran() }));
  app.get("/generated", (_) => (ran() ? new Response(generate() as BodyInit) : fail()));
  app.post("/upload", async (c) => {
    ran();
    await c.req.text();
    return c.text("ok");
  });
  app.get(
    "/socket",
    upgradeWebSocket((c) => (onNode ? { onOpen: ran } : holdWhileOpen(c, { onOpen: ran }))),
  );
  return createAdaptorServer({ fetch: app.fetch, websocket: { server: new WebSocketServer({ noServer: true }) } }) as Server;
}

/** Hides Node's request and response from a middleware, but not from the handlers behind it. */
export function withoutNode(middleware: MiddlewareHandler): MiddlewareHandler {
  return (c, next) => {
    const { env } = c;
    c.env = {};
    return middleware(c, () => {
      c.env = env;
      return next();
    });
  };
}

/** Returns a web stream of 32 MiB. */
export function generate(): ReadableStream<Uint8Array> {
  let chunks = 512;
  return new ReadableStream({ pull: (body) => (chunks-- > 0 ? body.enqueue(new Uint8Array(64 << 10)) : body.close()) });
}

export function fail(): never {
  throw new Error("broken");
}

/** Functions that return a server that does not listen yet. */
export const apps: Record<string, (setup: Setup) => Server> = {
  ...Object.fromEntries(expresses.map(([name, express]) => [name, (setup: Setup) => expressApp(express, setup)])),
  Hono: (setup) => honoApp(undefined, true, setup),
  "Hono with matchedRoutes": (setup) => honoApp(matchedRoutes, true, setup),
  "Hono elsewhere": (setup) => honoApp(undefined, false, setup),
};
