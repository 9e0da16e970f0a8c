// Waiting for a slot, with real servers. It needs nodes that run waiting.yaml, also as the namespace shop.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { Agent, createServer, request as httpRequest, type RequestListener } from "node:http";
import * as http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { getRequestListener } from "@hono/node-server";
import express from "express";
import fastify from "fastify";
import { Hono } from "hono";
import Koa from "koa";
import { type ApiRequest, Client } from "weir-client";
import { limiter } from "weir-client/express";
import { limiter as honoLimiter } from "weir-client/hono";
import { send, serve, until } from "./harness.js";
import { fresh, nodes } from "./live.js";

/** Returns a client for a new account, and what it has sent. */
function connect(prefix = "") {
  const sent: ApiRequest[] = [];
  const record: typeof fetch = (url, call) => {
    if (String(url).endsWith("v1/decide")) sent.push(...JSON.parse(String(call?.body)));
    return fetch(url, call);
  };
  const weir = new Client({ nodes: nodes.map((node) => node + prefix), whenAway: "throw", timeout: 60_000, fetch: record });
  const caller = { account: fresh() };
  const one = { route: "POST /one", caller };
  const occupy = async () => weir.keep(one, await weir.decide(one));
  const places = () => new Set(sent.flatMap(({ place }) => place ?? []));
  const isReleased = (place: string) => sent.some(({ action, hold }) => action === "release" && hold === place);
  return { weir, caller, one, occupy, places, isReleased };
}

for (const prefix of ["", "/ns/shop"]) {
  test(`all waiters of a batch are served, two at a time, at "${prefix}/"`, async () => {
    const weir = new Client({ nodes: nodes.map((node) => node + prefix), whenAway: "throw", timeout: 60_000 });
    const request = { route: "POST /two", caller: { account: fresh() } };
    let running = 0;
    const work = async () => {
      const others = running++;
      await pause(20);
      running--;
      return others < 2;
    };
    assert.deepEqual(await Promise.all(Array.from({ length: 8 }, () => weir.withPermit(request, work))), Array(8).fill(true));
  });
}

test("a caller that joins and hangs up again and again keeps nobody from being served", async () => {
  const { weir, one, occupy, places, isReleased } = connect();
  const release = await occupy();
  const patient = weir.withPermit(one, () => "served");
  await until(() => places().size === 1);
  for (let i = 0; i < 15; i++) {
    const visitor = new AbortController();
    const waiting = weir.withPermit(one, () => assert.fail("its work has run"), visitor);
    await until(() => places().size === i + 2);
    visitor.abort("left");
    await assert.rejects(waiting, /^left$/);
  }
  assert.equal([...places()].filter(isReleased).length, 15);
  await release();
  assert.equal(await patient, "served");
});

test("if a process dies with its waiters, the others go on", async (t) => {
  const { weir, one, occupy } = connect();
  const release = await occupy();
  const program = `
    import { Client } from "weir-client";
    let asks = 0;
    const report = (url, call) => fetch(url, call).finally(() => call.body.includes("place") && ++asks === 3 && console.log("waiting"));
    const weir = new Client({ nodes: ${JSON.stringify(nodes)}, whenAway: "throw", timeout: 60000, fetch: report });
    for (let i = 0; i < 3; i++) weir.withPermit(${JSON.stringify(one)}, () => {});`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => child.kill("SIGKILL"));
  await Promise.race([once(child.stdout, "data"), once(child, "exit").then(([code]) => assert.equal(code, null))]);
  const others = Promise.all([1, 2].map((n) => weir.withPermit(one, () => n)));
  child.kill("SIGKILL");
  await once(child, "exit");
  await release();
  assert.deepEqual(await others, [1, 2]);
});

/** Returns an application for `POST /one`. Its handler calls `begin`, and answers with the length of the body. */
type Build = (
  weir: Client,
  options: { caller: () => { account: string } },
  begin: () => void,
) => RequestListener | Promise<RequestListener>;

const builds: Record<string, Build> = {
  Node: (weir, options, begin) => (req, res) =>
    limiter<typeof req>(weir, options)()(req, res, async () => {
      begin();
      res.end(String((await text(req)).length));
    }),
  Express: (weir, options, begin) =>
    express().use(limiter(weir, options)(), async (req, res) => {
      begin();
      res.end(String((await text(req)).length));
    }),
  Hono: (weir, options, begin) =>
    getRequestListener(
      new Hono().use(honoLimiter(weir, options)()).post("/one", async (c) => {
        begin();
        return c.text(String((await c.req.text()).length));
      }).fetch,
    ),
  Koa: (weir, options, begin) =>
    new Koa()
      .use(async (ctx, next) => {
        let served: Promise<unknown> | undefined;
        await limiter<typeof ctx.req>(weir, options)()(ctx.req, ctx.res, () => {
          served = next();
        });
        await served;
      })
      .use(async (ctx) => {
        begin();
        ctx.body = String((await text(ctx.req)).length);
      })
      .callback(),
  async Fastify(weir, options, begin) {
    const app = fastify();
    app.addHook("preParsing", ({ raw }, reply, _, done) => {
      void limiter<typeof raw>(weir, options)()(raw, reply.raw, () => {
        begin();
        done();
      });
    });
    await app.post("/one", async ({ body }) => String(String(body).length)).ready();
    return app.routing;
  },
};

/** Starts a POST, and returns the text of its response and a function that hangs up. */
type Post = (body: string) => { answer: Promise<string>; leave(): void };

const protocols: Record<string, (t: TestContext, listener: RequestListener) => Promise<Post>> = {
  async "HTTP/1.1"(t, listener) {
    const port = await serve(t, listener);
    return (body) => {
      const call = httpRequest({ host: "127.0.0.1", port, method: "POST", path: "/one", headers: { "content-type": "text/plain" } });
      return { answer: once(call.end(body), "response").then(([response]) => text(response), String), leave: () => call.destroy() };
    };
  },
  async "HTTP/2"(t, listener) {
    const server = http2.createServer(listener as never).listen(0, "127.0.0.1");
    await once(server, "listening");
    const session = http2.connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    t.after(() => {
      session.destroy();
      server.close();
    });
    return (body) => {
      const stream = session.request({ ":method": "POST", ":path": "/one", "content-type": "text/plain" }).end(body);
      return { answer: text(stream).catch(String), leave: () => stream.destroy() };
    };
  },
};

for (const [name, build] of Object.entries(builds)) {
  for (const [protocol, listen] of Object.entries(protocols)) {
    if (name === "Express" && protocol === "HTTP/2") continue; // Express does not support it
    test(`${name} over ${protocol}: the work of a POST that leaves never starts, and one that stays keeps its body`, async (t) => {
      const { weir, caller, occupy, places, isReleased } = connect();
      const begin = t.mock.fn();
      const post = await listen(t, await build(weir, { caller: () => caller }, begin));
      const release = await occupy();
      t.after(() => weir.stopWaiting());
      for (const [i, size] of [10, 200_000].entries()) {
        const { leave } = post("x".repeat(size));
        await until(() => places().size === i + 1);
        leave();
        await until(() => [...places()].every(isReleased));
      }
      const answers = [10, 200_000, 900_000].map((size) => post("x".repeat(size)).answer);
      await until(() => places().size === 5);
      await release();
      assert.deepEqual([await Promise.all(answers), begin.mock.callCount()], [["10", "200000", "900000"], 3]);
    });
  }
}

test("the unread bodies of waiters stall no upload on their connection of HTTP/2", async (t) => {
  const { weir, caller, occupy, places } = connect();
  const post = await protocols["HTTP/2"]?.(t, await (builds.Node as Build)(weir, { caller: () => caller }, () => {}));
  const release = await occupy();
  t.after(() => weir.stopWaiting());
  const answers = Array.from({ length: 4 }, () => post?.("x".repeat(2_000_000)).answer);
  await until(() => places().size === 4);
  await release();
  assert.deepEqual(await Promise.all(answers), Array(4).fill("2000000"));
});

test("a connection serves its next request after a waiter whose long body nothing has read", async (t) => {
  const { weir, caller, occupy, places } = connect();
  const app = express().use(limiter(weir, { caller: () => caller })());
  const server = createServer({ keepAliveTimeout: 60_000 }, app).listen(0, "127.0.0.1"); // the default would cut off a slow upload
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(() => agent.destroy());
  const post = async (body: string) => {
    const [response] = await once(httpRequest({ host: "127.0.0.1", port, method: "POST", path: "/one", agent }).end(body), "response");
    await text(response);
    return response.statusCode;
  };
  await occupy();
  const statuses = Promise.all([post("x".repeat(900_000)), post("")]);
  await until(() => places().size === 1);
  weir.stopWaiting();
  assert.deepEqual(await statuses, [429, 429]);
});

test("a request that an outer timeout has answered gives up its place, and causes no error", async (t) => {
  const { weir, caller, occupy, places, isReleased } = connect();
  const timeout = Promise.withResolvers<void>();
  const next = t.mock.fn();
  const limit = limiter(weir, { caller: () => caller })();
  let limited: Promise<void> | undefined;
  const app = express().use((req, res) => {
    void timeout.promise.then(() => res.status(503).end());
    limited = limit(req, res, next);
  });
  const server = createServer({ keepAliveTimeout: 0 }, app).listen(0, "127.0.0.1"); // a closed connection would end the wait, too
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  await occupy();
  const { port } = server.address() as AddressInfo;
  const call = httpRequest({ host: "127.0.0.1", port, method: "POST", path: "/one", agent: new Agent({ keepAlive: true }) }).end();
  await until(() => places().size === 1);
  timeout.resolve();
  const [response] = await once(call, "response");
  assert.equal(response.resume().statusCode, 503);
  await until(() => [...places()].every(isReleased));
  await limited;
  assert.equal(next.mock.callCount(), 0);
});

test("under stacked limits a request waits for another's slot, but not for its own", async (t) => {
  const { weir, caller, occupy, places } = connect();
  const limit = limiter(weir, { caller: () => caller });
  const again = limiter(weir, { caller: () => caller, details: () => ({ locale: "de" }) }); // it cannot share the permit
  const app = express().post("/other", limit("POST /two"), limit("POST /one")).post("/own", limit("POST /one"), again("POST /one"));
  const port = await serve(t, app);
  t.after(() => weir.stopWaiting());
  const release = await occupy();
  const status = send(port, "POST /other");
  await until(() => places().size === 1);
  await release();
  assert.equal(await status, 404);
  let own = 0;
  void send(port, "POST /own").then((status) => (own = status));
  await until(() => own === 429);
});
