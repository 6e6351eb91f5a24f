// Runs rate-limiter-flexible, Redlock and Socket.IO until SIGTERM, and then checks their results.
// The argument is the port of a load balancer.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { createAdapter } from "@socket.io/redis-adapter";
import Redis from "ioredis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import Redlock from "redlock";
import { Server } from "socket.io";
import { io } from "socket.io-client";

const connect = () => new Redis({ port: Number(process.argv[2]) }).on("error", () => {});
const thrice = (make) => Promise.all([0, 1, 2].map(make));
let isRunning = true;
process.on("SIGTERM", () => isRunning = false);

// Each of three limiters takes 5 points from every user, who has 10.
const limiters = await thrice(() => new RateLimiterRedis({ storeClient: connect(), points: 10, duration: 3600 }));
async function limitRates() {
  let user = 0;
  for (; isRunning; user++) {
    const results = await Promise.allSettled(Array.from({ length: 15 }, (_, i) => limiters[i % 3].consume(user)));
    assert.equal(results.filter((result) => result.status === "fulfilled").length, 10);
  }
  return `${user} users`;
}

async function countUnderLock() {
  let count = 0;
  await thrice(async () => {
    const client = connect();
    const redlock = new Redlock([client], { retryCount: -1, retryDelay: 2, retryJitter: 2 });
    for (; isRunning; count++) {
      const lock = await redlock.acquire(["lock"], 60_000);
      await client.set("guarded", Number(await client.get("guarded")) + 1);
      await lock.release();
    }
  });
  assert.equal(Number(await connect().get("guarded")), count);
  return `${count} locks`;
}

// A server misses the messages that are sent while it reconnects, and ioredis reorders its queue
// after reconnecting. Both also happen with Redis.
const servers = await thrice(async () => {
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const server = new Server(http, { adapter: createAdapter(connect(), connect()) });
  const received = [];
  await once(io(`http://127.0.0.1:${http.address().port}`).on("number", (n) => received.push(n)), "connect");
  return { server, received };
});
async function broadcast() {
  let sent = 0;
  for (; isRunning; await sleep(5)) servers[0].server.emit("number", sent++);
  await sleep(500);
  for (const { server, received } of servers) {
    assert.equal(new Set(received).size, received.length);
    assert.equal(received.at(-1), sent - 1);
    assert.equal((await server.fetchSockets()).length, 3);
  }
  return `${servers.map(({ received }) => received.length)} of ${sent} messages`;
}

console.log("started");
console.log(await Promise.all([limitRates(), countUnderLock(), broadcast()]));
process.exit(0);
