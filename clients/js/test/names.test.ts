// The client keeps its nodes while DNS fails. tests/clients repeats this with the system's resolver.
import assert from "node:assert/strict";
import dns from "node:dns";
import http, { type ServerResponse } from "node:http";
import { type TestContext, test } from "node:test";
import { setTimeout as pause, setImmediate as turn } from "node:timers/promises";
import { AwayError, Client, RequestError } from "weir-client";
import { allowed } from "./fake.js";
import { serve, until } from "./harness.js";

const [old, moved] = ["127.0.0.1", "127.0.0.2"];
const day = 24 * 3_600_000;
let names = 0; // the process remembers each, so a test needs its own

/** Returns an error of `dns.lookup`, which has one code for "no such name" and "no data". */
function failure(code: string): Error {
  return Object.assign(new Error(code), code === "EAI_NODATA" ? { code: "ENOTFOUND", errno: -3007 } : { code });
}

/** Starts two nodes, and a client that has had an answer from the old one. Each call needs a new connection. */
async function start(t: TestContext, password: string) {
  const server = { reply: (response: ServerResponse, body: string): unknown => response.setHeader("Connection", "close").end(body) };
  const listen = (pod: string, port?: number) => {
    const body = JSON.stringify([{ ...allowed, headers: { pod } }]);
    return serve(t, (_, response) => server.reply(response, body), pod, port);
  };
  const port = await listen(moved, await listen(old));
  // `answer` is an address or the code of an error. While it is empty, look-ups wait in `pending`.
  const world = { now: 1000, answer: old, pending: [] as (() => void)[], log: [] as string[] };
  t.mock.method(performance, "now", () => world.now);
  t.mock.method(console, "warn", (line: string) => world.log.push(line));
  t.mock.method(dns, "lookup", (_host: string, _options: object, done: (error: Error | null, found?: dns.LookupAddress[]) => void) => {
    const reply = ({ answer } = world) => (answer.startsWith("E") ? done(failure(answer)) : done(null, [{ address: answer, family: 4 }]));
    if (world.answer) setImmediate(reply);
    else world.pending.push(reply);
  });
  const weir = new Client({ nodes: [`http://${password}weir${++names}.test:${port}`], whenAway: "throw", timeout: 60_000 });
  const ask = async () => (await weir.decide({ route: "GET /" })).headers.pod;
  /** Ends the waiting look-ups with an answer, `ms` later. Further ones wait again. */
  const answerLate = async (answer: string, ms = 5000) => {
    world.now += ms;
    world.answer = answer;
    for (const reply of world.pending.splice(0)) reply();
    world.answer = "";
    await turn();
  };
  assert.equal(await ask(), old);
  return { world, server, weir, ask, answerLate };
}

// With a password, as with TLS, the client uses Node's HTTP client.
for (const [transport, password] of Object.entries({ sockets: "", "node:http": ":secret@" })) {
  for (const [failure, answer, pending] of [
    ["fails", "EAI_AGAIN", 0],
    ["has no data", "EAI_NODATA", 0],
    ["is silent", "", 1],
  ] as const) {
    test(`${transport}: new connections open while DNS ${failure}`, async (t) => {
      const { world, ask } = await start(t, password);
      world.answer = answer;
      for (let minute = 0; minute < 10; minute++) {
        assert.deepEqual([await ask(), await ask()], [old, old]);
        world.now += 60_000;
      }
      assert.deepEqual([world.pending.length, world.log.length], [pending, 1]);
      assert.match(world.log.join(), /^weir: requests use the last addresses of weir\d+\.test, because DNS fails or is slow: /);
    });
  }

  test(`${transport}: a late look-up brings a new address, or takes the old one away`, async (t) => {
    const { world, ask, answerLate } = await start(t, password);
    world.answer = "";
    assert.equal(await ask(), old);
    await answerLate(moved);
    assert.equal(await ask(), moved);
    await answerLate("ENOTFOUND", 120_001);
    for (world.answer of ["ENOTFOUND", "EAI_AGAIN"]) await assert.rejects(ask(), new RegExp(world.answer));
    assert.equal(world.log.length, 1);
  });

  test(`${transport}: the address of a missing name serves for two minutes after weir's answer`, async (t) => {
    const { world, ask } = await start(t, password);
    world.answer = "ENOTFOUND";
    for (let i = 0; i < 3; i++) {
      world.now += 120_000;
      assert.equal(await ask(), old);
    }
    world.now += 120_001;
    await assert.rejects(ask(), /ENOTFOUND/);
  });

  for (const status of [200, 403, 404, 500, "SSH"] as const) {
    test(`${transport}: a missing name loses its address when a stranger answers with ${status}`, async (t) => {
      const { world, server, ask } = await start(t, password);
      world.answer = "ENOTFOUND";
      assert.equal(await ask(), old);
      let calls = 0;
      server.reply = (response) => {
        calls++;
        return status === "SSH" ? response.socket?.end("SSH-2.0\r\n\r\n") : response.writeHead(status).end("{}");
      };
      await assert.rejects(ask());
      await assert.rejects(ask(), /ENOTFOUND/);
      assert.equal(calls, 1);
    });
  }

  for (const [answer, want] of Object.entries({ [moved]: /^127.0.0.2 false$/, EAI_AGAIN: /ECONNREFUSED/ })) {
    test(`${transport}: if the last address refuses, a charge waits for the look-up's ${answer}`, async (t) => {
      const { world, weir, ask, answerLate } = await start(t, password);
      world.answer = "127.0.0.3";
      await until(async () => (await ask().catch(() => "away")) === "away");
      world.answer = "";
      const charge = weir.decide({ route: "GET /", action: "charge" }).then((d) => `${d.headers.pod} ${d.degraded}`, String);
      await until(() => world.log.length > 0 && world.pending.length > 0);
      await pause(30);
      await answerLate(answer, 80);
      await answerLate(answer, 0); // that of a second try
      world.answer = answer;
      assert.match(await charge, want);
    });
  }

  test(`${transport}: the last addresses serve for a day`, async (t) => {
    const { world, ask } = await start(t, password);
    world.answer = "EAI_AGAIN";
    world.now += day;
    assert.equal(await ask(), old);
    world.now++;
    await assert.rejects(ask(), /EAI_AGAIN/);
  });

  test(`${transport}: connections wait for their look-up again once DNS has recovered`, async (t) => {
    const { world, ask } = await start(t, password);
    const pods = [];
    for (world.answer of ["EAI_AGAIN", old, moved]) {
      pods.push(await ask());
      await turn();
    }
    assert.deepEqual(pods, [old, old, moved]);
  });
}

for (const [permission, remembers] of [
  [{ state: "granted" }, true],
  [{ state: "granted", partial: true }, false],
  [{ state: "prompt" }, false],
] as const) {
  test(`Deno ${remembers ? "gets the last addresses" : "resolves names itself"} with the permission ${JSON.stringify(permission)}`, async (t) => {
    Reflect.set(globalThis, "Deno", { permissions: { querySync: () => permission } });
    t.after(() => Reflect.deleteProperty(globalThis, "Deno"));
    const { world, ask } = await start(t, "");
    world.answer = "EAI_AGAIN";
    assert.equal(await ask().catch(() => "away"), remembers ? old : "away");
  });
}

test("a proxy's 404 is an outage only for a path that weir has answered there", async (t) => {
  const { server, weir, ask } = await start(t, "");
  server.reply = (response) => response.writeHead(404).end("404 page not found");
  await assert.rejects(ask(), AwayError);
  await assert.rejects(weir.check([]), RequestError);
  server.reply = (response) => response.writeHead(403).end();
  await assert.rejects(ask(), RequestError);
  server.reply = (response) => response.writeHead(404, { "Content-Type": "application/problem+json" }).end('{"status":404,"detail":"no"}');
  await assert.rejects(ask(), RequestError);
});

test("a wrapper of http.request can redirect calls to another name", async (t) => {
  const port = await serve(t, (_, response) => response.end(JSON.stringify([allowed])));
  t.mock.method(dns, "lookup", (host: string, _options: object, done: (error: Error | null, found?: dns.LookupAddress[]) => void) =>
    host === "localhost" ? done(null, [{ address: "127.0.0.1", family: 4 }]) : done(failure("ENOTFOUND")),
  );
  const { request } = http;
  t.mock.method(http, "request", (options: object, read: () => void) => request({ ...options, hostname: "localhost", port }, read));
  const weir = new Client({ nodes: ["http://redirected.test:8080"], whenAway: "throw", timeout: 60_000 });
  assert.equal((await weir.decide({ route: "GET /" })).allowed, true);
});
