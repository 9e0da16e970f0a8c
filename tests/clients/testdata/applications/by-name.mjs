// Asks the node at a URL once for each line of its input, on a new connection, and prints whether it has answered.
import { createInterface } from "node:readline";
import { Client } from "weir-client";

const weir = new Client({ nodes: [process.argv[2]], whenAway: "open", timeout: 4000, maxConnectionAge: 0.001 });
for await (const _ of createInterface({ input: process.stdin })) {
  const decision = await weir.decide({ route: "GET /" });
  console.log(decision.away ? "away" : "answered");
}
