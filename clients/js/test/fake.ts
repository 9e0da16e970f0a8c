// Simulated nodes and time. Tests decide when nodes answer and when time passes, so they know which requests are waiting.
import { performance } from "node:perf_hooks";
import type { TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Client, type ClientOptions } from "weir-client";

export const allowed = { allowed: true, headers: {}, effects: [], degraded: false, buckets: [] };

/** A call that the client has sent and that has no answer yet. */
export interface Call {
  node: string;
  path: string;
  requests: any[];
  /** Answers the call. By default all requests are allowed. */
  answer(answers?: unknown, status?: number, hints?: Record<string, string>): Promise<void>;
  /** Breaks the connection. */
  lose(): Promise<void>;
}

/** Waits until the client has done everything that it can do without time passing. */
async function settle(): Promise<void> {
  for (let i = 0; i < 10; i++) await turn();
}

/** Lets the test set the part of its time for which the event loop is busy. */
export function fakeLoad(t: TestContext): { load: number } {
  const loop = { load: 0 };
  const times = { active: 0, idle: 0 };
  t.mock.method(performance, "eventLoopUtilization", () => {
    times.active += loop.load;
    times.idle += 1 - loop.load;
    return times;
  });
  return loop;
}

/** Returns a client, its unanswered calls, a function that lets time pass, and settle. */
export function fake(t: TestContext, options: Partial<ClientOptions> = {}) {
  const calls: Call[] = [];
  const pings = { sent: 0, status: 404, answer: "" };
  const tests = { areAnswered: true }; // those in the background
  const send = (url: string, { body, signal }: RequestInit) =>
    new Promise<Response>((resolve, reject) => {
      const { origin, pathname } = new URL(url);
      if (pathname === "/v1/ping") {
        pings.sent++;
        return resolve(new Response(pings.answer, { status: pings.status }));
      }
      if (String(body).includes("weir-client:verify")) {
        return tests.areAnswered ? resolve(Response.json([allowed])) : signal?.addEventListener("abort", () => reject(signal.reason));
      }
      const requests = JSON.parse(body as string);
      const end = (settleCall: () => void) => {
        calls.splice(calls.indexOf(call), 1);
        settleCall();
        return settle();
      };
      const call: Call = {
        node: origin,
        path: pathname,
        requests,
        answer: (answers = requests.map(() => allowed), status = 200, hints = {}) => {
          const headers = { "Content-Type": "application/problem+json", ...hints };
          return end(() => resolve(new Response(JSON.stringify(answers), { status, headers })));
        },
        lose: () => end(() => reject(new Error("lost"))),
      };
      signal!.addEventListener("abort", () => void end(() => reject(signal!.reason)));
      calls.push(call);
    });

  let now = 1000;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(performance, "now", () => now);
  const loop = fakeLoad(t);
  const pass = async (ms: number) => {
    await settle();
    for (const end = now + ms; now < end; ) {
      now++;
      t.mock.timers.tick(1);
      await settle();
    }
  };
  const weir = new Client({ nodes: ["http://one"], whenAway: "closed", onAway: () => {}, fetch: send as typeof fetch, ...options });
  return { weir, calls, pings, tests, loop, pass, settle };
}
