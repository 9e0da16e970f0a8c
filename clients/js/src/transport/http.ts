/// <reference types="node" />
import { hasSubscribers } from "node:diagnostics_channel";
import http from "node:http";
import https from "node:https";
import { Socket } from "node:net";
import { urlToHttpOptions } from "node:url";
import { beginCall, endCall } from "./agent.js";
import type { Connect, Send } from "./connect.js";
import { Dial } from "./dial.js";
import { poolOf } from "./pool.js";
import { socketsRead } from "./reuse.js";
import { connect as connectSocket } from "./socket.js";
import { type Extend, startTimeout } from "./timeout.js";
import { NotProcessed } from "./unprocessed.js";

export { detach } from "./detach.js";

/** Makes calls directly on sockets, unless they need TLS or a password, or a tracer, mock or proxy expects them in Node's HTTP client. */
export const connect: Connect = (url, headers, maxAge) => {
  const send = connectHTTP(url, headers, maxAge);
  if (url.startsWith("https:") || new URL(url).password) return send;
  const sendDirectly = connectSocket(url, headers, maxAge);
  return (...call) => (isObserved() ? send : sendDirectly)(...call);
};

/** Node's HTTP client reports its calls on these channels. */
const channels = ["request.created", "request.start", "request.error", "response.finish"].map((event) => `http.client.${event}`);

/** Some mocks replace this method instead of `http.request`. They see no call on a connection that is already open. */
const connectAtStart = Socket.prototype.connect;

let examined = { request: http.request, isReplaced: isReplaced(http.request) };

/** Reports whether anything expects calls in Node's HTTP client. Mocks start and stop at any time. */
function isObserved(): boolean {
  const { request } = http;
  if (request !== examined.request) examined = { request, isReplaced: isReplaced(request) };
  return examined.isReplaced || Socket.prototype.connect !== connectAtStart || channels.some(hasSubscribers);
}

/** Reports whether a function differs from Node's own. If Node changes its own, calls merely take longer. */
function isReplaced(request: typeof http.request): boolean {
  return !/^function request\([\w, ]*\) {\s*return new ClientRequest\([\w, ]*\);\s*}$/.test(Function.prototype.toString.call(request));
}

/** Makes calls with Node's HTTP client, which needs about half the processor time of Node's `fetch`. */
const connectHTTP: Connect = (url, headers, maxAge) => {
  const [library, ready] = url.startsWith("https:") ? [https, "secureConnect"] : [http, "connect"];
  const pool = poolOf(new URL(url));
  const node = { ...urlToHttpOptions(new URL(url)), method: "POST", agent: pool.agent };
  const send: Send = (path, body, ms, extend, unref, further) =>
    new Promise((resolve, reject) => {
      const sent = performance.now();
      let connecting = false;
      let address: string | undefined;
      const noteResponder = (isWeir: boolean) => pool.noteResponder(address, isWeir);
      const read = (response: http.IncomingMessage) => {
        const { socket } = response;
        let text = "";
        response.setEncoding("utf8").on("data", (part: string) => (text += part)).on("error", fail);
        response.on("end", () => {
          cancel();
          endCall(socket, maxAge);
          pool.noteAnswer(socket);
          if (response.statusCode! >= 500) process.nextTick(() => pool.avoid(address)); // once this connection is idle, too
          const [type, hop, shared] = ["content-type", "weir-hop", "weir-shared"].map((name) => response.headers[name]?.toString());
          resolve({ status: response.statusCode!, type, hop, shared, text, noteResponder });
        });
      };
      const fail = (error: NodeJS.ErrnoException) => {
        cancel();
        dial.end();
        if (error.code?.startsWith("HPE_")) noteResponder(false); // not HTTP
        pool.avoid(address, sent);
        reject(connecting ? new NotProcessed(error.code ?? error.message) : error);
      };
      const watch = (socket: Socket) => {
        beginCall(socket);
        if (unref) socket.unref(); // the agent undoes this for the next call
        connecting = socket.connecting;
        const noteAddress = () => {
          dial.end();
          address = socket.remoteAddress;
        };
        if (connecting) socket.once("connect", noteAddress).once(ready, () => (connecting = false));
        else noteAddress();
      };
      const start = (): http.ClientRequest => {
        const options = { ...node, path: node.path + path, headers: { ...headers, ...further }, lookup: dial.lookup };
        const started = library.request(options, read);
        started.on("socket", watch).on("error", (error) => started === call && dial.failUnlessMoved(() => fail(error)));
        started.end(body);
        return started;
      };
      const dial = new Dial(pool, ms, () => {
        call.destroy();
        call = start();
      });
      const expire = (error: Error) => {
        call.destroy(error);
        if (connecting) fail(error); // the socket may have failed already
      };
      const ifConnected: Extend = (passed) => (connecting ? undefined : extend?.(passed));
      let call = start();
      const cancel = startTimeout(ms, expire, ifConnected, unref);
    });
  return (...call) => socketsRead().then(() => send(...call));
};
