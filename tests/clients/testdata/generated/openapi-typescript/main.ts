// Asks a node with the types that openapi-typescript generates, and openapi-fetch.
import createClient from "openapi-fetch";
import type { components, paths } from "./weir.js";

type Schemas = components["schemas"];

const client = createClient<paths>({ baseUrl: process.argv[2] });

async function ask(body: Schemas["DecideBody"]): Promise<Schemas["DecideAnswer"]> {
  const { data, error } = await client.POST("/v1/decide", { body });
  if (!data) throw new Error(typeof error === "string" ? error : error.detail);
  return data;
}

function show(answer: Schemas["Decision"] | Schemas["Failure"]) {
  if ("error" in answer) console.log("error", answer.error.status, answer.error.field);
  else if (answer.allowed) console.log("allowed");
  else console.log("refused", answer.status, answer.headers["X-RateLimit-Scope"], answer.body?.code);
}

const caller = { account: "openapi-typescript" };
const one = { route: "POST /export", caller };
const list = [one, { route: "POST /exprot", caller }];
for (const body of [one, list]) {
  const answer = await ask(body);
  for (const each of Array.isArray(answer) ? answer : [answer]) show(each);
}
