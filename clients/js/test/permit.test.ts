// Permits, with and without the middleware. tests/clients runs them on real nodes.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import { get, type RequestListener } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { inspect } from "node:util";
import { getRequestListener } from "@hono/node-server";
import express from "express";
import { Hono } from "hono";
import { stream } from "hono/streaming";
import { type ApiRequest, Client, type Permit, RefusedError } from "weir-client";
import * as forExpress from "weir-client/express";
import * as forHono from "weir-client/hono";
import { allowed } from "./fake.js";
import { expresses, send, serve, until } from "./harness.js";

const { replies, permits } = JSON.parse(readFileSync("../scenarios.json", "utf8"));
const request = { route: "GET /" };
const lateWarning =
  'weir: refund("month") gives nothing back, because its permit has ended; call it before the response ends, and before finish';
const withoutSlots = { ...permits.take, hold: undefined };

/** Returns a client whose takes get this answer, and whose refunds get the named replies. The clock stands still. */
function simulate(t: TestContext, take: object = permits.take, names: string[] = []) {
  const node = { now: 1000, refunds: [] as string[], releases: 0, log: [] as string[], beforeRefund: async () => {} };
  t.mock.method(performance, "now", () => node.now);
  for (const level of ["warn", "error"] as const) t.mock.method(console, level, (line: string) => node.log.push(line));
  const answer = async ({ action, undo = [], receipts = [], reserved_at }: ApiRequest) => {
    if (action === "release") node.releases++;
    if (action !== "refund") return take;
    assert.equal(reserved_at, permits.take.reserved_at);
    await node.beforeRefund();
    const reply = replies[names[node.refunds.length] ?? "allowed"];
    node.refunds.push([...undo, ...receipts].join(" "));
    if (reply.fault) throw new Error(reply.fault);
    return reply.answer ?? { error: reply.body };
  };
  const fetch = async (_: unknown, call?: RequestInit) => Response.json(await Promise.all(JSON.parse(String(call?.body)).map(answer)));
  return { weir: new Client({ nodes: ["http://one"], whenAway: "throw", timeout: 60_000, fetch }), node };
}

for (const scenario of permits.scenarios) {
  test(`scenario: ${scenario.name}`, async (t) => {
    const take = structuredClone({ ...permits.take, ...scenario.changes });
    const { weir, node } = simulate(t, take, scenario.replies);
    const visitor = new AbortController();
    const returns: boolean[] = [];
    const work = async ({ refund, finish }: Permit) => {
      for (const step of scenario.steps) {
        const [verb, ...words] = step.split(" ");
        if (verb === "refund") returns.push(await refund(...words));
        else if (verb === "finish") await finish(Number(words[0]));
        else if (verb === "sleep") node.now += 1000 * words[0];
        else visitor.abort();
      }
    };
    await weir.withPermit(request, work, { signal: visitor.signal });
    assert.deepEqual([returns, node.refunds, node.releases], [scenario.returns, scenario.refunds, 1]);
    assert.doesNotMatch(node.log.join(), /set-up/);
    const warnings = node.log.filter((line) => line.includes("gives nothing back"));
    assert.equal(warnings.length, scenario.warns?.length ?? 0);
    for (const part of scenario.warns ?? []) assert.match(warnings.join(), new RegExp(part));
  });
}

test("work that throws stays counted, and frees its slots", async (t) => {
  const { weir, node } = simulate(t);
  await assert.rejects(
    weir.withPermit(request, (permit) => permit.refund()),
    /TypeError: refund: needs the name/,
  );
  assert.deepEqual([node.refunds, node.releases], [[], 1]);
});

test("refused work does not run", async (t) => {
  const { weir } = simulate(t, replies.refused.answer);
  const error = await weir.withPermit(request, () => assert.fail()).catch((error) => error);
  assert(error instanceof RefusedError);
  assert.deepEqual(error.decision, replies.refused.answer);
});

test("work whose visitor leaves before its turn does not run, and costs nothing", async (t) => {
  const { weir, node } = simulate(t, { ...permits.take, delay: 3600 });
  const visitor = new AbortController();
  const result = weir.withPermit(request, () => assert.fail(), { signal: visitor.signal });
  for (let i = 0; i < 20; i++) await turn();
  visitor.abort(new Error("left"));
  await assert.rejects(result, /left/);
  assert.deepEqual([node.refunds, node.releases], [["month logins pages M L P"], 1]);
});

test("an invalid settlement frees the slots", async (t) => {
  const { weir, node } = simulate(t);
  const checks = [{ key: "a", limit: 1, hold: "1m" }];
  for (const { settle } of [await weir.reserve(request, 5), await weir.reserve(request, { a: 5 }), await weir.reserveChecks(checks, 5)]) {
    await assert.rejects(settle(undefined as never), TypeError);
  }
  assert.deepEqual([node.refunds, node.releases], [[], 3]);
});

test("a skipped request has a permit, and only an unseen one warns", async (t) => {
  const { weir, node } = simulate(t);
  const req = { url: "/other", headers: {}, socket: {} };
  await forExpress.limiter<forExpress.NodeRequest>(weir)(["GET /"])(req, { getHeaderNames: () => [] } as never, assert.ifError);
  for (const [asked, warnings] of [
    [req, 0],
    [{}, 1],
    [{}, 1],
  ] as const) {
    const permit = forExpress.permitOf(asked);
    assert.deepEqual([await permit.refund("logins"), permit.decision, node.log.length], [false, allowed, warnings]);
  }
});

/** A handler behind so many `limits`. It sends the status and "a", runs `midway`, and sends "b". */
interface Site {
  limits?: number;
  status?: 200 | 201 | 401 | 500;
  first?(permit: Permit): unknown;
  midway?(permit: Permit): unknown;
}

function withExpress(weir: Client, { limits = 1, status = 201, first, midway }: Site): RequestListener {
  return express()
    .use(Array(limits).fill(forExpress.limiter(weir)()))
    .get("/", async (req, res) => {
      await first?.(forExpress.permitOf(req));
      res.status(status).set("Content-Length", "2").write("a");
      await midway?.(forExpress.permitOf(req));
      res.write("b");
      res.end();
    });
}

function withHono(weir: Client, { limits = 1, status = 201, first, midway }: Site) {
  const app = new Hono();
  for (let i = 0; i < limits; i++) app.use(forHono.limiter(weir, { params: () => ({ i }) })());
  return app.get("/", async (c) => {
    await first?.(forHono.permitOf(c));
    c.status(status);
    return stream(c, async (body) => {
      await body.write("a");
      await midway?.(forHono.permitOf(c));
      await body.write("b");
    });
  });
}

const forms: Record<string, typeof withExpress> = {
  Express: withExpress,
  Hono: (weir, site) => getRequestListener(withHono(weir, site).fetch),
  "Hono elsewhere": (weir, site) => getRequestListener((request) => withHono(weir, site).fetch(request)),
};

test("the 200 of gRPC refunds nothing, and warns once", async (t) => {
  const { weir, node } = simulate(t);
  for (const form of Object.values(forms)) {
    const port = await serve(t, form(weir, { status: 200, midway: (permit) => permit.refund("logins") }));
    for (const type of ["application/grpc", "Application/GRPC-web-text", "application/connect+json", "application/json"]) {
      await send(port, "GET /", { "Content-Type": type });
      assert.deepEqual(node.refunds.splice(0).sort(), type === "application/json" ? ["logins L", "pages P"] : ["logins L"]);
    }
  }
  assert.deepEqual(node.log, ["weir: gRPC and Connect report failures with 200, so it refunds nothing; use refund_on: [handler]"]);
});

for (const [name, form] of Object.entries(forms)) {
  for (const take of [permits.take, withoutSlots]) {
    const title = `${name} ${take.hold ? "with" : "without"} slots`;

    test(`${title}: the last byte waits for a stream's refund, and ends the permit`, async (t) => {
      const { weir, node } = simulate(t, take);
      node.beforeRefund = async () => {
        for (let i = 0; i < 50; i++) await turn(); // a response that does not wait arrives meanwhile
      };
      const events = new EventEmitter();
      const begun = once(events, "head");
      let kept: Permit | undefined;
      const midway = async (permit: Permit) => {
        await begun;
        kept = permit;
        void permit.refund("logins");
      };
      const [response] = await once(get({ host: "127.0.0.1", port: await serve(t, form(weir, { midway })) }), "response");
      events.emit("head");
      await once(response.resume(), "end");
      assert.deepEqual(node.refunds, ["logins L"]);
      assert.equal(await kept?.refund("month"), false);
      assert.deepEqual(node.log, [lateWarning]);
    });

    test(`${title}: a visitor who leaves a stream stays counted`, async (t) => {
      const { weir, node } = simulate(t, take);
      const events = new EventEmitter();
      const midway = (permit: Permit) => once(events, "left").then(async () => events.emit("result", await permit.refund("month")));
      const listener = form(weir, { midway });
      const port = await serve(t, (req, res) =>
        listener(
          req,
          res.on("close", () => setImmediate(() => events.emit("left"))),
        ),
      );
      get({ host: "127.0.0.1", port }, (response) => response.once("data", () => response.destroy()));
      assert.deepEqual([await once(events, "result"), node.refunds, node.log], [[false], [], []]);
      await until(() => node.releases === (take.hold ? 1 : 0));
    });
  }

  test(`${name}: a handler reaches stacked limits, and its status comes first`, async (t) => {
    const { weir, node } = simulate(t);
    const first = (permit: Permit) => permit.refund("logins").then(() => permit.finish(200));
    assert.equal(await send(await serve(t, form(weir, { limits: 2, status: 500, first })), "GET /"), 500);
    assert.deepEqual([node.refunds, node.releases], [["logins L", "logins L", "pages P", "pages P"], 2]);
  });

  test(`${name}: a stranger's timeout does not make its 401 count`, async (t) => {
    const { weir, node } = simulate(t);
    await send(await serve(t, form(weir, { status: 401 })), "GET /", { "Grpc-Timeout": "0n" });
    assert.deepEqual(node.refunds, ["month M"]);
  });

  test(`${name}: nothing else refunds after the visitor's deadline`, async (t) => {
    const { weir, node } = simulate(t);
    const first = (permit: Permit) => {
      node.now += 1000;
      return permit.refund("logins");
    };
    const port = await serve(t, form(weir, { status: 500, first }));
    for (const [header, values, want] of [
      ["Connect-Timeout-Ms", ["1000", "1222", "+5000", "9999999999"], []],
      ["Grpc-Timeout", ["1S", "5000u", "5000", "99999999H"], []],
      ["Connect-Timeout-Ms", ["1223"], ["logins L", "month M"]],
      ["Grpc-Timeout", ["2S", "1M"], ["logins L", "month M"]],
    ] as const) {
      for (const value of values) {
        await send(port, "GET /", { [header]: value });
        assert.deepEqual(node.refunds.splice(0), want, value);
      }
    }
  });
}

for (const [name, express] of expresses) {
  for (const take of [permits.take, withoutSlots]) {
    for (const [ending, wanted] of [
      ["the source fails before the first byte", [true, ["month M", "logins L"]]],
      ["the source fails midway", [true, ["logins L"]]],
      ["the visitor leaves", [false, []]],
      ["the server closes the socket", [false, []]],
      ["the response is destroyed without an error", [false, []]],
    ] as const) {
      test(`${name} ${take.hold ? "with" : "without"} slots, pipeline: ${ending}`, async (t) => {
        const { weir, node } = simulate(t, take);
        const events = new EventEmitter();
        const app = express().use(forExpress.limiter(weir)(), async (req, res) => {
          const source = new Readable({ read() {} });
          const piped = pipeline(source, res.status(201)).catch(() => {});
          if (ending === "the source fails midway") {
            source.push("a");
            await once(source, "data");
          }
          if (ending === "the visitor leaves") {
            call.destroy();
            await once(res, "close");
          }
          if (ending === "the server closes the socket") req.socket.destroy();
          if (ending === "the response is destroyed without an error") res.destroy();
          source.destroy(new Error("broken"));
          await piped;
          await until(() => req.socket.closed && node.releases === (take.hold ? 1 : 0));
          events.emit("result", await forExpress.permitOf(req).refund("logins"));
        });
        const call = get({ host: "127.0.0.1", port: await serve(t, app) }).on("error", () => {});
        const [refunded] = await once(events, "result");
        assert.deepEqual([refunded, node.refunds], wanted);
      });
    }
  }
}

for (const name of ["Hono", "Hono elsewhere"]) {
  test(`${name}: HEAD aborts a stream before its slot is free, and earns no refund`, async (t) => {
    const { weir, node } = simulate(t);
    const aborts: Promise<unknown>[] = [];
    const app = new Hono().use(forHono.limiter(weir)()).get("/", (c) => {
      c.status(201);
      return stream(c, async (body) => {
        body.onAbort(() => void aborts.push(Promise.all([node.releases, forHono.permitOf(c).refund("logins")])));
        await new Promise(() => {});
      });
    });
    const port = await serve(t, getRequestListener(name === "Hono" ? app.fetch : (request) => app.fetch(request)));
    assert.equal(await send(port, "HEAD /"), 201);
    assert.deepEqual([await Promise.all(aborts), node.releases, node.log], [[[0, false]], 1, []]);
  });
}

test("Hono: HEAD does not wait for a stream that is slow to cancel, which keeps its slot", async (t) => {
  const { weir, node } = simulate(t);
  const events = new EventEmitter();
  const cancel = async () => void (await once(events, "stopped"));
  const app = new Hono().use(forHono.limiter(weir)()).get("/", (c) => c.body(new ReadableStream({ cancel })));
  assert.deepEqual([(await app.request("/", { method: "HEAD" })).status, node.releases], [200, 0]);
  events.emit("stopped");
  await until(() => node.releases === 1);
});

test("the 504 of a timeout around Hono's limit is refunded, while the handler keeps its slot", async (t) => {
  const { weir, node } = simulate(t);
  const events = new EventEmitter();
  const app = new Hono().use((c, next) => Promise.race([once(events, "late").then(() => c.text("late", 504)), next()]));
  app.route("/", withHono(weir, { first: () => events.emit("late") && once(events, "never") }));
  assert.equal(await send(await serve(t, getRequestListener(app.fetch)), "GET /"), 504);
  assert.deepEqual([node.refunds, node.releases], [["month M"], 0]);
});

test("a cancelled body earns no refund where the request's signal never aborts", async (t) => {
  for (const statuses of [["handler"], ["5xx"]]) {
    const { weir, node } = simulate(t, { ...withoutSlots, refundable: [{ bucket: "month", statuses }] });
    let refunded: Promise<boolean> | undefined;
    const app = new Hono().use(forHono.limiter(weir)()).get("/", (c) => {
      const cancel = () => {
        refunded = forHono.permitOf(c).refund("month");
      };
      return c.body(new ReadableStream({ cancel }));
    });
    await (await app.request("/")).body?.cancel();
    assert.deepEqual([await refunded, node.log], [false, statuses.includes("handler") ? [] : [lateWarning]]);
  }
});

test("a request can be copied and logged, and shows nothing of its permit", async (t) => {
  const { weir } = simulate(t, withoutSlots);
  const req = { url: "/", headers: {}, socket: {} };
  const before = structuredClone(req);
  const res = { getHeaderNames: () => [], setHeader() {} };
  await forExpress.limiter<forExpress.NodeRequest>(weir)()(req, res as never, assert.ifError);
  assert.deepEqual([structuredClone(req), JSON.parse(JSON.stringify(req))], [before, before]);
  assert.doesNotMatch(inspect(req, { depth: null }), /logins/);
  for (const copy of [{ ...req }, Object.create(req)])
    assert.deepEqual(forExpress.permitOf(copy).decision.refundable, permits.take.refundable);
});
