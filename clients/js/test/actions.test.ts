import assert from "node:assert/strict";
import { test } from "node:test";
import { type Action, AwayError, type Client } from "weir-client";
import { fake } from "./fake.js";

const nodes = ["http://one", "http://two"];
const request = { route: "GET /", caller: {} };

const senders: Record<string, (weir: Client, action: Action) => Promise<unknown>> = {
  decide: (weir, action) => weir.decide({ ...request, action }),
  decideAll: (weir, action) => weir.decideAll([request, { ...request, action }]),
  check: (weir, action) => weir.check([{ key: "a", limit: 1, window: "1s" }], { action }),
};

for (const [name, send] of Object.entries(senders)) {
  for (const [action, tries, throws] of [
    ["take", 2, false],
    ["peek", 2, false],
    ["charge", 1, true],
    ["refund", 1, true],
    ["reset", 2, true],
  ] as const) {
    test(`${name}: a lost ${action} reaches ${tries} of two nodes and ${throws ? "throws" : "follows whenAway"}`, async (t) => {
      const { weir, calls, settle } = fake(t, { nodes, whenAway: "open" });
      const result = send(weir, action).catch((error) => error);
      await settle();
      let lost = 0;
      for (; calls.length > 0; lost++) await calls[0]!.lose();
      assert.deepEqual([lost, (await result) instanceof AwayError], [tries, throws]);
    });
  }
}

test("a call has one action and mode", async (t) => {
  const { weir, calls, settle } = fake(t);
  const kinds = [{}, { mode: "all" }, { action: "charge" }, { action: "refund" }] as const;
  for (const kind of [...kinds, ...kinds]) void weir.decide({ ...request, ...kind });
  await settle();
  for (const kind of kinds) {
    assert.deepEqual(calls[0]?.requests, Array(2).fill({ ...request, ...kind }));
    await calls[0]!.answer();
  }
});

test("charges do not test a failed node", async (t) => {
  const { weir, calls, settle, pass } = fake(t, { nodes });
  void weir.decide(request);
  await settle();
  await calls[0]!.lose();
  const healthy = calls[0]!.node;
  await calls[0]!.answer();
  await pass(1000);
  for (let i = 0; i < 2; i++) void weir.decide({ ...request, action: "charge" });
  await settle();
  assert.deepEqual(calls.map(({ node, requests }) => [node, requests.length]), [[healthy, 2]]);
  await calls[0]!.answer();
});
