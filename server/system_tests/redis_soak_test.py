"""Runs Redis commands against three nodes for a long time, one of which is down for half of it.

The data is larger than the caches. REDIS_SOAK_SECONDS sets the duration (default: 600). The test
prints the throughput, errors and memory of each period, but asserts only that replies are correct.
"""

import collections
import os
import random
import threading
import time
import unittest

from harness import EVENTUAL, wait_until
from redis_harness import Client, RedisTest, plain

SECONDS = int(os.environ.get("REDIS_SOAK_SECONDS", 600))
PERIODS = 8
PIPELINE = 16


def is_rejected(reply):
    return isinstance(reply, str) and reply.startswith(("NOREPLICAS", "CLUSTERDOWN", "LOADING"))


def is_uncertain(reply):
    return isinstance(reply, str) and reply.startswith("UNCERTAIN")


class Worker(threading.Thread):
    """Calls step() until it is stopped, each time with a connection to a random running node."""

    def __init__(self, name, nodes):
        super().__init__(name=name, daemon=True)
        self.nodes, self.clients = nodes, {}
        self.counts = collections.Counter()
        self.failures = []
        self.is_stopped = False

    def run(self):
        try:
            while not self.is_stopped:
                self.step()
        except Exception as error:
            self.failures.append(repr(error))
        for client in self.clients.values():
            client.close()

    def send(self, commands):
        node = random.choice(self.nodes)
        try:
            if node not in self.clients:
                self.clients[node] = Client(node.redis_port)
            replies = [plain(reply) for reply in self.clients[node].pipeline(commands)]
        except OSError:
            if node in self.clients:
                self.clients.pop(node).close()
            replies = ["UNCERTAIN the connection failed"] * len(commands)
        self.counts.update(r if is_rejected(r) or is_uncertain(r) else "ok" for r in replies)
        return replies


class HotKeyWorker(Worker):
    """Increments a string and a field, and adds to a set. All workers use the same three keys."""

    READS = ["GET", "counter"], ["HGET", "hash", "field"], ["SCARD", "set"]

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.acknowledged, self.uncertain = [0] * 3, [0] * 3

    def step(self):
        commands = [["INCR", "counter"], ["HINCRBY", "hash", "field", 1], ["SADD", "set", os.urandom(8)]]
        for index, reply in enumerate(self.send(commands)):
            self.acknowledged[index] += isinstance(reply, int)
            self.uncertain[index] += is_uncertain(reply)
            if not isinstance(reply, int) and not is_uncertain(reply) and not is_rejected(reply):
                self.failures.append(f"{commands[index]} returned {reply!r}")


class BulkWorker(Worker):
    """Writes and reads values of 4 KB under 30,000 keys."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.prefixes = {}

    def step(self):
        writes = {f"bulk{number}": os.urandom(4096) for number in random.sample(range(30_000), PIPELINE)}
        for (key, value), reply in zip(writes.items(), self.send([["SET", *write] for write in writes.items()])):
            if reply == b"OK" and self.prefixes.get(key, True):
                self.prefixes[key] = value[:8]
            elif is_uncertain(reply):
                self.prefixes[key] = None  # the write may still take effect at any time
        keys = [key for key in (f"bulk{random.randrange(30_000)}" for _ in range(PIPELINE)) if self.prefixes.get(key)]
        for key, reply in zip(keys, self.send([["GET", key] for key in keys])):
            if not is_rejected(reply) and not is_uncertain(reply) and (reply or b"")[:8] != self.prefixes[key]:
                self.failures.append(f"GET {key} did not return the last acknowledged value")


class SequentialWorker(Worker):
    """Runs one command at a time on a key of its own, and compares the reply with that of Redis."""

    COMMANDS = ("GET k", "SET k #", "SET k # NX", "INCR k", "GETDEL k", "DEL k", "DEL k", "TYPE k", "SADD k #",
                "SREM k # #", "SCARD k", "SISMEMBER k #", "HSET k # #", "HINCRBY k # #", "HDEL k # #", "HLEN k")

    def __init__(self, name, nodes, reference):
        super().__init__(name, nodes)
        self.reference, self.generation = reference, 0

    def step(self):
        command = [{"k": f"{self.name}.{self.generation}", "#": random.randrange(3)}.get(word, word)
                   for word in random.choice(self.COMMANDS).split()]
        reply = self.send([command])[0]
        if is_uncertain(reply):
            self.generation += 1
        elif not is_rejected(reply) and reply != (expected := self.reference.call(*command)):
            self.failures.append(f"{command} returned {reply!r} instead of {expected!r}")
            self.generation += 1


def resident_mb(node):
    with open(f"/proc/{node.process.pid}/statm") as statm:
        return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") >> 20


class SoakTest(RedisTest):
    def test_replies_are_correct_during_and_after_a_long_outage(self):
        nodes = self.start_cluster(3, *EVENTUAL, "--cache-size-mb", 8, "--block-cache-size-mb", 8)
        nodes[0].cli("bucket", "create", "redis-0", "--type", "redis", "--consistency", "consistent")
        for node in nodes:
            wait_until("the node has the bucket", lambda: "redis-0" in node.cli("bucket", "list"))
        running, redis_port = list(nodes), self.start_redis()
        hot = [HotKeyWorker(f"hot{number}", running) for number in range(12)]
        workers = [*hot, BulkWorker("bulk", running),
                   *(SequentialWorker(f"own{number}", running, self.connect(redis_port)) for number in range(6))]
        for worker in workers:
            worker.start()
            self.addCleanup(setattr, worker, "is_stopped", True)

        for period in range(PERIODS):
            if period == 2:
                running.pop().kill()
            elif period == 6:
                nodes[2].start()
                nodes[2].wait_until_ready()
                running.append(nodes[2])
            time.sleep(SECONDS / PERIODS)
            counts = collections.Counter()
            for worker in workers:
                done, worker.counts = worker.counts, collections.Counter()
                counts.update({type(worker).__name__ if k == "ok" else k: n for k, n in done.items()})
            print(f"period {period}: {[resident_mb(node) for node in running]} MB, {dict(counts)}", flush=True)
            for kind in HotKeyWorker, BulkWorker, SequentialWorker:
                self.assertGreater(counts[kind.__name__], 0, f"no request of a {kind.__name__} succeeded")

        for worker in workers:
            worker.is_stopped = True
        for worker in workers:
            worker.join()
            self.assertEqual(worker.failures[:10], [])

        # Without the first node, every read depends on the node that was down.
        nodes[0].kill()
        client = self.connect(nodes[2].redis_port)
        for index, read in enumerate(HotKeyWorker.READS):
            surplus = int(client.call(*read)) - sum(worker.acknowledged[index] for worker in hot)
            self.assertIn(surplus, range(sum(worker.uncertain[index] for worker in hot) + 1), read)


if __name__ == "__main__":
    unittest.main()
