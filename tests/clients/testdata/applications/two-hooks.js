// Runs the manual's two hooks for Fastify under a global limit of 10. The arguments are the nodes, and the repository.
import assert from "node:assert/strict";
import fastify from "fastify";
import { Client } from "weir-client";
import { limiter } from "weir-client/express";
import { runnerFor } from "./manual.js";

const [urls, repository] = process.argv.slice(2);
const weir = new Client({ nodes: urls.split(","), whenAway: "throw", timeout: 60_000 });
const warnings = [];
console.warn = (line) => warnings.push(line);
const app = fastify();
for (const hook of ["fastify", "fastify-visitors"]) runnerFor(repository)(hook, { app, weir, limiter });
app.addHook("onRequest", async (request) => {
  request.user = { id: request.headers.user };
});
const site = await app.get("/", async () => "").listen({ host: "127.0.0.1", port: 0 });

async function servedOfTwenty(headersOf) {
  let served = 0;
  for (let i = 0; i < 20; i++) {
    const response = await fetch(site, { headers: headersOf(i) });
    await response.text();
    if (response.ok) served++;
  }
  return served;
}

const strangers = await servedOfTwenty(() => ({}));
const users = await servedOfTwenty((i) => ({ user: `user${i}` }));
await app.close();
assert.deepEqual({ strangers, users, warnings }, { strangers: 10, users: 20, warnings: [] });
