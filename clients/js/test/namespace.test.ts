// An address that ends in /ns/NAME chooses a namespace. tests/gateways has the tests with real nodes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, RequestError } from "weir-client";

/** Returns a client whose node answers every call with a problem, and the paths of those calls. */
function answeredWith(problem: { status: number; detail: string; field?: string }) {
  const paths: string[] = [];
  const fetch = async (url: unknown) => {
    paths.push(new URL(String(url)).pathname);
    return Response.json(problem, { status: problem.status, headers: { "Content-Type": "application/problem+json" } });
  };
  return { weir: new Client({ nodes: ["http://one/ns/shop"], whenAway: "open", fetch }), paths };
}

test("all addresses must be in one namespace", () => {
  const create = (...nodes: string[]) => new Client({ nodes, whenAway: "open" });
  create("http://a/ns/shop", "http://b/ns/shop/");
  create("http://front/a/ns/shop", "http://front/b/ns/shop");
  create("http://front/a", "http://front/b");
  assert.throws(() => create("http://a", "http://b/ns/shop"), /different namespaces/);
  assert.throws(() => create("http://a/ns/blog", "http://b/ns/shop"), /different namespaces/);
});

test("verify names the remedy for a namespace", async () => {
  await assert.rejects(answeredWith({ status: 400, field: "namespace", detail: "unknown" }).weir.verify(), {
    name: "SetupError",
    message: /namespace: unknown: end each address in nodes with \/ns\/NAME/,
  });
  await assert.rejects(answeredWith({ status: 404, detail: "no such path" }).weir.verify(), {
    name: "SetupError",
    message: /no such path: use the address of a node's --http$/,
  });
  await assert.rejects(answeredWith({ status: 503, field: "namespace", detail: "no valid file" }).weir.verify(), {
    name: "AwayError",
    message: "http://one/ns/shop/ no valid file",
  });
});

test("a wrong namespace fails a batch in one call, and does not fail open", async (t) => {
  const { mock } = t.mock.method(console, "error", () => {});
  const { weir, paths } = answeredWith({ status: 400, field: "namespace", detail: "unknown" });
  await Promise.all([1, 2, 3].map(() => assert.rejects(weir.decide({ route: "GET /" }), RequestError)));
  assert.deepEqual(paths, ["/ns/shop/v1/decide"]);
  assert.match(mock.calls[0]?.arguments[0], /end each address in nodes with \/ns\/NAME/);
});
