/** Returns a function that writes a warning to the console, every ten seconds at most. */
export function warner(effect: string): (error: Error) => void {
  let warned = -Infinity;
  return (error) => {
    if (performance.now() - warned < 10_000) return;
    warned = performance.now();
    console.warn(`weir: requests ${effect}: ${error.message}`);
  };
}

/** An application may compute the names of buckets, each of which is a topic. */
const maxTopics = 100;

const warnedOf = new WeakMap<object, Set<string>>();

/** Writes the first warning about a topic to the console. Each source, such as a client, has its own topics. */
export function warnOnce(message: string, topic: string, source: object = globalThis): void {
  const topics = warnedOf.get(source) ?? new Set();
  if (topics.has(topic) || topics.size >= maxTopics) return;
  warnedOf.set(source, topics.add(topic));
  console.warn(`weir: ${message}`);
}

/** Reports whether `warnOnce` has written about a topic. */
export function hasWarned(topic: string, source: object): boolean {
  return warnedOf.get(source)?.has(topic) ?? false;
}
