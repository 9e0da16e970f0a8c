import type { Connect } from "./connect.js";
import { startTimeout } from "./timeout.js";
import { NotProcessed } from "./unprocessed.js";

/** The part of undici's `Dispatcher` that the client uses. */
export interface Dispatcher {
  dispatch(options: object, handler: object): unknown;
}

interface Controller {
  abort(reason: Error): void;
}

/** Makes calls with a dispatcher of undici 7 or 8. It needs less CPU time than Node's HTTP client, because it creates no streams. */
export function connectThrough(dispatcher: Dispatcher): Connect {
  return (url, headers) => {
    const { origin, pathname } = new URL(url);
    return (path, body, ms, extend, _unref, further) =>
      new Promise((resolve, reject) => {
        let started: Controller | undefined;
        let failure: Error | undefined;
        let status = 0;
        let type: string | undefined;
        let hop: string | undefined;
        let shared: string | undefined;
        const parts: Uint8Array[] = [];
        const fail = (error: Error & { code?: string }) => {
          cancel();
          failure = error;
          reject(started ? error : new NotProcessed(error.code ?? error.message));
        };
        const expire = (error: Error) => {
          fail(error);
          started?.abort(error);
        };
        const cancel = startTimeout(ms, expire, (passed) => started && extend?.(passed));
        const handler = {
          onRequestStart(controller: Controller) {
            started = controller;
            if (failure) controller.abort(failure); // the call has gone to another node
          },
          onResponseStart(_: Controller, code: number, fields: Record<string, string | string[]>) {
            status = code;
            type = fields["content-type"]?.toString();
            hop = fields["weir-hop"]?.toString();
            shared = fields["weir-shared"]?.toString();
          },
          onResponseData: (_: Controller, part: Uint8Array) => parts.push(part),
          onResponseEnd() {
            cancel();
            resolve({ status, type, hop, shared, text: Buffer.concat(parts).toString() });
          },
          onResponseError: (_: Controller, error: Error) => fail(error),
        };
        dispatcher.dispatch({ origin, path: pathname + path, method: "POST", headers: { ...headers, ...further }, body }, handler);
      });
  };
}
