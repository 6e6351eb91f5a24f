#!/usr/bin/env python3
"""Checks that this build is compatible with released versions.

released/VERSION holds the data directories and a dump of each release. `upgrade_test.py --save VERSION` writes
them with the programs in BIN_DIR. The rolling upgrade needs the programs of the last release in OLD_BIN_DIR.
"""

import contextlib
import os
import random
import sys
import tarfile
import time
import unittest
from pathlib import Path

from harness import BIN_DIR, wait_until
from redis_harness import Client, RedisTest, Workers, contents

RELEASED = Path(__file__).resolve().parent / "released"
SECRET = "0123456789abcdef0123456789abcdef"
EXPIRY_MS = 4_102_444_800_000  # the year 2100
LONG_MEMBER = b"m" * 10_000
REDIS_KEYS = {
    b"string": (b"string", b"v" * 5000, EXPIRY_MS),
    b"counter": (b"string", b"12", -1),
    b"set": (b"set", {b"a", b"c"}, -1),
    b"hash": (b"hash", {b"f": b"v", b"n": b"7"}, EXPIRY_MS),
    b"list": (b"list", [b"a", b"b", b"c"], -1),
    b"zset": (b"zset", [b"a", b"1.5", LONG_MEMBER, b"2"], -1),
}
# Version 0.1.0 has no lists or sorted sets. It has no limit on the key of a collection, and indexes long members by name.
LONG_KEY, LONG_NAMES = "k" * 2000, [f"{number:040}" for number in range(700)]
REDIS_KEYS_010 = {key: value for key, value in REDIS_KEYS.items() if value[0] not in (b"list", b"zset")} | {
    f"s{LONG_KEY}".encode(): (b"set", {name.encode() for name in LONG_NAMES[1:]}, -1),
    f"h{LONG_KEY}".encode(): (b"hash", {b"f": b"v"}, -1),
}


class ReleasedDataTest(RedisTest):
    """Two nodes, of which node2 lacks the last writes, so that node1 also has a replication log."""

    def start_pair(self):
        (self.directory / "secret").write_text(SECRET)
        (self.directory / "secret").chmod(0o600)
        secret = self.directory / "secret"
        self.nodes = self.start_cluster(2, "--admin-secret-file", secret, "--cluster-secret-file", secret)

    def cli(self, *arguments, node=0):
        return self.nodes[node].cli("--secret-file", self.directory / "secret", *arguments)

    def log_in(self, node):
        client = self.connect(self.nodes[node].redis_port)
        self.assertEqual(client.call("AUTH", "shop", SECRET), b"OK")
        return client

    def save(self, target):
        self.version = target.name
        self.start_pair()
        self.cli("user", "create", "shop", "--grant", "read,write:*", "--new-secret-file", self.directory / "secret")
        self.cli("bucket", "create", "carts", "--type", "orswot", "--ttl", 3_000_000_000)
        self.cli("put", "register", "value")
        self.cli("add", "--bucket", "carts", "cart", "milk", "tea")
        self.cli("incr", "visits", 5, "--token", "first", node=1)
        self.log_in(1).pipeline([["SET", "string", "v" * 5000, "PXAT", EXPIRY_MS], ["SET", "counter", 10], ["SET", "gone", 1],
                                 ["SADD", "set", "a", "b"], ["HSET", "hash", "f", "v"], ["RPUSH", "list", "a", "c", "d"],
                                 ["ZADD", "zset", 1, "a", 2, LONG_MEMBER]])
        if self.version == "0.1.0":
            self.log_in(1).pipeline([["SADD", f"s{LONG_KEY}", *LONG_NAMES[:600]], ["HSET", f"h{LONG_KEY}", "f", "v"]])
            self.cli("add", LONG_KEY, "element")
        self.cli("compact")
        self.cli("check", "--wait", node=1)
        self.nodes[1].process.terminate()
        self.assertEqual(self.nodes[1].process.wait(), 0)
        self.cli("remove", "--bucket", "carts", "cart", "milk")
        self.cli("decr", "visits", 2)
        self.log_in(0).pipeline([["INCRBY", "counter", 2], ["DEL", "gone"], ["SREM", "set", "b"], ["SADD", "set", "c"],
                                 ["HINCRBY", "hash", "n", 7], ["PEXPIREAT", "hash", EXPIRY_MS], ["RPOP", "list"],
                                 ["LINSERT", "list", "AFTER", "a", "b"], ["ZINCRBY", "zset", 0.5, "a"]])
        if self.version == "0.1.0":
            self.log_in(0).pipeline([["SREM", f"s{LONG_KEY}", LONG_NAMES[0]], ["SADD", f"s{LONG_KEY}", *LONG_NAMES[600:]]])
            time.sleep(15)  # the journal becomes the dot log
        self.nodes[0].kill()
        target.mkdir(parents=True)
        with tarfile.open(target / "data.tar.xz", "w:xz") as archive:
            for node in self.nodes:
                archive.add(node.data_dir, node.name)
        self.start_pair()
        self.check_contents()
        self.cli("dump", "--users", "--yes", "-o", self.directory / "backup.dump")
        with tarfile.open(target / "dump.tar.xz", "w:xz") as archive:
            archive.add(self.directory / "backup.dump", "backup.dump")

    def check_replica(self, node):
        client = self.log_in(node)
        client.call("READONLY")
        expected = REDIS_KEYS_010 if self.version == "0.1.0" else REDIS_KEYS
        self.assertTrue((found := contents(client)) == expected, str(found)[:6000])
        self.assertEqual([self.cli(*command, node=node).split() for command in
                          (["get", "register"], ["members", "--bucket", "carts", "cart"], ["value", "visits"])],
                         [["value"], ["tea"], ["3"]])

    def check_contents(self):
        self.cli("check", "--wait")
        # With W = 1, the last writes may not have reached the second replica yet (H10).
        deadline = time.monotonic() + 10
        for node in 0, 1:
            while time.monotonic() < deadline:
                with contextlib.suppress(AssertionError):
                    self.check_replica(node)
                    break
                time.sleep(0.1)
            else:
                self.check_replica(node)
        self.assertEqual(self.log_in(1).call("INCR", "counter"), 13)
        self.assertEqual(self.log_in(0).call("DECR", "counter"), 12)
        self.assertNotIn("repaired", self.cli("scrub", "start"))

    def check_upgraded(self):
        self.check_contents()
        self.log_in(0).pipeline([["SELECT", 1], ["SET", "new", 1]])
        levels = {bucket["name"]: bucket.get("consistency") for bucket in self.list_buckets()}
        self.assertEqual([levels[name] for name in ("carts", "redis-0", "redis-1")], ["eventual", "eventual", "consistent"])
        if self.version == "0.1.0":
            self.assertEqual(self.cli("members", LONG_KEY).split(), ["element"])
            self.cli("delete", "--bucket", "__default_set__", LONG_KEY)
            self.assertEqual(self.log_in(0).call("DEL", f"s{LONG_KEY}", f"h{LONG_KEY}"), 2)

    def list_buckets(self):
        return self.nodes[0].request("GET", "/buckets", login=f"admin:{SECRET}").json()

    def extract_each(self, name):
        archives = sorted(RELEASED.glob(f"*/{name}"))
        self.assertTrue(archives)
        for path in archives:
            with tarfile.open(path) as archive:
                archive.extraction_filter = lambda member, _: member  # trusted
                archive.extractall(self.directory)
            self.version = path.parent.name
            yield
            self.doCleanups()
            self.setUp()

    def test_data_directories(self):
        for _ in self.extract_each("data.tar.xz"):
            self.start_pair()
            self.check_upgraded()

    def test_dumps(self):
        for _ in self.extract_each("dump.tar.xz"):
            self.start_pair()
            self.cli("load", "--users", "--yes", self.directory / "backup.dump")
            self.check_upgraded()


@unittest.skipUnless("OLD_BIN_DIR" in os.environ, "needs OLD_BIN_DIR")
class RollingUpgradeTest(RedisTest):
    def test_upgrade_and_downgrade_under_load(self):
        old = Path(os.environ["OLD_BIN_DIR"]).resolve()
        nodes = [self.make_node(f"node{number}") for number in (1, 2, 3)]
        for node in nodes:
            node.program = old / "vordb"
        self.start_nodes(nodes)
        tickets, errors = [], []

        # A stopping node has not run a command that it has not answered, so the results are exact.
        def call(*command):
            def attempt():
                client = Client(random.choice(nodes).redis_port)
                try:
                    reply = client.call(*command)
                finally:
                    client.close()
                return None if isinstance(reply, str) and reply.startswith("LOADING") else [reply]

            (reply,) = wait_until("a node answers", attempt)
            if isinstance(reply, str):
                errors.append((command, reply))
            return reply

        def work():
            tickets.append(ticket := call("INCR", "tickets"))
            for command in (["SET", f"key{ticket}", ticket, "EX", 3600], ["SADD", "set", ticket], ["RPUSH", "list", ticket],
                            ["HSET", "hash", ticket, 1], ["ZADD", "zset", ticket, ticket]):
                call(*command)

        def restart_with(programs, some):
            for node in some:
                served = len(tickets)
                wait_until("the versions have served together", lambda: len(tickets) > served + 200)
                node.cli("check", "--wait")
                node.process.terminate()
                self.assertEqual(node.process.wait(), 0)
                node.program = programs / "vordb"
                self.start_nodes([node])
            time.sleep(3)
            return nodes[0].request("GET", "/admin/members").json()["members"][0]["features"]

        with Workers(4, work):
            new_features = restart_with(BIN_DIR, nodes[:2])
            old_features = restart_with(old, nodes[:2])
            restart_with(BIN_DIR, nodes)
            if new_features == old_features:  # an enabled feature prevents a downgrade
                restart_with(old, nodes)
        self.assertEqual(errors, [])
        self.assertEqual(sorted(tickets), list(range(1, len(tickets) + 1)))
        self.assertEqual([call(*command) for command in (["SCARD", "set"], ["LLEN", "list"], ["HLEN", "hash"], ["ZCARD", "zset"])]
                         + [len(call("KEYS", "key*"))], [len(tickets)] * 5)
        for node in nodes:
            self.assertNotIn("repaired", node.cli("scrub", "start"))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--save"]:
        test = ReleasedDataTest()
        test.setUp()
        try:
            test.save(RELEASED / sys.argv[2])
        finally:
            test.doCleanups()
    else:
        unittest.main()
