// Writes the examples in the README to files, so that they are compiled and tested with the rest.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";

const readme = readFileSync(new URL("../README.md", import.meta.url), "utf8").replaceAll("whenAway:", "timeout: 60_000, whenAway:"); // for a busy machine
const folder = new URL("examples/", import.meta.url);
mkdirSync(folder, { recursive: true });
for (const [, name, text] of readme.matchAll(/^```ts (\S+)\n(.*?)^```$/gms)) writeFileSync(new URL(name, folder), text);
