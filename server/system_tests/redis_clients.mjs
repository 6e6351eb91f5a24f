// Uses node-redis, ioredis and express-session. The arguments are the Redis ports of two nodes.
import assert from "node:assert/strict";
import { once } from "node:events";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import Redis from "ioredis";
import { createClient } from "redis";

const ports = process.argv.slice(2).map(Number);

for (const RESP of [2, 3]) {
  const [a, b] = await Promise.all(ports.map((port) => createClient({ socket: { port }, RESP }).connect()));
  assert.deepEqual(await a.multi().del("h").hSet("h", { n: 1 }).hIncrBy("h", "n", 2).exec(), [RESP - 2, 1, 3]);
  assert.deepEqual({ ...await b.hGetAll("h") }, { n: "3" });
  await a.set("k", "v", { EX: 100 });
  assert.deepEqual(await b.mGet(["k", "absent"]), ["v", null]);
  const keys = [];
  for await (const page of b.scanIterator()) keys.push(...page);
  assert.deepEqual(keys.sort(), ["h", "k"]);
  await Promise.all([a.close(), b.close()]);
}

const [a, b] = ports.map((port) => new Redis({ port }));
await Promise.all(Array.from({ length: 200 }, (_, i) => (i % 2 ? a : b).incr("n")));
assert.deepEqual(await a.pipeline().get("n").sadd("s", "x", "y").exec(), [[null, "200"], [null, 2]]);
assert.deepEqual((await b.smembers("s")).sort(), ["x", "y"]);
await Promise.all([a.quit(), b.quit()]);

// One session, served by two web servers in turn.
const urls = await Promise.all(ports.map(async (port) => {
  const store = new RedisStore({ client: await createClient({ socket: { port } }).connect() });
  const server = express()
    .use(session({ store, secret: "test", resave: false, saveUninitialized: false }))
    .get("/", (request, response) => response.json(request.session.views = (request.session.views ?? 0) + 1))
    .get("/logout", (request, response) => request.session.destroy(() => response.json(0)))
    .listen(0, "127.0.0.1");
  await once(server, "listening");
  return `http://127.0.0.1:${server.address().port}`;
}));
let cookie = "";
for (const [i, [path, views]] of [["/", 1], ["/", 2], ["/", 3], ["/logout", 0], ["/", 1]].entries()) {
  const response = await fetch(urls[i % 2] + path, { headers: { cookie } });
  cookie ||= response.headers.get("set-cookie").split(";")[0];
  assert.equal(await response.json(), views);
}
process.exit(0);
