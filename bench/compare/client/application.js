// The application in Express of the part applications. Its argument is a port. LIMITER is weir, redis, none, or
// redis-headers, which turns all headers on. SERVERS has their URLs, and LIMIT is what Redis allows a caller in a year.
import express from "express";
import { rateLimit } from "express-rate-limit";
import { Redis } from "ioredis";
import { RedisStore } from "rate-limit-redis";
import { limiter } from "../../../clients/js/dist/express.js";
import { Client } from "../../../clients/js/dist/index.js";

const { LIMITER, SERVERS, LIMIT } = process.env;
const user = (req) => req.headers["x-user"];
const app = express();
if (LIMITER === "weir") {
  const weir = new Client({ nodes: SERVERS.split(","), whenAway: "closed" });
  app.use(limiter(weir, { caller: (req) => ({ account: user(req) }) })());
} else if (LIMITER.startsWith("redis")) {
  const redis = new Redis(SERVERS, { enableAutoPipelining: true });
  const store = new RedisStore({ sendCommand: (command, ...args) => redis[command.toLowerCase()](...args) });
  const standardHeaders = LIMITER === "redis-headers";
  app.use(rateLimit({ limit: Number(LIMIT), windowMs: 365 * 86_400_000, keyGenerator: user, store, standardHeaders }));
}
app.get("/items", (_, res) => res.send(""));
const server = app.listen(Number(process.argv[2]), "127.0.0.1");
server.keepAliveTimeout = 600_000; // connections rest during the others' turns
