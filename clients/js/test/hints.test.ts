import assert from "node:assert/strict";
import { test } from "node:test";
import { Agent } from "undici";
import { Client } from "weir-client";
import { allowed } from "./fake.js";
import { serve } from "./harness.js";

for (const [transport, options] of Object.entries({ http: {}, fetch: { fetch }, undici: { dispatcher: new Agent() } })) {
  test(`single requests follow hints, with ${transport}`, async (t) => {
    t.mock.method(Math, "random", () => 0);
    t.mock.method(performance, "now", () => 1000);
    let [owner, broken, asked] = ["stranger", "", ""];
    const nodes: string[] = [];
    for (const name of "abc") {
      const port = await serve(t, (_, response) => {
        asked += name;
        response.writeHead(name === broken ? 500 : 200, name === owner ? {} : { "Weir-Hop": `${name} ${owner}` });
        response.end(JSON.stringify([allowed]));
      });
      nodes.push(`http://127.0.0.1:${port}`);
    }
    const weir = new Client({ nodes, whenAway: "throw", timeout: 60_000, ...options });
    const ask = async () => {
      asked = "";
      for (let i = 0; i < 3; i++) await weir.decide({ route: "GET /", caller: { account: "7", ip: "203.0.113.7" } });
      return asked;
    };
    assert.equal(await ask(), "abc");
    owner = "b";
    assert.equal(await ask(), "abb");
    owner = "c";
    assert.equal(await ask(), "bcc");
    broken = "c";
    assert.equal(await ask(), "caba");
  });
}
