"""Tests the Redis port of real nodes: Debian's clients, security, faults, dump, load and import."""

import json
import os
import pty
import re
import socket
import ssl
import subprocess
import sys
import time
import unittest
from pathlib import Path

import redis

from harness import BIN_DIR, EVENTUAL, ENVIRONMENT, end_process, free_port, is_listening, run, wait_until
from redis_harness import RedisTest, contents

DJANGO_PROGRAM = """
import sys
from django.conf import settings
settings.configure(CACHES={str(i): {"BACKEND": "django_redis.cache.RedisCache",
                                    "LOCATION": f"redis://127.0.0.1:{port}/1"} for i, port in enumerate(sys.argv[1:])})
from django.core.cache import caches
first, last = caches["0"], caches[str(len(sys.argv) - 2)]
first.set("user", {"name": "Ada"}, 300)
first.set_many({"a": 1, "b": [2]}, 60)
assert last.get("user") == {"name": "Ada"} and last.get_many(["a", "b", "c"]) == {"a": 1, "b": [2]}
assert last.incr("a", 4) == 5 and not last.add("a", 0) and last.touch("a", None) and last.delete("b")
assert first.get_or_set("b", 7) == 7
first.clear()
assert not first.has_key("user")
"""


class ClientTest(RedisTest):
    def test_three_nodes(self):
        nodes = self.start_cluster(3)
        first, last = nodes[0].redis_port, nodes[-1].redis_port

        self.assertEqual(run("redis-cli", "-p", first, input="SET a 1 EX 100\nINCRBY a 2\n"), "OK\n3\n")
        self.assertEqual(run("redis-cli", "-3", "-p", last, "GET", "a"), "3\n")
        self.assertIn("errors: 0, replies: 500", run("redis-cli", "-p", first, "--pipe", input="SADD s x\r\n" * 500))
        self.assertEqual(sorted(run("redis-cli", "-p", last, "--scan").split()), ["a", "s"])
        self.assertIn("1 sets with 1 members", run("redis-cli", "-p", last, "--bigkeys"))

        report = run("redis-benchmark", "-p", first, "-q", "-n", 300, "-c", 5, "-P", 3,
                     "-t", "ping,set,get,incr,sadd,hset,spop,mset")
        self.assertEqual(report.count("requests per second"), 9, report)
        self.assertNotRegex(report, "WARN|Error")

        client = redis.Redis(port=last, client_name="test", decode_responses=True)
        self.addCleanup(client.connection_pool.disconnect)
        self.assertEqual(client.get("counter:__rand_int__"), "300")
        self.assertEqual(client.pipeline().hset("h", mapping={"n": 1}).hincrby("h", "n").expire("h", 50).execute(),
                         [1, 2, True])
        self.assertEqual(dict(client.hscan_iter("h")), {"n": "2"})
        self.assertIn("test", [each["name"] for each in client.client_list()])
        self.assertEqual(client.info()["role"], "master")

        run(sys.executable, "-B", "-c", DJANGO_PROGRAM, first, last)


class CommandTest(RedisTest):
    def test_memory_usage_validates_the_sample_count(self):
        (node,) = self.start_cluster(1)
        client = self.connect(node.redis_port)
        client.call("SET", "k", "v")
        self.assertGreater(client.call("MEMORY", "USAGE", "k", "SAMPLES", 0), 0)
        self.assertIn("syntax error", str(client.call("MEMORY", "USAGE", "k", "SAMPLES", -1)))

    def test_collections_that_exceed_one_request(self):
        (node,) = self.start_cluster(1)
        client = self.connect(node.redis_port)
        members = {b"%d" % number for number in range(25000)}
        self.assertEqual(client.call("SADD", "s", *members), len(members))
        self.assertEqual(sorted(client.call("SMEMBERS", "s")), sorted(members))
        popped = set(client.call("SPOP", "s", 2500))
        self.assertEqual((len(popped), client.call("SCARD", "s")), (2500, 22500))
        scanned, cursor = [], None
        while cursor != b"0":
            cursor, page = client.call("SSCAN", "s", cursor or 0, "COUNT", 700)
            scanned += page
        self.assertEqual(sorted(scanned), sorted(members - popped))
        self.assertEqual([client.call(*command) for command in (["DEL", "s"], ["SADD", "s", "x"], ["SMEMBERS", "s"])],
                         [1, 1, [b"x"]])
        self.assertEqual(client.call("SET", "big", b"v" * 8_000_000), b"OK")
        self.assertIn("exceeds maximum allowed size", client.call("APPEND", "big", "v"))
        self.assertIn("the limit is 65000", client.call("GET", b"k" * 65_001))

    def test_a_long_key_cannot_get_members_because_each_would_repeat_it(self):
        node = self.start_cluster(1)[0]
        client, key = self.connect(node.redis_port), "k" * 1025
        self.assertEqual([client.call("SADD", key[1:], "a"), client.call("SET", key, "v")], [1, b"OK"])
        for command in (["SADD", key, 1], ["HINCRBY", key, 1, 1], ["RPUSH", key, 1], ["ZADD", key, 1, 1], ["RENAME", key[1:], key],
                        ["EVAL", "return redis.call('LPUSH', KEYS[1], 1)", 1, key]):
            self.assertIn("the limit is 1024", client.call(*command), command[0])
        self.assertEqual(client.call("GET", key), b"v")
        self.assertEqual([node.request("POST", f"/set/{name}/add", {"element": "a"}).status for name in (key, key[1:])], [400, 200])

    def test_a_hash_with_few_large_fields_on_three_nodes(self):
        nodes = self.start_cluster(3, "--durability", "buffered")
        nodes[0].cli("bucket", "create", "redis-0", "--type", "redis", "--consistency", "consistent")
        client = self.connect(nodes[0].redis_port)
        for field in range(40):
            self.assertEqual(client.call("HSET", "h", field, b"v" * 900_000), 1)
        self.assertEqual([client.call(*command) for command in (["HLEN", "h"], ["EXPIRE", "h", 999])], [40, 1])
        self.assertIsInstance(client.call("HRANDFIELD", "h"), bytes)
        self.assertIn("dumped 1 keys", nodes[1].cli("dump", "-o", self.directory / "dump"))
        self.assertEqual(client.call("DEL", "h"), 1)

    def test_commands_that_clients_and_proxies_send_routinely(self):
        client = self.connect(self.start_cluster(1)[0].redis_port)
        self.assertEqual([client.call(*command) for command in (["UNWATCH"], ["ROLE"], ["CLIENT", "NO-EVICT", "on"])],
                         [b"OK", [b"master", 0, []], b"OK"])

    def test_unsupported_commands_are_reported(self):
        (node,) = self.start_cluster(1)
        client = self.connect(node.redis_port)
        client.pipeline([["CLIENT", "SETNAME", "shop"], ["GET"], ["GET", "k"], ["CLIENT", "TRACKING", "on"], ["s3cret"],
                         *[["PFADD", "l", 1]] * 3, ["EVAL", "redis.call('GET', KEYS[2])", 2, "a", "b"],
                         ["MULTI"], ["EVAL", "redis.call('XADD', KEYS[1])", 1, "k"], ["EXEC"]])
        self.assertIn("'GEOADD'", client.call("EVAL", "redis.call('GEOADD', KEYS[1], 1, 1)", 1, "k"))
        catching = "redis.pcall('XLEN', KEYS[1], 1) pcall(redis.call, 'CLIENT', 'PAUSE', 1) return 5"
        self.assertEqual(client.call("EVAL", catching, 1, "k"), 5)
        self.assertIn("no keyspace notifications", client.call("PSUBSCRIBE", "__keyspace@0__:*"))
        self.assertIn("maximum allowed size", client.call("SADD", "s", "m" * 1_000_001))
        counts = {"sadd with an oversized argument": 1, "pfadd": 3, "geoadd": 1, "xadd": 1, "client|tracking": 1, "other": 1, "keyspace notifications": 1,
                  "scripts on several keys": 1, "xlen": 1, "client|pause": 1}
        self.assertEqual({name: node.metric("vordb_redis_unsupported_total", f'"{name}"') for name in counts}, counts)
        log = self.directory / "node1.log"
        wait_until("the last one is logged", lambda: "shop used 'keyspace notifications'" in log.read_text())
        self.assertEqual(log.read_text().count("shop used 'pfadd'"), 1)
        self.assertRegex(node.cli("check", status=1), r"'client\|tracking'\s+by\s+127.0.0.1:\d+\s+shop")
        self.assertRegex(client.call("INFO", "commandstats"),
                         rb"(?s)cmdstat_get:calls=1,[^\r]*,rejected_calls=1,failed_calls=0.*cmdstat_client\|setname:calls=1,")
        self.assertIn(b"errorstat_ERR:count=11\r\n", client.call("INFO"))
        client.pipeline([["EVAL", "return cmsgpack.pack(1)", 0], ["SADD", "large", *range(1001)], ["RENAME", "large", "new"]])
        for name in ("cmsgpack in a script", "rename of a large key"):
            self.assertEqual(node.metric("vordb_redis_unsupported_total", f'"{name}"'), 1, name)

    def test_a_read_only_script_counts_as_a_read(self):
        (node,) = self.start_cluster(1)
        self.connect(node.redis_port).call("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, "k")
        self.assertEqual(node.metric("vordb_request_count_total", '"redis_read"'), 1)

    def test_an_expensive_pattern_is_rejected(self):
        (node,) = self.start_cluster(1)
        client = self.connect(node.redis_port)
        client.pipeline([["SADD", "s", "a" * 60_000], ["SET", "a" * 60_000, 1]])
        for command in ["SSCAN", "s", 0, "MATCH"], ["KEYS"]:
            self.assertIn("takes too long", client.call(*command, f"*[{'b' * 5000}]*"))

    def test_a_node_outside_a_cluster_reports_that_it_is_loading(self):
        node = self.make_node("node", "--seed-nodes", f"127.0.0.1:{free_port()}")
        node.start()
        client = wait_until("the port is open", lambda: self.connect(node.redis_port))
        for command in (["GET", "k"], ["SCAN", 9895773861987], ["DBSIZE"], ["FLUSHALL"], ["SELECT", "named"], ["PING"],
                        ["ROLE"]):
            self.assertRegex(str(client.call(*command)), "^LOADING", command)

    def test_login_permissions_and_tls(self):
        for name in "admin.secret", "cluster.secret":
            run(BIN_DIR / "vordb-cli", "secret", self.directory / name)
        run(BIN_DIR / "vordb-cli", "cert", "create", self.directory / "tls", "localhost", "127.0.0.1")
        node = self.make_node("node", "--admin-secret-file", "admin.secret", "--tls-cert-file", "tls/node.crt",
                              "--tls-key-file", "tls/node.key")
        node.start()
        admin = ["--ca-file", self.directory / "tls/ca.crt", "--secret-file", self.directory / "admin.secret"]
        wait_until("the node is ready", lambda: "__default_lww__" in node.cli(*admin, "bucket", "list", status=None))
        secrets = {name: node.cli(*admin, "user", "create", name, "--grant", grant).split()[0]
                   for name, grant in [("default", "read,write:redis-0"), ("writer", "write:redis-*")]}
        tls = ssl.create_default_context(cafile=self.directory / "tls/ca.crt")

        def code_of(client, *command):
            reply = client.call(*command)
            return reply.split()[0] if isinstance(reply, str) else reply

        client = self.connect(node.redis_port, tls=tls)
        self.assertEqual([code_of(client, *command) for command in [
            ["GET", "k"], ["HELLO", 3], ["AUTH", "wrong"], ["AUTH", "writer", secrets["writer"]], ["SET", "k", "v"],
            ["GET", "k"], ["SET", "k", "w", "GET"], ["GETDEL", "k"], ["KEYS", "*"], ["CONFIG", "SET", "save", ""],
            ["AUTH", secrets["default"]], ["GET", "k"], ["SELECT", 1], ["SET", "k", "v"], ["RESET"], ["GET", "k"]]],
            ["NOAUTH", "NOAUTH", "WRONGPASS", b"OK", b"OK", "NOPERM", "NOPERM", "NOPERM", "NOPERM", "NOPERM",
             b"OK", b"v", b"OK", "NOPERM", b"RESET", "NOAUTH"])
        self.assertRegex(self.connect(node.redis_port, tls=tls).exchange(b"*2\r\n$4\r\nAUTH\r\n$20000\r\n"),
                         b"^-ERR Protocol error: unauthenticated")

    def test_commands_with_several_steps_do_not_evade_permissions_or_limits(self):
        node, admin = self.start_node_with_admin()
        secrets = {name: node.cli(*admin, "user", "create", name, "--grant", grant).split()[0] for name, grant in [
            ("app", "read,write:redis-0"), ("operator", "admin"), ("runner", "script:redis-1"), ("anonymous", "monitor")]}
        app, operator, anonymous = (self.connect(node.redis_port) for _ in range(3))
        for name, client in ("app", app), ("operator", operator):
            self.assertEqual(client.call("AUTH", name, secrets[name]), b"OK")

        with self.subTest("a rejected FLUSHALL deletes nothing"):
            for command in ["SET", "k", "v"], ["SELECT", 1], ["SET", "k", "v"]:
                self.assertEqual(operator.call(*command), b"OK")
            self.assertRegex(app.call("FLUSHALL"), "^NOPERM")
            self.assertEqual(app.call("GET", "k"), b"v")
        with self.subTest("any permission on a bucket shows it"):
            (self.directory / "runner.secret").write_text(secrets["runner"])
            (self.directory / "runner.secret").chmod(0o600)
            self.assertIn("redis-1", node.cli("--user", "runner", "--secret-file", self.directory / "runner.secret", "bucket", "list"))
        with self.subTest("a revocation applies to queued commands"):
            self.assertEqual([operator.call("MULTI"), operator.call("CONFIG", "SET", "slowlog-max-len", 5)], [b"OK", b"QUEUED"])
            node.cli(*admin, "user", "revoke", "operator", "admin")
            self.assertRegex(str(operator.call("EXEC")), "NOPERM")
        with self.subTest("an anonymous transaction is small"):
            anonymous.call("MULTI")
            self.assertIn("OOM", str([anonymous.call("ECHO", "x" * 4000) for _ in range(20)]))
            anonymous.call("DISCARD")
        with self.subTest("a transaction gets three attempts to log in"):
            for command in ["MULTI"], *[["AUTH", "app", "wrong"]] * 3, ["AUTH", "app", secrets["app"]]:
                anonymous.call(*command)
            self.assertRegex(str(anonymous.call("EXEC")[-1]), "WRONGPASS")

    def test_an_http_request_runs_no_command(self):
        (node,) = self.start_cluster(1)
        self.connect(node.redis_port).exchange(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\nSET k 1\r\n")
        self.assertEqual(self.connect(node.redis_port).call("EXISTS", "k"), 0)

    def test_auto_selects_another_port_than_a_running_server(self):
        if not is_listening(6379):
            self.addCleanup(socket.create_server(("127.0.0.1", 6379)).close)
        node = self.make_node("node")
        node.flags[node.flags.index("--redis-port") + 1] = "auto"
        self.start_nodes([node])
        port = node.request("GET", "/status").json()["redis_port"]
        self.assertIn(port, range(6380, 6400))
        self.assertIn(f"redis-cli -p {port}", (self.directory / "node.log").read_text())
        self.assertEqual(self.connect(port).call("PING"), b"PONG")


class FaultTest(RedisTest):
    def test_a_flight_recording_shows_the_commands_on_a_key(self):
        nodes = self.start_cluster(3, "--recorder-mb", 64, "--cache-size-mb", 8)
        client = self.connect(nodes[0].redis_port)
        client.pipeline([["HINCRBY", "wanted", "visits", 41], ["SET", "unrelated", 1], ["HLEN", "wanted"]])
        client.pipeline([["SADD", f"set{number % 50}", number] for number in range(2000)])
        for node in nodes:
            node.process.terminate()
            self.assertEqual(node.process.wait(), 0)
        recordings = [path for node in nodes for path in (node.data_dir / "recorder").iterdir() if path.is_dir()]
        run(BIN_DIR / "vordb-sim", "replay", *recordings)
        report = run(BIN_DIR / "vordb-sim", "report", *recordings, "--key", "wanted", "--text")
        self.assertRegex(report, r"(?s)redis-0: HINCRBY wanted visits 41.*redis_write: \":41")
        self.assertNotIn("unrelated", report)

    def test_flushall_includes_databases_that_the_node_does_not_know_yet(self):
        nodes = self.start_cluster(3)
        for number in range(3):
            nodes[2].kill()
            client = self.connect(nodes[0].redis_port)
            self.assertEqual(client.pipeline([["SELECT", number], ["SET", "k", 1]])[1], ("+", b"OK"))
            nodes[2].start()
            while True:
                try:
                    if self.connect(nodes[2].redis_port).call("FLUSHALL") == b"OK":
                        break
                except ConnectionRefusedError:
                    self.assertIsNone(nodes[2].process.poll())
            wait_until("the key is gone", lambda: client.call("EXISTS", "k") == 0, timeout=20)


class TransferTest(RedisTest):
    DEADLINE = int(time.time() + 3600) * 1000 + 123

    def fill(self, client):
        many = [b"%d\xff" % number for number in range(2600)]
        replies = client.pipeline([
            ["SET", "", ""], ["SET", b"\xff\x00", b"\xfe", "PXAT", self.DEADLINE], ["INCRBY", "n", -5],
            ["SADD", "set", "a", ""], ["SADD", "large set", *many], ["PEXPIREAT", "large set", self.DEADLINE],
            ["HSET", "hash", "a", "", "", "b"], ["HINCRBY", "hash", "n", 3], ["PEXPIREAT", "hash", self.DEADLINE],
            ["RPUSH", "list", "b", "", "b"], ["LPUSH", "list", "c"], ["RPUSH", "long elements", "v" * 7_000_000, "w"],
            ["RPUSH", "large list", *many * 9], ["PEXPIREAT", "large list", self.DEADLINE],
            ["ZADD", "ranks", "-inf", "", 0.1, "a", 5e-324, "b"], ["PEXPIREAT", "ranks", self.DEADLINE],
            ["ZADD", "large ranks", *(word for n, name in enumerate(many) for word in (n % 7 / 3, name))],
            ["HSET", "large hash", *many, "long", "v" * 2_000_000], *(["SET", f"k{n}", n] for n in range(1200))])
        self.assertNotIn("-", [kind for kind, _ in replies])
        return contents(client)

    def test_dump_and_load_keep_values_and_expiration_times(self):
        (source,), (target,) = self.start_cluster(1, prefix="source"), self.start_cluster(1, prefix="target")
        expected = self.fill(self.connect(source.redis_port))
        client = self.connect(target.redis_port)
        for format_name in "binary", "jsonl":
            dump = self.directory / format_name
            self.assertIn(f"dumped {len(expected)} keys",
                          source.cli("dump", "redis-0", "--format", format_name, "-o", dump))
            client.call("SET", "old", 1)
            self.assertIn("is not empty", target.cli("load", dump, status=3, cwd=self.directory))
            target.cli("load", dump, "--replace", "--yes", cwd=self.directory)
            self.assertEqual(contents(client), expected)

    def test_a_resumed_load_neither_repeats_nor_reorders_list_elements(self):
        (node,) = self.start_cluster(1)
        client = self.connect(node.redis_port)
        elements = [str(number) for number in range(3000)]
        lines = [json.dumps({"bucket": "redis-0", "key": "queue", "list": part}) + "\n"
                 for part in (elements[:1000], elements[1000:])]
        # A pipe is not verified in advance, so this load fails after it has written the first line.
        command = [str(word) for word in node.cli_command("load", "--state", self.directory / "state")]
        result = subprocess.run(command, input=lines[0] + "{", text=True, capture_output=True, env=ENVIRONMENT)
        self.assertIn("--resume", result.stderr)
        self.assertEqual(client.call("LLEN", "queue"), 1000)
        client.call("RPUSH", "queue", *elements[1000:1999])  # as if the next request had been applied too
        (self.directory / "dump").write_text("".join(lines))
        node.cli("--timeout-ms", 2000, "load", self.directory / "dump", "--state", self.directory / "state", "--resume")
        self.assertEqual(client.call("LRANGE", "queue", 0, -1), [element.encode() for element in elements])

    def test_load_keeps_permanent_keys_of_a_database_with_a_ttl(self):
        (node,) = self.start_cluster(1)
        client = self.connect(node.redis_port)
        client.call("SET", "permanent", 1)
        node.cli("bucket", "update", "redis-0", "--ttl", 600)
        client.pipeline([["RPUSH", "default", 1], ["SET", "later", 1, "PXAT", self.DEADLINE]])
        expected = contents(client)
        node.cli("dump", "redis-0", "-o", self.directory / "dump")
        node.cli("bucket", "create", "redis-1", "--type", "redis", "--ttl", 600)
        command = ["load", "dump", "--bucket", "redis-0", "--into", "redis-1"]
        self.assertIn("permanent in the dump would expire", node.cli(*command, status=3, cwd=self.directory))
        self.assertIn("bucket update redis-1 --ttl 600", node.cli(*command, "--replace", "--yes", cwd=self.directory))
        client.call("SELECT", 1)
        self.assertEqual(contents(client), expected)

    def test_load_replaces_a_database_that_clients_are_reading(self):
        nodes = self.start_cluster(3)
        client = self.connect(nodes[0].redis_port)
        client.call("SET", "k", "dumped")
        nodes[0].cli("dump", "redis-0", "-o", self.directory / "dump")
        client.call("MSET", "k", "newer", "other", 1)
        self.spawn("reader", "redis-cli", "-p", nodes[0].redis_port, "-r", -1, "GET", "k")
        for _ in range(3):
            nodes[0].cli("load", "dump", "--replace", "--yes", "--quorums", "2,2,3", cwd=self.directory)
        self.assertRegex(nodes[0].cli("bucket", "list"), r"redis-0 +redis +- +3 +2 +2")
        self.assertEqual(contents(client), {b"k": (b"string", b"dumped", -1)})

    def test_import_checks_the_source_before_it_changes_the_target(self):
        port = self.start_redis()
        self.connect(port).pipeline([
            ["SET", "new", 1],
            ["ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@read", "+@connection", "+info", "+cluster|info"],
            ["ACL", "SETUSER", "noget", "on", ">secret", "~*", "+@all", "-get"],
            ["ACL", "SETUSER", "noscan", "on", ">secret", "~*", "+@all", "-scan"]])
        (self.directory / "password").write_text("secret\n")
        (node,) = self.start_cluster(1)
        client = self.connect(node.redis_port)
        client.call("SET", "old", 1)

        def import_as(user, *flags, **options):
            return node.cli("import-redis", f"redis://{user}@127.0.0.1:{port}", "--replace", "--yes",
                            "--source-password-file", self.directory / "password", *flags, **options)

        self.assertIn("+@read", import_as("noscan", status=3))
        self.assertIn("rediss://", import_as("reader", "--source-ca-file", "ca.crt", status=2))
        self.assertIn("GET", import_as("noget", status=3))
        url = f"redis://127.0.0.1:{port}"
        self.assertIn("all keys of the bucket redis-0", node.cli("import-redis", url, "--replace", status=2))
        self.assertIn("has no keys",
                      node.cli("import-redis", url + "/1", "--into", "redis-0", "--replace", "--yes", status=3))
        for command in ["XADD", "x", "*", 1, 1], ["SET", "k" * 100_000, 1], ["SADD", "s", *range(5000), "m" * 2_000_000]:
            self.connect(port).pipeline([["SELECT", 1], command])
            self.assertIn("can be imported",
                          node.cli("import-redis", url + "/1", "--into", "redis-0", "--replace", "--yes", status=3))
        self.connect(port).call("REPLICAOF", "127.0.0.1", free_port())
        self.assertIn("master_link_status:down", import_as("reader", status=3))
        self.connect(port).call("REPLICAOF", "NO", "ONE")
        self.assertEqual(client.call("KEYS", "*"), [b"old"])
        import_as("reader")
        self.assertEqual(client.call("KEYS", "*"), [b"new"])

    def test_import_checks_the_source_again_after_the_prompt(self):
        port = self.start_redis()
        (node,) = self.start_cluster(1)
        source, client = self.connect(port), self.connect(node.redis_port)
        client.call("SET", "old", 1)
        command = [str(word) for word in node.cli_command("import-redis", f"redis://127.0.0.1:{port}", "--replace")]
        for change in ["FLUSHALL"], ["DEL", "new"]:
            source.pipeline([["SET", "new", 1], ["XADD", "stream", "*", 1, 1]])
            keyboard, terminal = pty.openpty()
            self.addCleanup(os.close, keyboard)
            process = subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal, env=ENVIRONMENT)
            self.addCleanup(end_process, process)
            os.close(terminal)
            output = b""
            while b"permanently delete" not in output:
                output += os.read(keyboard, 4096)
            source.call(*change)
            os.write(keyboard, b"yes\n")
            self.assertEqual(process.wait(60), 3)
            self.assertEqual(client.call("KEYS", "*"), [b"old"])

    def test_import_replaces_a_database_only_while_every_member_is_running(self):
        port = self.start_redis()
        self.connect(port).call("SADD", "s", "new")
        *others, last = nodes = self.start_cluster(3, *EVENTUAL)
        client = self.connect(last.redis_port)
        self.assertEqual(client.call("DEL", "creates-the-database"), 0)
        last.cli("check", "--wait")
        for node in others:
            node.kill()
        wait_until("a write succeeds", lambda: client.call("SET", "old", 1) == b"OK")
        self.assertEqual(client.call("SADD", "s", "old"), 1)
        last.kill()
        for node in others:
            node.start()
        for node in others:
            node.wait_until_ready()
        settings = others[0].cli("bucket", "list")
        command = ["import-redis", f"redis://127.0.0.1:{port}", "--replace", "--yes"]
        self.assertIn("needs every member", others[0].cli(*command, status=3))
        last.start()
        last.wait_until_ready()
        last.cli("check", "--wait")
        others[0].cli(*command)
        self.assertEqual(last.cli("bucket", "list"), settings)
        for client in [self.connect(node.redis_port) for node in nodes]:
            wait_until("only the imported key exists", lambda: contents(client) == {b"s": (b"set", {b"new"}, -1)},
                       timeout=20)

    def test_import_copies_supported_keys_and_reports_the_others(self):
        port = self.start_redis("--requirepass", "p@ss")
        source = self.connect(port)
        source.pipeline([["AUTH", "p@ss"], ["SELECT", 3]])
        expected = self.fill(source)
        source.pipeline([["XADD", "stream", "*", 1, 1], ["SET", "huge", b"v" * 8_000_001],
                         ["RPUSH", "queue", *range(3000), b"v" * 8_000_001],
                         ["SADD", "wide", *range(3000), b"m" * 1_000_001]])
        (node,) = self.start_cluster(1)
        self.assertIn("WRONGPASS", node.cli("import-redis", f"redis://:wrong@127.0.0.1:{port}", status=3))
        url = f"redis://:p%40ss@127.0.0.1:{port}/3"
        output = node.cli("import-redis", url, status=7)
        self.assertRegex(output, f"imported {len(expected)} keys into redis-3 .* skipped 4")
        for key in "stream", "queue", "huge", "wide":
            self.assertIn(f'skipped the key "{key}"', output)
        client = self.connect(node.redis_port)
        client.call("SELECT", 3)
        self.assertIn("is not empty", node.cli("import-redis", url, status=3))
        client.call("SET", "old", 1)
        node.cli("import-redis", url, "--replace", "--yes", status=7)
        imported = contents(client)
        self.assertEqual(imported.keys(), expected.keys())
        for key, (kind, value, deadline) in expected.items():
            if kind == b"zset":  # a source since Redis 7.2 prints scores with fewer digits
                value[1::2] = [b"%.17g" % float(score) for score in value[1::2]]
            self.assertEqual(imported[key][:2], (kind, value))
            self.assertAlmostEqual(imported[key][2], deadline, delta=60_000)

    def limit_memory(self, source, free_bytes):
        """Makes a Redis evict keys when its memory grows by `free_bytes`."""
        source.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        source.call("CONFIG", "SET", "maxmemory", self.info(source, "used_memory") + free_bytes)

    def info(self, client, name):
        return int(re.search(rf"\n{name}:(\d+)", client.call("INFO").decode())[1])

    def test_import_does_not_make_redis_evict_keys(self):
        port = self.start_redis()
        source = self.connect(port)
        source.pipeline([*(["SET", f"k{n}", "v" * 10_000] for n in range(600)),
                         *(["HSET", f"h{n % 200}", n, "v" * 5_000] for n in range(600)),
                         *(["HSET", "large hash", n, "v" * 20_000] for n in range(200)),
                         *(["SET", f"{n:020000}", 1] for n in range(200)),
                         *(["SET", f"large{n}", os.urandom(2_500_000)] for n in range(2))])
        expected = contents(source)
        source.call("QUIT")  # frees the buffers of this connection
        source = self.connect(port)
        (node,) = self.start_cluster(1)
        url = f"redis://127.0.0.1:{port}"
        self.limit_memory(source, 1_000_000)
        # The client's own commands would not find its replies in the buffer, but those of others do.
        self.spawn("other", "redis-cli", "-p", port, "-r", -1, "-i", 0.001, "PING")
        node.cli("import-redis", url)
        self.assertEqual(self.info(source, "evicted_keys"), 0)
        self.assertTrue(contents(self.connect(node.redis_port)) == expected)

        self.limit_memory(source, 400_000)
        self.assertIn("maxmemory", node.cli("import-redis", url, "--replace", "--yes", status=3))
        self.assertEqual(self.info(source, "evicted_keys"), 0)

    def test_import_fails_if_redis_evicts_keys(self):
        port = self.start_redis()
        source = self.connect(port)
        source.call("SET", "k", "v")

        def evict(command, reply):
            if command[0] == b"GET" and command[1] == b"k" and not target.call("EXISTS", "old"):
                source.pipeline([["CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", 1], ["PING"],
                                 ["CONFIG", "SET", "maxmemory", 0]])

        (node,) = self.start_cluster(1)
        target = self.connect(node.redis_port)
        target.call("SET", "old", 1)
        url = f"redis://127.0.0.1:{self.start_proxy(port, evict)}"
        output = node.cli("import-redis", url, "--replace", "--yes", status=7)
        self.assertRegex(output, "evicted 1 keys(.|\n)*already have deleted")

    def test_import_reports_field_ttls_and_changing_values(self):
        port = self.start_redis()
        source = self.connect(port)
        source.pipeline([["HSET", "session", "a", 1, "token", 2], ["HSET", "plain", "a", 1],
                         ["SET", "changing", "v" * 1_000_000], ["RPUSH", "queue", *range(3000)],
                         ["SADD", "deleted", *range(3000)]])
        changes = iter(range(1000))

        def emulate(command, reply):
            """Debian 12 has no Redis 7.4, which introduced the TTLs of fields."""
            if command[0] == b"INFO":
                return "$", reply[1].replace(b"avg_ttl=0", b"avg_ttl=0,subexpiry=1")
            if command[0] == b"HPTTL":
                return "*", [(":", 5000 if field == b"token" else -1) for field in command[4:]]
            if command[0] == b"GETRANGE":
                source.call("SETRANGE", "changing", 0, next(changes))
            if command[0] == b"LRANGE":
                source.call("LPOP", "queue")
            if command[0] == b"SSCAN":
                source.call("DEL", "deleted")
            return None

        (node,) = self.start_cluster(1)
        output = node.cli("import-redis", f"redis://127.0.0.1:{self.start_proxy(port, emulate)}", status=7)
        self.assertIn('the hash "session" has fields with a TTL', output)
        self.assertIn('skipped the key "changing"', output)
        self.assertIn('skipped the key "queue"', output)
        self.assertIn('skipped the key "deleted"', output)
        self.assertNotIn("plain", output)
        self.assertEqual(contents(self.connect(node.redis_port)).keys(), {b"session", b"plain"})

    def test_import_detects_a_shift_between_repeated_elements(self):
        port = self.start_redis()
        source = self.connect(port)
        jobs = [word for number in range(3000) for word in (b"job%d" % number, b"END")]
        source.pipeline([["RPUSH", key, *jobs] for key in ("popped", "appended")])
        changes = {b"popped": ["LPOP", "popped", 2], b"appended": ["RPUSH", "appended", "last"]}

        def change_once(command, reply):
            if command[0] == b"LRANGE" and command[1] in changes and int(command[3]) % 2 == 1:
                source.call(*changes.pop(command[1]))

        (node,) = self.start_cluster(1)
        output = node.cli("import-redis", f"redis://127.0.0.1:{self.start_proxy(port, change_once)}", status=7)
        self.assertIn('skipped the key "popped"', output)
        self.assertEqual(contents(self.connect(node.redis_port)), {b"appended": (b"list", jobs + [b"last"], -1)})

    def test_import_reads_a_source_with_tls_1_2_and_a_p384_certificate(self):
        key, certificate, port = self.directory / "redis.key", self.directory / "redis.crt", free_port()
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-384", "-nodes", "-subj", "/CN=redis",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
        self.connect(self.start_redis("--tls-port", port, "--tls-cert-file", certificate, "--tls-key-file", key,
                                      "--tls-auth-clients", "no", "--tls-protocols", "TLSv1.2")).call("SET", "k", "v")
        (node,) = self.start_cluster(1)
        node.cli("import-redis", f"rediss://127.0.0.1:{port}", "--source-ca-file", certificate)
        self.assertEqual(self.connect(node.redis_port).call("GET", "k"), b"v")

    def test_import_omits_keys_that_expire_while_being_read(self):
        port = self.start_redis()
        source = self.connect(port)
        (node,) = self.start_cluster(1)

        def delay_first_page(command, _):
            if command[0] in (b"LRANGE", b"SSCAN"):
                wait_until("the key has expired", lambda: not source.call("EXISTS", "large"))
                time.sleep(0.5)  # the importer derives the expiry time from a delayed PTTL reply

        url = f"redis://127.0.0.1:{self.start_proxy(port, delay_first_page)}"
        for write in "RPUSH", "SADD":
            source.pipeline([[write, "large", *range(3000)], ["PEXPIRE", "large", 1000]])
            self.assertNotIn("skipped the key", node.cli("import-redis", url))
            self.assertEqual(contents(self.connect(node.redis_port)), {})

    def test_import_detects_a_second_writer_of_a_list(self):
        port = self.start_redis()
        self.connect(port).call("RPUSH", "queue", *range(9500))
        (node,) = self.start_cluster(1)
        target = self.connect(node.redis_port)

        def interfere(command, _):
            if command[0] == b"LRANGE" and pending and target.call("EXISTS", "queue"):
                target.call(*pending.pop())

        url = f"redis://127.0.0.1:{self.start_proxy(port, interfere)}"
        for write, problem in [(["RPUSH", "queue", "foreign"], "another client"), (["LPOP", "queue"], "lost elements")]:
            pending = [write]
            output = node.cli("--timeout-ms", 2500, "import-redis", url, "--retry-seconds", 1, status=7)
            self.assertRegex(output, f"{problem}(.|\n)*--replace")
            target.call("FLUSHDB")

    def test_import_hides_a_password_in_the_url(self):
        (node,) = self.start_cluster(1)
        with socket.create_server(("127.0.0.1", 0)) as server:
            url = f"redis://user:hunter2@127.0.0.1:{server.getsockname()[1]}"
            process = self.spawn("import", *node.cli_command("--timeout-ms", 600_000, "import-redis", url))
            server.settimeout(60)
            with server.accept()[0] as connection:
                self.assertIn(b"hunter2", connection.recv(1000))
                self.assertNotIn(b"hunter2", Path(f"/proc/{process.pid}/cmdline").read_bytes())


if __name__ == "__main__":
    unittest.main()
