/// <reference types="node" />
import net from "node:net";
import tls from "node:tls";
import type { Connect, Response } from "./connect.js";
import { Dial } from "./dial.js";
import { idleTimeout, type Pool, poolOf } from "./pool.js";
import { type Received, ResponseReader } from "./response.js";
import { busyTime, socketsRead, startAgeing } from "./reuse.js";
import { type Extend, startTimeout } from "./timeout.js";
import { NotProcessed } from "./unprocessed.js";

export { detach } from "./detach.js";

/** An idle connection is used at once if this process has been busy for fewer milliseconds since its last call. Waiting costs CPU time. */
const maxUnwatched = 1;

/**
 * Makes calls directly on sockets. That takes less CPU time than `node:http`. The `imports` in package.json select it on Bun and
 * Deno, whose HTTP clients would send the calls and the token to `HTTP_PROXY`.
 */
export const connect: Connect = (url, headers, maxAge) => {
  const node = new URL(url);
  const pool = poolOf(node);
  const login = node.password && { authorization: `Basic ${Buffer.from(`:${decodeURIComponent(node.password)}`).toString("base64")}` };
  const fields = Object.entries({ host: node.host, ...login, ...headers }).map(([name, value]) => `${name}: ${value}\r\n`);
  const [before, after] = [`POST ${node.pathname}`, ` HTTP/1.1\r\n${fields.join("")}`];
  const send = (request: string, ms: number, extend?: Extend, unref?: boolean) =>
    (pool.idle.pop() ?? new Connection(node, pool, ms)).send(request, ms, maxAge, extend, unref);
  return (path, body, ms, extend, unref, further) => {
    let head = `${before}${path}${after}`;
    for (const [name, value] of Object.entries(further ?? {})) head += `${name}: ${value}\r\n`;
    const request = `${head}content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
    const next = pool.idle.at(-1);
    if (next && busyTime() - next.idleSince >= maxUnwatched) return socketsRead().then(() => send(request, ms, extend, unref));
    return send(request, ms, extend, unref);
  };
};

/** Reports whether the client may resolve names itself. Deno's `--allow-net=NAME:PORT` permits only Deno's own look-up. */
function mayLookUp(): boolean {
  if (!("Deno" in globalThis)) return true;
  const permission = Reflect.get(globalThis, "Deno").permissions?.querySync?.({ name: "net" });
  return permission?.state === "granted" && !permission.partial;
}

/** A socket that makes one call at a time, and waits in its pool in between. */
class Connection {
  idleSince = 0;
  #socket: net.Socket;
  readonly #dial: Dial;
  readonly #pool: Pool;
  readonly #reader = new ResponseReader();
  readonly #isTooOld = startAgeing();
  readonly #noteResponder = (isWeir: boolean) => this.#pool.noteResponder(this.#address, isWeir);
  #address: string | undefined; // once it is connected
  #request = ""; // of the latest call
  #unref = false; // whether the process may end during that call
  #sent = 0; // the latest call, by `performance.now()`
  #ready = false; // whether it is connected, with TLS if the node needs it
  #call: { resolve(response: Response): void; reject(error: Error): void; cancel(): void; maxAge: number } | undefined;

  constructor(node: URL, pool: Pool, ms: number) {
    this.#pool = pool;
    this.#dial = new Dial(pool, ms, () => {
      this.#socket.destroy();
      this.#socket = this.#open(node);
      this.#write();
    });
    this.#socket = this.#open(node);
  }

  #open({ protocol, hostname, port }: URL): net.Socket {
    const secure = protocol === "https:";
    const host = hostname.replace(/^\[|\]$/g, "");
    const lookup = mayLookUp() ? this.#dial.lookup : undefined;
    const options = { host, port: Number(port || (secure ? 443 : 80)), lookup };
    const socket = secure ? tls.connect({ ...options, servername: net.isIP(host) ? undefined : host }) : net.connect(options);
    return socket
      .setNoDelay(true)
      .setTimeout(idleTimeout)
      .on("connect", () => this.#dial.end())
      .on("connect", () => (this.#address = this.#socket.remoteAddress))
      .on(secure ? "secureConnect" : "connect", () => (this.#ready = true))
      .on("timeout", () => this.#call || this.close())
      .on("data", (bytes: Buffer) => this.#read(bytes))
      .on("end", () => this.#read())
      .on("error", (error) => socket === this.#socket && this.#dial.failUnlessMoved(() => this.#fail(error)));
  }

  send(request: string, ms: number, maxAge: number, extend?: Extend, unref = false): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#sent = performance.now();
      this.#request = request;
      this.#unref = unref;
      this.#write();
      const ifConnected: Extend = (passed) => (this.#ready ? extend?.(passed) : undefined);
      this.#call = { resolve, reject, cancel: startTimeout(ms, (error) => this.#fail(error), ifConnected, unref), maxAge };
    });
  }

  close(): void {
    const index = this.#pool.idle.indexOf(this);
    if (index >= 0) this.#pool.idle.splice(index, 1);
    this.#dial.end();
    this.#socket.destroy();
  }

  #write(): void {
    if (this.#unref) this.#socket.unref();
    else this.#socket.ref();
    this.#socket.write(this.#request);
  }

  /** Handles bytes, or the end of the connection. */
  #read(bytes?: Buffer): void {
    try {
      const response = this.#call && (bytes ? this.#reader.add(bytes) : this.#reader.end());
      if (response) this.#finish(response);
      else if (!bytes || !this.#call) this.#fail(new Error("ECONNRESET"));
    } catch (error) {
      if (bytes) this.#noteResponder(false);
      this.#fail(error as Error);
    }
  }

  #finish(response: Received): void {
    const isOld = this.#call && this.#isTooOld(this.#call.maxAge);
    this.idleSince = busyTime();
    this.#pool.noteAnswer(this);
    this.#call?.cancel();
    response.noteResponder = this.#noteResponder;
    this.#call?.resolve(response);
    this.#call = undefined;
    this.#socket.unref();
    if (response.keep < idleTimeout) this.#socket.setTimeout(response.keep);
    if (response.status >= 500) this.#pool.avoid(this.#address);
    if (isOld || response.status >= 500 || response.keep === 0 || this.#socket.writableLength > 0) this.close();
    else this.#pool.idle.push(this);
  }

  #fail(error: NodeJS.ErrnoException): void {
    this.close();
    if (!this.#call) return;
    this.#call.cancel();
    this.#call.reject(this.#ready ? error : new NotProcessed(error.code ?? error.message));
    this.#call = undefined;
    this.#pool.avoid(this.#address, this.#sent);
  }
}
