import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, RequestError } from "weir-client";
import { fresh, nodes } from "./live.js";

const weir = new Client({ nodes, whenAway: "closed", timeout: 10_000 });

test("checks take units from all buckets or none, and a refund gives them back", async () => {
  const small = { key: fresh(), limit: 2, window: "1d" };
  const large = { key: fresh(), limit: 10, window: "1d", cost: 4 };
  assert.deepEqual(await weir.check([small, large]), {
    allowed: true,
    degraded: false,
    checks: [
      { allowed: true, limit: 2, remaining: 1, retry_after: 0, reset_after: 43_200, never: false },
      { allowed: true, limit: 10, remaining: 6, retry_after: 0, reset_after: 34_560, never: false },
    ],
  });
  await weir.check([small]);
  const refused = await weir.check([small, large]);
  assert.deepEqual([refused.allowed, ...refused.checks.map(({ allowed }) => allowed)], [false, false, true]);
  const each = await weir.check([small, large], { mode: "each" });
  assert.deepEqual([each.allowed, each.checks[1]?.remaining], [false, 2]);
  assert.equal((await weir.check([{ ...large, cost: 3 }], { action: "refund" })).checks[0]?.remaining, 5);
});

test("a reservation leaves a debt, a peek shows it, and a reset ends it", async () => {
  const requests = { key: fresh(), limit: 10, window: "100d", cost: 1 };
  const tokens = { key: fresh(), limit: 100, window: "100d" };
  await (await weir.reserveChecks([requests, tokens], 40)).settle(30);
  const second = await weir.reserveChecks([requests, tokens], 20);
  assert.deepEqual(second.checks.map(({ remaining }) => remaining), [8, 50]);
  await second.settle(220);
  const peek = await weir.check([tokens], { action: "peek" });
  assert.deepEqual([peek.allowed, Math.round(peek.checks[0]!.retry_after / 86_400)], [false, 151]);
  assert.equal((await weir.reserveChecks([tokens], 0)).allowed, false);
  await weir.check([tokens], { action: "reset" });
  assert.equal((await weir.check([tokens])).checks[0]?.remaining, 99);
});

test("a limit of 0 is a ban", async () => {
  const { allowed, checks } = await weir.check([{ key: fresh(), limit: 0, window: "1h" }]);
  assert.deepEqual([allowed, checks[0]?.retry_after], [false, 3600]);
});

test("the error for an invalid check names the member", async () => {
  await assert.rejects(weir.check([{ key: fresh(), limit: -1, window: "1s" }]), (error) => {
    assert(error instanceof RequestError);
    assert.equal(error.problem.field, "checks[0].limit");
    return true;
  });
});
test("block_for shuts a key out beyond its window, until a reset", async () => {
  const check = { key: fresh(), limit: 1, window: "1h", block_for: ["2d", "5d"] };
  const take = async () => Math.round((await weir.check([check])).checks[0]!.retry_after / 3600);
  assert.deepEqual([await take(), await take(), await take()], [0, 48, 48]);
  await weir.check([check], { action: "reset" });
  assert.equal(await take(), 0);
});
