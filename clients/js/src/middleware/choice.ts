// Lets the policy choose among the routes that may serve a request. Taking from all would count shared buckets twice.
import type { Client } from "../client.js";
import type { ApiRequest, Decision, Problem } from "../types.js";
import type { Match } from "./routes.js";

/** A route that may serve a request. */
export interface Candidate extends Match {
  /** Whether the request goes ahead if the policy lacks the route. */
  optional?: boolean;
  /** Whether its pattern includes that of a later candidate, as that of middleware does. */
  broad?: boolean;
  /** Replaces the route if the policy has "*", where weir would read an unlisted wildcard as the value of a parameter. */
  location?: Location | undefined;
}

/** The method and path for which weir finds a route. */
export interface Location {
  method: string;
  path: string;
}

/** The routes that may serve a request, in order of preference. */
export type Candidates = [Candidate, ...Candidate[]];

type Peek = Decision | { error: Problem } | undefined;

const fallback: Candidate = { route: "*", params: {} };

/**
 * Returns the first candidate that the policy lists, or the client's decision if weir is away. A broad one needs a limit, and
 * never counts in a policy with "*": there weir itself goes from an unlisted route to a broader one.
 */
export async function choose(
  client: Client,
  candidates: Candidates,
  request: (target: Candidate | Location) => Promise<ApiRequest>,
): Promise<Candidate | Location | Decision> {
  if (candidates.length === 1 && !candidates[0].location) return candidates[0];
  const accepted = acceptedBy(client);
  const possible = () => candidates.filter(({ route, broad }) => (accepted.get("*") ? !broad : accepted.get(route) !== false));
  const peeks = new Map<Candidate, Peek>();
  if (!accepted.has("*") || possible().length > 1) {
    const asked = accepted.get("*") === false ? possible() : [fallback, ...possible()];
    const requests = await Promise.all(asked.map(request));
    const answers = await client.decideAll(requests.map((one) => ({ ...one, action: "peek", mode: undefined })));
    for (const [i, candidate] of asked.entries()) {
      const answer = answers[i];
      if (answer && "away" in answer) return answer;
      peeks.set(candidate, answer);
      // Other errors may precede the search for the route, and say nothing about it.
      if (answer && (!("error" in answer) || answer.error.field === "route")) accepted.set(candidate.route, !("error" in answer));
    }
  }
  const isListed = (candidate: Candidate) => {
    const limits = limitsOf(peeks.get(candidate));
    return accepted.get("*") ? limits !== limitsOf(peeks.get(fallback)) : !candidate.broad || Boolean(limits);
  };
  const chosen = possible().find(isListed) ?? possible()[0] ?? candidates.find(({ optional }) => !optional) ?? candidates[0];
  return (accepted.get("*") && chosen.location) || chosen;
}

/** Returns the names of a route's own buckets as one text, unless weir rejected the peek. */
function limitsOf(peek: Peek): string | undefined {
  return peek && "buckets" in peek ? peek.buckets.flatMap(({ bucket }) => (bucket === "global" ? [] : bucket)).join(" ") : undefined;
}

const memories = new WeakMap<Client, { since: number; accepted: Map<string, boolean> }>();

/** Returns which route names weir accepts, as far as peeks have shown. Policies change, so it starts anew after a second. */
function acceptedBy(client: Client): Map<string, boolean> {
  let memory = memories.get(client);
  if (!memory || performance.now() - memory.since >= 1000) {
    memory = { since: performance.now(), accepted: new Map() };
    memories.set(client, memory);
  }
  return memory.accepted;
}
