/// <reference types="node" />
import type { LookupAddress } from "node:dns";
import http from "node:http";
import https from "node:https";
import type { Response } from "./connect.js";
import { type Name, nameOf } from "./names.js";
import type { Extend } from "./timeout.js";

/** Proxies and nodes close idle connections. The client closes them first, so that it never uses a closing connection. */
export const idleTimeout = 4000;

/** So many milliseconds after the start of a failed call, an answer shows that its connection leads to a working node. */
const provenAfter = 100;

/** A direct connection, as its pool sees it. */
export interface PooledConnection {
  /** By `busyTime()`. */
  readonly idleSince: number;
  send(request: string, ms: number, maxAge: number, extend?: Extend, unref?: boolean): Promise<Response>;
  close(): void;
}

const pools = new Map<string, Pool>();

/** Returns the pool for an origin. All clients of the process share it. */
export function poolOf({ origin, protocol, hostname }: URL): Pool {
  const pool = pools.get(origin) ?? new Pool(protocol === "https:" ? https.Agent : http.Agent, nameOf(hostname));
  pools.set(origin, pool);
  return pool;
}

/** The connections to one origin. It may stand for several nodes, as a load balancer or as a name with several addresses. */
export class Pool {
  readonly agent: http.Agent;
  readonly name: Name;
  readonly idle: PooledConnection[] = []; // direct connections, the most recently used last
  readonly #answered = new WeakMap<object, number>(); // by `performance.now()`
  #failed: string[] = []; // IP addresses, the latest last

  constructor(Agent: typeof http.Agent, name: Name) {
    this.name = name;
    this.agent = new Agent({ keepAlive: true, timeout: idleTimeout });
  }

  /** Notes that a connection, direct or of the agent, has got an answer. */
  noteAnswer(connection: object): void {
    this.#answered.set(connection, performance.now());
  }

  /**
   * Closes the idle connections that may lead to a failed node. New ones go to another IP address, if there is one.
   *
   * @param sent - when the failed call began, by `performance.now()`; without it, all idle connections close
   */
  avoid(address: string | undefined, sent = Infinity): void {
    if (address) this.#failed = [...this.#failed.filter((other) => other !== address), address].slice(-16);
    const isSuspect = (connection: object): boolean => (this.#answered.get(connection) ?? 0) < sent + provenAfter;
    const sockets = Object.values(this.agent.freeSockets).flatMap((free) => free ?? []);
    for (const socket of sockets.filter(isSuspect)) socket.destroy();
    for (const connection of this.idle.filter(isSuspect)) connection.close();
  }

  /** Notes whether weir or another server has answered at an IP address. */
  noteResponder(address: string | undefined, isWeir: boolean): void {
    if (!address) return;
    if (isWeir) this.name.noteWeir(address);
    else if (this.name.noteStranger(address)) this.avoid(address);
  }

  /** Returns the addresses in the order to dial them. */
  order(found: LookupAddress[]): LookupAddress[] {
    return found.toSorted((a, b) => this.#failed.indexOf(a.address) - this.#failed.indexOf(b.address));
  }
}
