// Notices a method override that runs after the limit. It watches only POST, which such middleware overrides by default.
import { warnOnce } from "../warn.js";

type Request = { method?: string | undefined };

interface Response {
  req?: Request;
  on?(event: "finish", listener: () => void): unknown;
  off?(event: "finish", listener: () => void): unknown;
}

const warning =
  "a request's method has changed after the limit, so its route's limit may be evaded; " +
  "add the limit after middleware that changes the method or path";

const listeners = new WeakMap<object, () => void>();

/** Returns a function for each limit that reads a request's method. Only the last such limit of the client watches the response. */
export function methodWatcher(client: object): (req: Request, res: object) => void {
  function check(this: Response): void {
    if (this.req && this.req.method !== "POST") warnOnce(warning, "method", client);
  }
  const listener = listeners.get(client) ?? check;
  listeners.set(client, listener);
  return (req, res: Response) => {
    res.off?.("finish", listener);
    if (req.method === "POST") res.on?.("finish", listener);
  };
}
