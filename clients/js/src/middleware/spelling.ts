// Reads the route patterns of common frameworks, as a policy does.

const optionalPart = /\{(\/[^{}]*)\}|\/\{(:\w+)\}|\/(:\w+)(?:\([^/]*\))?\?/;

/** Returns the paths that one with optional parts such as `{/:id}` or `/:id?` stands for. The first has all parts. */
export function variants(path: string): [string, ...string[]] {
  if (!optionalPart.test(path)) return [path || "/"];
  const present = path.replace(optionalPart, (_, group, braced, marked) => group ?? `/${braced ?? marked}`);
  return [...variants(present), ...variants(path.replace(optionalPart, ""))];
}

const wildcard =
  /\/(\*\*|\*\w+|\{\*\*?\w+\}|:\w+([*+]|[({]\.[*+][)}])|\{\w+(\.\.\.|:path|:\.[*+])\}|<path:\w+>|<\w+(\.\.|:path)>|\[\.\.\.\w+\])$/;

const parameters = [
  /^:(\w+)[({<].*$/,
  /^\{(\w+)(?::.+)?\}(?=$|[.:])/,
  /^\[(\w+)(?:=\w+)?\]$/,
  /^<(\w+):(?:int|float|str)>$/,
  /^<(?:\w+(?:\(.*\))?:)?(\w+)>$/,
];

/** Returns the path with `:name` for each parameter and `*` for any rest. Weir knows a route by it, however the policy spells it. */
export function respell(path: string): string {
  return path.replace(wildcard, "/*").replace(/[^/]+/g, (segment) => {
    const spelling = parameters.find((parameter) => parameter.test(segment));
    return spelling ? segment.replace(spelling, ":$1") : segment;
  });
}

/** Returns the name of the rest of a path, such as `object` for `/*object` or `/{object...}`, if it has one. */
export function restName(path: string): string | undefined {
  return /^(?:<path:)?\W*(\w+)/.exec(wildcard.exec(path)?.[1] ?? "")?.[1];
}
