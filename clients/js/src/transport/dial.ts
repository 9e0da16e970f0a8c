/// <reference types="node" />
import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { nameOf } from "./names.js";
import type { Pool } from "./pool.js";

/**
 * Finds the addresses for one new connection. They may be the last ones of a node that has moved, and then refuse or hang.
 * So if a late look-up brings others before the dial has ended, the dial begins again with those.
 */
export class Dial {
  readonly #pool: Pool;
  readonly #ms: number;
  readonly #redial: () => void;
  #moved: LookupAddress[] | undefined;
  #awaitsLookup = false;
  #hasEnded = false;
  #fail: (() => void) | undefined;

  /**
   * @param ms - the time of the call
   * @param redial - replaces the socket by another one with this `lookup`; it is called at most once
   */
  constructor(pool: Pool, ms: number, redial: () => void) {
    this.#pool = pool;
    this.#ms = ms;
    this.#redial = redial;
  }

  /** The option `lookup` of a socket. Its host differs from the pool's if a wrapper of `http.request` redirects the call. */
  readonly lookup: LookupFunction = (host, options, done) => {
    const resolving = this.#moved ? Promise.resolve({ found: this.#moved, late: undefined }) : nameOf(host).resolve(options, this.#ms);
    resolving.then(
      ({ found, late }) => {
        if (late) this.#watch(late, found);
        const sorted = this.#pool.order(found);
        if (options.all || !sorted[0]) done(null, sorted);
        else done(null, sorted[0].address, sorted[0].family);
      },
      (error) => done(error, []),
    );
  };

  /** Notes that the socket is connected, or that its call has ended. */
  end(): void {
    this.#hasEnded = true;
  }

  /** Handles an error of the socket. It calls `fail` as soon as no other addresses can follow. */
  failUnlessMoved(fail: () => void): void {
    if (this.#awaitsLookup && !this.#hasEnded) this.#fail = fail;
    else fail();
  }

  async #watch(late: Promise<LookupAddress[]>, tried: LookupAddress[]): Promise<void> {
    this.#awaitsLookup = true;
    const found = await late.catch(() => []);
    this.#awaitsLookup = false;
    if (this.#hasEnded) return;
    const hasMoved = found.some(({ address }) => tried.every((old) => old.address !== address));
    if (!hasMoved) return this.#fail?.();
    this.#moved = found;
    this.#redial();
  }
}
