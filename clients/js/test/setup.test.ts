// Mistakes in the set-up are told from outages: verify throws them, and calls log them with their remedy.
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { RequestListener } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { Agent } from "undici";
import { Client, type ClientOptions, RequestError } from "weir-client";
import { limiter } from "weir-client/express";
import { limiter as honoLimiter } from "weir-client/hono";
import { allowed } from "./fake.js";
import { expresses, invalid, recorder, serve } from "./harness.js";
import { nodes } from "./live.js";

const [key, cert] = ["build/setup.key", "build/setup.pem"];
const certify = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1";
execFileSync("openssl", [...certify.split(" "), "-keyout", key, "-out", cert], { stdio: "pipe" });

const allow: RequestListener = (_, response) => response.end(JSON.stringify([allowed]));

async function serveTLS(t: TestContext, host = "127.0.0.1"): Promise<string> {
  const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, allow);
  await once(server.listen(0, host), "listening");
  t.after(() => server.close().closeAllConnections());
  return `https://${host}:${(server.address() as AddressInfo).port}/`;
}

async function answering(t: TestContext, status: number, body: unknown, type = "application/problem+json"): Promise<string> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return `http://127.0.0.1:${await serve(t, (_, response) => response.writeHead(status, { "Content-Type": type }).end(text))}/`;
}

function errorsOf(t: TestContext): () => unknown[] {
  const { mock } = t.mock.method(console, "error", () => {});
  return () => mock.calls.map((call) => call.arguments[0]);
}

const client = (nodes: string[], options?: Partial<ClientOptions>) =>
  new Client({ nodes, whenAway: "open", timeout: 60_000, onAway: () => {}, ...options });

const untrusted = "DEPTH_ZERO_SELF_SIGNED_CERT: the node's certificate is not trusted; name the file of its CA in NODE_EXTRA_CA_CERTS";
const mistakes: [string, (t: TestContext) => Promise<string>, string, Partial<ClientOptions>?][] = [
  ["an unknown CA", serveTLS, untrusted],
  ["an unknown CA with fetch", serveTLS, untrusted, { fetch }],
  ["an unknown CA with a dispatcher", serveTLS, untrusted, { dispatcher: new Agent() }],
  [
    "a certificate for another name",
    (t) => serveTLS(t, "127.0.0.2"),
    "ERR_TLS_CERT_ALTNAME_INVALID: the node's certificate is for another name; use that name in nodes, or add this one to it",
    { dispatcher: new Agent({ connect: { ca: readFileSync(cert) } }) },
  ],
  [
    "TLS to a node without it",
    async (t) => `https://127.0.0.1:${await serve(t, allow)}/`,
    "EPROTO: the node does not speak TLS; use http:// in nodes",
  ],
  [
    "a wrong token",
    (t) => answering(t, 401, { status: 401, detail: "unknown token" }),
    "unknown token: set the option token to a token of role decide in the nodes' --tokens-file",
  ],
  [
    "another server",
    (t) => answering(t, 200, "<html>", "text/html"),
    "sent an answer that is not weir's: this is not weir's API; use the address of a node's --http, with https:// if it has --tls-cert",
  ],
];

for (const [name, start, message, options] of mistakes) {
  test(`${name} fails verify, and is logged once although onAway is set`, async (t) => {
    const [errors, node] = [errorsOf(t), await start(t)];
    await assert.rejects(client([...nodes, node], options).verify(), { name: "SetupError", message: `${node} ${message}` });
    const weir = client([node], options);
    for (let i = 0; i < 2; i++) await weir.decide({ route: "GET /" }).catch((error) => assert(error instanceof RequestError));
    assert.deepEqual(errors(), [`weir: wrong set-up: ${node} ${message}`]);
  });
}

test("verify notices a node with TLS behind an address without it", async (t) => {
  const node = (await serveTLS(t)).replace("https:", "http:");
  await assert.rejects(client([node]).verify(), {
    name: "SetupError",
    message: `${node} ECONNRESET: the node speaks TLS; use https:// in nodes`,
  });
});

test("a node that is too old fails verify, and is logged", async (t) => {
  const [errors, node] = [errorsOf(t), await answering(t, 200, [{ error: { status: 400, field: "a", detail: "unknown member" } }])];
  const message = "a: unknown member: upgrade the nodes to the release of this client, or correct the field's name";
  await assert.rejects(client([node]).verify(), { name: "SetupError", message: `${node} ${message}` });
  await assert.rejects(client([node]).decide({ method: "GET", path: "/" }), RequestError);
  assert.deepEqual(errors(), [`weir: wrong set-up: ${message}`]);
});

test("verify passes with real nodes and spends nothing", async () => {
  const weir = client(nodes);
  await weir.verify();
  const { checks } = await weir.check([{ key: "weir-client:verify", limit: 1, period: "day" }], { action: "peek" });
  assert.equal(checks[0]?.remaining, 1);
});

test("a node that is down is no mistake, and its password is not shown", async (t) => {
  const errors = errorsOf(t);
  const weir = client([...nodes, "http://:secret@127.0.0.1:1"]);
  await assert.rejects(weir.verify(), { name: "AwayError", message: "http://127.0.0.1:1/ ECONNREFUSED" });
  await client(["http://127.0.0.1:1"]).decide({ route: "GET /" });
  assert.deepEqual(errors(), []);
});

for (const runtime of ["node", "bun", "deno"]) {
  test(`the transport for ${runtime} ignores proxies, and trusts NODE_EXTRA_CA_CERTS`, async (t) => {
    const addresses = [await serveTLS(t), await answering(t, 200, [allowed])];
    const program = `
      globalThis.fetch = undefined; // on Bun and Deno it uses the proxy
      const { Client } = await import("weir-client");
      await new Client({ nodes: ${JSON.stringify(addresses)}, whenAway: "throw", timeout: 60000 }).verify();`;
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: cert, HTTP_PROXY: "http://127.0.0.1:1", HTTPS_PROXY: "http://127.0.0.1:1" };
    await promisify(execFile)(process.execPath, ["--conditions", runtime, "--input-type=module", "--eval", program], { env });
  });
}

test("invalid options throw, and unknown ones are logged", (t) => {
  const errors = errorsOf(t);
  assert.throws(() => client(nodes, { maxConnectionAge: 0 }), { message: "maxConnectionAge: 0 is not a positive number of milliseconds" });
  const weir = client(nodes, { tokn: "secret" } as object);
  assert.throws(() => limiter(weir, { renewAfterDisconnect: Number.NaN }), TypeError);
  limiter(weir, { basePath: "/a" } as object);
  honoLimiter(weir, { basePath: "/a" });
  assert.deepEqual(errors(), [
    "weir: wrong set-up: unknown option tokn: use nodes, whenAway, fallback, token, timeout, maxConnectionAge, maxWaiting, onAway, fetch, dispatcher",
    "weir: wrong set-up: unknown option basePath: use caller, params, costs, details, revokeSession, onNotice, renewAfterDisconnect",
  ]);
});

for (const [name, express] of expresses) {
  test(`${name}: an error handler can read which value is missing, but does not show it by accident`, async (t) => {
    const errors = errorsOf(t);
    const app = express().use(limiter(recorder(() => invalid("caller.account")).weir)());
    app.use((error: RequestError, _req: unknown, res: typeof express.response, _next: unknown) => {
      res.json({ ...error, message: error.message, field: error instanceof RequestError && error.problem.field });
    });
    const response = await fetch(`http://127.0.0.1:${await serve(t, app)}`);
    assert.deepEqual(await response.json(), { name: "RequestError", message: "Internal Server Error", field: "caller.account" });
    assert.deepEqual(errors(), ["weir: a request was rejected as invalid: caller.account: invalid"]);
  });
}
