import { checkUnits } from "./actions.js";
import type { Client } from "./client.js";
import type { Match } from "./routes.js";
import type { Caller, Decision, Details } from "./types.js";

/** The options of the middleware. `Context` is Hono's context or Express' request. */
export interface LimitOptions<Context> {
  /**
   * Returns the sender of the request. Without an `ip`, the address of the connection is used. Behind a proxy that is the
   * proxy's address, so `caller` must set the `ip`. Do not take the first address of X-Forwarded-For: clients can write
   * anything there, and a new address with each request evades the limits. Only the last addresses, which your own proxies
   * have appended, are reliable.
   */
  caller?: (context: Context) => Caller | Promise<Caller>;
  /**
   * Returns more about the request, such as its `email`, its `cost` or the customer's own `limits`. The middleware omits texts
   * that weir would reject. If `details` throws or returns an invalid cost or limit, the request fails without being counted,
   * so catch the errors of malformed bodies.
   */
  details?: (context: Context) => Details | Promise<Details>;
  /** Revokes a session that far exceeded its limits. The middleware waits for it before it writes the 429. */
  revokeSession?: (context: Context, decision: Decision) => unknown;
}

/** What a framework provides about a request. */
export interface RequestInfo extends Match {
  /** The address of the connection. */
  ip: string | undefined;
  acceptLanguage: string | undefined;
}

/** Asks weir about a request. If the decision demands it, revokes the session before returning. */
export async function decide<Context>(
  client: Client,
  options: LimitOptions<Context>,
  context: Context,
  info: RequestInfo,
): Promise<Decision> {
  const { email, locale, accept_language, when, params, ...details } = (await options.details?.(context)) ?? {};
  if (details.cost !== undefined) checkUnits("cost", details.cost); // omitting it would make the request cheap
  const caller = await options.caller?.(context);
  const decision = await client.decide({
    route: info.route,
    ...details,
    email: text(email),
    locale: text(locale),
    accept_language: text(accept_language) ?? info.acceptLanguage?.slice(0, maxLength), // clients may send more
    when: Array.isArray(when) ? when.filter((condition) => text(condition)).slice(0, maxLength) : undefined,
    params: await hashUnsafe(merge(info.params, params)),
    caller: { ...caller, ip: caller?.ip || info.ip },
  });
  if (decision.effects.includes("revoke_session")) await options.revokeSession?.(context, decision);
  return decision;
}

/** Weir accepts so many characters of `Accept-Language`, and so many conditions. E-mail addresses are shorter. */
const maxLength = 1024;

/**
 * Returns the value, trimmed, if it is a string that weir accepts. Details may come from the body of a request, which can
 * contain any type. If the client sent a bad value, weir would reject the request, and it would not be counted.
 */
function text(value: unknown): string | undefined {
  const trimmed = typeof value === "string" && value.isWellFormed() ? value.trim() : "";
  return trimmed.length > 0 && trimmed.length <= maxLength ? trimmed : undefined;
}

/** Merges the parameters of the path and of the details. Buckets need a value, so "-" replaces those that weir would reject. */
function merge(path: Record<string, string>, details: Details["params"] = {}): Record<string, string> {
  const values: Record<string, string> = {};
  for (const [name, value] of [...Object.entries<unknown>(path), ...Object.entries<unknown>(details)]) {
    const usable = typeof value === "string" || typeof value === "number" ? String(value).toWellFormed() : "";
    values[name] = usable || (values[name] ?? "-");
  }
  return values;
}

/** Matches both X-RateLimit-* and RateLimit-*. In a refusal inside a handler they replace those of the route. */
export function isLimitHeader(header: string): boolean {
  return /^(x-)?ratelimit/i.test(header);
}

/**
 * Replaces the values of secret tokens, and those too long for weir, with their hashes. The client for Go does the same, so
 * that both use the same buckets.
 */
async function hashUnsafe(params: Record<string, string>): Promise<Record<string, string>> {
  const values: Record<string, string> = {};
  for (const [name, value] of Object.entries(params)) {
    const bytes = new TextEncoder().encode(value);
    values[name] = name === "token" || bytes.length > 256 ? await sha256(bytes) : value;
  }
  return values;
}

async function sha256(bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
  return Array.from(hash, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
