import type { Connect, Response, Send } from "./connect.js";
import { overdueAfter } from "./distance.js";
import { AwayError, RequestError } from "./errors.js";
import { Hints } from "./hints.js";
import { mistakeLogger, remedyForFailure, remedyForProblem } from "./mistakes.js";
import type { Problem } from "./types.js";
import { explain, NotProcessed, turnedAway } from "./unprocessed.js";

/** How many milliseconds calls skip a node after it failed, while others answer. */
const skipTime = 1000;

interface Node {
  readonly url: string;
  readonly send: Send;
  /** Calls under way. */
  calls: number;
  /** By `performance.now()`; 0 if the latest call succeeded. */
  skipUntil: number;
  /** Milliseconds that its quickest call took; missing before the first answer. */
  quickest?: number;
  /** Since when it has owed an answer, by `performance.now()`, if calls are under way. */
  awaited: number;
}

/** The answer to one request. */
export type Answer = { allowed: boolean; degraded?: boolean; taken?: true } | { error: Problem };

/** A 4xx that is not weir's. It does not prove that no node has processed the call. */
export class ProxyError extends RequestError {}

/** The nodes of a cluster. Any of them answers any request. */
export class Nodes {
  readonly urls: readonly string[];
  readonly #connect: (url: string) => Send;
  readonly #nodes: Node[];
  readonly #hints: Hints<Node>;
  readonly #timeout: number;
  readonly #logMistake = mistakeLogger();
  #next: number; // the node that the next call starts with
  #answered = 0; // when a node answered last
  #lost = false; // whether no node answered during a whole call
  #searchUntil = 0; // until when a call tests the nodes after that; not a flag, because Cloudflare Workers may abandon the call

  /**
   * @param urls - API addresses
   * @param timeout - milliseconds for a whole call
   * @param maxAge - milliseconds for which a connection is used
   */
  constructor(urls: readonly string[], token: string | undefined, timeout: number, maxAge: number, connect: Connect) {
    if (urls.length === 0) throw new TypeError("nodes: must contain at least one address");
    if (!(timeout > 0 && timeout < 2 ** 31)) throw new TypeError(`timeout: ${timeout} is not a positive number of milliseconds`);
    if (!(maxAge > 0)) throw new TypeError(`maxConnectionAge: ${maxAge} is not a positive number of milliseconds`);
    const headers = new Headers({ "Content-Type": "application/json" });
    if (token !== undefined) headers.set("Authorization", `Bearer ${token}`); // Headers removes a line break at the end
    this.urls = urls.map(base);
    this.#connect = (url) => connect(url, Object.fromEntries(headers), maxAge);
    this.#nodes = this.urls.map((url) => ({ url, send: this.#connect(url), calls: 0, skipUntil: 0, awaited: 0 }));
    this.#hints = new Hints(this.#nodes);
    this.#timeout = timeout;
    this.#next = Math.floor(Math.random() * urls.length); // so that the processes of an API do not all start with the same node
  }

  /** Whether no node has answered lately. Then one call at a time tests the nodes, and all others fail at once. */
  get lost(): boolean {
    return this.#lost;
  }

  /** Milliseconds of a round trip to the farthest healthy node. It goes by each node's quickest call, which load does not prolong. */
  get distance(): number {
    return this.#nodes.reduce((farthest, node) => (node.skipUntil === 0 ? Math.max(farthest, node.quickest ?? 0) : farthest), 0);
  }

  /** Whether the next call tests a failed node. It should contain only one request, because the node may still hang. */
  isProbing(once: boolean): boolean {
    const now = performance.now();
    return this.#lost || (!once && this.#nodes.some((node) => isDue(node, now)));
  }

  /**
   * Sends requests in one call, to one node after another until one answers.
   *
   * @param bodies - the requests as JSON
   * @param once - whether at most one node may process the call
   * @param waited - milliseconds that the oldest request was queued
   * @param first - the first request, for hints
   * @throws RequestError if a node rejects the whole call
   * @throws AwayError if no node answers in time
   */
  async call(path: string, bodies: readonly string[], once: boolean, waited: number, first: unknown): Promise<Answer[]> {
    if (!this.#lost) return this.#tryNodes(path, bodies, once, waited, first);
    if (performance.now() < this.#searchUntil) throw new AwayError("no weir node has answered lately");
    this.#searchUntil = performance.now() + this.#timeout;
    try {
      return await this.#tryNodes(path, bodies, once, waited, first);
    } finally {
      this.#searchUntil = 0;
    }
  }

  /** Sends a request to one address, without failover, and returns the answer or the error. */
  ask(url: string, path: string, body: string): Promise<Answer | Error> {
    const node = { url, send: this.#connect(url), calls: 0, skipUntil: 0, awaited: 0 };
    return post(node, path, [body], this.#timeout).then(([answers]) => answers[0]!, (error: Error) => error);
  }

  async #tryNodes(path: string, bodies: readonly string[], once: boolean, waited: number, first: unknown): Promise<Answer[]> {
    const began = performance.now();
    const keys = path === "v1/decide" && bodies.length === 1 && !once ? this.#hints.keysOf(first) : undefined;
    const nodes = this.#order(began, once, keys && this.#hints.ownerOf(keys));
    const alone = nodes.length === 1;
    if (alone && !this.#lost) nodes.push(...nodes); // the address may stand for several nodes, so try another connection
    const failures: string[] = [];
    let doubtful = false; // whether a node may have processed a try that failed
    // Requests are queued for milliseconds. If it took longer, this process was busy, so the call still gets half of the timeout.
    let left = this.#timeout - Math.min(waited, this.#timeout / 2);
    for (const [i, node] of nodes.entries()) {
      if (left <= 0) break;
      const share = alone && once ? left : Math.min(left, Math.max(left / (nodes.length - i), this.#timeout / 4));
      const sent = performance.now();
      if (node.calls === 0) node.awaited = sent;
      node.calls++;
      try {
        const [answers, response] = await post(node, path, bodies, share);
        node.awaited = performance.now();
        node.quickest = Math.min(node.quickest ?? Infinity, node.awaited - sent);
        if (keys) this.#hints.learn(node, keys, response);
        this.#succeeded(node);
        return doubtful ? answers.map((answer, i) => repeated(answer, path, bodies[i]!)) : answers;
      } catch (error) {
        if (error instanceof RequestError) {
          this.#logMistake(`${shown(node.url)} ${error.message}`, remedyForProblem(error.problem));
          this.#succeeded(node);
          throw error;
        }
        this.#logMistake(`${shown(node.url)} ${(error as Error).message}`, remedyForFailure((error as Error).message));
        const now = performance.now();
        left -= Math.min(share, now - sent); // more than share has passed if this process was busy
        node.skipUntil = now + skipTime;
        failures.push(`${shown(node.url)} ${(error as Error).message}`);
        doubtful ||= !(error instanceof NotProcessed);
        if (once && doubtful) throw away(failures);
      } finally {
        node.calls--;
      }
    }
    if (this.#answered < began) this.#lost = true;
    throw away(failures);
  }

  /**
   * Returns all nodes in the order to try them: first a failed node that is due for another try, then healthy nodes with the
   * fewest calls first, then nodes that failed lately. A call that can be sent only once would be lost at a node that still
   * hangs, so it tries all failed nodes last. The owner leads the healthy nodes, unless calls pile up there.
   */
  #order(now: number, once: boolean, owner: Node | undefined): Node[] {
    const first = this.#next++ % this.#nodes.length;
    const nodes = [...this.#nodes.slice(first), ...this.#nodes.slice(0, first)];
    const due = once ? undefined : nodes.find((node) => isDue(node, now));
    if (due) due.skipUntil = now + skipTime; // other calls keep skipping it
    const load = (node: Node) => (node === owner && !this.#pilesUp(node, now) ? -1 : node.calls);
    const rank = (node: Node) => (node === due ? -2 : node.skipUntil === 0 ? load(node) : Infinity);
    return nodes.sort((a, b) => (rank(a) < rank(b) ? -1 : rank(a) > rank(b) ? 1 : 0));
  }

  /** Reports whether a node has several calls under way, and its next answer is overdue. */
  #pilesUp(node: Node, now: number): boolean {
    return node.calls >= 2 && now - node.awaited >= overdueAfter * this.distance;
  }

  #succeeded(node: Node): void {
    node.skipUntil = 0;
    this.#answered = performance.now();
    this.#lost = false;
  }
}

/** Sends requests to one node and returns their answers, and the response with its hints. */
async function post({ url, send }: Node, path: string, bodies: readonly string[], ms: number): Promise<[Answer[], Response]> {
  const body = `[${bodies.join()}]`;
  let response = await send(path, body, ms).catch(explain);
  // A node closes a new connection with a 408 if nothing arrives for ten seconds. Here this process was busy for that long.
  if (response.status === 408 && turnedAway(response)) response = await send(path, body, ms).catch(explain);
  const { status, text } = response;
  const reason = turnedAway(response);
  if (reason) throw new NotProcessed(reason);
  if (status >= 400 && status < 500 && status !== 408) throw rejection(response, shown(url));
  if (status !== 200) throw new Error(`answered with HTTP ${status}`);
  const answers = parseJSON(text);
  if (!Array.isArray(answers) || answers.length !== bodies.length || !answers.every(isAnswer)) {
    throw new Error("sent an answer that is not weir's");
  }
  if (answers.every((answer) => statusOf(answer) === 503)) throw new NotProcessed("is not ready");
  return [answers, response];
}

/** Marks the answer to a take or an allowance that an earlier try may have counted, too. */
function repeated(answer: Answer, path: string, body: string): Answer {
  if ("error" in answer || answer.degraded) return answer;
  if (path.startsWith("v1/allowances/")) return { ...answer, degraded: true };
  if ((JSON.parse(body).action ?? "take") !== "take") return answer;
  return { ...answer, degraded: true, ...(answer.allowed && { taken: true }) };
}

/** Reports whether a node has failed and should be tried again. */
function isDue(node: Node, now: number): boolean {
  return node.skipUntil > 0 && node.skipUntil <= now;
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

function isAnswer(answer: any): answer is Answer {
  return typeof answer?.allowed === "boolean" || typeof answer?.error?.detail === "string";
}

/** Returns the HTTP status that the request would have got in a call of its own. */
export function statusOf(answer: Answer): number {
  return "error" in answer ? answer.error.status : 200;
}

function away(failures: string[]): AwayError {
  return new AwayError(`no weir node answered: ${failures.join("; ")}`);
}

/** Returns a node's URL with one slash at its end. */
function base(node: string): string {
  const url = URL.canParse(node) ? new URL(node) : undefined;
  if (!url || !/^https?:$/.test(url.protocol) || url.username || url.search || url.hash) {
    throw new TypeError(`nodes: ${JSON.stringify(node)} is not an address such as http://127.0.0.1:8080`);
  }
  return url.href.replace(/\/*$/, "/");
}

/** Returns the error for a 4xx. If the response is not weir's, its problem says so. */
function rejection({ status, type, text }: Response, url: string): RequestError {
  if (type?.startsWith("application/problem+json")) return new RequestError(JSON.parse(text));
  const detail = `HTTP ${status}, but not from weir; check what listens at ${url}`;
  return new ProxyError({ type: "about:blank", title: `HTTP ${status}`, status, detail });
}
