// Notices a request that counts by the address of a proxy, which all its visitors share.
import type { ApiCaller } from "../types.js";
import { hasWarned, warnOnce } from "../warn.js";

type Header = (name: string) => unknown;

/** Private, loopback and link-local addresses, and 100.64.0.0/10, which some clouds give to pods and load balancers. */
const nearbyIPv4 = /^(10|127|169\.254|192\.168|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\./;
const nearbyIPv6 = /^(::1$|f[cd]\w\w:|fe[89ab]\w:)/;

/** 198.18.0.0/15 and 192.88.99.0/24, which `weir probe` forges. */
const ofProbe = /^(198\.1[89]|192\.88\.99)\./;

/** Bounds the CPU time that a visitor's forwarding headers can cost. Longer ones cause no warning. */
const maxForwardedBytes = 512;

/** Warns once for each client. `remedy` says how the framework learns a visitor's address. */
export function warnOfProxy(client: object, caller: ApiCaller | undefined, header: Header, remedy: () => string): void {
  if (caller?.account || hasWarned("proxy", client) || !isProxy(caller?.ip, header)) return;
  const fault = "a forwarded request counts by a private address, so all visitors may share one count";
  const advice = `if a proxy is in front, let it append to X-Forwarded-For, and ${remedy()}`;
  warnOnce(`${fault}; this matters only if a limit counts by address; ${advice}; see docs/addresses.md`, "proxy", client);
}

/** Reports whether an address is private, and has forwarded the request for somebody else. */
function isProxy(address: unknown, header: Header): boolean {
  const forwardedFor = String(header("x-forwarded-for") ?? "");
  const realIP = String(header("x-real-ip") ?? "");
  const forwarded = String(header("forwarded") ?? "");
  const size = forwardedFor.length + realIP.length + forwarded.length;
  if (size === 0 || size > maxForwardedBytes) return false;
  const ip = canonical(String(address));
  if (!nearbyIPv4.test(ip) && !nearbyIPv6.test(ip)) return false;
  const named = entriesOf(forwarded).filter((pair) => /^for=/i.test(pair));
  const senders = [...entriesOf(forwardedFor), ...entriesOf(realIP), ...named.map((pair) => pair.slice("for=".length))].map(canonical);
  return senders.length > 0 && !senders.some((sender) => sender === ip || ofProbe.test(sender));
}

function entriesOf(value: string): string[] {
  return value.match(/[^,;\s]+/g) ?? [];
}

/** Returns one spelling for all those of an address, without quotes, brackets, a port, a zone and `::ffff:`. */
function canonical(text: string): string {
  const unquoted = text.replaceAll('"', "");
  const host = /^\[([^\]]*)/.exec(unquoted)?.[1] ?? /^([^:]*):[^:]*$/.exec(unquoted)?.[1] ?? unquoted;
  const ip = host.replace(/%.*/, "").replace(/^::ffff:(?=\d+\.)/i, "");
  if (!ip.includes(":")) return ip;
  try {
    return new URL(`http://[${ip}]`).hostname.slice(1, -1);
  } catch {
    return ip;
  }
}
