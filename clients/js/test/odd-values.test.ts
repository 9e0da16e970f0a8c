// Values that JSON or a node cannot carry must not make a request cheap or free.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { type ApiRequest, Client, RefusedError, RequestError } from "weir-client";
import { recorder } from "./harness.js";
import { fresh, nodes } from "./live.js";

const tooMuch = Number.MAX_SAFE_INTEGER;

test("a node refuses an infinite cost", async (t) => {
  t.mock.method(console, "warn", () => {});
  const weir = new Client({ nodes, whenAway: "throw", timeout: 60_000 });
  const check = { key: fresh(), limit: 1_000_000_000, window: "1d", cost: Infinity };
  const answers = [await weir.check([check]), await weir.wait([check]), await weir.reserveChecks([check], 1)];
  assert.deepEqual(
    answers.map(({ allowed, checks }) => [allowed, checks[0]?.never]),
    Array(3).fill([false, true]),
  );
});

test("every way to take or peek sends an infinite cost as one that no bucket admits", async (t) => {
  t.mock.method(console, "warn", () => {});
  const { weir, sent } = recorder(({ cost }) => ({ allowed: cost !== tooMuch, headers: {}, effects: [], buckets: [] }));
  const request = { route: "POST /graphql", caller: {}, cost: Infinity, costs: { depth: Infinity, rows: 5 } };
  await weir.decide(request);
  await weir.decide({ ...request, action: "peek" });
  await weir.decideAll([request]);
  await weir.wait(request);
  await weir.reserve(request, { rows: 5 });
  await assert.rejects(weir.withPermit(request, assert.fail as () => void), RefusedError);
  assert.deepEqual(
    sent.map(({ cost, costs }) => ({ cost, costs })),
    Array(6).fill({ cost: tooMuch, costs: { depth: tooMuch, rows: 5 } }),
  );
  assert.equal(request.cost, Infinity);
});

test("an infinite charge makes no endless debt", async (t) => {
  t.mock.method(console, "warn", () => {});
  const { weir, sent } = recorder();
  const request: ApiRequest = { route: "POST /graphql", caller: {}, action: "charge", cost: Infinity };
  await weir.decide(request);
  assert.deepEqual(sent, [{ ...request, cost: null }]);
});

/** Returns the warnings of two requests with these fields. It needs a process of its own, because each warns only once. */
function warningsOf(fields: string): string {
  const script = `
    import { Client } from "weir-client";
    console.warn = console.log;
    const fetch = async () => Response.json([{ allowed: true, headers: {}, effects: [], buckets: [] }]);
    const weir = new Client({ nodes: ["http://one"], whenAway: "throw", timeout: 60_000, fetch });
    for (let i = 0; i < 2; i++) await weir.withPermit({ route: "GET /", ${fields} }, () => {});`;
  return execFileSync(process.execPath, ["--input-type=module", "--eval", script], { encoding: "utf8" });
}

for (const fields of ["cost: NaN", "cost: -Infinity", "costs: { rows: NaN }", "limits: { monthly: NaN }", "limits: { monthly: 1 / 0 }"]) {
  test(`${fields} gets one warning`, () => {
    assert.equal(warningsOf(fields), "weir: a cost or limit is NaN or infinite; check how you compute it\n");
  });
}

test("finite and missing numbers get no warning", () => {
  assert.equal(warningsOf("cost: undefined, costs: null, limits: { monthly: 0 }"), "");
});

test("a call that no node would read is rejected, and is no outage", async (t) => {
  t.mock.method(console, "error", () => {});
  const { weir, sent } = recorder();
  const room = (4 << 20) - '[{"route":""}]'.length;
  const decide = (route: string) => weir.decide({ route } as ApiRequest);
  await decide("x".repeat(room));
  for (const route of ["x".repeat(room + 1), "€".repeat(Math.ceil((room + 1) / 3)), "x".repeat(20 << 20)]) {
    await assert.rejects(decide(route), (error) => error instanceof RequestError && error.problem.status === 413);
  }
  assert.equal(sent.length, 1);
});
