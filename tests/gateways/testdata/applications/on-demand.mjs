// Begins a request for each line of its input, which is the action, and prints the action and its outcome.
import { createInterface } from "node:readline";
import { Client } from "weir-client";

const [id, timeout, ...nodes] = process.argv.slice(2);
const weir = new Client({ nodes, whenAway: "throw", timeout: Number(timeout) });
let sent = 0;
for await (const action of createInterface({ input: process.stdin })) {
  weir.decide({ route: "GET /busy/:id", params: { id: `${id}-${action}` }, caller: { account: `${sent++ % 25}` }, action }).then(
    (decision) => console.log(action, decision.allowed ? "allowed" : "refused"),
    () => console.log(action, "failed"),
  );
}
