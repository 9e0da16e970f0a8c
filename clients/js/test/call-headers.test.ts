// The headers by which a node gives all tries of a call the same slots.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { IncomingHttpHeaders, ServerResponse } from "node:http";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { Agent } from "undici";
import { Client, type ClientOptions } from "weir-client";
import { allowed } from "./fake.js";
import { serve } from "./harness.js";

const request = { route: "POST /exports", caller: { account: "ann" } };

/** Returns the options for a node that handles its first call with a function, and the values of a header in all calls. */
async function node(t: TestContext, first?: (res: ServerResponse) => void) {
  const calls: IncomingHttpHeaders[] = [];
  const port = await serve(t, (req, res) => {
    if (calls.push(req.headers) === 1 && first) first(res);
    else res.end(JSON.stringify([{ ...allowed, hold: "h", hold_for: 3600 }]));
  });
  const options: ClientOptions = { nodes: [`http://127.0.0.1:${port}`], whenAway: "throw", timeout: 60_000 };
  return { options, values: (name: string) => calls.map((headers) => headers[name]) };
}

const transports: Record<string, (t: TestContext) => Partial<ClientOptions>> = {
  sockets: () => ({}),
  fetch: () => ({ fetch }),
  dispatcher: () => ({ dispatcher: new Agent() }),
  "node:http"(t) {
    const observe = () => {};
    subscribe("http.client.request.start", observe);
    t.after(() => unsubscribe("http.client.request.start", observe));
    return {};
  },
};

const takes: Record<string, (weir: Client) => Promise<unknown>> = {
  decide: (weir) => weir.decide(request),
  decideAll: (weir) => weir.decideAll([request]),
  check: (weir) => weir.check([{ key: "k", limit: 1, hold: "1h" }]),
};

for (const [transport, optionsOf] of Object.entries(transports)) {
  for (const [method, take] of Object.entries(takes)) {
    test(`the tries of ${method} over ${transport} share the call's name, and say that they are retries`, async (t) => {
      const { options, values } = await node(t, (res) => res.destroy());
      const weir = new Client({ ...options, ...optionsOf(t) });
      await take(weir);
      await take(weir);
      const [first, retry, other] = values("weir-call");
      assert.deepEqual([retry === first, other === first], [true, false]);
      assert.deepEqual(values("weir-retry"), [undefined, "true", undefined]);
    });
  }
}

test("a try after one that no node has decided is no retry", async (t) => {
  const problem = JSON.stringify({ detail: "too many connections" });
  const { options, values } = await node(t, (res) => res.writeHead(503, { "Content-Type": "application/problem+json" }).end(problem));
  await new Client(options).decide(request);
  assert.deepEqual(values("weir-retry"), [undefined, undefined]);
});

test("a permit takes no lease, because a blocked event loop would lose it", async (t) => {
  const { options, values } = await node(t);
  await new Client(options).withPermit(request, () => {});
  assert.deepEqual(values("weir-renews"), [undefined, undefined]);
});

test("processes with one seed name their calls differently", async (t) => {
  const { options, values } = await node(t);
  const program = `
    import { Client } from "weir-client";
    await new Client(${JSON.stringify(options)}).decide(${JSON.stringify(request)});`;
  const run = () => promisify(execFile)(process.execPath, ["--random-seed=1", "--input-type=module", "-e", program]);
  await Promise.all([run(), run()]);
  assert.equal(new Set(values("weir-call")).size, 2);
});
