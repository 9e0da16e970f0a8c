// Gives OpenAI's SDK the refusal in refusal.json. It counts retries instead of sleeping before them.
import { readFileSync } from "node:fs";
import OpenAI from "openai";

const { status, headers, body } = JSON.parse(readFileSync("refusal.json", "utf8"));
let calls = 0;
const fetch = async () => {
  calls++;
  return Response.json(body, { status, headers: { ...headers, "retry-after-ms": "1" } });
};
const openai = new OpenAI({ apiKey: "none", baseURL: "http://gateway.invalid/v1", fetch });
const error = await openai.responses.create({ model: "mini", input: "hello" }).catch((error) => error);
console.log(`${error.status} ${error.type} after ${calls} call`);
