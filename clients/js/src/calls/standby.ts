// Beside a primary, requests reach no other node. Tests then keep their addresses known, and show whether they could take over.
import { type Health, isWithin } from "./health.js";
import { shown } from "./post.js";

/** The milliseconds between two tests of a node beside a primary. It must be below `maxUnheard` of the names. */
const standbyInterval = 60_000;

export class Standby {
  readonly #primary: () => Health | undefined;

  /** @param primary - returns the primary, if it is known and healthy */
  constructor(primary: () => Health | undefined) {
    this.#primary = primary;
  }

  /** Reports whether a node beside a primary should get a test. */
  isDue(node: Health, now: number): boolean {
    return this.#includes(node) && !isWithin(standbyInterval, node.tested, now);
  }

  /** Warns of a failed test beside a primary once, until the node has answered. */
  report(node: Health, url: string, { message }: Error): void {
    if (node.isReported || !this.#includes(node)) return;
    node.isReported = true;
    console.warn(`weir: cannot use a node beside the primary: ${shown(url)} ${message}; check the node, DNS and firewalls`);
  }

  #includes(node: Health): boolean {
    const primary = this.#primary();
    return primary !== undefined && node !== primary;
  }
}
