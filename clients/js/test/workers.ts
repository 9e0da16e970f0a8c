// An API of four processes that share a limit of 200 in each library. It prints its port, and ends when its input does.
import cluster from "node:cluster";
import { once } from "node:events";

if (cluster.isPrimary) {
  const [first] = await Promise.all([1, 2, 3, 4].map(() => once(cluster.fork(), "listening")));
  console.log(String(first?.[0].port));
  process.stdin.resume().on("end", () => process.exit());
} else {
  const { default: express } = await import("express");
  const { rateLimit } = await import("express-rate-limit");
  const { default: fastify } = await import("fastify");
  const { WeirStore } = await import("weir-client/express-rate-limit");
  const { weirStore } = await import("weir-client/fastify-rate-limit");
  const options = { nodes: String(process.env.LIMITER_NODES).split(","), timeout: 60_000 };
  const windowMs = 366 * 86_400_000;
  const inner = fastify();
  await inner.register(import("@fastify/rate-limit"), { store: weirStore(options), max: 200, timeWindow: windowMs });
  await inner.get("/fastify", () => "").ready();
  express()
    .get("/express", rateLimit({ store: new WeirStore(options), limit: 200, windowMs }), (_, res) => res.end())
    .use((req, res) => inner.routing(req, res))
    .listen(0, "127.0.0.1");
}
