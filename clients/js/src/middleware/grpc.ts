// Reads what the headers of gRPC, gRPC-Web and Connect mean for refunds and for waiting.
import type { Visitor } from "../permit/permit.js";

const millisecondsByUnit: Record<string, number> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** Describes the sender of a request that reached the middleware at `began`. */
export function visitorOf(header: (name: string) => unknown, began: number, hasLeft: () => boolean): Visitor {
  const failsWith200 = /^application\/(grpc|connect\+)/i.test(String(header("content-type")));
  return { hasLeft, deadline: deadlineOf(header, began), failsWith200 };
}

/** Returns when the visitor's own deadline may have passed, by `performance.now()`. */
export function deadlineOf(header: (name: string) => unknown, began: number): number {
  const connect = timeoutOf(header("connect-timeout-ms"), /^(\d{1,10})$/);
  const grpc = timeoutOf(header("grpc-timeout"), /^(\d{1,8})([HMSmun])$/);
  // Other clocks for this deadline may have started before ours.
  // A share alone is no margin, because the visitor can choose a short timeout.
  return began + 0.9 * Math.min(connect, grpc) - 100;
}

/** Returns milliseconds. A malformed value is 0, because a lenient framework may read anything into it. */
function timeoutOf(value: unknown, form: RegExp): number {
  if (value === undefined) return Infinity;
  const [, digits = 0, unit = "m"] = form.exec(String(value)) ?? [];
  const ms = Number(digits) * (millisecondsByUnit[unit] ?? 0);
  return ms < 2 ** 31 ? ms : 0; // a framework's timer for a longer one fires at once
}
