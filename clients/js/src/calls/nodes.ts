import { mustNotRepeat, needsNode } from "../actions.js";
import { AwayError, RequestError } from "../errors.js";
import type { Connect, Detach, Response, Send } from "../transport/connect.js";
import { NotProcessed } from "../transport/unprocessed.js";
import type { ApiAction } from "../types.js";
import { Tests } from "./background.js";
import { busy, Load, overdueAfter, saturated } from "./distance.js";
import { headersOfCall, headersOfRetry } from "./headers.js";
import { ClusterHealth, Health } from "./health.js";
import { Hints, isFromPrimary, type Keys } from "./hints.js";
import { mistakeLogger, remedyForFailure, remedyForProblem } from "./mistakes.js";
import { checkNamespaces } from "./namespace.js";
import { Attempt, Pings } from "./patience.js";
import { type Address, type Answer, checkLength, ProxyError, post, shown } from "./post.js";
import { Pace } from "./slow.js";
import { Standby } from "./standby.js";

interface Node extends Address {
  /** Calls under way. */
  calls: number;
  readonly health: Health;
  readonly pings: Pings;
  /** Milliseconds that its quickest call took; missing before the first answer. */
  quickest?: number;
  /** Since when it has owed an answer, by `performance.now()`, if calls are under way. */
  awaited: number;
}

/** How many milliseconds a healthy primary may take for a batch, however near it is. */
const batchTime = 10;

type Actions = readonly (ApiAction | undefined)[];

/** What a call needs if its requests may wait for a slot, or repeat releases. */
export interface Queueing {
  /** Whether the call has the header that lets its takes wait for a slot. */
  readonly canQueue?: true;
  /** Whether the call tries even the nodes that takes omit after repeated timeouts. */
  readonly triesHungNodes?: boolean;
  /** Whether no caller waits for the call. It then sends no pings, and the process may end during it. */
  readonly isBackground?: true;
}

/** Takes a call that has failed although a node may have processed it. `id` is its header `Weir-Call`. */
type OnUnanswered = (path: string, bodies: readonly string[], id: string) => void;

/** Returns a function that sends calls to a node. */
type Connector = (url: string) => Send;

function newNode(url: string, connect: Connector, allPings?: Pings[]): Node {
  const send = connect(url);
  const served = new Set<string>();
  return { url, send, calls: 0, health: new Health(), pings: new Pings(send, allPings), served, awaited: 0 };
}

/** The nodes of a cluster. Any of them answers any request. */
export class Nodes {
  readonly urls: readonly string[];
  /** Whether this process was short of CPU time at the latest answer. */
  isSaturated = false;
  /** Called only after some answer has had a hold or a place, because a client without concurrency limits has nothing to release. */
  onUnanswered: OnUnanswered | undefined;
  readonly #processLoad = new Load();
  readonly #connect: Connector;
  readonly #nodes: Node[];
  readonly #hints: Hints<Node>;
  readonly #health: ClusterHealth;
  readonly #pace: Pace;
  readonly #tests: Tests;
  readonly #timeout: number;
  readonly #logMistake = mistakeLogger();
  #hasSeenSlots = false;
  #next: number; // the node that the next call starts with
  #announced: Node | undefined; // the latest to say that it is the primary, unless it has stopped

  /**
   * @param urls - API addresses
   * @param timeout - milliseconds for a whole call
   * @param maxAge - milliseconds for which a connection is used
   */
  constructor(urls: readonly string[], token: string | undefined, timeout: number, maxAge: number, connect: Connect, detach: Detach) {
    if (urls.length === 0) throw new TypeError("nodes: must contain at least one address");
    if (!(timeout > 0 && timeout < 2 ** 31)) throw new TypeError(`timeout: ${timeout} is not a positive number of milliseconds`);
    if (!(maxAge > 0)) throw new TypeError(`maxConnectionAge: ${maxAge} is not a positive number of milliseconds`);
    const headers = new Headers({ "Content-Type": "application/json" });
    if (token !== undefined) headers.set("Authorization", `Bearer ${token}`); // Headers removes a line break at the end
    this.urls = urls.map(base);
    checkNamespaces(this.urls);
    this.#connect = (url) => connect(url, Object.fromEntries(headers), maxAge);
    const allPings: Pings[] = [];
    this.#nodes = this.urls.map((url) => newNode(url, this.#connect, allPings));
    this.#hints = new Hints(this.#nodes);
    const healths = this.#nodes.map(({ health }) => health);
    this.#health = new ClusterHealth(healths, timeout);
    this.#pace = new Pace(healths);
    this.#tests = new Tests(this.#nodes, timeout, detach, this.#health, new Standby(() => this.#primary?.health), this.#pace);
    this.#timeout = timeout;
    this.#next = Math.floor(Math.random() * urls.length); // so that the processes of an API do not all start with the same node
  }

  /** The primary, if it is known and healthy. Without one, calls go to all nodes in turn, and so find it. */
  get #primary(): Node | undefined {
    return this.#announced?.health.hasFailed ? undefined : this.#announced;
  }

  /**
   * Milliseconds of a round trip to the primary, or else to the farthest healthy node. It goes by each node's quickest call, which
   * load does not prolong.
   */
  get distance(): number {
    if (this.#primary) return this.#primary.quickest ?? 0; // the others may have had only one call, which had to connect
    return this.#nodes.reduce((farthest, node) => (node.health.hasFailed ? farthest : Math.max(farthest, node.quickest ?? 0)), 0);
  }

  /** Whether the next call retries a failed node. It should contain only one request, because the node may still hang. */
  isRetrying(once: boolean): boolean {
    return this.#health.due(this.#nodes, performance.now(), once) !== undefined;
  }

  /** Sends a request to one address, without failover, and returns the answer or the error. */
  ask(url: string, path: string, body: string): Promise<Answer | Error> {
    const node = newNode(url, this.#connect);
    return post(node, path, [body], this.#timeout).then(([answers]) => answers[0]!, (error: Error) => error);
  }

  /**
   * Sends requests in one call, to one node after another until one answers.
   *
   * @param bodies - the requests as JSON
   * @param actions - those of the requests
   * @param waited - milliseconds that the oldest request was queued
   * @param first - the first request, for hints
   * @throws RequestError if a node rejects the whole call
   * @throws AwayError if no node answers in time
   */
  async call(
    path: string,
    bodies: readonly string[],
    actions: Actions,
    waited: number,
    first: unknown,
    queueing?: Queueing,
  ): Promise<Answer[]> {
    checkLength(bodies);
    const once = actions.some(mustNotRepeat);
    const began = performance.now();
    const isHinted = path === "v1/decide" && bodies.length === 1 && !once;
    const keys = isHinted && !this.#primary ? this.#hints.keysOf(first) : undefined;
    const mustTry = queueing?.triesHungNodes || actions.some(needsNode);
    const nodes = this.#order(began, once, mustTry, keys && this.#hints.ownerOf(keys));
    this.#tests.start(began);
    if (nodes.length === 0) throw new AwayError("no weir node has answered lately");
    const alone = this.#nodes.length === 1;
    // The address may stand for several nodes, so try another connection. After a timeout the node gets the whole time instead.
    if (alone && !nodes[0]?.health.hasTimedOut) nodes.push(...nodes);
    const failures: string[] = [];
    const mayRepeatTake = !once && !path.startsWith("v1/allowances/");
    const firstHeaders = mayRepeatTake ? headersOfCall(queueing?.canQueue) : undefined;
    let doubtful = false; // whether a node may have processed a try that failed
    // Requests are queued for milliseconds. If it took longer, this process was busy, so the call still gets half of the timeout.
    let left = this.#timeout - Math.min(waited, this.#timeout / 2);
    for (const [i, node] of nodes.entries()) {
      if (left <= 0) break;
      const share = alone && once ? left : Math.min(left, Math.max(left / (nodes.length - i), this.#timeout / 4));
      const attempt = new Attempt(node.pings, share, left);
      const sent = attempt.began;
      if (node.calls === 0) node.awaited = sent;
      node.calls++;
      try {
        const headers = doubtful && firstHeaders ? headersOfRetry(firstHeaders) : firstHeaders;
        const extend = queueing?.isBackground ? undefined : attempt.extend;
        const [answers, response] = await post(node, path, bodies, share, extend, queueing?.isBackground, headers);
        node.pings.noteAlive();
        node.awaited = performance.now();
        node.quickest = Math.min(node.quickest ?? Infinity, node.awaited - sent);
        this.#learn(node, keys, response);
        node.health.succeed();
        this.#notePace(node, sent, bodies.length > 1);
        if (node === this.#announced) this.#tests.start(node.awaited); // the primary may be new
        this.#hasSeenSlots ||= answers.some((answer) => "hold" in answer || "place" in answer);
        return doubtful ? answers.map((answer, i) => repeated(answer, path, bodies[i]!)) : answers;
      } catch (error) {
        if (error instanceof RequestError) {
          if (!queueing?.isBackground) this.#logMistake(`${shown(node.url)} ${error.message}`, remedyForProblem(error.problem));
          node.health.succeed();
          if (doubtful || error instanceof ProxyError) this.#noteUnanswered(path, bodies, firstHeaders);
          throw error;
        }
        this.#logMistake(`${shown(node.url)} ${(error as Error).message}`, remedyForFailure((error as Error).message));
        const now = performance.now();
        left -= Math.min(attempt.limit, now - sent); // more has passed if this process was busy
        failures.push(`${shown(node.url)} ${(error as Error).message}`);
        doubtful ||= !(error instanceof NotProcessed);
        if (attempt.isQueued && left < share / 10) break; // it timed out; to skip the node would leave more requests uncounted
        const mayRepeat = !once || !doubtful;
        const getsSecondTry = mayRepeat && left > 0 && nodes[i + 1] === node;
        if (!getsSecondTry) node.health.fail(sent, share);
        if (node.health.hasTimedOut) this.#health.noteTimeout(now);
        if (!mayRepeat) break;
      } finally {
        node.calls--;
      }
    }
    if (doubtful) this.#noteUnanswered(path, bodies, firstHeaders);
    throw away(failures);
  }

  #noteUnanswered(path: string, bodies: readonly string[], headers: Record<string, string> | undefined): void {
    const id = headers?.["weir-call"];
    if (id && this.#hasSeenSlots) this.onUnanswered?.(path, bodies, id);
  }

  #notePace({ url, health, awaited: now }: Node, sent: number, isBatch: boolean): void {
    const load = this.#processLoad.measure(now);
    this.isSaturated = load >= saturated;
    if (!this.#pace.note(health, sent, now, isBatch || load >= busy)) return;
    const took = Math.round(now - sent);
    console.warn(`weir: a node is slow, so others go first: ${shown(url)} took ${took} ms; check its CPU load and network`);
  }

  /** Notes what an answer says about the primary, or about the owners of a request with these keys. */
  #learn(node: Node, keys: Keys | undefined, response: Response): void {
    if (isFromPrimary(response)) {
      this.#announced = node;
      return;
    }
    if (this.#announced === node) this.#announced = undefined;
    if (keys) this.#hints.learn(node, keys, response);
  }

  /**
   * Returns the nodes in the order to try them: first a failed node that is due for another try, then healthy nodes with the
   * fewest calls first, then slow and failed nodes, except those that hang. The primary or owner leads the healthy nodes, unless calls
   * pile up there. With `mustTry` it omits none: a charge or a release would be lost, although the nodes may be back.
   */
  #order(now: number, once: boolean, mustTry: boolean, owner: Node | undefined): Node[] {
    const first = this.#next++ % this.#nodes.length;
    const nodes = [...this.#nodes.slice(first), ...this.#nodes.slice(0, first)];
    const due = this.#health.due(nodes, now, once);
    if (due) this.#health.beginRetry(due.health, now);
    const rank = (node: Node) => (node === due ? -2 : node.health.hasFailed ? Infinity : this.#load(node, owner, now));
    nodes.sort((a, b) => (rank(a) < rank(b) ? -1 : rank(a) > rank(b) ? 1 : 0));
    return !mustTry && nodes.some(hangs) ? nodes.filter((node) => node === due || !hangs(node)) : nodes;
  }

  /**
   * Returns the rank of a healthy node. A primary at which calls pile up goes last: the other nodes wait for a hung primary, too,
   * so they soon have as many calls.
   */
  #load(node: Node, owner: Node | undefined, now: number): number {
    if (this.#pace.isSlow(node.health, now)) return Number.MAX_SAFE_INTEGER;
    if (node === this.#primary) return this.#pilesUp(node, now) && now - node.awaited >= batchTime ? Number.MAX_VALUE : -1;
    return node === owner && !this.#pilesUp(node, now) ? -1 : node.calls;
  }

  /** Reports whether a node has several calls under way, and its next answer is overdue. */
  #pilesUp(node: Node, now: number): boolean {
    return node.calls >= 2 && now - node.awaited >= overdueAfter * this.distance;
  }
}

/** Marks the answer to a take or an allowance that an earlier try may have counted, too. */
export function repeated(answer: Answer, path: string, body: string): Answer {
  if ("error" in answer || answer.degraded) return answer;
  if (path.startsWith("v1/allowances/")) return { ...answer, degraded: true };
  if ((JSON.parse(body).action ?? "take") !== "take") return answer;
  return { ...answer, degraded: true, ...(answer.allowed && { taken: true }) };
}

function hangs(node: Node): boolean {
  return node.health.hangs;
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
