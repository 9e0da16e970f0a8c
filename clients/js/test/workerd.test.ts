import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import type { Readable } from "node:stream";
import { test } from "node:test";
import { send } from "./harness.js";
import { fresh, nodes } from "./live.js";

const worker = `
import { Client } from "./index.js";
const weir = new Client({ nodes: ["http://weir"], whenAway: "throw", timeout: 60000 });
export default {
  async fetch() {
    const { allowed } = await weir.check([{ key: "${fresh()}", limit: 30, window: "100d" }]);
    return new Response("", { status: allowed ? 200 : 429 });
  },
};`;

/** Writes the worker and the client as a bundler would resolve it, and returns the configuration file. */
function bundle(folder: string): string {
  cpSync("dist", folder, { recursive: true });
  const connect = JSON.parse(readFileSync("package.json", "utf8")).imports["#connect"].workerd.replace("dist/", "");
  const files = readdirSync("dist", { recursive: true, encoding: "utf8" }).filter((name) => /^(?!cjs\/).*\.js$/.test(name));
  writeFileSync(`${folder}/client.js`, readFileSync("dist/client.js", "utf8").replace('"#connect"', `"${connect}"`));
  writeFileSync(`${folder}/worker.js`, worker);
  const modules = ["worker.js", ...files].map((name) => `(name = "${name}", esModule = embed "${name}")`);
  const config = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "api", worker = (modules = [${modules}], compatibilityDate = "2025-01-01", globalOutbound = "weir")),
    (name = "weir", external = (address = "${new URL(String(nodes[0])).host}", http = ())),
  ],
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "api")],
);`;
  writeFileSync(`${folder}/config.capnp`, config);
  return `${folder}/config.capnp`;
}

test("in Cloudflare's runtime, one client serves concurrent requests", async (t) => {
  const binary = createRequire(import.meta.url)("workerd").default;
  const workerd = spawn(binary, ["serve", bundle("build/workerd"), "--control-fd=3"], { stdio: ["ignore", "ignore", "inherit", "pipe"] });
  t.after(() => workerd.kill("SIGKILL"));
  const { port } = JSON.parse(String(await once(workerd.stdio[3] as Readable, "data")));
  const statuses = [];
  for (let round = 0; round < 5; round++) statuses.push(...(await Promise.all(Array.from({ length: 10 }, () => send(port, "GET /")))));
  assert.deepEqual(statuses, [...Array(30).fill(200), ...Array(20).fill(429)]);
});
