// The headers that concern the slots of all requests in a call.

/** Sets this process apart from all others. It is drawn late, because Workers have no randomness while a module loads. */
let prefix: string | undefined;
let calls = 0;

/**
 * Returns the headers of a call's first try. A node derives the tickets of slots from `Weir-Call`, so a try that follows a lost answer
 * gets the same slots. `Weir-Can-Queue` lets the call's takes wait for a slot.
 */
export function headersOfCall(canQueue: boolean | undefined): Record<string, string> {
  prefix ??= Array.from(crypto.getRandomValues(new Uint32Array(3)), (word) => word.toString(36)).join("-");
  const headers = { "weir-call": `${prefix}-${++calls}` };
  return canQueue ? { ...headers, "weir-can-queue": "true" } : headers;
}

/** Returns the headers of a retry. A node may have decided an earlier try, and frees that try's slots if it refuses the retry. */
export function headersOfRetry(first: Record<string, string>): Record<string, string> {
  return { ...first, "weir-retry": "true" };
}
