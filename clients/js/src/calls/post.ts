// One call to one address, and what its response means.
import { RequestError } from "../errors.js";
import type { Response, Send } from "../transport/connect.js";
import type { Extend } from "../transport/timeout.js";
import { explain, NotProcessed, turnedAway } from "../transport/unprocessed.js";
import type { Problem } from "../types.js";

export interface Address {
  readonly url: string;
  readonly send: Send;
  /** The paths that weir has answered here. */
  readonly served: Set<string>;
}

/** How many paths of a node the client remembers. Each operation has one. */
const maxPaths = 1000;

/** A peek needs no policy and spends nothing. */
export const peek = JSON.stringify({ checks: [{ key: "weir-client:verify", limit: 1, period: "day" }], action: "peek" });

/** The answer to one request. */
export type Answer = { allowed: boolean; degraded?: boolean; taken?: true } | { error: Problem };

/** A 4xx that is not weir's. It does not prove that no node has processed the call. */
export class ProxyError extends RequestError {}

/** The most bytes that a node reads. It hangs up on a longer call, which would look like an outage. */
const maxBody = 4 << 20;

/** Throws the RequestError of a node if the call is too long. */
export function checkLength(bodies: readonly string[]): void {
  const characters = bodies.reduce((sum, body) => sum + body.length + 1, 1);
  if (characters * 3 <= maxBody) return; // none has more bytes in UTF-8
  if (new TextEncoder().encode(`[${bodies.join()}]`).length <= maxBody) return;
  const detail = `more than ${maxBody} bytes of body`;
  throw new RequestError({ type: "about:blank", title: "Request Entity Too Large", status: 413, detail });
}

/** Sends requests to one node and returns their answers, and the response with its hints. */
export async function post(
  node: Address,
  path: string,
  bodies: readonly string[],
  ms: number,
  extend?: Extend,
  unref?: boolean,
  headers?: Record<string, string>,
): Promise<[Answer[], Response]> {
  const { url, send, served } = node;
  const body = `[${bodies.join()}]`;
  const sendOnce = () => send(path, body, ms, extend, unref, headers).catch(explain);
  let response = await sendOnce();
  // A node closes a new connection with a 408 if nothing arrives for ten seconds. Here this process was busy for that long.
  if (response.status === 408 && turnedAway(response)) response = await sendOnce();
  const { status, text } = response;
  const reason = turnedAway(response);
  if (reason) throw new NotProcessed(reason);
  if (status !== 200 && !isProblem(response)) {
    response.noteResponder?.(false);
    // Any other 4xx stays a rejection, because a visitor might cause it.
    if (status === 404 && served.has(path)) throw new Error("answered with HTTP 404, as a proxy without healthy nodes does");
  }
  if (status >= 400 && status < 500 && status !== 408) throw rejection(response, shown(url));
  if (status !== 200) throw new Error(`answered with HTTP ${status}`);
  const answers = parseJSON(text);
  if (!Array.isArray(answers) || answers.length !== bodies.length || !answers.every(isAnswer)) {
    response.noteResponder?.(false);
    throw new Error("sent an answer that is not weir's");
  }
  if (answers.every((answer) => statusOf(answer) === 503)) throw new NotProcessed("is not ready");
  response.noteResponder?.(true);
  if (served.size < maxPaths) served.add(path);
  return [answers, response];
}

/** Reports whether a response has the type of weir's errors. */
function isProblem({ type }: Response): boolean {
  return type?.startsWith("application/problem+json") ?? false;
}

function parseJSON(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns a node's URL for messages, without its password. */
export function shown(url: string): string {
  return url.replace(/\/\/:[^/]*@/, "//");
}

function isAnswer(value: unknown): value is Answer {
  const answer = value as { allowed?: unknown; error?: { detail?: unknown } } | null;
  return typeof answer?.allowed === "boolean" || typeof answer?.error?.detail === "string";
}

/** Returns the HTTP status that the request would have got in a call of its own. */
export function statusOf(answer: Answer): number {
  return "error" in answer ? answer.error.status : 200;
}

/** Returns the error for a 4xx. If the response is not weir's, its problem says so. */
function rejection(response: Response, url: string): RequestError {
  const { status, text } = response;
  if (isProblem(response)) return new RequestError(JSON.parse(text));
  const detail = `HTTP ${status}, but not from weir; check what listens at ${url}`;
  return new ProxyError({ type: "about:blank", title: `HTTP ${status}`, status, detail });
}
