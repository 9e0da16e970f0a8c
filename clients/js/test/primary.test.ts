// Which node gets a call if one says that it is the primary, in simulated time.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Call, fake } from "./fake.js";

const take = { route: "GET /" };
const nameOf = (call: Call): string => call.node.slice(-1);

/** Returns a client of the nodes a, b and c, which it asks in that order until it finds the primary. */
function start(t: TestContext) {
  t.mock.method(Math, "random", () => 0);
  const client = fake(t, { nodes: ["http://a", "http://b", "http://c"], whenAway: "throw" });
  const cluster = { primary: "b", owner: "", broken: "" };
  /** Answers all calls, and returns their nodes. */
  const answer = async (): Promise<string> => {
    let asked = "";
    await client.settle();
    while (client.calls[0]) {
      const name = nameOf(client.calls[0]);
      asked += name;
      await client.calls[0].answer(undefined, name === cluster.broken ? 500 : 200, {
        ...(name === cluster.primary && { "Weir-Hop": `${name} ${name}` }),
        ...(name === cluster.owner && { "Weir-Shared": `${name} ${name}` }),
      });
    }
    return asked;
  };
  const thrice = async (call: () => Promise<unknown>): Promise<string> => {
    let asked = "";
    for (let i = 0; i < 3; i++) asked += (await Promise.all([call(), answer()]))[1];
    return asked;
  };
  return { ...client, cluster, answer, thrice, batch: () => client.weir.decideAll([take, take]) };
}

test("every call prefers the primary, until it fails or stops saying so", async (t) => {
  const { weir, cluster, thrice, batch, pass } = start(t);
  const charge = () => weir.decide({ ...take, action: "charge" });
  cluster.owner = "a";
  assert.equal(await thrice(() => weir.decide(take)), "aaa");
  assert.equal(await thrice(batch), "abb");
  assert.equal(await thrice(() => weir.decide(take)), "bbb");
  assert.equal(await thrice(charge), "bbb");
  cluster.broken = "b";
  assert.equal(await thrice(batch), "bacc");
  cluster.broken = "";
  await pass(1000);
  assert.equal(await thrice(charge), "acc");
  assert.equal(await thrice(batch), "bbb");
  cluster.primary = "";
  assert.equal(await thrice(batch), "bbc");
  cluster.primary = "a";
  assert.equal(await thrice(batch), "aaa");
});

test("only overdue calls pile up at the primary", async (t) => {
  const { thrice, batch, pass, answer } = start(t);
  await thrice(batch);
  for (let i = 0; i < 15; i++) {
    void batch();
    await pass(4);
  }
  assert.match(await answer(), /^bbb[ac]{12}$/);
  assert.equal(await thrice(batch), "bbb");
});

test("one slow call at another node does not end the batches for a near primary", async (t) => {
  const { weir, thrice, batch, pass, answer } = start(t);
  void batch();
  await pass(20);
  assert.equal(await answer(), "a");
  await thrice(batch);
  for (let i = 0; i < 10; i++) void weir.decide(take);
  assert.equal(await answer(), "b");
});
