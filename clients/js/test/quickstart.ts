// Needs nodes with examples/limits.yaml, so `npm test` does not run it.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Hono } from "hono";
import { Client } from "weir-client";
import { limiter } from "weir-client/hono";
import { get } from "./examples/hono-test.js";
import { app as behindProxy } from "./examples/proxy.js";
import { freshAddress, nodes } from "./live.js";

/** Returns the part of a text between two others. The first of them must occur exactly once. */
function between(text: string, before: string, after: string): string {
  const parts = text.split(before);
  assert.equal(parts.length, 2, `${before} occurs ${parts.length - 1} times`);
  return parts[1]!.split(after)[0]!;
}

// On 127.0.0.1, another test could get a free port before the example listens on it.
const host = "127.0.0.4";

async function freePort(): Promise<number> {
  const server = createServer().listen(0, host);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  return port;
}

/** Waits until a server listens. */
async function listening(port: number): Promise<void> {
  for (let tries = 0; ; tries++) {
    const socket = connect(port, host);
    try {
      await once(socket, "connect");
      return;
    } catch (error) {
      if (tries === 600) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    } finally {
      socket.destroy();
    }
  }
}

// Runs the manual's server and command at other addresses, and compares the output.
test("the README's first example prints what the README shows", async (t) => {
  const port = await freePort();
  const program = new URL("examples/server.here.js", import.meta.url);
  const text = readFileSync(new URL("examples/server.js", import.meta.url), "utf8");
  writeFileSync(program, text.replace("http://127.0.0.1:8080", nodes[0]!).replace("port: 3000", `hostname: "${host}", port: ${port}`));
  const server = spawn(process.execPath, [fileURLToPath(program)], { stdio: "inherit" });
  t.after(() => server.kill());
  await listening(port);

  const page = readFileSync(new URL("../../../docs/frameworks/javascript.md", import.meta.url), "utf8");
  const command = between(page, "```sh two-requests\n", "```");
  const printed = between(page, "```text statuses\n", "```");
  const here = command.replace("curl", `curl --interface ${freshAddress()}`).replace("127.0.0.1:3000/", `${host}:${port}/`);
  assert.equal(execFileSync("bash", ["-c", here], { encoding: "utf8" }).trim(), printed.trim());
});

test("behind a proxy the last address counts, whatever the client wrote before it", async () => {
  const ask = async (headers: Record<string, string>) => {
    const response = await behindProxy.request("/resend-code", { method: "POST", headers });
    return response.status;
  };
  const client = freshAddress();
  const statuses = [];
  for (let i = 0; i < 2; i++) statuses.push(await ask({ "X-Forwarded-For": `${freshAddress()}, ${client}` }));
  assert.deepEqual(statuses, [200, 429]);
  assert.equal(await ask({}), 403);
});

test("an application's test passes Hono an address as the manual says, and gets 403 without one", async () => {
  const app = new Hono();
  app.use(limiter(new Client({ nodes, whenAway: "throw", timeout: 60_000 }))());
  app.get("/", (c) => c.text(""));
  assert.deepEqual([(await get(app, "/")).status, (await app.request("/")).status], [200, 403]);
});
