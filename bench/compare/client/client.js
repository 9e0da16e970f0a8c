// Asks about the README's request as an API server in JavaScript does: weir through its client, or a
// script in Redis through ioredis. Its arguments are weir or redis, and the servers' addresses. It
// reads runs from its input, and prints results, as run.go does.
import { readFileSync } from "node:fs";
import { createHistogram } from "node:perf_hooks";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";

const [name, address] = process.argv.slice(2);

// Each client becomes a function that says whether a request is allowed.
const clients = {
  async weir() {
    const { Client } = await import("../../../clients/js/dist/index.js");
    const weir = new Client({ nodes: address.split(",").map((host) => `http://${host}`), whenAway: "closed" });
    return async (_run, account, org) => {
      // The middleware sends this if it limits a whole application.
      const request = { can_wait: true, method: "GET", path: `/orgs/${org}/search`, params: {}, caller: { account, ip: "203.0.113.7" } };
      const decision = await weir.decide(request);
      if (decision.degraded) throw new Error(decision.away ? "no node has answered" : "the decision is degraded");
      if (!decision.headers["X-RateLimit-Remaining"]) throw new Error("the decision has no headers");
      return decision.allowed;
    };
  },
  async redis() {
    const { Redis } = await import("ioredis");
    const redis = new Redis(`redis://${address}`, { enableAutoPipelining: true });
    redis.defineCommand("take", { numberOfKeys: 2, lua: readFileSync(new URL("quota.lua", import.meta.url), "utf8") });
    return async ({ every, limit, quota, month_ends }, account, org) =>
      (await redis.take(`user:${account}`, `monthly:${org}`, every, limit, quota, month_ends))[0] === 1;
  },
};

const nameOf = (number) => String(number).padStart(12, "0");

// Executes a run, and returns its result.
async function execute(run) {
  const result = { connections: run.at_once, admitted: 0, refused: 0, errors: {} };
  let sent = 0;

  function nextAccount() {
    const n = sent++;
    if (!run.accounts) return n;
    return run.requests ? n % run.accounts : Math.floor(Math.random() * run.accounts);
  }

  async function askFor(milliseconds) {
    const latency = createHistogram();
    const latencies = [];
    const began = performance.now();
    const caller = async () => {
      for (let now = began; run.requests ? sent < run.requests : now < began + milliseconds; now = performance.now()) {
        const n = nextAccount();
        try {
          const allowed = await isAllowed(run, nameOf(run.first + n), nameOf(run.first_org + (n % run.orgs)));
          const took = performance.now() - now;
          latency.record(Math.ceil(took * 1e6));
          if (run.pause) latencies.push(took * 1000);
          result[allowed ? "admitted" : "refused"]++;
        } catch (error) {
          result.errors[error.message] = (result.errors[error.message] ?? 0) + 1;
        }
        if (run.pause) await setTimeout(run.pause * (0.5 + Math.random()));
      }
    };
    await Promise.all(Array.from({ length: run.at_once }, caller));
    return { latency, latencies, seconds: (performance.now() - began) / 1000 };
  }

  if (!run.requests) await askFor(run.warmup);
  const { latency, latencies, seconds } = await askFor(run.duration);
  const calls = latency.count;
  return {
    ...result, seconds, calls, calls_per_second: calls / seconds, decisions_per_second: calls / seconds,
    latencies_us: latencies,
    latency_us: { p50: latency.percentile(50) / 1000, p99: latency.percentile(99) / 1000, max: latency.max / 1000 },
  };
}

const isAllowed = await clients[name]();
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await execute(JSON.parse(line))));
}
process.exit();
