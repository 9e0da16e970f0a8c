// A node that hangs, in simulated time.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { fake } from "./fake.js";

const timeout = 100;

/** Returns a client with one node, and a function that makes concurrent calls and returns how many were sent, and how many went uncounted. */
function start(t: TestContext) {
  const { weir, calls, tests, pass, settle } = fake(t, { timeout, whenAway: "open" });
  const ask = async (count: number, node: "hangs" | "answers") => {
    tests.areAnswered = node === "answers";
    const answers = Promise.all(Array.from({ length: count }, () => weir.decideAll([{ route: "GET /" }])));
    await settle();
    const sent = calls.length;
    while (calls[0]) await (node === "answers" ? calls[0].answer() : pass(10));
    return { sent, uncounted: (await answers).flat().filter((answer) => "away" in answer).length };
  };
  return { ask, pass };
}

test("a sequential caller waits for a hung node three times, and is counted again after a second", async (t) => {
  const { ask, pass } = start(t);
  const sent = [];
  for (let i = 0; i < 20; i++) sent.push((await ask(1, "hangs")).sent);
  assert.deepEqual(sent, [1, 1, 1, ...Array(17).fill(0)]);
  await pass(1000);
  assert.deepEqual(await ask(10, "hangs"), { sent: 0, uncounted: 10 });
  await pass(1000);
  assert.deepEqual(await ask(1, "answers"), { sent: 0, uncounted: 1 }); // starts the test
  assert.deepEqual(await ask(1, "answers"), { sent: 1, uncounted: 0 });
  assert.deepEqual(await ask(10, "answers"), { sent: 10, uncounted: 0 });
});

test("calls that time out together open nothing", async (t) => {
  const { ask } = start(t);
  assert.deepEqual(await ask(10, "hangs"), { sent: 10, uncounted: 10 });
  assert.deepEqual(await ask(10, "answers"), { sent: 10, uncounted: 0 });
});

test("an idle client forgets that a node hung", async (t) => {
  const { ask, pass } = start(t);
  for (let i = 0; i < 3; i++) await ask(1, "hangs");
  await pass(1501);
  assert.deepEqual(await ask(10, "hangs"), { sent: 10, uncounted: 10 });
  assert.deepEqual(await ask(10, "hangs"), { sent: 0, uncounted: 10 });
  await pass(1501);
  assert.deepEqual(await ask(10, "answers"), { sent: 10, uncounted: 0 });
});

test("the timeout fires where setImmediate throws, as in the edge runtime of Next.js", async (t) => {
  const script = `
    globalThis.setImmediate = () => { throw new Error("not supported"); };
    const { Client } = await import("weir-client");
    const fetch = (_, { signal }) => new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    const weir = new Client({ nodes: ["http://one"], whenAway: "open", timeout: 20, fetch, onAway() {} });
    for (let i = 0; i < 5; i++) console.log((await weir.decide({ route: "GET /" })).away);`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script], { signal: t.signal });
  assert.equal(stdout, "true\n".repeat(5)); // and the process has ended by itself
});
