// Writes the examples in the README and the manual to files, so that they are compiled and tested with the rest.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";

const paths = [
  "../README.md",
  "../../../docs/frameworks/javascript.md",
  "../../../docs/addresses.md",
  "../../../docs/handlers.md",
  "../../../docs/recipes/workers.md",
  "../../../docs/stores.md",
  "../../../docs/testing.md",
];
const pages = paths.map((page) => readFileSync(new URL(page, import.meta.url), "utf8"));
const readme = pages.join("").replaceAll("whenAway:", "timeout: 60_000, whenAway:"); // for a busy machine
const folder = new URL("examples/", import.meta.url);
mkdirSync(folder, { recursive: true });
for (const [, name, text] of readme.matchAll(/^```ts (\S+)\n(.*?)^```$/gms)) writeFileSync(new URL(name, folder), text);
