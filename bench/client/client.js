// Asks for decisions as an API server in JavaScript does: weir through its client, or a
// script in Redis through ioredis. It is started with the client's name and the server's
// address, reads runs from its input, and prints results, as run.go does.
import { readFileSync } from "node:fs";
import { createHistogram } from "node:perf_hooks";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";

const [name, address] = process.argv.slice(2);

// Each client becomes a function that says whether a key is allowed.
const clients = {
  async weir(options) {
    const { Client } = await import("../../clients/js/dist/index.js");
    const weir = new Client({ nodes: address.split(",").map((host) => `http://${host}`), whenAway: "closed", ...options });
    return async ({ route }, account) => {
      const caller = { account, credential: "session", ip: "203.0.113.7" };
      const decision = await weir.decide({ route, params: { guild_id: "42" }, caller });
      if (decision.degraded) throw new Error(decision.away ? "no node has answered" : "the decision is degraded");
      return decision.allowed;
    };
  },
  async undici() {
    const { Agent } = await import("../../clients/js/node_modules/undici/index.js");
    return this.weir({ dispatcher: new Agent() });
  },
  async ioredis() {
    const { Redis } = await import("ioredis");
    const redis = new Redis(`redis://${address}`, { enableAutoPipelining: true });
    redis.defineCommand("take", { numberOfKeys: 1, lua: readFileSync(new URL("gcra.lua", import.meta.url), "utf8") });
    return async ({ every, limit }, key) => (await redis.take(`bucket:${key}`, every, limit))[0] === 1;
  },
};

// Makes a run, and returns what it was like.
async function make(run) {
  const asked = new Uint32Array(run.keys);
  const admitted = new Uint32Array(run.keys);
  const errors = {};

  async function askFor(milliseconds) {
    const latency = createHistogram();
    const cpu = process.cpuUsage();
    const began = performance.now();
    const worker = async () => {
      for (let sent = began; sent < began + milliseconds; sent = performance.now()) {
        const key = Math.floor(Math.random() * run.keys);
        try {
          const allowed = await isAllowed(run, String(run.first + key).padStart(12, "0"));
          latency.record(Math.ceil((performance.now() - sent) * 1e6));
          asked[key]++;
          if (allowed) admitted[key]++;
        } catch (error) {
          errors[error.message] = (errors[error.message] ?? 0) + 1;
        }
        if (run.pause) await setTimeout(run.pause * (0.5 + Math.random()));
      }
    };
    await Promise.all(Array.from({ length: run.at_once }, worker));
    const seconds = (performance.now() - began) / 1000;
    const { user, system } = process.cpuUsage(cpu);
    return { latency, seconds, cpu: user + system };
  }
  await askFor(run.warmup);
  const { latency, seconds, cpu } = await askFor(run.duration);

  const faults = [];
  asked.forEach((times, key) => {
    const right = Math.min(times, run.limit); // nothing drains meanwhile
    if (admitted[key] !== right) faults.push(`key ${key} was admitted ${admitted[key]} times of ${times}; right would be ${right}`);
  });
  const calls = latency.count;
  if (calls === 0) faults.push("nothing was answered while it was measured");
  const sum = (counts) => counts.reduce((a, b) => a + b, 0);
  return {
    connections: run.at_once, batch: 1, spread: "uniform", keys: run.keys, seconds,
    calls, calls_per_second: calls / seconds, decisions_per_second: calls / seconds,
    latency_us: { p50: latency.percentile(50) / 1000, p99: latency.percentile(99) / 1000, max: latency.max / 1000 },
    client_cpu_us_per_call: calls && cpu / calls,
    admitted: sum(admitted), refused: sum(asked) - sum(admitted),
    errors, faults: faults.slice(0, 5), verified: faults.length === 0 && Object.keys(errors).length === 0,
  };
}

const isAllowed = await clients[name]();
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await make(JSON.parse(line))));
}
process.exit();
