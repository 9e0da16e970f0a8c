// The sources are sorted into rooms, whose imports point down.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";

/** Each room has its files, and the other rooms that they may import. */
const rooms: Record<string, [files: RegExp, imports: string[]]> = {
  types: [/^(actions|costs|errors|ids|types|warn)\.ts$/, []],
  transport: [/^transport\//, ["types"]],
  calls: [/^calls\//, ["types", "transport"]],
  permit: [/^permit\//, ["types", "transport", "calls"]],
  client: [/^(client|index)\.ts$/, ["types", "transport", "calls", "permit"]],
  middleware: [/^middleware\/|^(express|hono)\.ts$/, ["types", "calls", "permit", "client"]],
  stores: [/^stores\/|^((express|fastify)-rate-limit|nestjs-throttler|rate-limiter-flexible)\.ts$/, ["types", "calls", "permit", "client"]],
};

function roomOf(file: string): string | undefined {
  return Object.entries(rooms).find(([, [files]]) => files.test(file))?.[0];
}

/** Returns the file that an import names, or undefined for another package. */
function resolve(file: string, specifier: string): string | undefined {
  if (specifier === "#connect") return "transport/connect.ts";
  if (specifier.startsWith(".")) return join(dirname(file), specifier).replace(/\.js$/, ".ts");
  return /^(#|weir-client)/.test(specifier) ? specifier : undefined; // in no room, so the test fails
}

test("every file is in a room, and its imports point down", () => {
  const files = readdirSync("src", { recursive: true, encoding: "utf8" }).filter((file) => statSync(`src/${file}`).isFile());
  assert(files.includes("transport/connect.ts"));
  const faults = files.flatMap((file) => {
    const room = roomOf(file);
    if (!room) return `${file} is in no room`;
    const allowed = [room, ...(rooms[room]?.[1] ?? [])];
    const imports = readFileSync(`src/${file}`, "utf8").matchAll(/\b(?:from|import|require)[\s(]*["'`]([^"'`\s]+)/g);
    const targets = [...imports].flatMap(([, specifier = ""]) => resolve(file, specifier) ?? []);
    return targets.filter((target) => !allowed.includes(roomOf(target) ?? "")).map((target) => `${file} must not import ${target}`);
  });
  assert.deepEqual(faults, []);
});
