// Nodes that are late, in simulated time.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Attempt, Pings } from "../dist/calls/patience.js";
import { fake } from "./fake.js";

const request = { route: "GET /" };

for (const [name, status, answer, ms, repeated] of [
  ["an overloaded node", 200, '{"patience":1}', 200, 0],
  ["a healthy cluster", 200, '{"patience":0.75}', 150, 1],
  ["a cluster in which a node hangs", 200, '{"patience":0}', 100, 1],
  ["a proxy that passes no pings", 404, "{}", 100, 1],
  ["another server", 200, "<html>", 100, 1],
  ["a node that asks for too much", 200, '{"patience":7}', 200, 0],
] as const) {
  test(`a late call waits ${ms} of 200 ms for ${name}`, async (t) => {
    const { weir, calls, pings, pass } = fake(t, { timeout: 200 });
    Object.assign(pings, { status, answer });
    const decision = weir.decide(request);
    await pass(39);
    assert.equal(pings.sent, 0);
    const [first] = calls;
    await pass(ms - 40);
    assert.equal(calls[0], first);
    await pass(1);
    assert.notEqual(calls[0], first);
    assert.equal(calls.length, repeated);
    await calls[0]?.answer();
    assert.equal((await decision).allowed, repeated === 1);
  });
}

test("late calls share a ping, and an overloaded node is not skipped", async (t) => {
  const { weir, calls, pings, pass } = fake(t, { timeout: 100 });
  Object.assign(pings, { status: 200, answer: '{"patience":1}' });
  for (let round = 1; round <= 4; round++) {
    const answers = Promise.all([weir.decideAll([request]), weir.decideAll([request])]);
    await pass(99);
    assert.deepEqual([calls.length, pings.sent], [2, round]);
    await pass(1);
    await answers;
  }
});

test("a charge tries a node that has hung", async (t) => {
  const { weir, calls, pass, settle } = fake(t, { timeout: 100 });
  for (let i = 0; i < 3; i++) await Promise.all([weir.decide(request), pass(100)]);
  const charged = weir.decide({ ...request, action: "charge", cost: 1 });
  await settle();
  await calls[0]?.answer();
  assert.equal((await charged).allowed, true);
});

test("a late call waits while its address answers other calls, but no ping", (t) => {
  t.mock.method(performance, "now", () => 0);
  const pings = new Pings(() => new Promise(() => {}));
  assert.equal(new Attempt(pings, 50, 100).extend(50), 50);
  pings.noteAlive();
  assert.equal(new Attempt(pings, 50, 100).extend(50), 60);
});

test("an overloaded node vouches for the others", async () => {
  for (const patience of [1, 0.75]) {
    const all: Pings[] = [];
    const other = new Pings(() => new Promise(() => {}), all);
    const answer = { status: 200, type: null, hop: null, shared: null, text: JSON.stringify({ patience }) };
    await new Pings(async () => answer, all).send(1, 1);
    assert.equal(other.lag(3_600_000), patience === 1);
  }
});

const { answers, timelines } = JSON.parse(readFileSync("../scenarios.json", "utf8")).pings as {
  answers: Record<string, { status: number; body: string }>;
  timelines: {
    name: string;
    share: number;
    other_ping?: number;
    other_answer?: number;
    answers: string[];
    pinged: number[];
    ends: number;
  }[];
};

for (const line of timelines) {
  test(`timeline of pings: ${line.name}`, async (t) => {
    let now = 0;
    t.mock.method(performance, "now", () => now);
    const pinged: number[] = [];
    const pings = new Pings(async () => {
      const answer = answers[line.answers[Math.min(pinged.length, line.answers.length - 1)] ?? "none"];
      pinged.push(now);
      if (!answer) throw new Error("no answer");
      return { status: answer.status, type: null, hop: null, shared: null, text: answer.body };
    });
    const attempt = new Attempt(pings, line.share, 1000);
    for (now = Math.min(line.other_ping ?? 0, 0); ; now = Math.max(now + 25, 0)) {
      if (now === line.other_ping) await pings.send(1000, 0);
      if (now === line.other_answer) pings.noteAlive();
      if (now >= attempt.extend(now)) break;
      await setImmediate();
    }
    assert.deepEqual([pinged, now], [line.pinged, line.ends]);
  });
}
