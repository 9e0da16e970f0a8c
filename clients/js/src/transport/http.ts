/// <reference types="node" />
import { hasSubscribers } from "node:diagnostics_channel";
import http from "node:http";
import https from "node:https";
import { urlToHttpOptions } from "node:url";
import { beginCall, endCall } from "./agent.js";
import type { Connect, Send } from "./connect.js";
import { poolOf } from "./pool.js";
import { socketsRead } from "./reuse.js";
import { connect as connectSocket } from "./socket.js";
import { type Extend, startTimeout } from "./timeout.js";
import { NotProcessed } from "./unprocessed.js";

/** Makes calls directly on sockets, unless they need TLS or a password, or a tracer, mock or proxy expects them in Node's HTTP client. */
export const connect: Connect = (url, headers, maxAge) => {
  const send = connectHTTP(url, headers, maxAge);
  if (url.startsWith("https:") || new URL(url).password || isReplaced(http.request)) return send;
  const sendDirectly = connectSocket(url, headers, maxAge);
  return (path, body, ms, extend) => (channels.some(hasSubscribers) ? send : sendDirectly)(path, body, ms, extend);
};

/** Node's HTTP client reports its calls on these channels. */
const channels = ["request.created", "request.start", "request.error", "response.finish"].map((event) => `http.client.${event}`);

/** Reports whether a function differs from Node's own. If Node changes its own, calls merely take longer. */
function isReplaced(request: typeof http.request): boolean {
  return !/^function request\([\w, ]*\) {\s*return new ClientRequest\([\w, ]*\);\s*}$/.test(Function.prototype.toString.call(request));
}

/** Makes calls with Node's HTTP client, which needs about half the processor time of Node's `fetch`. */
const connectHTTP: Connect = (url, headers, maxAge) => {
  const [{ request }, ready] = url.startsWith("https:") ? [https, "secureConnect"] : [http, "connect"];
  const pool = poolOf(new URL(url));
  const node = { ...urlToHttpOptions(new URL(url)), method: "POST", headers, agent: pool.agent };
  const send: Send = (path, body, ms, extend) =>
    new Promise((resolve, reject) => {
      const sent = performance.now();
      let connecting = false;
      let address: string | undefined;
      const call = request({ ...node, path: node.path + path, lookup: pool.lookup(ms) }, (response) => {
        const { socket } = response;
        let text = "";
        response.setEncoding("utf8").on("data", (part: string) => (text += part)).on("error", fail);
        response.on("end", () => {
          cancel();
          endCall(socket, maxAge);
          pool.noteAnswer(socket);
          if (response.statusCode! >= 500) process.nextTick(() => pool.avoid(address)); // once this connection is idle, too
          const [type, hop, shared] = ["content-type", "weir-hop", "weir-shared"].map((name) => response.headers[name]?.toString());
          resolve({ status: response.statusCode!, type, hop, shared, text });
        });
      });
      const ifConnected: Extend = (passed) => (connecting ? undefined : extend?.(passed));
      const cancel = startTimeout(ms, (error) => call.destroy(error), ifConnected);
      const fail = (error: NodeJS.ErrnoException) => {
        cancel();
        pool.avoid(address, sent);
        reject(connecting ? new NotProcessed(error.code ?? error.message) : error);
      };
      call.on("socket", (socket) => {
        beginCall(socket);
        connecting = socket.connecting;
        if (connecting) socket.once("connect", () => (address = socket.remoteAddress)).once(ready, () => (connecting = false));
        else address = socket.remoteAddress;
      });
      call.on("error", fail).end(body);
    });
  return (path, body, ms, extend) => socketsRead().then(() => send(path, body, ms, extend));
};
