import assert from "node:assert/strict";
import { test } from "node:test";
import { AwayError, Client } from "weir-client";
import { allowed } from "./fake.js";

const request = { route: "GET /", caller: {} };
const degraded = { ...allowed, degraded: true };

/** Returns a client whose node gives the answers in turn and then allows all requests, and the requests so far. */
function record(...answers: (object | "lost")[]) {
  const sent: any[] = [];
  const send = async (_: unknown, call?: RequestInit) => {
    sent.push(...JSON.parse(call!.body as string));
    const answer = answers.shift() ?? allowed;
    if (answer === "lost") throw new Error("lost");
    return Response.json([answer]);
  };
  return { weir: new Client({ nodes: ["http://one"], whenAway: "open", onAway: () => {}, fetch: send }), sent };
}

for (const [name, answer, estimate, used, want] of [
  ["more", allowed, 20, 130, "take 20, charge 110"],
  ["less", allowed, 20, 5, "take 20, refund 15"],
  ["as estimated", allowed, 20, 20, "take 20"],
  ["estimate 0", allowed, 0, 5, "take 1, charge 4"],
  ["refused", { allowed: false }, 20, 0, "take 20"],
  ["degraded, more", degraded, 20, 130, "take 20, charge 110"],
  ["degraded, less", degraded, 20, 5, "take 20"],
  ["degraded but taken, less", { ...degraded, taken: true }, 20, 5, "take 20, refund 15"],
  ["away", "lost", 20, 5, "take 20, take 20, charge 5"],
  ["away, unused", "lost", 20, 0, "take 20, take 20"],
] as const) {
  test(`settle sends the difference once: ${name}`, async () => {
    for (const byRoute of [true, false]) {
      const { weir, sent } = answer === "lost" ? record(answer, answer) : record(answer);
      const { settle } = await (byRoute ? weir.reserve(request, estimate) : weir.reserveChecks([{ key: "a", limit: 99, window: "1h" }], estimate));
      await Promise.all([settle(used), settle(999)]);
      assert.equal(sent.map(({ action = "take", cost, checks }) => `${action} ${cost ?? checks[0].cost}`).join(", "), want);
    }
  });
}

test("settle sends the request as it was reserved", async () => {
  const { weir, sent } = record();
  const limits = { a: 7 };
  const { settle } = await weir.reserve({ ...request, limits }, 2);
  limits.a = 8;
  await settle(5);
  assert.deepEqual(sent, [
    { ...request, limits: { a: 7 }, action: "take", cost: 2, mode: "all" },
    { ...request, limits: { a: 7 }, action: "charge", cost: 3 },
  ]);
});

test("invalid numbers are not sent, and a lost call is not repeated", async () => {
  const { weir, sent } = record(allowed, "lost");
  const { settle } = await weir.reserve(request, 2);
  for (const units of [-1, 0.5, NaN, undefined] as number[]) {
    await assert.rejects(weir.reserve(request, units), TypeError);
    await assert.rejects(settle(units), TypeError);
  }
  await assert.rejects(settle(5), AwayError);
  await settle(5);
  assert.equal(sent.length, 2);
});
