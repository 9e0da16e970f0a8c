/// <reference types="node" />
import type { Response } from "./connect.js";

/** The limits of a response, in bytes. The answers to the longest call need less. */
const maxHead = 16 << 10;
const maxResponse = 64 << 20;

const statusLine = /^HTTP\/1\.([01]) ([1-5]\d\d)(?: |\r)/;
const usedFields = /\r\n(connection|content-length|content-type|keep-alive|transfer-encoding|weir-hop|weir-shared):([^\r]*)/gi;

/** A complete response, and for how many milliseconds the server keeps its connection open. */
export interface Received extends Response {
  keep: number;
}

/** What the reader expects next. A body `until close` has no length. */
type State = "head" | "body" | "until close" | "chunk size" | "chunk" | "chunk end" | "trailer" | "done";

/**
 * Reads one response of HTTP/1.1 after another. Proxies may send what nodes never do: chunks, or a body without a length.
 * It parses each part once, so its time is linear in the length of a response.
 */
export class ResponseReader {
  #state: State = "head";
  #response: Received | undefined; // without its text
  #body: Buffer[] = [];
  #rest: Buffer | undefined; // an incomplete head or line
  #needed = 0; // bytes that the body or the chunk lacks
  #length = 0; // of the parts that were read

  /** Adds bytes, and returns the response if it is complete. It throws if they are not HTTP. */
  add(added: Buffer): Received | undefined {
    const bytes = this.#rest ? Buffer.concat([this.#rest, added]) : added;
    this.#rest = undefined;
    let at = 0;
    while (at < bytes.length && this.#state !== "done") {
      const end = this.#read(bytes, at);
      if (end < 0) {
        this.#rest = bytes.subarray(at);
        break;
      }
      this.#length += end - at;
      if (this.#length + this.#needed > maxResponse) throw new Error("sent an answer of more than 64 MiB");
      at = end;
    }
    return this.#state === "done" ? this.#finish(at === bytes.length) : undefined; // a surplus would seem to answer the next call
  }

  /** Returns the response that ends with the connection, if there is one. */
  end(): Received | undefined {
    return this.#state === "until close" ? this.#finish(false) : undefined;
  }

  /** Reads the next part of the response, and returns its end. It returns -1 for an incomplete head or line. */
  #read(bytes: Buffer, at: number): number {
    if (this.#state === "until close") {
      this.#body.push(bytes.subarray(at));
      return bytes.length;
    }
    if (this.#needed > 0) {
      const end = Math.min(bytes.length, at + this.#needed);
      this.#body.push(bytes.subarray(at, end));
      this.#needed -= end - at;
      if (this.#needed === 0) this.#state = this.#state === "chunk" ? "chunk end" : "done";
      return end;
    }
    const isHead = this.#state === "head";
    const delimiter = isHead ? "\r\n\r\n" : "\r\n";
    const found = bytes.indexOf(delimiter, at, "latin1");
    const end = found < 0 ? bytes.length : found + delimiter.length;
    if (end - at + (isHead ? this.#length : 0) > maxHead) throw malformed(); // interim responses count as part of the head
    if (found < 0) return -1;
    if (isHead) this.#readHead(bytes.toString("latin1", at, end));
    else this.#readLine(bytes.toString("latin1", at, found));
    return end;
  }

  #readHead(head: string): void {
    const [, minor, code] = statusLine.exec(head) ?? [];
    if (!code) throw malformed();
    const status = Number(code);
    if (status < 200) return;
    const fields = fieldsOf(head);
    const keep = minor === "1" && !/\bclose\b/i.test(fields.connection ?? "") ? keptFor(fields["keep-alive"]) : 0;
    this.#response = { status, type: fields["content-type"], hop: fields["weir-hop"], shared: fields["weir-shared"], text: "", keep };

    const length = status === 204 || status === 304 ? "0" : fields["content-length"];
    const encoding = fields["transfer-encoding"];
    if (encoding !== undefined) {
      if (encoding.toLowerCase() !== "chunked" || length !== undefined) throw malformed();
      this.#state = "chunk size";
    } else if (length !== undefined) {
      if (!/^\d+$/.test(length)) throw malformed();
      this.#needed = Number(length);
      this.#state = this.#needed > 0 ? "body" : "done";
    } else {
      this.#state = "until close";
    }
  }

  /** Reads a line before a chunk, after it, or in the trailer. */
  #readLine(line: string): void {
    if (this.#state === "chunk size") {
      if (!/^[0-9a-f]+[ \t]*(;|$)/i.test(line)) throw malformed();
      this.#needed = Number.parseInt(line, 16);
      this.#state = this.#needed > 0 ? "chunk" : "trailer";
    } else if (this.#state === "chunk end") {
      if (line !== "") throw malformed();
      this.#state = "chunk size";
    } else if (line === "") {
      this.#state = "done";
    }
  }

  /** Returns the response, and prepares for the next one. */
  #finish(reusable: boolean): Received {
    const response = this.#response as Received;
    response.text = (this.#body.length === 1 ? (this.#body[0] as Buffer) : Buffer.concat(this.#body)).toString();
    if (!reusable) response.keep = 0;
    this.#state = "head";
    this.#response = undefined;
    this.#body = [];
    this.#length = 0;
    return response;
  }
}

/** Returns the header fields that the client uses, by their names in lower case. */
function fieldsOf(head: string): Record<string, string | undefined> {
  const fields: Record<string, string | undefined> = {};
  for (let field = usedFields.exec(head); field; field = usedFields.exec(head)) {
    const name = String(field[1]).toLowerCase();
    const value = String(field[2]).trim();
    fields[name] = name in fields ? `${fields[name]}, ${value}` : value;
  }
  return fields;
}

/** Returns the milliseconds of a header `Keep-Alive`, less a second for the next call to arrive. */
function keptFor(header: string | undefined): number {
  const seconds = header?.match(/\btimeout=(\d+)/i)?.[1];
  return seconds ? Math.max(0, 1000 * (Number(seconds) - 1)) : Number.POSITIVE_INFINITY;
}

function malformed(): Error {
  return new Error("sent an answer that is not HTTP");
}
