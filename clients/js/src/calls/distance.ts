// Requests share calls to save CPU time. That costs them the wait for a call under way, and a hop between nodes, because a
// shared call cannot go to the owner of each. Both are short while the nodes are near, but each is a whole round trip on a
// slow network. So the client measures how far away the nodes are, and shares fewer calls if they are far.
//
// A busy process shares calls at any distance: it lacks CPU time, and reads answers so late that all nodes seem far.
import { isWithin } from "./health.js";

/** The distance in milliseconds from which on requests get calls of their own. */
const farAway = 1;
/** Bounds the CPU time for them. */
const callsPerMillisecond = 10;
/** Bounds their connections. */
const maxSingles = 64;

/** The number of round trips without an answer after which a node may hang. */
export const overdueAfter = 4;

/** Returns how many requests may be under way in calls of their own at a distance in milliseconds. */
export function singlesAt(distance: number): number {
  return distance < farAway ? 0 : Math.min(Math.floor(distance * callsPerMillisecond), maxSingles);
}

/** The load from which on a late answer may be the fault of this process. */
export const busy = 0.6;
/** The load from which on requests share calls at any distance. Single calls to far nodes can reach `busy`, and are still quicker. */
export const saturated = 0.9;
/** The milliseconds over which the load is measured. */
const loadInterval = 100;

interface LoopTimes {
  idle: number;
  active: number;
}

/** Only Node measures these. Elsewhere, and under fake timers, the function is missing, throws or returns nothing. */
function loopTimes(): LoopTimes {
  try {
    const { idle, active } = (performance as unknown as { eventLoopUtilization(): LoopTimes }).eventLoopUtilization();
    return { idle, active };
  } catch {
    return { idle: 0, active: 0 };
  }
}

/** Measures the part of its time for which the event loop has lately been active. */
export class Load {
  #since = performance.now();
  #times = loopTimes();
  #part = 0;

  measure(now: number): number {
    if (isWithin(loadInterval, this.#since, now)) return this.#part;
    const times = loopTimes();
    const active = times.active - this.#times.active;
    const idle = times.idle - this.#times.idle;
    this.#part = active > 0 ? active / (active + idle) : 0;
    this.#since = now;
    this.#times = times;
    return this.#part;
  }
}
