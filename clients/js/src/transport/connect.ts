// On Node the client writes calls directly to sockets. It uses the slower `node:http` and `node:https` for TLS, while a
// tracer, mock or proxy agent has replaced `http.request`, and while anything subscribes
// to the diagnostics channels `http.client.*`. On Bun and Deno it always uses sockets. It ignores `HTTP_PROXY`; to use
// a proxy or a mock of `fetch`, pass `fetch`.

import type { Extend } from "./timeout.js";

/** The response of a node, or of a proxy in front of it. */
export interface Response {
  status: number;
  /** The `Content-Type`. */
  type: string | null | undefined;
  /** The header `Weir-Hop`. */
  hop: string | null | undefined;
  /** The header `Weir-Shared`. */
  shared: string | null | undefined;
  text: string;
  /** Tells the transport whether this is an answer of weir, or of another server. */
  noteResponder?: (isWeir: boolean) => void;
}

/**
 * Posts a body to a path and returns the whole response. It fails after `ms` milliseconds, unless it is connected and gets more.
 * With `unref`, the client's own connections let the process end while they wait for the response. `further` has the headers that
 * only this call gets.
 */
export type Send = (
  path: string,
  body: string,
  ms: number,
  extend?: Extend,
  unref?: boolean,
  further?: Record<string, string>,
) => Promise<Response>;

/** Runs work outside the caller's asynchronous context, so that it belongs to no request's trace. */
export type Detach = (work: () => void) => void;

/** Returns a function that sends calls to the node at `url`, which ends with a slash. Connections last `maxAge` milliseconds. */
export type Connect = (url: string, headers: Record<string, string>, maxAge: number) => Send;
