// An API with the middleware, which fails closed. Each request to /job lasts until the workshop of slots_test.go has answered.
import express from "express";
import { Client } from "weir-client";
import { limiter } from "weir-client/express";

const [address, workshop, timeout, ...nodes] = process.argv.slice(2);
const weir = new Client({ nodes, whenAway: "closed", timeout: Number(timeout) });

const app = express();
app.get("/ready", (_, res) => res.end());
app.use(limiter(weir)());
app.get("/job", async (_, res) => {
  const answer = await fetch(workshop);
  res.end(await answer.text());
});

const [host, port] = address.split(":");
app.listen(Number(port), host);
