import { respell, restName, variants } from "./spelling.js";

interface Route {
  name: string;
  method: string;
  segments: string[];
  /** The name of its final `*`. */
  rest: string | undefined;
  /** The route with all its optional parts, if this one lacks some. */
  whole?: Route;
}

/** The route of a request, as named in the policy, and the values of its parameters. */
export interface Match {
  route: string;
  params: Record<string, string>;
  /** The route with the optional parts that the request lacks. Their parameters are "-". */
  whole?: Match;
}

/** A request as a router sees it: `path` is the rest after `baseUrl`, where the router is mounted. */
interface Location {
  method: string;
  path: string;
  baseUrl?: string;
}

/**
 * Returns a function that finds the route of a request among `routes`, which are named as in the policy. A literal segment has
 * precedence over a parameter, and a parameter over the final `*`, which matches any rest. The case of letters, percent-encoding,
 * repeated slashes and a slash at the end do not matter. Otherwise clients could evade a limit by spelling its path differently.
 *
 * Routes may include the mount path or its end. If that leaves a choice, the one with the most literal segments wins.
 */
export function matcher(routes: readonly string[]): (request: Location) => Match | undefined {
  const all = routes.flatMap(parse).sort(byPrecedence);
  const literals = (route: Route) => route.segments.filter((part) => !/^[:*]/.test(part)).length;
  return (request) => {
    let best: { route: Route; segments: string[] } | undefined;
    for (const segments of readings(request)) {
      const find = (method: string) => all.find((route) => route.method === method && matches(route.segments, segments));
      const route = find(request.method) ?? (request.method === "HEAD" ? find("GET") : undefined); // Express answers HEAD with the handler of GET
      if (route && (!best || literals(route) > literals(best.route))) best = { route, segments };
    }
    if (!best) return undefined;
    const { name, segments, rest, whole } = best.route;
    const match = { route: name, params: params(segments, best.segments, rest) };
    return whole ? { ...match, whole: { route: whole.name, params: { ...params(whole.segments, [], whole.rest), ...match.params } } } : match;
  };
}

/**
 * Returns a function that adds the parameters of a route that the framework does not provide, such as those of a parent router.
 * It reads them from the path. An optional parameter at the end is "-" if it is absent.
 */
export function named(name: string): (request: Omit<Location, "method">, known: Match["params"]) => Match {
  const respelled = name.replace(/\/.*/, (path) => respell(variants(path)[0]));
  const route = /[{?*]/.test(name) ? respelled : name; // with <id> or [id] as written, weir may use other keys
  const pattern = patternOf(respelled.split(" ")[1] ?? "");
  const rest = restName(variants(name.replace(/^[^/{]*/, ""))[0]);
  const needed = pattern.flatMap((part) => (part.startsWith(":") ? part.slice(1) : [])).concat(rest ?? []);
  return (request, known) => {
    if (needed.every((param) => known[param])) return { route, params: known };
    const whole = readings(request).reverse();
    const found = [...whole, ...whole.map((segments) => [...segments.filter(Boolean), "-"])].find((segments) => matches(pattern, segments));
    return { route, params: { ...(found && params(pattern, found, rest)), ...known } };
  };
}

/** Where weir may cut a path to find a route, as in `/two;x`, `/two.json` and `/models/x:generate`, also if it is encoded. */
const separator = /([/\\;.:]|%2f|%5c|%3b|%2e|%3a)/i;

/**
 * Escapes the parts of a path that frameworks serve but weir would reject: those with invalid percent-encoding or control characters.
 * The separators and the other parts stay, because they may spell a route.
 */
export function wellFormed(path: string): string {
  if (/^[ -$&-~]*$/.test(path)) return path; // printable ASCII without escapes
  return path.toWellFormed().split(separator).map(wellFormedPart).join("");
}

function wellFormedPart(part: string): string {
  const decoded = decode(part);
  if (/\p{Cc}/u.test(decoded)) return encodeURIComponent(encodeURIComponent(decoded));
  return decoded === part ? part.replaceAll("%", "%25") : part;
}

/** Returns the decoded segments of the path, then the same with more and more segments of the mount path before them. */
function readings({ path, baseUrl = "" }: Omit<Location, "method">): string[][] {
  const base = split(baseUrl).filter(Boolean).map(decode);
  const rest = split(path).map(decode);
  return [rest, ...base.map((_, i) => [...base.slice(-i - 1), ...rest])];
}

function parse(name: string): Route[] {
  const [method, path, ...rest] = name.split(" ");
  if (!method || !path?.startsWith("/") || rest.length > 0) {
    throw new TypeError(`${JSON.stringify(name)} is not a route such as "GET /guilds/:guild_id"`);
  }
  const routeOf = (spelling: string): Route => {
    const path = respell(spelling);
    return { name: `${method.toUpperCase()} ${path}`, method: method.toUpperCase(), segments: patternOf(path), rest: restName(spelling) };
  };
  const [longest, ...shorter] = variants(path);
  const whole = routeOf(longest);
  return [whole, ...shorter.map((path) => ({ ...routeOf(path), whole }))];
}

function patternOf(path: string): string[] {
  return split(path.replace(/\/$/, "")).map(decode);
}

/** Splits a parameter such as `:id.json` into its name and its suffix. */
function cutSuffix(part: string): [string, string] {
  const [, name = part.slice(1), suffix = ""] = /^:(\w+)((?:[.:][\w-]+)+)$/.exec(part) ?? [];
  return [name, suffix.toLowerCase()];
}

function split(path: string): string[] {
  return path.split(/\/+/).slice(1);
}

function matches(pattern: string[], segments: string[]): boolean {
  const more = segments.length - pattern.length;
  // A final * also matches an empty rest. Other routes ignore a slash at the end.
  if (pattern.at(-1) === "*" ? more < 0 : more !== 0 && !(more === 1 && segments.at(-1) === "")) return false;
  return pattern.every((part, i) => {
    if (part.startsWith(":")) return segments[i] !== "" && segments[i]?.toLowerCase().endsWith(cutSuffix(part)[1]);
    return part === "*" || part.toLowerCase() === segments[i]?.toLowerCase();
  });
}

function params(pattern: string[], segments: string[], rest: string | undefined): Record<string, string> {
  const values: Record<string, string> = {};
  if (rest) values[rest] = segments.slice(pattern.length - 1).join("/") || "/"; // as a node reads it
  for (const [i, part] of pattern.entries()) {
    if (!part.startsWith(":")) continue;
    const [name, suffix] = cutSuffix(part);
    values[name] = segments[i]?.slice(0, -suffix.length || undefined) ?? "-";
  }
  return values;
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // Express will reject the request
  }
}

/** Compares routes at the first segment of a different kind: literals come first, then parameters with and without a suffix, then `*`. */
function byPrecedence(a: Route, b: Route): number {
  const rank = (segment: string | undefined) => (segment === "*" ? 3 : !segment?.startsWith(":") ? 0 : cutSuffix(segment)[1] ? 1 : 2);
  for (let i = 0; i < Math.max(a.segments.length, b.segments.length); i++) {
    const difference = rank(a.segments[i]) - rank(b.segments[i]);
    if (difference !== 0) return difference;
  }
  return 0;
}
