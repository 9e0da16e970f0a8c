// Writes the package's tarball into the current folder, and prints its name. It compiles a temporary copy, for which it installs
// only what compiling needs, in the versions of the lock file. The tools of the tests are ten times as large.
import { execSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const compiler = ["typescript", "@types/node", "rate-limiter-flexible"];
const sources = ["src", "README.md", "tsconfig.json", "tsconfig.cjs.json", "commonjs.js", "package-lock.json"];

const manifest = readFileSync(new URL("package.json", import.meta.url), "utf8");
const copy = mkdtempSync(join(tmpdir(), "weir-client-"));
/** @type {(command: string) => string} */
const npm = (command) => execSync(`npm ${command}`, { cwd: copy, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
try {
  for (const name of sources) cpSync(new URL(name, import.meta.url), join(copy, name), { recursive: true });
  const { name, version, devDependencies } = JSON.parse(manifest);
  const dependencies = Object.fromEntries(compiler.map((tool) => [tool, devDependencies[tool]]));
  writeFileSync(join(copy, "package.json"), JSON.stringify({ name, version, dependencies }));
  npm("ci --include=optional --ignore-scripts --no-audit --no-fund");
  writeFileSync(join(copy, "package.json"), manifest);
  npm("run build"); // the user's ignore-scripts would keep npm pack from it
  const tarball = npm("pack --silent --ignore-scripts").trim().split("\n").at(-1);
  cpSync(join(copy, tarball), tarball);
  console.log(tarball);
} finally {
  rmSync(copy, { recursive: true, force: true });
}
