// The applications of refunds_test.go. The arguments are the framework, a host and a port.
import { text } from "node:stream/consumers";
import { serve } from "@hono/node-server";
import express from "express";
import { Hono } from "hono";
import { Client } from "weir-client";
import { limiter as forExpress, permitOf } from "weir-client/express";
import { limiter as forHono, permitOf as permitOfContext } from "weir-client/hono";

const [framework, hostname, port] = process.argv.slice(2);
const weir = new Client({ nodes: process.env.LIMITER_NODES.split(","), whenAway: "throw", timeout: 60_000 });
const paths = ["/login", "/orgs/:org/search", "/orgs/:org/signin"];
const runs = { begun: 0, ended: 0 };

async function work({ status, refund }, permit, readBody) {
  runs.begun++;
  await readBody().catch(() => {});
  runs.ended++;
  if (refund) {
    permit.refund(refund); // not awaited, so the response must wait
    permit.refund(refund);
  }
  if (status === "throw") throw new Error("broken on purpose");
  return Number(status);
}

if (framework === "Express") {
  const app = express();
  app.use(forExpress(weir, { caller: (req) => ({ account: req.query.user }) })());
  app.get("/runs", (_, res) => res.json(runs));
  app.post(paths, async (req, res) => res.status(await work(req.query, permitOf(req), () => text(req))).send("done"));
  app.listen(Number(port), hostname);
} else {
  const app = new Hono();
  app.use(forHono(weir, { caller: (c) => ({ account: c.req.query("user") }) })());
  app.get("/runs", (c) => c.json(runs));
  app.on("POST", paths, async (c) => c.text("done", await work(c.req.query(), permitOfContext(c), () => c.req.text())));
  serve({ fetch: app.fetch, hostname, port: Number(port) });
}
