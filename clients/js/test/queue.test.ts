import assert from "node:assert/strict";
import { test } from "node:test";
import { AwayError, type Check, Client, type DecideRequest, RequestError } from "weir-client";
import { type Call, allowed, fake } from "./fake.js";

const request = (account: number | string): DecideRequest => ({ route: "GET /", caller: { account: `${account}` } });
const accounts = (call: Call | undefined) => call?.requests.map(({ caller }) => caller.account);
const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `${from + i}`);
const check: Check = { key: "a", limit: 5, window: "1s" };

test("an idle client sends each request at once", async (t) => {
  const { weir, calls, settle } = fake(t);
  for (const account of ["1", "2", "3"]) {
    const answer = weir.decide(request(account));
    await settle();
    assert.deepEqual([calls.length, calls[0]?.path, accounts(calls[0])], [1, "/v1/decide", [account]]);
    await calls[0]!.answer();
    assert.deepEqual(await answer, allowed);
  }
});

test("while two calls are under way, new requests wait and share a call per path, in order", async (t) => {
  const { weir, calls, settle } = fake(t);
  for (const account of ["1", "2"]) {
    void weir.decide(request(account));
    await settle();
  }
  const answers = [
    weir.decide(request(3)),
    weir.allowance("log_in", { subject: { email: "a@b" } }),
    weir.check([check]),
    weir.decide(request(4)),
    weir.allowance("log_in", { subject: { email: "c@d" } }),
    weir.allowance("log_out", { subject: {} }),
    weir.check([check], { action: "refund" }),
  ];
  await settle();
  assert.equal(calls.length, 2);
  const sent = [];
  while (calls.length > 0) {
    sent.push([calls[0]!.path, calls[0]!.requests.length]);
    await calls[0]!.answer();
  }
  assert.deepEqual(sent, [
    ["/v1/decide", 1],
    ["/v1/decide", 1],
    ["/v1/decide", 2],
    ["/v1/allowances/log_in", 2],
    ["/v1/check", 1],
    ["/v1/allowances/log_out", 1],
    ["/v1/check", 1],
  ]);
  await Promise.all(answers);
});

test("an idle client divides a burst between two calls", async (t) => {
  const { weir, calls, settle } = fake(t);
  for (const [burst, want] of [[30, [30]], [31, [16, 15]], [64, [32, 32]]] as const) {
    const answers = numbers(0, burst).map((account) => weir.decide(request(account)));
    await settle();
    assert.deepEqual(calls.map(({ requests }) => requests.length), want);
    assert.deepEqual(calls.flatMap(accounts), numbers(0, burst));
    while (calls[0]) await calls[0].answer();
    await Promise.all(answers);
  }
});

test("if nodes are 5 ms away, up to 50 requests get calls of their own at once", async (t) => {
  const { weir, calls, pass, settle } = fake(t);
  const sizes = async (burst: number, roundTrip: number) => {
    const answers = numbers(0, burst).map((account) => weir.decide(request(account)));
    await settle();
    const sent = calls.map(({ requests }) => requests.length);
    await pass(roundTrip);
    while (calls[0]) await calls[0].answer();
    await Promise.all(answers);
    return sent;
  };
  assert.deepEqual(await sizes(10, 5), [10]);
  assert.deepEqual(await sizes(50, 20), Array(50).fill(1));
  assert.deepEqual(await sizes(51, 0), [26, 25]);
  assert.deepEqual(await sizes(10, 0), [10], "one quick call shows that they are near");
});

test("only a process with spare CPU time sends requests alone to distant nodes", async (t) => {
  const { weir, calls, loop, pass } = fake(t);
  const sizes = [];
  for (const load of [0.95, 0.8, 0.95, 0.95]) {
    loop.load = load;
    for (let i = 0; i < 3; i++) void weir.decide(request(i));
    await pass(100);
    sizes.push(calls.map(({ requests }) => requests.length));
    while (calls[0]) await calls[0].answer(); // the client notices the load
  }
  assert.deepEqual(sizes, [[3], [3], [1, 1, 1], [3]]);
});

test("a far owner gets the calls of its callers until it has been silent for four round trips", async (t) => {
  const { weir, calls, pass, settle } = fake(t, { nodes: ["http://one", "http://two"] });
  const ask = async () => {
    void weir.decide(request(1));
    await settle();
    return calls.at(-1)!;
  };
  for (let i = 0; i < 3; i++) {
    const call = await ask();
    await pass(5);
    await call.answer([allowed], 200, { "Weir-Hop": `${new URL(call.node).host} two` });
  }
  const asked = [];
  for (let i = 0; i < 5; i++) {
    asked.push(new URL((await ask()).node).host);
    await pass(5);
  }
  assert.deepEqual(asked, ["two", "two", "two", "two", "one"]);
});

test("a call has at most 256 requests and 64 KiB, unless a single request is longer", async (t) => {
  const { weir, calls, settle } = fake(t);
  const long = "x".repeat(30 << 10);
  const answers = [...numbers(0, 600), long, long, long, long + long + long, "600"].map((account) => weir.decide(request(account)));
  await settle();
  const sent = [];
  while (calls.length > 0) {
    sent.push(calls[0]!.requests.length);
    await calls[0]!.answer();
  }
  assert.deepEqual(sent, [256, 256, 90, 1, 1, 1]);
  await Promise.all(answers);
});

test("an invalid request does not affect others", async (t) => {
  const { weir, calls, settle } = fake(t);
  const answers = Promise.allSettled([weir.decide(request(1)), weir.decide(request(2)), weir.decide(request(3))]);
  await settle();
  const problem = { type: "about:blank", title: "Bad Request", status: 400, detail: "unknown route", field: "route" };
  await calls[0]!.answer([allowed, { error: problem }, { ...allowed, degraded: true }]);
  const [first, second, third] = await answers;
  assert.deepEqual([first, third], [
    { status: "fulfilled", value: allowed },
    { status: "fulfilled", value: { ...allowed, degraded: true } },
  ]);
  assert(second.status === "rejected" && second.reason instanceof RequestError);
  assert.deepEqual(second.reason.problem, problem);
});

test("the client skips a node that is not ready, and a node's fault with one request does not affect others", async (t) => {
  const { weir, calls, settle } = fake(t, { nodes: ["http://one", "http://two"] });
  const answers = Promise.all([weir.check([check]), weir.check([check]), weir.check([check])]);
  await settle();
  const error = (status: number) => ({ error: { type: "about:blank", title: "", status, detail: "a fault" } });
  const first = calls[0]!.node;
  await calls[0]!.answer([error(503), error(503), error(503)]);
  assert.notEqual(calls[0]!.node, first);
  await calls[0]!.answer([allowed, error(500), allowed]);
  assert.deepEqual((await answers).map(({ away }) => away), [undefined, true, undefined]);
});

test("if a node rejects a whole call, the client sends its requests one by one", async (t) => {
  const { weir, calls, settle } = fake(t);
  const answers = Promise.allSettled(numbers(0, 3).map((account) => weir.decide(request(account))));
  await settle();
  const problem = { type: "about:blank", title: "Bad Request", status: 400, detail: "this is not JSON" };
  await calls[0]!.answer(problem, 400);
  assert.deepEqual(calls.map(accounts), [["0"], ["1"], ["2"]]);
  await calls[1]!.answer(problem, 400);
  await calls[0]!.answer();
  await calls[0]!.answer();
  assert.deepEqual((await answers).map(({ status }) => status), ["fulfilled", "rejected", "fulfilled"]);
});

test("a wrong token fails all requests of a call at once", async (t) => {
  const { weir, calls, settle } = fake(t);
  const answers = Promise.allSettled(numbers(0, 3).map((account) => weir.decide(request(account))));
  await settle();
  await calls[0]!.answer({ type: "about:blank", title: "Unauthorized", status: 401, detail: "unknown token" }, 401);
  assert.equal(calls.length, 0);
  for (const answer of await answers) assert(answer.status === "rejected" && answer.reason.problem.status === 401);
});

test("calls that hang do not delay later requests", async (t) => {
  const { weir, calls, pass, settle } = fake(t);
  for (const account of ["1", "2", "3", "4"]) {
    void weir.decide(request(account));
    await settle();
  }
  assert.deepEqual(calls.map(accounts), [["1"], ["2"]]);
  await pass(4);
  assert.equal(calls.length, 2);
  await pass(1);
  assert.deepEqual(calls.map(accounts), [["1"], ["2"], ["3", "4"]]);
  void weir.decide(request(5));
  await pass(5);
  assert.deepEqual(accounts(calls[3]), ["5"]);
});

test("calls go to the node with the fewest calls, and to another one if it fails", async (t) => {
  const { weir, calls, settle } = fake(t, { nodes: ["http://one", "http://two"] });
  const answers = [weir.decide(request(0))];
  await settle();
  answers.push(...numbers(1, 100).map((account) => weir.decide(request(account))));
  await settle();
  const [first, second] = calls;
  assert.notEqual(first!.node, second!.node);
  await second!.lose();
  assert.deepEqual(calls.map(({ node, requests }) => [node, requests.length]), [[first!.node, 1], [first!.node, 99]]);
  await calls[1]!.answer();
  await calls[0]!.answer();
  assert.deepEqual(await Promise.all(answers), [allowed, ...Array(99).fill({ ...allowed, degraded: true, taken: true })]);
});

test("the client tests a failed node with one request", async (t) => {
  const { weir, calls, pass, settle } = fake(t, { nodes: ["http://one", "http://two"] });
  const decideAll = async () => {
    const answers = numbers(0, 100).map((account) => weir.decide(request(account)));
    await settle();
    return answers;
  };
  await decideAll();
  const failed = calls[0]!.node;
  await calls[0]!.lose();
  while (calls[0]) await calls[0].answer();
  await pass(999);
  await decideAll();
  assert.deepEqual(calls.map(({ node, requests }) => [node === failed, requests.length]), [[false, 50], [false, 50]]);
  await calls[0]!.answer();
  await calls[0]!.answer();
  await pass(1);
  await decideAll();
  assert.deepEqual(calls.map(({ node, requests }) => [node === failed, requests.length]), [[true, 1], [false, 99]]);
});

test("after three timeouts none of 512 callers waits, and after a test only one", async (t) => {
  let away = 0;
  const { weir, calls, tests, pass, settle } = fake(t, { timeout: 1000, onAway: () => away++ });
  tests.areAnswered = false;
  const decideAll = () => Promise.all(numbers(0, 512).map((account) => weir.decide(request(account))));
  for (let timeouts = 0; timeouts < 3; timeouts++) {
    away = 0;
    const first = decideAll();
    await pass(1000);
    for (const answer of await first) assert.deepEqual([answer.allowed, answer.away], [false, true]);
    assert.equal(away, 512);
  }
  await pass(1000);
  await decideAll();
  assert.deepEqual([away, calls.length], [1024, 0]);
  await pass(1000);
  tests.areAnswered = true;
  await weir.decide(request("starts the test"));
  await settle();
  away = 0;
  const second = decideAll();
  await settle();
  assert.deepEqual([away, calls.length, accounts(calls[0])], [511, 1, ["0"]]);
  await calls[0]!.answer();
  assert.deepEqual((await second).filter((answer) => !answer.away), [allowed]);
  const third = decideAll();
  await settle();
  for (let i = 0; i < 2; i++) await calls[0]!.answer();
  assert.deepEqual(await third, Array(512).fill(allowed));
});

test("a refund is not sent again if a node may have processed it", async (t) => {
  const { weir, calls, settle } = fake(t, { nodes: ["http://one", "http://two"] });
  const answers = Promise.allSettled(numbers(0, 3).map((key) => weir.check([{ ...check, key }], { action: "refund" })));
  await settle();
  await calls[0]!.answer({ detail: "this node is not ready to decide" }, 503);
  assert.equal(calls[0]?.requests.length, 3);
  await calls[0].lose();
  assert.equal(calls.length, 0);
  for (const answer of await answers) assert(answer.status === "rejected" && answer.reason instanceof AwayError);
});

test('with "throw" every method throws an AwayError', async (t) => {
  let away = 0;
  const { weir, calls, settle } = fake(t, { whenAway: "throw", onAway: () => away++ });
  for (const call of [
    () => weir.decide({ route: "GET /", caller: {} }),
    () => weir.decideAll([{ route: "GET /", caller: {} }]),
    () => weir.allowance("log_in", { subject: {} }),
    () => weir.check([check]),
  ]) {
    const answer = assert.rejects(call, AwayError);
    await settle();
    while (calls.length > 0) await calls[0]!.lose();
    await answer;
  }
  assert.equal(away, 4);
});

test("150,000 requests that wait behind one of another kind are all answered", async () => {
  let answered = 0;
  const fetch = async (_: unknown, call?: RequestInit) => Response.json(JSON.parse(String(call?.body)).map(() => allowed));
  const weir = new Client({ nodes: ["http://one"], whenAway: "throw", timeout: 600_000, fetch });
  const first = weir.decide({ ...request(0), action: "peek" });
  await Promise.all([first, ...numbers(0, 150_000).map((account) => weir.decide(request(account)).then(() => answered++))]);
  assert.equal(answered, 150_000);
});
