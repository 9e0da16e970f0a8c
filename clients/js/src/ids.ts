// Turns an application's IDs into strings. All clients do it alike, so that they share counts.
//
// One case differs between the clients: in a param, Python writes a byte that is not UTF-8 as the four characters
// `\xff`. To share such a count with Go or JavaScript, pass the ID in hex everywhere.
//
// An array, a plain object or a promise is no ID. As an account it causes a 500. As a param it counts as `-` in
// JavaScript and as its `str()` in Python, because visitors can send arrays. The client logs one warning.

const maxBytes = 256;

/** Returns the text of a string, a number, bytes, or an object with a text of its own, such as an ObjectId. Others have none. */
export async function idText(value: unknown): Promise<string | undefined> {
  if (["string", "number", "bigint"].includes(typeof value)) return String(value).toWellFormed();
  if (typeof value !== "object" || value === null || Array.isArray(value)) return undefined;
  if (ArrayBuffer.isView(value)) return bytesText(new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice());
  return ownText(value)?.toWellFormed();
}

/** Returns an account as weir accepts it. A value that is no ID stays as it is, so that weir rejects it. */
export async function accountText(value: unknown): Promise<unknown> {
  if (typeof value === "number") return value; // as a text, NaN would be an account
  const text = await idText(value);
  if (text === undefined) return value;
  if (text.length <= maxBytes / 3) return text; // a UTF-16 unit takes at most three bytes
  const bytes = new TextEncoder().encode(text);
  return bytes.length > maxBytes ? sha256(bytes) : text;
}

/**
 * Replaces the values of secret tokens, and those too long for weir, with their hashes. The client for Go does the same, so
 * that both use the same buckets.
 */
export async function hashUnsafe(params: Record<string, string>): Promise<Record<string, string>> {
  const values: Record<string, string> = {};
  for (const [name, value] of Object.entries(params)) {
    const bytes = new TextEncoder().encode(value);
    values[name] = name === "token" || bytes.length > 256 ? await sha256(bytes) : value;
  }
  return values;
}

/** Prefers toJSON, which the client's methods use, too. A visitor's object may have fields with these names. */
function ownText(value: { toJSON?: unknown; toString?: unknown }): string | undefined {
  const json: unknown = typeof value.toJSON === "function" ? value.toJSON() : undefined;
  if (typeof json === "string" || typeof json === "number") return String(json);
  if (json !== undefined) return undefined; // a whole record, whose text changes with its fields
  const text: unknown = typeof value.toString === "function" ? value.toString() : undefined;
  return typeof text === "string" && !text.startsWith("[object ") ? text : undefined;
}

async function bytesText(bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return sha256(bytes);
  }
}

/** Returns the hash in hex. */
async function sha256(bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
  return Array.from(hash, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
