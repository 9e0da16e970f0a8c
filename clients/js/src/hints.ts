/**
 * Remembers which node owns the buckets of a caller. A node that forwards a single request names itself and the owner in the
 * header `Weir-Hop`. A wrong hint costs only that hop, so callers may share an entry.
 */
export class Hints<Node> {
  readonly #nodes: readonly Node[];
  readonly #names: string[] = []; // of the nodes, as far as they have told
  #owners: Uint8Array | undefined; // by entry, 1 + the index of a node

  constructor(nodes: readonly Node[]) {
    this.#nodes = nodes;
  }

  learn(from: Node, caller: string, hop: string): void {
    const [name, owner] = hop.split(" ");
    if (!name || !owner || this.#nodes.length === 1) return;
    this.#names[this.#nodes.indexOf(from)] = name;
    this.#owners ??= new Uint8Array(1 << 16);
    this.#owners[entryOf(caller)] = 1 + this.#names.indexOf(owner);
  }

  ownerOf(caller: string): Node | undefined {
    const owner = this.#owners?.[entryOf(caller)];
    return owner ? this.#nodes[owner - 1] : undefined;
  }
}

/** Returns what tells the caller of a request from others, or "". */
export function callerOf(request: unknown): string {
  const caller = (request as { caller?: { account?: unknown; ip?: unknown } } | undefined)?.caller;
  const key = caller?.account || caller?.ip;
  return typeof key === "string" || typeof key === "number" ? String(key) : "";
}

/** FNV-1a, folded to 16 bits. */
function entryOf(caller: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < caller.length; i++) hash = Math.imul(hash ^ caller.charCodeAt(i), 0x01000193);
  return (hash ^ (hash >>> 16)) & 0xffff;
}
