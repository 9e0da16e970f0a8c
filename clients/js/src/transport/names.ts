/// <reference types="node" />
// Remembers the addresses of each name, so that a failure of DNS does not cut the client off from its nodes.
import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import { warner } from "../warn.js";
import { startTimeout } from "./timeout.js";

/** The most milliseconds that a connection waits for a look-up if the name's last addresses are known. */
const lateAfter = 50;

/** The milliseconds for which addresses serve without another answer, as in RFC 8767. */
const maxStale = 24 * 3_600_000;

/** The least milliseconds that resolv.conf can set as a timeout. */
const resolverTimeout = 1000;

/** libuv's number for EAI_NODATA, which has the code ENOTFOUND, too. */
const noData = -3007;

const names = new Map<string, Name>();

/** Returns the addresses for a new connection whose call has `ms` milliseconds. All clients of the process share a name's look-ups. */
export function resolve(host: string, options: LookupOptions, ms: number): Promise<LookupAddress[]> {
  const name = names.get(host) ?? new Name(host);
  names.set(host, name);
  return name.resolve(options, Math.min(lateAfter, ms / 5));
}

class Name {
  readonly #host: string;
  readonly #warn: (cause: Error) => void;
  #addresses: LookupAddress[] | undefined; // of the latest answer; undefined if the name does not exist
  #expires = 0; // by `performance.now()`
  #running: Promise<LookupAddress[]> | undefined;
  #isFailing = false; // a look-up has failed or was late, and none has been in time since

  constructor(host: string) {
    this.#host = host;
    this.#warn = warner(`use the last addresses of ${host}, because DNS fails or is slow`);
  }

  /** Looks the name up, but returns the last addresses if that fails or is late. From then on it does not wait, until one is in time again. */
  async resolve(options: LookupOptions, wait: number): Promise<LookupAddress[]> {
    const lookup = this.#running ?? this.#begin(options, wait);
    if (!this.#recall()) return lookup;
    if (!this.#isFailing) await within(wait, lookup).catch((cause) => this.#markFailing(cause));
    return this.#recall() ?? lookup;
  }

  /** Starts a look-up. Only one runs at a time, because it blocks a thread that files need, too. */
  #begin(options: LookupOptions, wait: number): Promise<LookupAddress[]> {
    const began = performance.now();
    const end = (isAnswer: boolean, addresses?: LookupAddress[]) => {
      this.#running = undefined;
      if (!isAnswer) return;
      this.#addresses = addresses;
      this.#expires = performance.now() + maxStale;
      this.#isFailing &&= performance.now() - began > wait;
    };
    this.#running = new Promise((resolve, reject) => {
      dns.lookup(this.#host, { ...options, all: true }, (error, found) => (error ? reject(error) : resolve(found)));
    });
    this.#running.then(
      (found) => end(true, found),
      (error) => end(isRemoved(error, performance.now() - began)),
    );
    return this.#running;
  }

  /** Returns the last addresses, unless they are too old. */
  #recall(): LookupAddress[] | undefined {
    return performance.now() <= this.#expires ? this.#addresses : undefined;
  }

  #markFailing(cause: Error): void {
    if (this.#isFailing || !this.#recall()) return;
    this.#isFailing = true;
    this.#warn(cause);
  }
}

/**
 * Reports whether a failed look-up shows that the name does not exist.
 * glibc also says so after a search domain has timed out. It says "no data" if A fails and AAAA is empty.
 */
function isRemoved(error: NodeJS.ErrnoException, took: number): boolean {
  return error.code === "ENOTFOUND" && error.errno !== noData && took < resolverTimeout;
}

function within(ms: number, lookup: Promise<unknown>): Promise<unknown> {
  return new Promise((resolve, reject) => {
    lookup.then(resolve, reject).finally(startTimeout(ms, reject));
  });
}
