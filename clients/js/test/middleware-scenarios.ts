// Runs the section `middleware` of clients/scenarios.json. It needs nodes with that section's policy, so `npm test` does not run it.
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { readFileSync, truncateSync, writeFileSync } from "node:fs";
import { type IncomingMessage, request, type Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { format } from "node:util";
import { type ApiRequest, Client } from "weir-client";
import { WebSocket } from "ws";
import { apps, origin, type Setup } from "./apps.js";
import { until } from "./harness.js";
import { fresh, nodes } from "./live.js";
import { appsOfManual } from "./manual-apps.js";

interface Send {
  send: string;
  headers?: Record<string, string>;
  body?: string;
  preflight?: boolean;
  times?: number;
  eventually?: boolean;
  status?: number;
  ran?: boolean;
  text?: string;
  json?: unknown;
  has?: Record<string, string>;
  hides?: string[];
  logs?: string[];
}

interface Scenario {
  name: string;
  needs?: string;
  cors?: boolean;
  prefix?: string;
  unavailable?: "open" | "closed";
  slow_releases?: boolean;
  steps: (Send | { start: string } | { do: "disconnect" | "finish" })[];
}

interface Section {
  scenarios: Scenario[];
  spellings: { first: string; then: string; status: number }[];
}

const { scenarios, spellings }: Section = JSON.parse(readFileSync("../scenarios.json", "utf8")).middleware;

const file = resolve("build/download");
writeFileSync(file, "");
truncateSync(file, 32 << 20);

type Build = (setup: Setup) => Server | Promise<Server>;

class SlowReleases extends Client {
  override async decide(request: ApiRequest) {
    if (request.action === "release") await pause(50);
    return super.decide(request);
  }
}

/** Serves the scenario's application to new callers, and returns what its steps act on. */
async function start(t: TestContext, build: Build, { unavailable, slow_releases, cors = false, prefix = "" }: Scenario) {
  const options = { nodes: unavailable ? ["http://127.0.0.1:1"] : nodes, timeout: 60_000, onAway: () => {} };
  const weir = new (slow_releases ? SlowReleases : Client)({ ...options, whenAway: unavailable ?? "throw" });
  const [id, ip] = [fresh(), `2001:db8:${randomInt(9999)}:${randomInt(9999)}::1`];
  const caller: Setup["caller"] = (key) => ({ account: key && id + key, ip });
  const log = t.mock.method(console, "error", () => {});
  const events = new EventEmitter();
  const ran = t.mock.fn();
  const server = await build({ weir, caller, cors, prefix, file, events: events.on("ran", ran) });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const logged = () => log.mock.calls.map((call) => format(...call.arguments)).join("\n");
  return { server, port: (server.address() as AddressInfo).port, events, runs: () => ran.mock.callCount(), logged };
}

type App = Awaited<ReturnType<typeof start>>;

function open({ port }: App, line: string, headers: Record<string, string> = {}, body?: string) {
  const [method, path] = line.replace("{long}", "a".repeat(20_000)).replace("{letters}", "a".repeat(300)).split(" ");
  const length = body ? { "Content-Length": body.length } : {};
  const call = request({ host: "127.0.0.1", port, method, path, headers: { ...length, ...headers }, agent: false }).end(body);
  const response = new Promise<IncomingMessage>((resolve) => call.on("response", resolve).on("error", () => {}));
  return { call, response };
}

async function send(app: App, step: Send): Promise<void> {
  const headers = { ...(step.preflight && { Origin: origin, "Access-Control-Request-Method": "POST" }), ...step.headers };
  const runs = app.runs();
  const response = await open(app, step.send, headers, step.body).response;
  const body = await text(response);
  const got: Record<string, () => unknown> = {
    status: () => response.statusCode,
    ran: () => app.runs() > runs,
    text: () => body,
    json: () => JSON.parse(body),
    has: () =>
      Object.fromEntries(Object.keys(step.has ?? {}).map((name) => [name, String(response.headers[name.toLowerCase()]).split(";")[0]])),
    hides: () => step.hides?.filter((word) => !`${response.rawHeaders}${body}`.toLowerCase().includes(word)),
    logs: () => step.logs?.filter((word) => app.logged().includes(word)),
  };
  for (const [field, want] of Object.entries(step)) {
    if (["send", "headers", "body", "preflight", "times", "eventually"].includes(field)) continue;
    assert.deepEqual((got[field] ?? assert.fail(`unknown field ${field}`))(), want, `${field} of ${step.send}`);
  }
}

/** Makes a request, waits for its handler, and returns the actions of the step `do`. */
async function begin(t: TestContext, app: App, line: string) {
  const [accepted, ran] = [once(app.server, "connection"), once(app.events, "ran")];
  const socket = line === "GET /socket" ? new WebSocket(`ws://127.0.0.1:${app.port}/socket`) : undefined;
  const isUpload = line === "POST /upload";
  const { call, response } = socket ? {} : isUpload ? open(app, line, { "Content-Length": "2" }, "a") : open(app, line);
  t.after(() => socket?.terminate());
  const isAnswered = line !== "GET /slow" && !isUpload;
  await Promise.all([ran, socket ? once(socket, "open") : isAnswered && response]);
  const [connection] = (await accepted) as [Socket];
  return {
    async disconnect() {
      socket?.close();
      call?.destroy();
      await until(() => connection.closed);
    },
    async finish() {
      app.events.emit("finish");
      if (response && !call?.destroyed) await once((await response).resume(), "end");
    },
  };
}

for (const [framework, build] of Object.entries<Build>({ ...apps, ...appsOfManual })) {
  for (const scenario of scenarios) {
    if (scenario.needs === "websocket" && framework in appsOfManual) continue; // ws serves those, as in sockets.ts
    test(`${framework}: ${scenario.name}`, async (t) => {
      const app = await start(t, build, scenario);
      let started: Awaited<ReturnType<typeof begin>> | undefined;
      for (const step of scenario.steps) {
        if ("start" in step) started = await begin(t, app, step.start);
        else if ("do" in step) await started?.[step.do]();
        else if (step.eventually) await until(async () => !(await send(app, step).catch((error) => error)));
        else for (let i = 0; i < (step.times ?? 1); i++) await send(app, step);
      }
    });
  }
  if (framework === "Hono with matchedRoutes") continue; // it sends no path
  for (const { first, then, status } of spellings) {
    if (framework === "Fastify" && then.includes("%ff")) continue; // it answers with 400 before any hook
    test(`${framework}: ${then} after ${first}`, async (t) => {
      const app = await start(t, build, { name: then, steps: [] });
      await send(app, { send: first });
      await send(app, { send: then, status });
    });
  }
}
