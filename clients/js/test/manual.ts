// Runs the blocks of JavaScript on the page for frameworks. They are no whole modules, so examples.js leaves them out.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const page = readFileSync("../../docs/frameworks/javascript.md", "utf8");

/** Runs a block with these variables in place of its imports, and returns the expression `result`. */
export function runBlock<Result>(name: string, variables: Record<string, unknown>, result = ""): Result {
  const [, code] = page.match(new RegExp(`^\`\`\`js ${name}\n(.*?)^\`\`\`$`, "ms")) ?? [];
  assert(code, `the manual has no block ${name}`);
  return new Function(...Object.keys(variables), `${code.replace(/^import .*/gm, "")}return ${result}`)(...Object.values(variables));
}
