import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHTTPServer } from "node:http";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { AwayError, Client, type ClientOptions, type DecideRequest, RequestError } from "weir-client";
import { allowed, fake } from "./fake.js";
import { fresh, nodes } from "./live.js";

const client = (options: Partial<ClientOptions> = {}) => new Client({ nodes, whenAway: "closed", timeout: 10_000, ...options });

const emojis = (account: string): DecideRequest => ({
  route: "GET /guilds/:guild_id/emojis",
  params: { guild_id: "42" },
  caller: { account, credential: "bot", flags: ["HIGH_GLOBAL_RATE_LIMIT"] },
});

/** Listens on a free port until the test ends, and returns the address. */
async function listen(t: TestContext, server: Server): Promise<string> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => sockets.add(socket));
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns an address where no server listens. On 127.0.0.1, another test could get the port. */
async function unusedAddress(): Promise<string> {
  const server = createServer().listen(0, "127.0.0.3");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  return `http://127.0.0.3:${port}`;
}

test("the 61st concurrent request is refused, whichever node decides", async () => {
  const weir = client();
  const answers = await weir.decideAll(Array(61).fill(emojis(fresh())));
  assert.deepEqual(answers.map((answer) => "allowed" in answer && answer.allowed), [...Array(60).fill(true), false]);
  const refused = answers[60];
  assert(refused && "allowed" in refused && !refused.allowed);
  assert.equal(refused.reason, "bucket");
  assert.equal(refused.status, 429);
  assert.equal(refused.body.code, "RATE_LIMITED");
  assert.equal(refused.headers["X-RateLimit-Limit"], "60");
  assert.equal(refused.away, undefined);
});

test("an invalid request among others has an error in its place", async () => {
  const answers = await client().decideAll([{ route: "GET /nowhere", caller: { account: fresh() } }, emojis(fresh())]);
  assert(answers[0] && "error" in answers[0]);
  assert.equal(answers[0].error.field, "route");
  assert(answers[1] && "allowed" in answers[1] && answers[1].allowed);
});

test("the error for an invalid request names the member, even with whenAway open", async () => {
  const weir = client({ whenAway: "open", onAway: assert.fail });
  const invalid: [() => Promise<unknown>, number, string | undefined][] = [
    [() => weir.decide({ route: "GET /nowhere", caller: {} }), 400, "route"],
    [() => weir.decide({ ...emojis(fresh()), params: {} }), 400, "params.guild_id"],
    [() => weir.allowance("send_message", { subject: { channel: "7", interval: 30 } }), 400, "subject.account"],
    [() => weir.allowance("send/message?", { subject: {} }), 404, undefined],
    [() => weir.decideAll([]), 400, undefined],
  ];
  for (const [call, status, field] of invalid) {
    await assert.rejects(call, (error) => {
      assert(error instanceof RequestError);
      assert.deepEqual([error.problem.status, error.problem.field], [status, field], error.message);
      return true;
    });
  }
});

test("an allowance of one is refused the second time", async () => {
  const weir = client();
  const subject = { account: fresh() };
  assert((await weir.allowance("refund_latest_purchase", { subject })).allowed);
  const second = await weir.allowance("refund_latest_purchase", { subject });
  assert(!second.allowed);
  assert.equal(second.buckets[0]?.remaining, 0);
});

test("consecutive calls reuse connections, even after errors", async (t) => {
  let connections = 0;
  const node = new URL(nodes[0]!);
  const proxy = createServer((socket) => {
    connections++;
    const upstream = connect(Number(node.port), node.hostname);
    socket.pipe(upstream).pipe(socket);
    socket.on("close", () => upstream.destroy()).on("error", () => {});
    upstream.on("close", () => socket.destroy()).on("error", () => {});
  });
  const weir = client({ nodes: [await listen(t, proxy)] });
  for (let i = 0; i < 20; i++) {
    await weir.decide(emojis(fresh()));
    await assert.rejects(weir.decide({ route: "GET /nowhere", caller: {} }), RequestError);
  }
  assert(connections <= 2, `${connections} connections`); // Node's fetch may open a second one before the first is free again
});

test("the client skips nodes that are absent, hang or fail", async (t) => {
  t.mock.method(Math, "random", () => 0);
  const { weir, calls, pass, settle } = fake(t, { nodes: ["http://absent", "http://hangs", "http://fails", "http://works"], timeout: 120 });
  const asked = [];
  for (let i = 0; i < 20; i++) {
    const answer = weir.decide(emojis("1"));
    await settle();
    for (let call; (call = calls[0]); ) {
      const name = new URL(call.node).host;
      asked.push(name);
      await (name === "absent" ? call.lose() : name === "hangs" ? pass(40) : name === "fails" ? call.answer({}, 503) : call.answer());
    }
    assert.deepEqual(await answer, i > 0 ? allowed : { ...allowed, degraded: true, taken: true });
  }
  assert.deepEqual(asked, ["absent", "hangs", "fails", ...Array(20).fill("works")]);
});

test("no request is lost when a node is killed", async (t) => {
  const dies = createHTTPServer(({ socket }) => void socket.destroy());
  const weir = client({ nodes: [await listen(t, dies), nodes[0]!], onAway: assert.fail });
  const answers = await Promise.all(Array.from({ length: 512 }, () => weir.decide(emojis(fresh()))));
  assert(answers.every(({ allowed, away }) => allowed && !away));
});

test("when no node answers, open allows requests, closed refuses them, and both call onAway", async () => {
  const address = await unusedAddress();
  const errors: AwayError[] = [];
  const onAway = (error: AwayError) => errors.push(error);
  const open = client({ nodes: [address], whenAway: "open", onAway });
  const closed = client({ nodes: [address], whenAway: "closed", onAway });

  const uncounted = { allowed: true, headers: {}, effects: [], degraded: true, buckets: [], away: true };
  assert.deepEqual(await open.decide(emojis("1")), uncounted);
  const refused = await closed.decide(emojis("1"));
  assert(!refused.allowed && refused.away);
  assert.equal(refused.reason, "unreachable");
  assert.equal(refused.status, 503);
  assert.deepEqual(refused.headers, { "Retry-After": "1" });
  assert.equal((await open.decideAll([emojis("1"), emojis("2")])).length, 2);
  assert.equal((await closed.allowance("send_message", { subject: {} })).allowed, false);
  const check = { key: "a", limit: 5, window: "1s" };
  const each = { allowed: false, limit: 5, remaining: 0, retry_after: 1, reset_after: 0, never: false };
  assert.deepEqual(await closed.check([check]), { allowed: false, reason: "unreachable", degraded: true, checks: [each], away: true });
  assert.equal((await open.check([check])).allowed, true);
  assert.equal(errors.length, 6);
  await assert.rejects(open.check([check], { action: "refund" }), AwayError);
  assert.match(errors[0]!.message, new RegExp(`${address}/ ECONNREFUSED`));
});

test("the client warns once that requests are not counted", async (t) => {
  const warned = t.mock.method(console, "warn", () => {});
  const open = new Client({ nodes: [await unusedAddress()], whenAway: "open" });
  for (let i = 0; i < 3; i++) await open.decide(emojis("1"));
  assert.equal(warned.mock.callCount(), 1);
  assert.match(warned.mock.calls[0]!.arguments[0], /^weir: requests go ahead uncounted: no weir node answered: .* ECONNREFUSED$/);
});

test("the warning of a lost refund claims no outage of takes, and hides none", async (t) => {
  const warned = t.mock.method(console, "warn", () => {});
  const open = new Client({ nodes: [await unusedAddress()], whenAway: "open" });
  await assert.rejects(open.decide({ ...emojis("1"), action: "refund" }), AwayError);
  await open.decide(emojis("1"));
  const effects = warned.mock.calls.map((call) => call.arguments[0].split(": ")[1]);
  assert.deepEqual(effects, ["requests to charge, refund, reset, renew or release may be lost", "requests go ahead uncounted"]);
});

test("a token is sent without the line break at its end", async (t) => {
  const sent: unknown[] = [];
  const node = createHTTPServer(({ headers }, response) => {
    sent.push(headers.authorization);
    response.writeHead(401).end();
  });
  const weir = client({ nodes: [await listen(t, node)], token: "secret\n" });
  await assert.rejects(weir.decide(emojis("1")), RequestError);
  assert.deepEqual(sent, ["Bearer secret"]);
});

test("no timer is left after a call", async () => {
  await client({ timeout: 1_000_000 }).decide(emojis(fresh()));
  assert(!process.getActiveResourcesInfo().includes("Timeout"), process.getActiveResourcesInfo().join());
});

test("the README's example without a framework", async () => {
  await import("./examples/by-hand.js");
});

test("the constructor rejects invalid options", () => {
  for (const [options, message] of [
    [{ nodes: [] }, /^nodes: /],
    [{ nodes: ["127.0.0.1:8080"] }, /^nodes: "127/],
    [{ nodes: ["http://me:secret@127.0.0.1"] }, /^nodes: /],
    [{ timeout: 0 }, /^timeout: 0 /],
    [{ whenAway: undefined }, /^whenAway: /],
  ] as [ClientOptions, RegExp][]) {
    assert.throws(() => client(options), { name: "TypeError", message });
  }
});
