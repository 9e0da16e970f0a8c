import { readFileSync } from "node:fs";

/** Returns a function that runs the pages' block that contains a text, and returns one of its variables. `edit` may change it. */
export function runnerFor(pages) {
  const manual = pages.map((page) => readFileSync(page, "utf8")).join("");
  const blocks = [...manual.matchAll(/^```js\n(.*?)^```$/gms)].map(([, code]) => code);
  return (text, names, result = "", edit = (code) => code) => {
    const code = blocks.find((block) => block.includes(text)).replace(/^export /, "");
    return new Function(...Object.keys(names), `${edit(code)}return ${result}`)(...Object.values(names));
  };
}
