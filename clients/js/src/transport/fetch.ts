import type { Connect, Detach } from "./connect.js";
import { startTimeout } from "./timeout.js";

/** Makes calls with the given `fetch`. */
export function connectBy(fetch: typeof globalThis.fetch): Connect {
  return (url, common) => async (path, body, ms, extend, _unref, further) => {
    const headers = { ...common, ...further };
    const controller = new AbortController();
    const cancel = startTimeout(ms, (error) => controller.abort(error), extend);
    try {
      const response = await fetch(url + path, { method: "POST", headers, body, redirect: "manual", signal: controller.signal });
      const [type, hop, shared] = ["Content-Type", "Weir-Hop", "Weir-Shared"].map((name) => response.headers.get(name));
      return { status: response.status, type, hop, shared, text: await response.text() };
    } finally {
      cancel();
    }
  };
}

/** Makes calls with the platform's `fetch`. The `imports` in package.json select this function everywhere except on Node, Bun and Deno. */
export const connect: Connect = connectBy((...call) => globalThis.fetch(...call));

/** These platforms have no common way to leave a context. */
export const detach: Detach = (work) => work();
