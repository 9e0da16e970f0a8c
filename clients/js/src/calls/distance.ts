// Requests share calls to save CPU time. That costs them the wait for a call under way, and a hop between nodes, because a
// shared call cannot go to the owner of each. Both are short while the nodes are near, but each is a whole round trip on a
// slow network. So the client measures how far away the nodes are, and shares fewer calls if they are far.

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
