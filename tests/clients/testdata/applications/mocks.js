// Starts and stops a library of mocks after the client has made a call. The arguments are the library, and the nodes.
import assert from "node:assert/strict";
import { Client } from "weir-client";

const [library, urls] = process.argv.slice(2);
const [node] = urls.split(",");
const secure = node.replace("http:", "https:");
const refusal = [{ allowed: false, headers: {}, effects: [], degraded: false, buckets: [] }];

/** Each refuses all requests, and returns a function that ends that. */
const libraries = {
  async msw() {
    const { http } = await import("msw");
    const { setupServer } = await import("msw/node");
    const server = setupServer(http.post("*/v1/decide", () => Response.json(refusal)));
    server.listen();
    return () => server.close();
  },
  async nock() {
    const { default: nock } = await import("nock");
    for (const url of [node, secure]) nock(url).persist().post("/v1/decide").reply(200, refusal);
    return () => nock.restore();
  },
};

const [plain, withTLS] = [node, secure].map((url) => new Client({ nodes: [url], whenAway: "throw", timeout: 60_000 }));
const allows = async (weir) => (await weir.decide({ route: "GET /", caller: { account: "ann" } })).allowed;
assert.equal(await allows(plain), true);
const stop = await libraries[library]();
for (const weir of [plain, plain, withTLS]) assert.equal(await allows(weir), false);
stop();
assert.equal(await allows(plain), true);
