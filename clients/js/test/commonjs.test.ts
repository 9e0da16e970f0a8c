// The package as CommonJS, which Jest needs.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { Client } from "weir-client";
import { fresh, nodes } from "./live.js";

const entries = Object.keys(JSON.parse(readFileSync("package.json", "utf8")).exports).map((entry) => `weir-client${entry.slice(1)}`);

test("a program in CommonJS compiles, and runs where require cannot load ES modules", async () => {
  const program = `${entries.map((entry, i) => `import entry${i} = require("${entry}");`).join("\n")}
const weir = new entry0.Client({ nodes: ["${nodes[0]}"], whenAway: "throw", timeout: 60_000 });
entry1.limiter(weir);
const names = [${entries.map((_, i) => `entry${i}`)}].map((entry) => Object.keys(entry).sort());
weir.check([{ key: "${fresh()}", limit: 5, window: "1h" }]).then(({ checks }) => console.log(JSON.stringify([checks[0]?.remaining, names])));`;
  writeFileSync("build/program.cts", program);
  // With node16, TypeScript rejects the types of an ES module, as Jest rejects its code.
  execFileSync("node_modules/.bin/tsc", ["--ignoreConfig", "--strict", "--module", "node16", "build/program.cts"], { stdio: "inherit" });
  const printed = execFileSync(process.execPath, ["--no-require-module", "build/program.cjs"], { encoding: "utf8" });
  const names = await Promise.all(entries.map(async (entry) => Object.keys(await import(entry)).sort()));
  assert.deepEqual(JSON.parse(printed), [4, names]);
});

test("where require can load ES modules, it gets the same classes as import", () => {
  assert.equal(createRequire(import.meta.url)("weir-client").Client, Client);
});
