// When the client stops using a connection.
import assert from "node:assert/strict";
import dns from "node:dns";
import { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { Client } from "weir-client";
import { allowed } from "./fake.js";
import { serve, until } from "./harness.js";

const take = { route: "GET /" };
const refusal = JSON.stringify([{ ...allowed, allowed: false }]);
const repeated = `HTTP/1.1 200 OK\r\nContent-Length: ${refusal.length}\r\n\r\n${refusal}`;

/** Stops the client's clock, and returns a function that moves it. */
function clock(t: TestContext): (ms: number) => void {
  let now = 1000;
  t.mock.method(performance, "now", () => now);
  return (ms) => {
    now += ms;
  };
}

// With a password, as with TLS, the client uses Node's HTTP client.
for (const [transport, password] of Object.entries({ sockets: "", "node:http": ":secret@" })) {
  for (const [event, disturb] of Object.entries({
    "a repeated response": (socket: Socket) => socket.write(repeated),
    "the start of a repeated response": (socket: Socket) => socket.write(repeated.slice(0, 9)),
    "the end of the connection": (socket: Socket) => socket.destroy(),
  })) {
    for (const busy of [false, true]) {
      test(`${transport}: ${event} does not affect the next call of ${busy ? "a busy" : "an idle"} process`, async (t) => {
        const pass = clock(t);
        const sockets: Socket[] = [];
        const port = await serve(
          t,
          ({ socket }, response) => sockets.push(socket.setTimeout(0)) && response.end(JSON.stringify([allowed])),
        );
        const weir = new Client({ nodes: [`http://${password}127.0.0.1:${port}`], whenAway: "throw", timeout: 60_000 });
        await weir.decide(take);
        const [first = assert.fail()] = sockets;
        disturb(first);
        pass(2);
        if (!busy) await until(() => first.destroyed);
        assert.deepEqual([await weir.decide(take), new Set(sockets).size], [allowed, 2]);
      });
    }
  }

  for (const [maxConnectionAge, random, lifetime] of [
    [undefined, 0, 60_000],
    [undefined, 0.5, 54_000],
    [500, 0, 500],
  ] as const) {
    test(`${transport}: a busy client looks its node's name up again after ${lifetime} ms`, async (t) => {
      const pass = clock(t);
      const answer = (pod: string) => JSON.stringify([{ ...allowed, headers: { pod } }]);
      const port = await serve(t, (_, response) => response.end(answer("old")));
      await serve(t, (_, response) => response.end(answer("new")), "127.0.0.2", port);
      let address = "127.0.0.1";
      t.mock.method(dns, "lookup", (_host: string, _options: object, done: () => void) =>
        setImmediate<unknown[]>(done, null, [{ address, family: 4 }]),
      );
      t.mock.method(Math, "random", () => random);
      const weir = new Client({ nodes: [`http://${password}weir.test:${port}`], whenAway: "throw", timeout: 60_000, maxConnectionAge });
      const pods = [];
      for (const ms of [0, lifetime - 1, 1, 0]) {
        pass(ms);
        pods.push((await weir.decide(take)).headers.pod);
        address = "127.0.0.2";
      }
      assert.deepEqual(pods, ["old", "old", "old", "new"]);
    });
  }
}

test("a mock that replaces Socket's connect after the first call sees the next one", async (t) => {
  const port = await serve(t, (_, response) => response.end(JSON.stringify([allowed])));
  const weir = new Client({ nodes: [`http://127.0.0.1:${port}`], whenAway: "throw", timeout: 60_000 });
  await weir.decide(take);
  const connect = t.mock.method(Socket.prototype, "connect");
  await weir.decide(take);
  assert.equal(connect.mock.callCount(), 1);
});
