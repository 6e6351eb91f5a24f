"""Tests what an operator does to a running cluster: bucket changes, sizes, the slow log, draining and scrubs."""

import itertools
import json
import os
import re
import signal
import socket
import time
import unittest

from harness import BIN_DIR, EVENTUAL, IS_SLOW_BUILD, is_listening, run, wait_until
from redis_harness import RedisTest, Workers, encode


class OperationsTest(RedisTest):
    def start(self, size=3, *flags):
        self.nodes = self.start_cluster(size, *flags)
        return [self.connect(node.redis_port) for node in self.nodes]

    def query(self, *arguments, node=0, **options):
        """Returns the JSON result of a command, without the warnings that follow it."""
        return json.JSONDecoder().raw_decode(self.nodes[node].cli("--json", *arguments, **options))[0]

    def send(self, client, commands):
        """Pipelines the commands, and repeats those that an overloaded node rejects."""
        commands, rejected = iter(commands), []
        while batch := rejected or list(itertools.islice(commands, 500)):
            errors = [(command, text) for command, (kind, text) in zip(batch, client.pipeline(batch)) if kind == "-"]
            self.assertEqual({text for _, text in errors if b"overloaded" not in text}, set())
            rejected = [command for command, _ in errors]

    def usage(self, bucket):
        return next(row for row in self.query("usage")["buckets"] if row["name"] == bucket)

    def test_quorums_change_under_load_without_a_failed_request(self):
        clients = itertools.cycle(self.start())
        nodes, increments = itertools.cycle(self.nodes), itertools.count(1)
        next(clients).call("SET", "n", 0)

        def write():
            self.assertEqual(next(clients).call("INCR", "n"), next(increments))
            self.assertEqual(next(nodes).request("PUT", "/kv/k", {"value": "v"}).status, 200)

        with Workers(1, write):
            for bucket in "redis-0", "__default_lww__":
                for w, r in (2, 2), (3, 1), (1, 1):
                    self.nodes[0].cli("bucket", "update", bucket, "--w", w, "--r", r)
                    for node in self.nodes:
                        settings = node.request("GET", f"/buckets/{bucket}").json()
                        self.assertEqual((settings["write_quorum"], settings["read_quorum"]), (w, r))

    def test_key_counts_follow_deletions_and_expiry(self):
        client = self.start(3, "--durability", "buffered")[0]
        self.send(client, (["SET", key, "x" * 100] for key in range(30000)))

        def shows(keys, expiring, tolerance=0.0):
            usage = self.usage("redis-0")
            if usage["keys"] is None:  # before the first estimate
                return None
            return abs(usage["keys"] - keys) <= tolerance * keys and usage["expiring_keys"] == expiring and usage

        usage = wait_until("the keys are estimated", lambda: shows(30000, 0, tolerance=0.05))
        self.assertFalse(usage["exact"])
        self.assertTrue(100 < usage["bytes"] / 30000 < 300, usage)
        self.send(client, (["DEL", key] for key in range(3000, 30000)))
        self.send(client, (["EXPIRE", key, 600] for key in range(1000)))
        # A count is exact only if it is less than a second old, and a slow build takes longer to finish one.
        wait_until("the deleted keys are not counted",
                   lambda: (usage := shows(3000, 1000)) and (usage["exact"] or IS_SLOW_BUILD))
        self.assertIn(b"db0:keys=3000,expires=1000,", client.call("INFO", "keyspace"))
        self.send(client, (["PEXPIRE", key, 300] for key in range(1000)))
        wait_until("the expired keys are not counted", lambda: shows(2000, 0))
        self.assertEqual(self.nodes[1].metric("vordb_bucket_keys", 'bucket="redis-0"'), 2000)
        self.assertIn("2000 keys", self.nodes[2].cli("bucket", "show", "redis-0"))

    def test_hot_and_large_keys_are_found(self):
        clients = self.start()
        clients[0].call("SADD", "large", *range(5000))
        self.send(clients[0], (["SET", key, "x" * 1000] for key in range(500)))
        self.send(clients[2], (["GET", "hot" if key % 10 == 0 else "x" * 300 + str(key)] for key in range(20000)))
        hottest = self.query("hotkeys")["keys"][0]
        self.assertEqual((hottest["bucket"], hottest["key"], hottest["nodes"]), ("redis-0", "hot", ["node3"]))
        largest = self.query("bigkeys")["keys"][0]
        self.assertEqual(largest["key"], "large")
        self.assertGreaterEqual(largest["entries"], 5000)

    def test_each_pipelined_write_counts_towards_a_hot_key(self):
        client = self.start()[0]
        client.call("SET", "warm", 0)
        for _ in range(10):
            self.send(client, [["INCR", "hot"]] * 400)
            for _ in range(40):
                client.call("INCR", "warm")
        self.assertEqual([each["key"] for each in self.query("hotkeys")["keys"]], ["hot", "warm"])

    def test_the_slow_log_blames_a_paused_replica(self):
        clients = self.start()
        self.nodes[0].cli("bucket", "update", "__default_lww__", "--w", 3)
        self.nodes[2].process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.nodes[2].process.pid, os.WSTOPPED)
        with socket.create_connection(("127.0.0.1", self.nodes[1].http_port)) as connection:
            connection.sendall(b'PUT /kv/delayed HTTP/1.1\r\nHost: h\r\nContent-Length: 13\r\n\r\n{"value":"v"}')
            time.sleep(0.7)
            self.nodes[2].process.send_signal(signal.SIGCONT)
            self.assertIn(b" 200 ", connection.recv(1000))
            address = "%s:%d" % connection.getsockname()
        (entry,) = [each for each in self.query("slowlog")["requests"] if each["key"] == "delayed"]
        self.assertEqual((entry["node_id"], entry["address"], entry["protocol"]), ("node2", address, "http"))
        self.assertGreater(entry["replicas_us"], entry["duration_us"] / 2)

        self.assertEqual(clients[0].call("CONFIG", "SET", "slowlog-log-slower-than", 0), b"OK")
        clients[0].call("CLIENT", "SETNAME", "worker")
        clients[0].call("INCR", "logged")
        self.send(clients[0], [["MULTI"], ["PING"], ["INCR", "first"], ["INCR", "second"], ["EXEC"], ["MULTI"], ["EXEC"],
                               ["EVAL", "return 1", 0, "value"], ["SINTERCARD", 1, "set"], ["MEMORY", "USAGE", "sized"]])
        logged = [([word.lower() for word in each[3]], each[5]) for each in clients[0].call("SLOWLOG", "GET", -1)]
        self.assertIn(([b"incr", b"logged"], b"worker"), logged)
        self.assertEqual([words for words, _ in logged if words[0] == b"exec"], [[b"exec"], [b"exec", b"first"]])
        self.assertEqual({words[1] for words, _ in logged if len(words) > 1}, {b"logged", b"first", b"set", b"sized"})
        self.nodes[0].cli("slowlog", "--reset", "--threshold-ms", 60000)
        self.assertEqual(clients[0].call("SLOWLOG", "LEN"), 0)

    def test_a_client_that_does_not_read_is_found_and_closed(self):
        clients = self.start()
        clients[1].call("SET", "large", "x" * 1_000_000)
        clients[1].call("CLIENT", "SETNAME", "stuck")
        clients[1].socket.sendall(encode("GET", "large") * 30)
        # A slow node can miss the deadline for its report while it encodes the replies.
        (stuck,) = wait_until("the client is listed", lambda: [
            each for each in self.query("client", "list", "--slow", status=None)["clients"] if each["unsent_bytes"] > 0])
        self.assertEqual((stuck["name"], stuck["node_id"]), ("stuck", "node2"))
        self.nodes[1].cli("client", "close", stuck["id"])
        wait_until("the client is gone", lambda: all(
            each["id"] != stuck["id"] for each in self.query("client", "list", node=1)["clients"]))
        self.nodes[1].cli("client", "close", stuck["id"], status=3)

        victim = self.connect(self.nodes[0].redis_port)
        self.assertEqual(clients[0].call("CLIENT", "KILL", "ID", victim.call("CLIENT", "ID")), 1)
        self.assertRaises(ConnectionError, victim.read)

    def test_keys_are_visible_only_to_users_who_may_read_them(self):
        secret_file = self.directory / "admin.secret"
        run(BIN_DIR / "vordb-cli", "secret", secret_file)
        (admin,) = self.start(1, "--admin-secret-file", secret_file, "--slow-request-ms", 0)
        admin.call("AUTH", "admin", secret_file.read_text().strip())
        admin.call("SET", "confidential", 1)
        self.send(admin, [["MULTI"], ["SELECT", 2], ["SET", "elsewhere", 1], ["EXEC"],
                          ["MULTI"], ["GET", "elsewhere"], ["SELECT", 0], ["EXEC"]])
        node = self.nodes[0]
        for name, grants, is_visible in ("watcher", ["monitor"], False), ("reader", ["monitor", "read:redis-0"], True):
            secret = node.cli("--secret-file", secret_file, "user", "create", name,
                              *(f"--grant={grant}" for grant in grants)).strip()
            login = f"{name}:{secret}"
            node.request("POST", "/admin/find-largest-keys", login=login)
            wait_until("the search has ended",
                       lambda: not node.request("GET", "/admin/largest-keys", login=login).json()["running"])
            for path in "slowlog", "hot-keys", "largest-keys":
                text = node.request("GET", f"/admin/{path}", login=login).text
                self.assertIn("redis-0", text)
                self.assertEqual("confidential" in text, is_visible, text)
                self.assertNotIn("elsewhere", text)
                self.assertEqual(node.request("GET", f"/admin/{path}").status, 401)
            client = self.connect(node.redis_port)
            client.call("AUTH", name, secret)
            self.assertEqual("confidential" in str(client.call("SLOWLOG", "GET", -1)), is_visible)
            for command in ["SLOWLOG", "RESET"], ["CLIENT", "KILL", "ID", 1], ["CONFIG", "SET", "slowlog-log-slower-than", 5]:
                self.assertIn("NOPERM", client.call(*command))
            for path, body in ("drain", None), ("compact", None), ("close-client", {"id": 1}), ("reset-slowlog", None):
                self.assertEqual(node.request("POST", f"/admin/{path}", body, login=login).status, 403)
            self.assertEqual(node.request("PATCH", "/buckets/redis-0", {"read_quorum": 1}, login=login).status, 403)

    def test_a_draining_node_is_not_ready_but_serves(self):
        clients = self.start(3, "--shutdown-delay-ms", 2000)
        node = self.nodes[1]
        clients[0].call("SET", "k", 1)
        wait_until("the node has homes", lambda: node.metric("vordb_home_vnodes") > 0)
        node.cli("drain")
        self.assertEqual(node.request("GET", "/readyz").json()["status"], "draining")
        self.assertEqual(node.request("GET", "/readyz?draining_status=404").status, 404)
        self.assertEqual([clients[1].call("INCR", key) for key in range(50)], [1] * 50)
        wait_until("the homes have moved", lambda: node.metric("vordb_home_vnodes") == 0)
        self.assertFalse(self.nodes[0].request("GET", "/admin/health").json()["safe_to_restart"])
        node.cli("drain", "--cancel")
        wait_until("the homes have returned", lambda: node.metric("vordb_home_vnodes") > 0)

        for _ in range(3):
            time.sleep(0.6)
            self.assertEqual(node.request("GET", "/readyz").status, 200)
        node.process.terminate()
        wait_until("the node is not ready", lambda: node.request("GET", "/readyz").status == 503, timeout=5)
        response = node.request("PUT", "/kv/k", {"value": "v"})
        self.assertEqual((response.status, response.headers["Connection"]), (200, "close"))
        self.assertEqual(node.process.wait(), 0)
        self.assertEqual(self.fallbacks([self.nodes[0], self.nodes[2]]), 0)

    def start_with_homes(self, size):
        self.start(size, "--shutdown-delay-ms", 0)[0].call("SET", "k", 1)
        self.nodes[0].cli("check", "--wait")

    def test_a_failed_handover_is_reported_by_the_exit_status(self):
        self.start_with_homes(5)
        for node in self.nodes[2:]:
            node.kill()
        wait_until("the members are missed", lambda: self.nodes[0].metric("vordb_peer_up") == 1)
        self.assertIn("no majority", self.nodes[0].cli("drain", status=7))
        self.nodes[0].process.terminate()
        self.assertEqual(self.nodes[0].process.wait(), 7)
        self.stop(self.nodes[1])

    def test_a_stopping_node_waits_until_a_replacement_has_copied_its_data(self):
        client = self.start(2, *EVENTUAL, "--shutdown-delay-ms", 0, "--handoff-mb-per-s", 1)[0]
        self.send(client, [["SET", number, os.urandom(20_000)] for number in range(300)])
        self.nodes[0].cli("check", "--wait")
        self.stop(self.nodes[1])
        self.nodes[1].flags.append("--fresh-start")
        self.nodes[1].start()
        self.nodes[1].wait_until_ready()
        self.stop(self.nodes[0])
        self.assertEqual(self.connect(self.nodes[1].redis_port).call("EXISTS", *range(300)), 300)

    def test_stopping_the_whole_cluster_is_not_a_failure(self):
        self.start_with_homes(5)
        for node in self.nodes:
            self.stop(node)
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.wait_until_ready()
        for node in self.nodes:
            node.process.terminate()
        self.assertEqual([node.process.wait() for node in self.nodes], [0] * 5)

    def test_a_stopping_node_answers_probes_until_its_last_reply(self):
        """A load balancer cuts the connections of a node whose probes fail."""
        client = self.start(3, "--shutdown-delay-ms", 0)[1]
        node, value = self.nodes[1], b"x" * 1_000_000
        client.call("SET", "large", value)
        for _ in range(3):
            time.sleep(0.6)
            self.assertEqual(node.request("GET", "/readyz").status, 200)
        client.socket.sendall(encode("GET", "large") * 30)
        self.assertEqual(client.read(), ("$", value))
        node.process.terminate()
        wait_until("the node no longer accepts clients", lambda: not is_listening(node.redis_port))
        time.sleep(0.2)
        self.assertEqual(node.request("GET", "/readyz?draining_status=404").status, 404)
        self.assertEqual(node.request("GET", "/healthz").status, 200)
        response = node.request("PUT", "/kv/late", {"value": "v"})
        self.assertEqual((response.status, response.json()["outcome"]), (503, "rejected"))
        with socket.create_connection(("127.0.0.1", node.http_port)):  # must not delay the exit
            self.assertTrue(all(client.read() == ("$", value) for _ in range(29)))
            self.assertEqual(node.process.wait(), 0)
        self.assertNotIn("still in flight", (self.directory / "node2.log").read_text())

    def test_a_compaction_frees_the_space_of_deleted_keys(self):
        (client,) = self.start(1)
        self.send(client, (["SET", key, os.urandom(10_000)] for key in range(2000)))
        self.assertGreater(self.query("compact")["bytes_after"], 20e6)
        self.send(client, (["DEL", key] for key in range(1900)))
        self.assertLess(self.query("compact")["bytes_after"], 4e6)

    def stop(self, node):
        node.process.terminate()
        self.assertEqual(node.process.wait(), 0)

    def ldb(self, node, *arguments):
        """Accesses the store of a stopped node directly."""
        return run("ldb", f"--db={next(node.data_dir.glob('**/CURRENT')).parent}", *arguments)

    def find_records(self, node, text):
        """Returns the ldb arguments that name the column family, key and value of each record with the text."""
        families = re.search(r"\{(.*)\}", self.ldb(node, "list_column_families"))[1].split(", ")[-2:]
        return [[option, "--hex", *re.findall("0x[0-9A-F]+", line)]
                for option in (f"--column_family={family}" for family in families)
                for line in self.ldb(node, option, "--hex", "scan").splitlines() if text.encode().hex().upper() in line]

    def lose(self, node, text, suffix=""):
        """Deletes the entries that contain the text, and whose keys end with these hexadecimal digits."""
        records = [each[:3] for each in self.find_records(node, text) if each[2].endswith(suffix)]
        self.assertTrue(records)
        for record in records:
            self.ldb(node, "delete", *record)

    def restart_all(self, damage):
        for node in self.nodes:
            self.stop(node)
        damage()
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.wait_until_ready()
        self.nodes[0].cli("check", "--wait")

    def test_a_scrub_repairs_stale_and_missing_records_under_load(self):
        self.start(3, *EVENTUAL, "--shutdown-delay-ms", 0)
        first, second, third = self.nodes

        def put(key, value):
            self.assertEqual(first.request("PUT", f"/kv/{key}?w=3", {"value": value}).status, 200)

        def get(key):
            return [node.request("GET", f"/kv/{key}").json().get("value") for node in self.nodes]

        put("stale", "old value")
        self.stop(second)
        (old_record,) = self.find_records(second, "old value")
        self.start_nodes([second])
        first.cli("check", "--wait")
        for key in "stale", "missing", "last":
            put(key, f"{key} value")

        def damage():
            self.ldb(second, "put", *old_record)
            for node, text in (third, "missing value"), (second, "last value"), (third, "last value"):
                self.lose(node, text)

        self.restart_all(damage)
        self.assertEqual(get("stale") + get("missing"),
                         ["stale value", "old value", "stale value", "missing value", "missing value", None])

        second.start_load(rate=500)
        self.assertIn("scrub start --trust", first.cli("scrub", "start", status=None))
        self.assertEqual(get("stale") + get("missing"), ["stale value"] * 3 + ["missing value"] * 3)
        self.assertEqual({each["key"]: each["state"] for each in self.query("scrub", "status")["differences"]}["last"],
                         "unresolved")
        self.assertEqual(get("last"), ["last value", None, None])
        self.assertIn("64 of 64 partitions verified", first.cli("scrub", "start", "--trust", "node1", "--yes"))
        self.assertEqual(get("last"), ["last value"] * 3)
        wait_until("all nodes know the result", lambda: all(
            node.metric("vordb_unverified_vnodes") + node.metric("vordb_scrub_unresolved_keys") == 0
            for node in self.nodes))

    def test_a_dump_skips_a_key_whose_replicas_have_no_majority(self):
        client, _ = self.start(2, "--shutdown-delay-ms", 0)
        self.nodes[0].cli("check", "--wait")
        for key in "damaged", "intact":
            self.assertEqual(client.call("SET", key, f"{key} string"), b"OK")
            self.assertEqual(self.nodes[0].request("PUT", f"/kv/{key}?w=2", {"value": f"{key} register"}).status, 200)
        self.nodes[0].cli("dump", "--format", "jsonl")
        self.restart_all(lambda: [self.lose(self.nodes[0], f"damaged {kind}") for kind in ("string", "register")])
        output = self.nodes[1].cli("dump", "--format", "jsonl", status=7)
        for text in "intact string", "intact register", "the key damaged in the bucket redis-0 differs":
            self.assertIn(text, output)

    def test_a_scrub_without_a_replica_does_not_report_earlier_results(self):
        self.start(3, "--shutdown-delay-ms", 0)
        self.nodes[0].cli("check", "--wait")
        self.assertIn("64 of 64 partitions verified", self.nodes[0].cli("scrub", "start"))
        self.stop(self.nodes[2])
        wait_until("the member is missed", lambda: self.nodes[0].metric("vordb_peer_up") == 1)
        self.nodes[0].cli("scrub", "start", "--no-wait")
        wait_until("the scrub has ended", lambda: self.nodes[0].metric("vordb_scrubbing_vnodes") == 0, timeout=20)
        output = self.nodes[0].cli("scrub", "start", status=7)
        self.assertIn("0 of 64 partitions verified", output)
        self.assertIn("node3 is unreachable", output)
        self.assertIn("left out: node3", self.nodes[0].cli("bucket", "show", "__default_lww__"))

    def test_a_scrub_that_finds_a_corrupt_file_does_not_succeed(self):
        self.start(3, "--shutdown-delay-ms", 0)
        node = self.nodes[0]
        for key in range(200):
            self.assertEqual(node.request("PUT", f"/kv/{key}?w=3", {"value": os.urandom(10_000).hex()}).status, 200)
        node.cli("compact")
        self.stop(node)
        with max(node.data_dir.glob("**/*.sst"), key=lambda path: path.stat().st_size).open("r+b") as table:
            table.seek(table.seek(0, os.SEEK_END) // 2)
            table.write(bytes(64))
        self.start_nodes([node])
        self.assertIn("has not verified", node.cli("scrub", "start", status=7))

    def test_a_scrub_that_has_nothing_to_compare_does_not_succeed(self):
        self.start(1)
        self.assertIn("verified nothing", self.nodes[0].cli("scrub", "start", status=7))

    def test_a_started_scrub_is_not_reported_as_rejected_if_its_node_fails(self):
        self.start()
        self.nodes[0].cli("check", "--wait")
        self.nodes[2].process.send_signal(signal.SIGSTOP)  # so that the scrub cannot complete
        scrub = self.spawn("scrub", *self.nodes[0].cli_command("--json", "scrub", "start"))
        wait_until("the scrub has started", lambda: self.nodes[0].metric("vordb_scrubbing_vnodes") > 0)
        self.nodes[0].kill()
        self.assertEqual(scrub.wait(30), 4)
        self.assertEqual(json.loads((self.directory / "scrub.log").read_text())["error"], "NO_ANSWER")

    def test_a_scrub_repairs_redis_keys(self):
        client = self.start(3, *EVENTUAL, "--shutdown-delay-ms", 0)[0]
        self.send(client, [["HSET", "WHOLE", "a", 1, "b", 2], ["SADD", "LARGE", *range(2500)], ["INCRBY", "COUNT", 7],
                           ["SADD", "TIMED", "m"], ["EXPIRE", "TIMED", 5000]])
        self.nodes[0].cli("check", "--wait")
        faulty = self.nodes[2]

        def damage():
            self.lose(faulty, "WHOLE")
            for key, subkey in ("LARGE", "02"), ("COUNT", "02"), ("TIMED", "04"):
                self.lose(faulty, key, key.encode().hex().upper() + subkey)

        def read_locally():
            self.assertEqual(local.call("READONLY"), b"OK")
            return [local.call("HLEN", "WHOLE"), local.call("SCARD", "LARGE"), local.call("GET", "COUNT"),
                    local.call("TTL", "TIMED") > 0]

        self.restart_all(damage)
        local = self.connect(faulty.redis_port)
        self.assertEqual(read_locally(), [0, 0, None, False])
        differences = self.query("scrub", "start")["differences"]
        self.assertEqual(sorted((each["key"], each["state"], each["nodes"]) for each in differences),
                         [("TIMED", "repaired", ["node3"]), ("WHOLE", "repaired", ["node3"])])
        wait_until("the keys are complete", lambda: read_locally() == [2, 2500, b"7", True], timeout=10)

    def test_a_load_preserves_keys_that_outlive_a_lowered_ttl(self):
        self.start(1)
        (node,), file = self.nodes, self.directory / "dump"
        node.cli("bucket", "create", "b", "--ttl", 1000)
        node.cli("put", "k", "v", "--bucket", "b")
        expiry = node.request("GET", "/bucket/b/k").headers["X-Vordb-Expires-At"]
        node.cli("bucket", "update", "b", "--ttl", 1)
        node.cli("dump", "b", "-o", file)
        self.assertIn("bucket update b --ttl 1", node.cli("load", file, "--replace", "--yes"))
        self.assertEqual(node.request("GET", "/bucket/b/k").headers["X-Vordb-Expires-At"], expiry)


if __name__ == "__main__":
    unittest.main()
