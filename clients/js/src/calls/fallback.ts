// A leaky bucket for each caller, in this process. Times are whole microseconds.
import type { ApiCaller } from "../types.js";

/** Each account, or else each address, may send a burst of `limit` requests, and then `limit` in each `windowMs`. */
export interface Fallback {
  limit: number;
  windowMs: number;
}

const maxWindowMs = 366 * 86_400_000;

/** Bounds the memory. A caller is forgotten only after so many others have come since its last request. */
const callersPerGeneration = 40_000;

export class LocalLimiter {
  readonly #interval: number; // in which one request drains
  readonly #capacity: number;
  #seed: number | undefined; // Workers have no randomness while a module loads
  #recent = new Map<number, number>(); // when each bucket is empty
  #older = new Map<number, number>();

  constructor(fallback: Fallback) {
    const { limit, windowMs } = { ...fallback };
    if (!(Number.isInteger(limit) && limit >= 1)) throw new TypeError(`fallback.limit: ${limit} is not a whole number, 1 or more`);
    if (!(Number.isFinite(windowMs) && windowMs >= 1 && windowMs <= maxWindowMs)) {
      throw new TypeError(`fallback.windowMs: ${windowMs} is not a number of milliseconds, from 1 to 366 days`);
    }
    this.#interval = Math.floor((windowMs * 1000) / limit);
    this.#capacity = this.#interval * limit;
    if (this.#interval === 0) throw new TypeError("fallback: allows more than a million requests a second");
  }

  /** Counts a request and returns 0, or returns the seconds that the caller must wait. */
  take(caller: ApiCaller | undefined): number {
    const account = String(caller?.account ?? "");
    const name = account ? `account ${account}` : networkOf(String(caller?.ip ?? ""));
    if (!name) return 0;
    this.#seed ??= Math.floor(Math.random() * 2 ** 32);
    const key = hash(name, this.#seed);
    const now = Math.round(performance.now() * 1000);
    let emptyAt = Math.max(now, this.#recent.get(key) ?? this.#older.get(key) ?? 0);
    if (emptyAt > now + this.#capacity) emptyAt = now; // a fake clock has gone back
    const wait = Math.max(emptyAt + this.#interval - this.#capacity - now, 0);
    if (wait === 0) emptyAt += this.#interval;
    if (this.#recent.size >= callersPerGeneration) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(key, emptyAt); // also after a refusal, so that a caller who keeps sending is never forgotten
    return Math.ceil(wait / 1000) / 1000;
  }
}

/** Mapped addresses, and the IPv4 visitors of a site that has only IPv6. */
const prefixesOfIPv4 = ["0:0:0:0:0:ffff", "64:ff9b:0:0:0:0"];

/** Returns one spelling of an IPv4 address or of the /64 of an IPv6 address, or undefined for any other text. */
function networkOf(ip: string): string | undefined {
  const ipv4 = /^(\d+\.\d+\.\d+\.\d+)(:\d+)?$/.exec(ip.trim())?.[1];
  const address = ipv4 ? `::ffff:${ipv4}` : ip.trim().replace(/^\[|[%\]].*/g, "");
  const url = `http://[${address}]`;
  if (!URL.canParse(url)) return undefined;
  const canonical = new URL(url).hostname.slice(1, -1);
  const [head = [], tail = []] = canonical.split("::").map((part) => part.split(":").filter(Boolean));
  const zeros = Array(Math.max(8 - head.length - tail.length, 0)).fill("0");
  const groups = [...head, ...zeros, ...tail];
  const isIPv4 = prefixesOfIPv4.includes(groups.slice(0, 6).join(":"));
  return (isIPv4 ? groups.slice(6) : groups.slice(0, 4)).join(":");
}

/** Returns 53 bits, so that a long account takes no more memory than a short one. */
function hash(text: string, seed: number): number {
  let low = seed;
  let high = ~seed;
  for (let i = 0; i < text.length; i++) {
    low = Math.imul(low ^ text.charCodeAt(i), 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high ^ low, 0x85ebca6b);
    high ^= high >>> 13;
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}
