import { readFileSync } from "node:fs";

/** Returns a function that runs the pages' block that contains a text, and returns one of its variables. */
export function runnerFor(pages) {
  const manual = pages.map((page) => readFileSync(page, "utf8")).join("");
  const blocks = [...manual.matchAll(/^```js\n(.*?)^```$/gms)].map(([, code]) => code);
  return (text, names, result = "") => {
    const code = blocks.find((block) => block.includes(text)).replace(/^export /, "");
    return new Function(...Object.keys(names), `${code}return ${result}`)(...Object.values(names));
  };
}
