// Lines a worker up again if its turn comes during a pause.
import type { AnyCheck, CheckAnswer, CheckOptions } from "../types.js";
import { sleep } from "./sleep.js";

type Ask = (checks: readonly AnyCheck[], options?: CheckOptions) => Promise<CheckAnswer>;

const maxChecks = 1000;

/** Seconds by which the answers about a window and its gate may differ. */
const tolerance = 1;

/**
 * A peek at a window cannot tell a pause from a queue. So a pause also closes a gate: a bucket with the same key, from which
 * nobody takes. All clients give it this window, which sets it apart from the application's own buckets.
 */
function gatesOf(checks: readonly AnyCheck[]): AnyCheck[] {
  return checks.filter((check) => check.window).map(({ key, group = "" }) => ({ key, group, limit: 1, window: "999983ms" }));
}

/** Adds as many gates as fit into the same call. */
export function withGates(windows: readonly AnyCheck[]): AnyCheck[] {
  const capacity = Math.max(maxChecks - windows.length, 0);
  return [...windows, ...gatesOf(windows).slice(0, capacity)];
}

/** A reset ends the pause of a window, but leaves its gate closed. So a gate counts only if its window stays in use for as long. */
async function isPaused(ask: Ask, windows: readonly AnyCheck[]): Promise<boolean> {
  const plain = windows.map((check) => ({ ...check, wait: undefined }) as AnyCheck);
  const { checks } = await ask([...gatesOf(windows), ...plain], { action: "peek", mode: "each" });
  return checks.slice(0, windows.length).some((gate, i) => {
    const inUseFor = checks[windows.length + i]?.reset_after ?? 0;
    return !gate.allowed && gate.retry_after <= inUseFor + tolerance;
  });
}

/** Takes the windows again while the worker wakes in a pause. It has slept for the answer's delay. */
export async function requeue(
  ask: Ask,
  checks: readonly AnyCheck[],
  answer: CheckAnswer,
  signal: AbortSignal | undefined,
): Promise<CheckAnswer> {
  const windows = checks.filter(waitOf);
  if (!(await isPaused(ask, windows))) return answer;
  const slept = answer.delay ?? 0;
  const restOf = (wait = "") => `${Math.max(Math.round(millisecondsOf(wait) - slept * 1000), 1)}ms`;
  const again = await ask(windows.map((check) => ({ ...check, wait: restOf(waitOf(check)) }) as AnyCheck));
  const merged = {
    ...answer,
    ...again,
    degraded: answer.degraded || again.degraded,
    delay: slept + (again.delay ?? 0),
    checks: answer.checks.map((result, i) => again.checks[windows.indexOf(checks[i] as AnyCheck)] ?? result),
  };
  if (!again.delay) return merged;
  await sleep(again.delay, signal);
  return requeue(ask, checks, merged, signal);
}

function waitOf(check: AnyCheck): string | undefined {
  return "wait" in check ? check.wait : undefined;
}

const millisecondsByUnit: Record<string, number> = { ms: 1, mil: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 };

/** Reads a duration that a node has accepted, such as `1m30s` or `2 minutes`. It ignores units below a millisecond. */
function millisecondsOf(duration: string): number {
  let total = 0;
  for (const [, number, unit = ""] of duration.toLowerCase().matchAll(/([\d.]+)\s*(ms|mil|[smhdw])/g)) {
    total += Number(number) * (millisecondsByUnit[unit] ?? 0);
  }
  return total;
}
