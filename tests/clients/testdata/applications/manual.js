import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const pages = ["clients/js/README.md", "docs/frameworks/javascript.md", "docs/refunds.md", "docs/recipes/login.md"];

/** Returns a function that runs the manual's block with a name, and returns one of its variables. `edit` may change it. */
export function runnerFor(repository) {
  const manual = pages.map((page) => readFileSync(`${repository}/${page}`, "utf8")).join("");
  const blocks = new Map([...manual.matchAll(/^```js (\S+)\n(.*?)^```$/gms)].map(([, name, code]) => [name, code]));
  return (name, names, result = "", edit = (code) => code) => {
    assert(blocks.has(name), `the manual has no block ${name}`);
    return new Function(...Object.keys(names), `${edit(blocks.get(name))}return ${result}`)(...Object.values(names));
  };
}
