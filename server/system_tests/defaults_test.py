#!/usr/bin/env python3
"""Checks that the default settings give no wrong result, and that a request for safety is honored or rejected."""

import signal
import time
import unittest

from harness import BIN_DIR, run, wait_until
from redis_harness import Client, RedisTest, Workers, plain


def levels(node):
    buckets = node.request("GET", "/buckets").json()
    return {each["name"]: (each.get("consistency"), each["write_quorum"], each["read_quorum"]) for each in buckets}


def pipeline(client, commands):
    return [plain(reply) for reply in client.pipeline(commands)]


class DefaultsTest(RedisTest):
    def join(self, name, seed):
        node = self.make_node(name, "--seed-nodes", seed.cluster_address)
        self.start_nodes([node])
        return node

    def test_growth_from_one_node_and_loss_of_its_disk(self):
        (first,) = self.start_cluster(1)
        client, tickets = self.connect(first.redis_port), []

        def work():
            tickets.append(ticket := client.call("INCR", "tickets"))
            self.assertEqual(ticket, len(tickets))
            self.assertEqual(first.request("PUT", f"/kv/k{ticket % 50}", {"value": str(ticket)}).status, 200)
            self.assertEqual(first.request("GET", f"/kv/k{ticket % 50}").json()["value"], str(ticket))

        with Workers(1, work):
            wait_until("the node has data", lambda: len(tickets) > 50)
            second = self.join("node2", first)
            first.cli("check", "--wait")
            self.assertIn("tolerates no failure", first.cli("check", status=1))
            third = self.join("node3", first)
            first.cli("check", "--wait")
        self.assertEqual(set(levels(third).values()), {("consistent", 2, 2)})
        first.kill()
        self.assertEqual(second.request("GET", f"/kv/k{tickets[-1] % 50}").json()["value"], str(tickets[-1]))
        self.assertEqual(self.connect(third.redis_port).call("INCR", "tickets"), len(tickets) + 1)
        self.assertEqual(third.request("GET", "/readyz").status, 200)

        # Without its volume and without seeds, the first node must not serve an empty cluster.
        first.data_dir.rename(self.directory / "lost")
        first.start()

        def is_displaced():
            response = first.request("GET", "/readyz")
            self.assertEqual(response.status, 503)
            return response.json()["status"] == "displaced"

        wait_until("the node is displaced", is_displaced)

    def test_a_node_that_is_cut_off_is_unready_and_accepts_only_admin(self):
        secret = self.directory / "secret"
        run(BIN_DIR / "vordb-cli", "secret", secret)
        nodes = self.start_cluster(3, "--admin-secret-file", secret, "--cluster-secret-file", secret)
        nodes[0].cli("--secret-file", secret, "user", "create", "shop", "--grant", "read:*",
                     "--new-secret-file", secret)
        password, client = secret.read_text().strip(), self.connect(nodes[0].redis_port)
        nodes[1].kill()
        time.sleep(0.5)
        self.assertEqual(nodes[0].request("GET", "/readyz").status, 200)
        self.assertEqual(client.call("AUTH", "shop", password), b"OK")
        nodes[2].kill()
        wait_until("the node is unready", lambda: nodes[0].request("GET", "/readyz").json()["status"] == "cut_off")
        self.assertEqual(nodes[0].request("GET", "/readyz").status, 503)
        self.assertIn("cut off", client.call("AUTH", "shop", password))
        self.assertEqual(client.call("AUTH", "admin", password), b"OK")

    def test_settings_apply_to_buckets_and_databases(self):
        (node,) = self.start_cluster(1, "--default-write-quorum", 1)
        self.assertEqual(self.connect(node.redis_port).call("SET", "k", "v"), b"OK")
        node.cli("bucket", "create", "five", "--n", 5, "--consistency", "consistent")
        node.cli("put", "--bucket", "five", "k", "v")
        self.assertEqual([levels(node)[name] for name in ("redis-0", "five")], [(None, 1, 2), ("consistent", 3, 3)])
        response = node.request("POST", "/buckets", {"name": "b", "consistency": "paranoid", "write_quorum": 2})
        self.assertIn("the consistency level means 3", response.text)
        # A dump keeps the shares, so it loads into a single node.
        for kind in "binary", "jsonl":
            node.cli("dump", "--format", kind, "-o", self.directory / kind)
            before = levels(node)
            node.cli("bucket", "delete", "five", "--yes")
            node.cli("bucket", "delete", "redis-0", "--yes")
            node.cli("load", self.directory / kind)
            self.assertEqual(levels(node), before)

    def test_requests_without_effect_are_rejected(self):
        (node,) = self.start_cluster(1)
        client = self.connect(node.redis_port)
        for name, value in ("maxmemory", "100mb"), ("min-replicas-to-write", 1), ("no-such-name", 1):
            self.assertIn("ERR CONFIG SET failed", client.call("CONFIG", "SET", name, value))
        self.assertEqual(client.call("CONFIG", "SET", "maxmemory-policy", "NOEVICTION"), b"OK")
        self.assertEqual(client.call("CONFIG", "GET", "maxmemory"), [b"maxmemory", b"0"])
        for login in ["AUTH", "x"], ["AUTH", "default", "x"], ["HELLO", 3, "AUTH", "default", "x"]:
            self.assertIn("without any password configured", client.call(*login))
        self.assertEqual(pipeline(client, [["SET", "k", "v"], ["WAIT", 1, 100]]), [b"OK", 0])
        self.assertIn("set insecure = true", run(BIN_DIR / "vordb", "--host", "10.0.0.1", cwd=self.directory, status=2))

    def test_wait_and_publish_count_the_other_nodes(self):
        nodes = self.start_cluster(3, "--default-consistency", "eventual")
        client = self.connect(nodes[0].redis_port)
        subscribers = [Client(node.redis_port) for node in nodes]
        for subscriber, command in zip(subscribers, (["SUBSCRIBE", "ab"], ["SUBSCRIBE", "ab"], ["PSUBSCRIBE", "a*"])):
            self.addCleanup(subscriber.close)
            subscriber.call(*command)
        self.assertEqual(pipeline(client, [["PUBLISH", name, 1] for name in ("ab", "ab", "ac", "b")]), [3, 3, 1, 0])

        self.assertEqual(pipeline(client, [["SET", key, 1] for key in range(100)] + [["WAIT", 2, 10_000]])[-1], 2)
        # The keys whose home is paused count no replica.
        nodes[2].process.send_signal(signal.SIGSTOP)
        wait_until("the node is suspected", lambda: nodes[0].request("GET", "/admin/health").json()["status"] != "ok")
        replies = [pipeline(client, [["SET", key, 2], ["WAIT", 2, 300]]) for key in range(6)]
        self.assertEqual(max(count for _, count in replies), 1)


if __name__ == "__main__":
    unittest.main()
