// An API with the middleware, which fails open. namespaces_apps_test.go describes its paths.
import express from "express";
import { Client } from "weir-client";
import { limiter } from "weir-client/express";

const [address, token, ...nodes] = process.argv.slice(2);
const weir = new Client({ nodes, token, whenAway: "open", timeout: 60_000 });
const callerOf = (req) => ({ account: req.get("X-Account") });
const search = (req, action) => ({ method: "GET", path: "/search", caller: callerOf(req), action });

const app = express();
app.get("/direct/ready", (_, res) => res.end());
app.get("/direct/verify", async (_, res) => {
  const outcome = await weir.verify().catch((error) => error.name);
  res.end(outcome ?? "ok");
});
app.get("/direct/batch", async (req, res) => {
  const decisions = await weir.decideAll([search(req, "take"), search(req, "take")]);
  res.end(decisions.map(({ allowed, degraded }) => allowed && !degraded).join(" "));
});
app.use(limiter(weir, { caller: callerOf })());
app.get("/broken", (_, res) => res.sendStatus(500));
app.get("/export", async (req, res) => {
  const peek = await weir.decide({ buckets: ["exports"], caller: callerOf(req), action: "peek" });
  res.end(String(peek.buckets[0].used));
});
app.use((_, res) => res.end());

const [host, port] = address.split(":");
app.listen(Number(port), host);
