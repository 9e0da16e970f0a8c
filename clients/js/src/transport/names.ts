/// <reference types="node" />
// Remembers the addresses of each name, so that a failure of DNS does not cut the client off from its nodes.
import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import { warner } from "../warn.js";
import { startTimeout } from "./timeout.js";

/** The most milliseconds that a connection waits for a look-up if the name's last addresses are known. */
const lateAfter = 50;

/** The milliseconds for which addresses serve without another answer, as in RFC 8767. */
const maxStale = 24 * 3_600_000;

/**
 * The milliseconds for which an address serves after weir's last answer there, once DNS says "no such name". Resolvers also say
 * that when they fail. But if the name is really gone, a stranger may inherit the address.
 */
const maxUnheard = 120_000;

/** libuv's number for EAI_NODATA, which has the code ENOTFOUND, too. */
const noData = -3007;

const names = new Map<string, Name>();

/** Returns what is known about a host. All clients of the process share its look-ups. */
export function nameOf(host: string): Name {
  const name = names.get(host) ?? new Name(host);
  names.set(host, name);
  return name;
}

/** The addresses for a new connection, and the look-up if that still runs. */
interface Resolved {
  found: LookupAddress[];
  late?: Promise<LookupAddress[]>;
}

export class Name {
  readonly #host: string;
  readonly #warn: (cause: Error) => void;
  readonly #heard = new Map<string, number>(); // weir's last answer at each address, unless another server has answered since
  #addresses: LookupAddress[] = []; // of the latest look-up that has found any
  #isMissing = false; // DNS has said "no such name" since then
  #expires = 0; // by `performance.now()`
  #running: Promise<LookupAddress[]> | undefined;
  #isFailing = false; // a look-up has failed or was late, and none has been in time since

  constructor(host: string) {
    this.#host = host;
    this.#warn = warner(`use the last addresses of ${host}, because DNS fails or is slow`);
  }

  /** Looks the name up, but returns the last addresses if that fails or is late. From then on it does not wait, until one is in time again. */
  async resolve(options: LookupOptions, ms: number): Promise<Resolved> {
    const wait = Math.min(lateAfter, ms / 5);
    const lookup = this.#running ?? this.#begin(options, wait);
    if (this.#recall() && !this.#isFailing) await within(wait, lookup).catch((cause) => this.#markFailing(cause));
    const last = this.#recall();
    return last ? { found: last, late: this.#running } : { found: await lookup };
  }

  /** Notes that weir has answered at an address. */
  noteWeir(address: string): void {
    this.#heard.set(address, performance.now());
  }

  /** Notes that another server has answered at an address, and reports whether the name has lost that address. */
  noteStranger(address: string): boolean {
    this.#heard.delete(address);
    return this.#isMissing;
  }

  /** Starts a look-up. Only one runs at a time, because it blocks a thread that files need, too. */
  #begin(options: LookupOptions, wait: number): Promise<LookupAddress[]> {
    const began = performance.now();
    const fail = (error: NodeJS.ErrnoException) => {
      this.#running = undefined;
      this.#isMissing ||= isNoSuchName(error);
    };
    const succeed = (found: LookupAddress[]) => {
      this.#running = undefined;
      this.#addresses = found;
      this.#isMissing = false;
      for (const address of this.#heard.keys()) {
        if (!this.#isHeard(address)) this.#heard.delete(address);
      }
      this.#expires = performance.now() + maxStale;
      this.#isFailing &&= performance.now() - began > wait;
    };
    this.#running = new Promise((resolve, reject) => {
      dns.lookup(this.#host, { ...options, all: true }, (error, found) => (error ? reject(error) : resolve(found)));
    });
    this.#running.then(succeed, fail);
    return this.#running;
  }

  /** Returns those of the last addresses that may still serve, if any. */
  #recall(): LookupAddress[] | undefined {
    const usable = this.#addresses.filter(({ address }) => (this.#isMissing ? this.#isHeard(address) : performance.now() <= this.#expires));
    return usable.length > 0 ? usable : undefined;
  }

  #isHeard(address: string): boolean {
    return performance.now() - (this.#heard.get(address) ?? -Infinity) <= maxUnheard;
  }

  #markFailing(cause: Error): void {
    if (this.#isFailing || !this.#recall()) return;
    this.#isFailing = true;
    this.#warn(cause);
  }
}

/** glibc says "no data" if A fails and AAAA is empty, so that is a failure like any other. */
function isNoSuchName(error: NodeJS.ErrnoException): boolean {
  return error.code === "ENOTFOUND" && error.errno !== noData;
}

function within(ms: number, lookup: Promise<unknown>): Promise<unknown> {
  return new Promise((resolve, reject) => {
    lookup.then(resolve, reject).finally(startTimeout(ms, reject));
  });
}
