// With the real routers, for generated mounts and spellings of a path: a limited handler runs only if weir has counted its request.
import assert from "node:assert/strict";
import type { RequestListener } from "node:http";
import { test } from "node:test";
import { getRequestListener } from "@hono/node-server";
import type express from "express";
import * as fc from "fast-check";
import { Hono } from "hono";
import { matchedRoutes } from "hono/route";
import type { Client } from "weir-client";
import { limiter as expressLimiter } from "weir-client/express";
import { limiter as honoLimiter } from "weir-client/hono";
import { expresses, recorder, send, serve } from "./harness.js";

interface Layout {
  /** The mount paths of nested routers. */
  mounts: string[];
  /** The handler's path in the innermost router. */
  path: string;
  route: string;
  /** The middleware's argument: the route, a way to find it, or none. */
  form: "named" | "found" | "whole";
  /** The router that has the middleware. */
  level: number;
}

type Build = (weir: Client, layout: Layout) => RequestListener;

const served = 204;

function withExpress(framework: typeof express): Build {
  return (weir, { mounts, path, route, form, level }) => {
    const limit = expressLimiter(weir);
    const nest = (router: express.Router, depth: number): express.Router => {
      if (depth === level && form !== "named") router.use(limit(form === "found" ? [route] : undefined));
      const mount = mounts[depth];
      if (mount) return router.use(encodeURI(mount), nest(framework.Router(), depth + 1));
      return router.get(encodeURI(path), ...(form === "named" ? [limit(route)] : []), (_, res) => void res.sendStatus(served));
    };
    const app = framework().set("env", "test");
    nest(app, 0);
    return app;
  };
}

const withHono: Build = (weir, { mounts, path, route, form, level }) => {
  const limit = honoLimiter(weir);
  const nest = (depth: number): Hono => {
    const app = new Hono({ strict: false }).onError((_, c) => c.body(null, 500));
    if (depth === level && form !== "named") app.use(limit(form === "found" ? matchedRoutes : undefined));
    app.get("*", (_, next) => next());
    const mount = mounts[depth];
    if (mount) return app.route(mount, nest(depth + 1));
    if (form === "named") app.use(path, limit(route));
    return app.get(path, (c) => c.body(null, served));
  };
  return getRequestListener(nest(0).fetch, { overrideGlobalObjects: false });
};

const mostly = <T>(usual: T, ...others: T[]) => fc.oneof({ weight: 3, arbitrary: fc.constant(usual) }, fc.constantFrom(...others));

const segment = fc.record({
  word: fc.constantFrom("api", "items", "café", ":"),
  mounted: fc.boolean(), // whether a mount path ends here
  slash: mostly("/", "//", "//", "///", "/./", "/x/../", "\\", "%2F", "//a@127.0.0.1/"),
  spell: mostly<(word: string) => string>(
    encodeURI,
    (word) => encodeURI(word).toUpperCase(),
    (word) => encodeURI(word).toLowerCase(),
    (word) => Buffer.from(word).toString("hex").replace(/../g, "%$&"),
  ),
});

const cases = fc.record({
  segments: fc.array(segment, { minLength: 1, maxLength: 3 }),
  form: fc.constantFrom("named", "found", "whole"),
  level: fc.nat(3),
  start: mostly("GET ", "HEAD ", "GET http://127.0.0.1"),
  end: fc.constantFrom("", "", "/", "//", "///", "?a=/b", "#", "/.", ";a"),
});

for (const [name, build] of [
  ...expresses.map(([name, framework]) => [name, withExpress(framework)] as const),
  ["Hono", withHono] as const,
]) {
  test(`${name}: a limited handler runs only if weir has counted the request`, async (t) => {
    let app: RequestListener;
    const port = await serve(t, (request, response) => app(request, response));
    const numRuns = Number(process.env.RUNS ?? 100);
    let reached = 0;
    const property = fc.property(cases, async ({ segments, form, level, start, end }) => {
      const pattern = segments.map(({ word, mounted }, i) => `/${word.replace(":", `:p${i}`)}${mounted ? "|" : ""}`).join("");
      const mounts = pattern.split("|");
      const path = mounts.pop() || "/";
      const route = `GET ${pattern.replaceAll("|", "")}`;
      const { weir, sent: all } = recorder();
      app = build(weir, { mounts, path, route, form, level: level % (mounts.length + 1) });
      const spelled = segments.map(({ slash, word, spell }) => slash + spell(word.replace(":", "o'7"))).join("");
      const line = `${start}${spelled.replace(/^(\\|%2F)/, "/")}${end}`;
      if ((await send(port, line)) !== served) return;
      reached++;
      const sent = all.filter(({ action }) => action !== "peek");
      const context = `${line} for ${pattern}: ${JSON.stringify(sent)}`;
      assert.equal(sent.length, 1, context);
      if (form === "whole") {
        // Nodes decode each segment, and ignore letter case and a slash at the end.
        const read = decodeURIComponent(String(sent[0]?.path).replace(/%2F/gi, "-"));
        assert.match(`GET ${read}`, new RegExp(`^${route.replace(/:p\d/g, "[^/]+")}/?$`, "i"), context);
      } else {
        assert.deepEqual([sent[0]?.route, Object.keys(sent[0]?.params ?? {}).sort()], [route, route.match(/p\d/g) ?? []], context);
      }
    });
    await fc.assert(property, { seed: 1, numRuns, noDefaultPlugins: true, plugins: [fc.defaultReporter({ includeErrorInReport: true })] });
    assert(reached > numRuns / 5, `only ${reached} requests reached the handler`);
  });
}
