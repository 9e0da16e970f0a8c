/// <reference types="node" />
import type { Response } from "./connect.js";

/** The limits of a response, in bytes. The answers to the longest call need less. */
const maxHead = 16 << 10;
const maxResponse = 64 << 20;

const statusLine = /^HTTP\/1\.([01]) ([1-5]\d\d)(?: |\r)/;
const usedFields = /\r\n(connection|content-length|content-type|keep-alive|transfer-encoding|weir-hop):([^\r]*)/gi;

/** A complete response, and for how many milliseconds the server keeps its connection open. */
export interface Received extends Response {
  keep: number;
}

/** Reads one response of HTTP/1.1 after another. Proxies may send what nodes never do: chunks, or a body without a length. */
export class ResponseReader {
  #parts: Buffer[] = [];
  #length = 0; // of all parts
  #needed = 0; // fewer bytes cannot be complete

  /** Adds bytes, and returns the response if it is complete. It throws if they are not HTTP. */
  add(bytes: Buffer): Received | undefined {
    this.#length += bytes.length;
    if (this.#length >= this.#needed) {
      const found = parse(this.#parts.length > 0 ? Buffer.concat([...this.#parts, bytes]) : bytes, false);
      if (typeof found !== "number") {
        this.#parts = [];
        this.#length = this.#needed = 0;
        return found;
      }
      if (found > maxResponse) throw new Error("sent an answer of more than 64 MiB");
      this.#needed = found;
    }
    this.#parts.push(bytes);
    return undefined;
  }

  /** Returns the response that ends with the connection, if there is one. */
  end(): Received | undefined {
    const found = parse(Buffer.concat(this.#parts), true);
    return typeof found === "number" ? undefined : found;
  }
}

/** Returns the final response that begins at an offset, or how many bytes it has at least. */
function parse(bytes: Buffer, closed: boolean, from = 0): Received | number {
  const body = bytes.indexOf("\r\n\r\n", from, "latin1") + 4;
  if ((body < 4 ? bytes.length : body) > maxHead) throw malformed();
  if (body < 4) return bytes.length + 1;
  const head = bytes.toString("latin1", from, body);
  const [, minor, code] = statusLine.exec(head) ?? [];
  if (!code) throw malformed();
  const status = Number(code);
  if (status < 200) return parse(bytes, closed, body);
  const fields: Record<string, string | undefined> = {};
  for (let field = usedFields.exec(head); field; field = usedFields.exec(head)) {
    const name = String(field[1]).toLowerCase();
    const value = String(field[2]).trim();
    fields[name] = name in fields ? `${fields[name]}, ${value}` : value;
  }

  const length = status === 204 || status === 304 ? "0" : fields["content-length"];
  const encoding = fields["transfer-encoding"];
  let keep = minor === "1" && !/\bclose\b/i.test(fields.connection ?? "") ? keptFor(fields["keep-alive"]) : 0;
  let end = bytes.length;
  let text: string;
  if (encoding !== undefined) {
    if (encoding.toLowerCase() !== "chunked" || length !== undefined) throw malformed();
    const chunks: Buffer[] = [];
    end = readChunks(bytes, body, chunks);
    if (end > bytes.length) return end;
    text = Buffer.concat(chunks).toString();
  } else if (length !== undefined) {
    if (!/^\d+$/.test(length)) throw malformed();
    end = body + Number(length);
    if (end > bytes.length) return end;
    text = bytes.toString("utf8", body, end);
  } else {
    if (!closed) return 2 * bytes.length;
    text = bytes.toString("utf8", body);
    keep = 0;
  }
  if (end < bytes.length) keep = 0; // the rest would seem to answer the next call
  return { status, type: fields["content-type"], hop: fields["weir-hop"], text, keep };
}

/** Collects the chunks that begin at an offset. It returns where they end with their trailer, or at the earliest. */
function readChunks(bytes: Buffer, from: number, chunks: Buffer[]): number {
  for (let at = from; ; ) {
    const lineEnd = bytes.indexOf("\r\n", at, "latin1");
    if (lineEnd < 0) return bytes.length + 1;
    const line = bytes.toString("latin1", at, lineEnd);
    if (!/^[0-9a-f]+[ \t]*(;|$)/i.test(line)) throw malformed();
    const size = Number.parseInt(line, 16);
    if (size === 0) {
      const trailerEnd = bytes.indexOf("\r\n\r\n", lineEnd, "latin1");
      return trailerEnd < 0 ? bytes.length + 1 : trailerEnd + 4;
    }
    at = lineEnd + 2 + size + 2;
    if (at > bytes.length) return at;
    if (bytes.toString("latin1", at - 2, at) !== "\r\n") throw malformed();
    chunks.push(bytes.subarray(lineEnd + 2, at - 2));
  }
}

/** Returns the milliseconds of a header `Keep-Alive`, less a second for the next call to arrive. */
function keptFor(header: string | undefined): number {
  const seconds = header?.match(/\btimeout=(\d+)/i)?.[1];
  return seconds ? Math.max(0, 1000 * (Number(seconds) - 1)) : Number.POSITIVE_INFINITY;
}

function malformed(): Error {
  return new Error("sent an answer that is not HTTP");
}
