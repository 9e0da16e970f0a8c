/// <reference types="node" />
import net from "node:net";
import type { Connect, Response } from "./connect.js";
import { idleTimeout, type Pool, poolOf } from "./pool.js";
import { type Received, ResponseReader } from "./response.js";
import { startTimeout } from "./timeout.js";
import { NotProcessed } from "./unprocessed.js";

/** Makes calls of plain HTTP directly on sockets. That takes less CPU time than `node:http`. */
export const connectSocket: Connect = (url, headers) => {
  const node = new URL(url);
  const pool = poolOf(node);
  const fields = Object.entries({ host: node.host, ...headers }).map(([name, value]) => `${name}: ${value}\r\n`);
  const [before, after] = [`POST ${node.pathname}`, ` HTTP/1.1\r\n${fields.join("")}content-length: `];
  return (path, body, ms) => {
    const connection = pool.idle.pop() ?? new Connection(node, pool);
    return connection.send(`${before}${path}${after}${Buffer.byteLength(body)}\r\n\r\n${body}`, ms);
  };
};

/** A socket that makes one call at a time, and waits in its pool in between. */
export class Connection {
  readonly #socket: net.Socket;
  readonly #pool: Pool;
  readonly #reader = new ResponseReader();
  #address: string | undefined; // once it is connected
  #call: { resolve(response: Response): void; reject(error: Error): void; cancel(): void } | undefined;

  constructor({ hostname, port }: URL, pool: Pool) {
    this.#pool = pool;
    this.#socket = net
      .connect({
        host: hostname.replace(/^\[|\]$/g, ""),
        port: Number(port || 80),
        lookup: pool.lookup,
        noDelay: true,
        timeout: idleTimeout,
      })
      .on("connect", () => (this.#address = this.#socket.remoteAddress ?? ""))
      .on("timeout", () => this.#call || this.close())
      .on("data", (bytes) => this.#read(bytes))
      .on("end", () => this.#read())
      .on("error", (error) => this.#fail(error));
  }

  send(request: string, ms: number): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#socket.ref().write(request);
      this.#call = { resolve, reject, cancel: startTimeout(ms, (error) => this.#fail(error)) };
    });
  }

  close(): void {
    const index = this.#pool.idle.indexOf(this);
    if (index >= 0) this.#pool.idle.splice(index, 1);
    this.#socket.destroy();
  }

  /** Handles bytes, or the end of the connection. */
  #read(bytes?: Buffer): void {
    try {
      const response = this.#call && (bytes ? this.#reader.add(bytes) : this.#reader.end());
      if (response) this.#finish(response);
      else if (!bytes || !this.#call) this.#fail(new Error("ECONNRESET"));
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #finish(response: Received): void {
    this.#call?.cancel();
    this.#call?.resolve(response);
    this.#call = undefined;
    this.#socket.unref();
    if (response.keep < idleTimeout) this.#socket.setTimeout(response.keep);
    if (response.status >= 500) this.#pool.avoid(this.#address);
    if (response.status >= 500 || response.keep === 0 || this.#socket.writableLength > 0) this.close();
    else this.#pool.idle.push(this);
  }

  #fail(error: NodeJS.ErrnoException): void {
    this.close();
    if (!this.#call) return;
    this.#call.cancel();
    this.#call.reject(this.#address === undefined ? new NotProcessed(error.code ?? error.message) : error);
    this.#call = undefined;
    this.#pool.avoid(this.#address);
  }
}
