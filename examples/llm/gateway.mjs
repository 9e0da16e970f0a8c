// This is the gateway of docs/llm.md in JavaScript, for the policy ../paid-api/limits.yaml. Its model is a stand-in.
import { setImmediate } from "node:timers/promises";
import express from "express";
import { Client } from "weir-client";
import { limiter, refuse } from "weir-client/express";

// Use your database.
const keys = new Map([
  ["sk-ann", { org: "acme", id: "key-1" }],
  ["sk-bob", { org: "acme", id: "key-2" }],
]);
const stranger = { org: "(none)" }; // counts by its address, and spends no customer's quota
const keyOf = (req) => keys.get(req.get("Authorization")?.replace(/^Bearer /, "")) ?? stranger;

const weir = new Client({ nodes: ["http://127.0.0.1:8080"], whenAway: "open" });

// The middleware takes the route's buckets, renews the slot, and refunds the request after a 4xx or 5xx.
const limit = limiter(weir, {
  params: (req) => ({ org: keyOf(req).org }),
  caller: (req) => ({ account: keyOf(req).id }),
});

const app = express();
app.post("/v1/chat/completions", limit(), async (req, res) => {
  const key = keyOf(req);
  if (key === stranger) return res.status(401).end();
  const maxTokens = Number(req.query.max_tokens);
  if (!Number.isSafeInteger(maxTokens) || maxTokens < 1) return res.status(400).end();
  const reservation = await weir.reserve({ buckets: ["tokens"], params: { org: key.org } }, maxTokens);
  if (!reservation.allowed) return refuse(res, reservation);

  let used = 0;
  try {
    for await (const token of model(Number(req.query.tokens))) {
      used++;
      if (res.destroyed) break;
      res.write(token);
    }
  } finally {
    // This also runs if the model fails or the visitor leaves.
    await reservation.settle(used).catch(console.error);
  }
  res.end();
});
app.listen(3000, "127.0.0.1");

/** Answers with as many tokens as you ask for. */
async function* model(tokens) {
  for (let i = 0; i < tokens; i++) yield await setImmediate("la ");
}
