import type { Response } from "../transport/connect.js";

/** The hashes by which the hints for a request are found. Each is undefined if the request lacks that part. */
export interface Keys {
  readonly caller: number | undefined;
  readonly target: number | undefined;
}

/**
 * Remembers which node saves a single request a hop. The header `Weir-Hop` names the owner of the request's first bucket, which is
 * usually the caller's. `Weir-Shared` names the owner of a bucket that all callers of the target share. A wrong hint costs only
 * a hop.
 */
export class Hints<Node> {
  readonly #nodes: readonly Node[];
  readonly #names: string[] = []; // of the nodes, from their hints
  readonly #callers = new Table();
  readonly #targets = new Table();

  constructor(nodes: readonly Node[]) {
    this.#nodes = nodes;
  }

  /** Returns the keys of a request to `v1/decide`, unless there is no choice of nodes. */
  keysOf(request: unknown): Keys | undefined {
    if (this.#nodes.length === 1) return undefined;
    const fields: Fields = request ?? {};
    return { caller: hashOf(callerOf(fields)), target: hashOf(targetOf(fields)) };
  }

  /** Notes the headers of a node's answer to the request with these keys. */
  learn(from: Node, keys: Keys, response: Response): void {
    const [hop, shared] = [parse(response.hop), parse(response.shared)];
    const self = (hop ?? shared)?.self;
    if (!self) return;
    const asked = this.#nodes.indexOf(from);
    this.#names[asked] = self;
    this.#callers.set(keys.caller, hop ? this.#names.indexOf(hop.owner) : asked);
    if (shared) this.#targets.set(keys.target, this.#names.indexOf(shared.owner));
  }

  /** Returns the node of the caller if it is known, or else that of the target. */
  ownerOf(keys: Keys): Node | undefined {
    const index = this.#callers.get(keys.caller) ?? this.#targets.get(keys.target);
    return index === undefined ? undefined : this.#nodes[index];
  }
}

/** Reports whether an answer is from the primary, which holds all counts. Only that node names itself twice in `Weir-Hop`. */
export function isFromPrimary(response: Response): boolean {
  const hop = parse(response.hop);
  return hop !== undefined && hop.self === hop.owner;
}

/** The highest index of a node that fits into an entry. */
const maxIndex = 254;

/**
 * Maps hashes to the indexes of nodes. The low 16 bits of a hash select an entry. Its high byte is that of the hash, which detects
 * most collisions. Its low byte is 1 + the index, or 0 for none.
 */
class Table {
  #entries: Uint16Array | undefined;

  get(hash: number | undefined): number | undefined {
    if (hash === undefined) return undefined;
    const entry = this.#entries?.[hash & 0xffff] ?? 0;
    const node = entry & 0xff;
    return node > 0 && entry >>> 8 === hash >>> 24 ? node - 1 : undefined;
  }

  /** Replaces the entry of a hash. An index of -1, or one that does not fit, clears it. */
  set(hash: number | undefined, index: number): void {
    if (hash === undefined) return;
    this.#entries ??= new Uint16Array(1 << 16);
    this.#entries[hash & 0xffff] = index <= maxIndex ? ((hash >>> 24) << 8) | (index + 1) : 0;
  }
}

/** Returns the names in a header `SELF OWNER`, unless it is missing or malformed. They are only compared, so they stay encoded. */
function parse(header: string | null | undefined): { self: string; owner: string } | undefined {
  const [self, owner, surplus] = header?.split(" ") ?? [];
  return self && owner && surplus === undefined ? { self, owner } : undefined;
}

/** The members of a request that hints depend on. Only the node validates them. */
interface Fields {
  caller?: { account?: unknown; ip?: unknown } | null;
  path?: unknown;
  route?: unknown;
  params?: object | null;
}

/** Returns the account or address of a request, or "". */
function callerOf({ caller }: Fields): string {
  return textOf(caller?.account || caller?.ip);
}

/** Returns the path of a request without its query, or else its route with its parameters, or "". */
function targetOf({ path, route, params }: Fields): string {
  if (path) return textOf(path).split("?", 1)[0] ?? "";
  if (!route) return "";
  const pairs = Object.entries(params ?? {}).map(([name, value]) => `${name}=${textOf(value)}`);
  return `${textOf(route)} ${pairs.sort().join(" ")}`;
}

function textOf(value: unknown): string {
  return typeof value === "string" || typeof value === "number" ? String(value) : "";
}

/** Returns FNV-1a with its high half folded into the low one, or undefined for "". */
function hashOf(key: string): number | undefined {
  if (!key) return undefined;
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return hash ^ (hash >>> 16);
}
