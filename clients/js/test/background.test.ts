// Tests in the background, on real sockets.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import dns from "node:dns";
import { test } from "node:test";
import { promisify } from "node:util";
import { Client } from "weir-client";
import { allowed } from "./fake.js";
import { serve, until } from "./harness.js";

const answer = JSON.stringify([allowed]);

// With a password, as with TLS, the client uses Node's HTTP client.
for (const [transport, password] of Object.entries({ sockets: "", "node:http": ":secret@" })) {
  test(`${transport}: a program ends while a hung node owes it a test`, { timeout: 120_000 }, async (t) => {
    let isTested = false;
    const primary = await serve(t, (_, response) => response.setHeader("Weir-Hop", "a a").end(answer));
    const hung = await serve(t, () => {
      isTested = true;
    });
    const script = `
      import { Client } from "weir-client";
      Math.random = () => 0;
      const nodes = [${primary}, ${hung}].map((port) => "http://${password}127.0.0.1:" + port);
      const weir = new Client({ nodes, whenAway: "throw", timeout: 3_600_000 });
      console.log((await weir.decide({ route: "GET /" })).allowed);
      process.stdin.resume();`;
    const program = promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script], { signal: t.signal });
    await until(() => isTested);
    program.child.stdin?.end();
    assert.deepEqual(await program, { stdout: "true\n", stderr: "" });
  });
}

test("requests count if DNS fails beside a primary, which then dies", async (t) => {
  let isBadDay = false;
  const paths: unknown[] = [];
  t.mock.method(Math, "random", () => 0);
  t.mock.method(console, "warn", () => {});
  const primary = await serve(t, (_, response) => (isBadDay ? response.destroy() : response.setHeader("Weir-Hop", "a a").end(answer)));
  const other = await serve(t, ({ url }, response) => response.setHeader("Connection", "close").end(answer, () => paths.push(url)));
  t.mock.method(dns, "lookup", (_host: string, _options: object, done: (error: Error | null, found?: dns.LookupAddress[]) => void) =>
    isBadDay ? done(new Error("EAI_AGAIN")) : done(null, [{ address: "127.0.0.1", family: 4 }]),
  );
  const weir = new Client({ nodes: [`http://a.test:${primary}`, `http://b.test:${other}`], whenAway: "throw", timeout: 60_000 });
  await weir.decide({ route: "GET /" });
  await until(() => paths.includes("/v1/check"));
  isBadDay = true;
  assert.equal((await weir.decide({ route: "GET /" })).allowed, true);
});
