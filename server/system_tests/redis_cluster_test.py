"""Tests that several nodes act as one Redis: commands, scripts, blocking, RENAME and pub/sub, also during restarts."""

import contextlib
import itertools
import re
import signal
import socket
import time
import unittest

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

from harness import EVENTUAL, IS_SANITIZED, IS_SLOW_BUILD, wait_until
from redis_harness import RedisTest, Workers, encode, plain

RETRY = dict(retry=Retry(ConstantBackoff(0.02), 500), retry_on_error=[redis.ConnectionError])


def failover_pool(ports):
    """Returns a redis-py pool whose connections take the next port whenever they connect."""
    cycle = itertools.cycle(ports)

    class Connection(redis.Connection):
        def _connect(self):
            for self.port in cycle:
                with contextlib.suppress(ConnectionError):
                    return super()._connect()

    return redis.ConnectionPool(connection_class=Connection, **RETRY)


class ClusterTest(RedisTest):
    def start(self, size=3, *flags):
        self.nodes = self.start_cluster(size, *EVENTUAL, *flags)
        return [self.connect(node.redis_port) for node in self.nodes]

    def test_pipelined_writes_to_one_key_share_commits(self):
        clients = self.start()
        clients[0].call("SET", "n", 0)
        before = sum(node.metric("vordb_commits_total") for node in self.nodes)
        for number, client in enumerate(clients):
            replies = client.pipeline([["INCR", "n"], ["SADD", "n", "m"], ["SADD", f"set{number}", "m"]] * 300)
            self.assertEqual(replies[0::3], [(":", 300 * number + count + 1) for count in range(300)])
            self.assertEqual({text.split()[0] for _, text in replies[1::3]}, {b"WRONGTYPE"})
            self.assertEqual(replies[2::3], [(":", 1)] + [(":", 0)] * 299)
        self.assertLess(sum(node.metric("vordb_commits_total") for node in self.nodes) - before, 600)
        # A transaction could not delete this many members.
        clients[0].call("SADD", "large", *range(3000))
        self.assertEqual(clients[1].pipeline([["SADD", "large", 0]] * 8 + [["DEL", "large"], ["SADD", "large", 0]] * 2),
                         [(":", 0)] * 8 + [(":", 1)] * 4)

    def test_a_value_above_the_frame_limit_replicates(self):
        clients = self.start(3, "--tcp-max-message-size-mb", "1")
        clients[0].call("SETRANGE", "large", 6_000_000, "x")
        for client in clients:
            self.assertEqual(client.call("GETRANGE", "large", -1, -1), b"x")
        wait_until("all replicas have the value",
                   lambda: all(node.metric("vordb_peer_unacknowledged_dots") == 0 for node in self.nodes))

    def test_a_script_accepts_strings_and_arrays_with_the_size_of_a_hash_table(self):
        (client,) = self.start(1)
        length = 40 * 2**15 - 25
        self.assertEqual(client.call("EVAL", "return #ARGV[1]", 0, "x" * length), length)
        self.assertEqual(client.call("EVAL", "return #ARGV", 0, *["x"] * 81_920), 81_920)

    def test_a_shutdown_delivers_the_reply_of_each_executed_command_despite_further_input(self):
        (client,) = self.start(1)
        client.call("SET", "n", 0)
        client.socket.sendall(encode("INCR", "n"))
        self.assertEqual(client.read(), (":", 1))
        self.nodes[0].process.terminate()
        self.assertEqual(client.input.read(), b"")
        # A reset would make a proxy discard the replies that it has not forwarded yet.
        for _ in range(3):
            client.socket.sendall(encode("INCR", "n"))
            time.sleep(0.005)

    def test_a_shutdown_does_not_split_a_pipeline(self):
        (client,) = self.start(1)
        client.socket.sendall(encode("SET", "n", 1) + encode("INCR", "n")[:-3])
        self.assertEqual(client.read(), ("+", b"OK"))
        start = time.monotonic()
        self.nodes[0].process.terminate()
        time.sleep(0.3)
        client.socket.sendall(encode("INCR", "n")[-3:])
        if time.monotonic() - start < 0.8:  # the node waits for 1 s
            self.assertEqual(client.read(), (":", 2))

    def test_a_lock_and_a_counter_are_exact_during_a_rolling_restart(self):
        self.start()[0].call("SET", "guarded", 0)
        pool = failover_pool([node.redis_port for node in self.nodes])
        self.addCleanup(pool.disconnect)
        client, numbers = redis.Redis(connection_pool=pool), []

        def increment():
            with client.lock("lock", timeout=60, sleep=0.002):
                client.set("guarded", int(client.get("guarded")) + 1)
            numbers.append(client.incr("unique"))

        with Workers(6, increment):
            fallbacks = self.restart_one_by_one(self.nodes)
        self.assertEqual((fallbacks, int(client.get("guarded"))), (0, len(numbers)))
        self.assertEqual(sorted(numbers), list(range(1, len(numbers) + 1)))
        wait_until("the homes are spread evenly",
                   lambda: all(node.metric("vordb_home_vnodes") >= 15 for node in self.nodes))
        self.assertEqual([node.metric("vordb_started_after_failure") for node in self.nodes], [0, 0, 0])

    def test_a_crash_causes_counted_fallbacks_without_waiting_for_the_failure_detector(self):
        client = self.start(3, "--write-quorum-timeout-ms", 1000)[0]
        client.call("SET", "k", 1)
        self.nodes[2].kill()
        # Only a command that is in flight when the connection closes can fail.
        replies = [client.call("INCR", key) for key in range(100)]
        self.assertGreaterEqual(replies.count(1), 99, replies)
        self.assertGreater(self.fallbacks(self.nodes[:2]), 10)
        self.start_nodes([self.nodes[2]])
        self.assertEqual(self.nodes[2].metric("vordb_started_after_failure"), 1)

    def test_a_consistent_database_fails_over_with_unique_results_and_needs_a_majority(self):
        client, other, _ = self.start()
        self.nodes[0].cli("bucket", "update", "redis-0", "--consistency", "consistent")
        results = []

        def increment_all(connection):
            replies = [(key, connection.call("INCR", key)) for key in range(100)]
            results.extend(each for each in replies if isinstance(each[1], int))
            return all(isinstance(reply, int) for _, reply in replies)

        with Workers(1, lambda: increment_all(other)):
            wait_until("all keys are writable", lambda: increment_all(client))
            self.nodes[2].kill()
            wait_until("all keys are writable again", lambda: increment_all(client))
        self.assertEqual((len(set(results)), self.fallbacks(self.nodes[:2])), (len(results), 0))
        self.assertEqual(self.nodes[0].metric("vordb_homeless_partitions"), 0)

        self.nodes[1].kill()
        wait_until("no key has a home", lambda: self.nodes[0].metric("vordb_homeless_partitions") == 64)
        for command, code in ("INCR", "NOREPLICAS"), ("GET", "CLUSTERDOWN"):
            wait_until(f"{command} is rejected", lambda: re.match(f"{code} .*too few replicas of the key",
                                                                  str(client.call(command, 0))))
        self.assertIn("64 of 64 partitions have no usable home", self.nodes[0].cli("check", status=None))

    def test_of_two_nodes_only_the_voter_opens_a_database_alone(self):
        client = self.start(2)[0]
        self.nodes[1].kill()
        wait_until("a write succeeds", lambda: client.call("SET", "k", 1) == b"OK")
        self.assertEqual([client.call("INCR", key) for key in range(20)], [1] * 20)
        self.start_nodes([self.nodes[1]])
        other = self.connect(self.nodes[1].redis_port)
        wait_until("the other node has the data", lambda: other.call("MGET", *range(20)) == [b"1"] * 20)
        self.nodes[0].kill()
        other.call("SELECT", 1)
        self.assertRegex(other.call("SET", "k", 1), "^CLUSTERDOWN ")

    def test_blocked_clients(self):
        clients = self.start()

        def wait_for_blocked(index, count):
            wait_until(f"{count} clients are blocked",
                       lambda: b"blocked_clients:%d\r\n" % count in clients[index].call("INFO", "clients"))
            self.assertEqual(clients[index].call("CLIENT", "LIST").count(b" flags=b "), count)

        def block(index):
            waiter = self.connect(self.nodes[index].redis_port)
            waiter.socket.sendall(encode("BRPOP", "other", "queue", 0))
            wait_for_blocked(index, 1)
            time.sleep(0.3)  # a client counts as blocked before its waiter has reached the home
            return waiter

        for number, waiter in enumerate([block(index) for index in (2, 0, 1)]):
            clients[number].call("LPUSH", "queue", number)
            self.assertEqual(plain(waiter.read()), [b"queue", b"%d" % number])

        gone, waiter = block(0), block(1)
        gone.close()
        wait_for_blocked(0, 0)
        clients[2].call("LPUSH", "queue", "first", "second")
        self.assertEqual([plain(waiter.read()), clients[2].call("RPOP", "queue", 2)], [[b"queue", b"first"], [b"second"]])

        waiter = block(0)
        self.nodes[0].process.terminate()
        self.assertEqual((waiter.input.read(), self.nodes[0].process.wait()), (b"*-1\r\n", 0))

    def test_the_ttl_of_a_database_changes_in_place(self):
        clients, keys = self.start(), itertools.count()
        clients[0].call("RPUSH", "old", 1)

        def ttl_of_new_key(client):
            return client.pipeline([["RPUSH", key := next(keys), 1], ["TTL", key]])[1][1]

        for ttl, expected in (5000, range(4000, 5001)), (0, [-1]):
            self.nodes[1].cli("bucket", "update", "redis-0", "--ttl", ttl)
            wait_until(f"the TTL is {ttl}", lambda: all(ttl_of_new_key(each) in expected for each in clients * 5))
            clients[2].call("SET", "own", 1, "EX", 90_000)
            self.assertGreater(clients[0].call("TTL", "own"), 80_000)
            self.assertEqual(clients[0].call("TTL", "old"), -1)

    def test_scripts(self):
        a, b, c = self.start()
        name = a.call("SCRIPT", "LOAD", "return redis.call('incrby', KEYS[1], ARGV[1])")
        self.assertEqual([each.call("EVALSHA", name, 1, "n", 2) for each in (b, c, a)], [2, 4, 6])
        self.assertIn("read-only", b.call("EVALSHA_RO", name, 1, "n", 2))
        for rest, error in [("redis.pcall('get', KEYS[2])", "only one key"), ("while true do end", "instructions"),
                            ("redis.call('publish', 'c', 'm')", "cannot call PUBLISH"),
                            ("for i = 1, 2000 do redis.call('hget', KEYS[1], i) pcall(error) end", "WRONGTYPE")]:
            self.assertIn(error, c.call("EVAL", "redis.call('incr', KEYS[1]) " + rest, 2, "n", "other"))
        self.assertRegex(plain(a.pipeline([["MULTI"], ["INCR", "n"], ["EVAL", "while true do end", 1, "n"], ["EXEC"]])[3]),
                         "^EXECABORT .* instructions")
        # An error keeps the earlier writes, but an abort does not.
        self.assertEqual(a.call("GET", "n"), b"7")

        a.call("HSET", "chain", *itertools.chain(*((i, i + 1) for i in range(20_000))))
        follow = "local at = 0 for i = 1, ARGV[1] do at = redis.call('hget', KEYS[1], at) end return at"
        self.assertEqual(b.call("EVAL", follow, 1, "chain", 50), b"50")
        total = "local n = 0 for i = 1, ARGV[1] do n = n + redis.call('hincrby', KEYS[1], i, 1) end return n"
        count = 50 if IS_SANITIZED else 1000
        self.assertEqual(b.call("EVAL", total, 1, "chain", count), sum(range(3, count + 3)))
        if not IS_SANITIZED:
            self.assertIn("1,000 different members", b.call("EVAL", total, 1, "chain", 1001))
        self.assertIn("too much data", b.call("EVAL", "return redis.call('hgetall', KEYS[1])", 1, "chain"))
        a.call("SADD", "set", *range(20_000))
        pop = "local t = {} for i = 1, ARGV[1] do t[i] = redis.call('spop', KEYS[1]) end return t"
        count = 3 if IS_SLOW_BUILD else 50
        popped = c.call("EVAL", pop, 1, "set", count)
        self.assertEqual((len(set(popped)), a.call("SCARD", "set")), (count, 20_000 - count), popped)

        # Traefik's rate limiter reads these fields by position.
        a.call("HSET", "bucket", "last", 1, "tokens", 2)
        self.assertEqual(b.call("EVAL", "return redis.call('hgetall', KEYS[1])", 1, "bucket"),
                         [b"last", b"1", b"tokens", b"2"])
        self.assertEqual([c.call("SCRIPT", "FLUSH"), a.call("SCRIPT", "EXISTS", name)], [b"OK", [0]])

    def test_a_queue_of_slow_scripts_does_not_block_the_node(self):
        (client,) = self.start(1, "--shards", 1)
        client.call("SET", "k", 1)
        senders = [self.connect(self.nodes[0].redis_port) for _ in range(8)]
        for number, sender in enumerate(senders):
            sender.socket.sendall(encode("EVAL", "while true do end", 1, number) * 8)
        self.assertIn("instructions", plain(senders[0].read()))
        self.assertEqual(client.call("GET", "k"), b"1")
        # A blocked node would have answered all scripts by now.
        self.assertLess(self.nodes[0].metric("vordb_request_duration_seconds_count", 'operation="redis_write"'), 50)

    def test_a_burst_of_scripts_waits_in_the_sockets(self):
        (client,) = self.start(1, "--shards", 1, "--max-requests-in-flight", 32)
        client.call("SET", "k", 1)
        senders = [self.connect(self.nodes[0].redis_port) for _ in range(24)]
        for sender in senders:
            sender.pipeline([["GET", "k"]] * 50)  # small replies allow a deep pipeline
        self.nodes[0].process.send_signal(signal.SIGSTOP)
        for number, sender in enumerate(senders):
            sender.socket.sendall(b"".join(encode("EVAL", "for i = 1, 5e5 do end return 1", 1, f"{number}.{i}")
                                           for i in range(24)))
        self.nodes[0].process.send_signal(signal.SIGCONT)
        senders[0].read()
        self.assertLess(self.nodes[0].metric("vordb_queued_requests"), 32)

    def test_rename_loses_no_concurrent_write(self):
        a, b, _ = self.start()
        added, pauses = itertools.count(), itertools.cycle([1, 1, 2, 10])

        def add():  # the pauses scale with the machine's speed, so that some are long enough for a RENAME
            start = time.monotonic()
            b.call("SADD", "source", next(added))
            time.sleep((time.monotonic() - start) * next(pauses))

        with Workers(1, add):
            wait_until("the source exists", lambda: a.call("EXISTS", "source"))
            replies = [a.call("RENAME", "source", f"target{i}") for i in range(100)]
        self.assertIn(b"OK", replies)
        self.assertEqual(len(a.call("SUNION", "source", *(f"target{i}" for i in range(100)))), next(added))
        a.call("SADD", "large", *range(1001))
        self.assertIn("at most 1,000 members", a.call("RENAME", "large", "x"))
        self.assertEqual(a.call("EXISTS", "large", "x"), 1)

    def test_crossed_renames_keep_one_key(self):
        a, b, _ = self.start()
        for _ in range(30):
            a.call("MSET", "x", 1, "y", 1)
            a.socket.sendall(encode("RENAME", "x", "y"))
            b.call("RENAME", "y", "x")
            a.read()
            self.assertGreater(a.call("EXISTS", "x", "y"), 0)

    def test_a_node_that_leaves_disconnects_its_subscribers(self):
        _, subscriber = self.start(2)
        subscriber.call("SUBSCRIBE", "c")
        self.nodes[1].cli("cluster", "leave", "--yes")
        subscriber.socket.settimeout(30)
        self.assertRaises(ConnectionResetError, subscriber.read)

    def test_messages_reach_all_nodes_in_order(self):
        self.nodes = [self.make_node(name, "--shards", shards) for shards, name in enumerate("abc", 2)]
        self.start_nodes(self.nodes)
        a, b, c = (self.connect(node.redis_port) for node in self.nodes)
        local = self.connect(self.nodes[0].redis_port)
        self.assertEqual(local.call("SUBSCRIBE", "news"), [b"subscribe", b"news", 1])
        self.assertEqual(b.call("SUBSCRIBE", "news"), [b"subscribe", b"news", 1])
        c.call("HELLO", 3)
        self.assertEqual(c.pipeline([["PSUBSCRIBE", "n*"]])[0][0], ">")
        self.assertIn("only (P|S)SUBSCRIBE", b.call("GET", "k"))
        self.assertEqual([a.call("PUBSUB", *words) for words in (["NUMSUB", "news", "x"], ["CHANNELS"], ["NUMPAT"])],
                         [[b"news", 2, b"x", 0], [b"news"], 1])
        messages = [b"%d" % i + b"." * (100_000 if i % 20 == 0 else 0) for i in range(2000)]
        self.assertEqual(a.pipeline([["PUBLISH", "news", each] for each in messages]), [(":", 3)] * 2000)
        for client, head in (local, [b"message"]), (b, [b"message"]), (c, [b"pmessage", b"n*"]):
            self.assertEqual([plain(client.read()) for _ in messages], [[*head, b"news", each] for each in messages])
        self.assertEqual([c.call("GET", "k"), b.call("UNSUBSCRIBE"), b.call("GET", "k")],
                         [None, [b"unsubscribe", b"news", 0], None])

    def test_long_lists_of_subscriptions(self):
        a, b = self.start(2)
        names = [b"%d" % number for number in range(3000)]
        for client, part in (self.connect(self.nodes[0].redis_port), names[:2000]), (b, names[1000:]):
            client.socket.sendall(encode("SUBSCRIBE", *part) + encode("PING"))
            self.assertEqual([plain(client.read())[1] for _ in [*part, "PING"]], [*part, b""])
        self.assertEqual(a.call("PUBSUB", "CHANNELS"), sorted(names))
        self.assertEqual(a.call("PUBSUB", "NUMSUB", *names)[1::2], [1] * 1000 + [2] * 1000 + [1] * 1000)
        b.socket.sendall(encode("UNSUBSCRIBE") + encode("PING"))
        self.assertEqual([plain(b.read())[2] for _ in range(2000)], list(reversed(range(2000))))
        self.assertEqual(plain(b.read()), b"PONG")

    def test_a_large_message_reaches_many_subscribers(self):
        (publisher,) = self.start(1)
        subscribers = [self.connect(self.nodes[0].redis_port) for _ in range(60)]
        for subscriber in subscribers:
            subscriber.call("SUBSCRIBE", "c")
        message = b"x" * 7_000_000
        self.assertEqual(publisher.call("PUBLISH", "c", message), 60)
        for subscriber in subscribers:
            self.assertTrue(subscriber.call("UNSUBSCRIBE") == [b"message", b"c", message])
            self.assertEqual(plain(subscriber.read()), [b"unsubscribe", b"c", 0])

    def test_a_subscriber_that_does_not_read_is_disconnected(self):
        a, b = self.start(2)
        b.call("SUBSCRIBE", "c")
        b.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        for _ in range(60):
            a.call("PUBLISH", "c", b"x" * 1_000_000)
        wait_until("the subscription has ended", lambda: a.call("PUBSUB", "NUMSUB", "c") == [b"c", 0])
        wait_until("the connection is closed",
                   lambda: self.nodes[1].metric("vordb_connections", 'protocol="redis"') == 0)

    def test_permissions(self):
        node, admin = self.start_node_with_admin()
        commands = [["SET", "k", 1], ["RENAME", "k", "k"], ["EVAL", "return 1", 0], ["EVAL_RO", "return 1", 0],
                    ["SCRIPT", "LOAD", "return 1"], ["PUBLISH", "c", 1], ["SUBSCRIBE", "c"]]
        for name, grant, allowed in [("a", "read,write:redis-0", [0, 1]), ("b", "read,script:redis-0", [3, 4]),
                                     ("c", "read,write,script:redis-0", [0, 1, 2, 3, 4]), ("d", "script:redis-0", []),
                                     ("e", "write:redis-pubsub", [5]), ("f", "read:redis-pubsub", [6])]:
            client = self.connect(node.redis_port)
            client.call("AUTH", name, node.cli(*admin, "user", "create", name, "--grant", grant).split()[0])
            self.assertEqual([i for i, each in enumerate(commands) if not str(client.call(*each)).startswith("NOPERM")],
                             allowed, grant)
        writer = self.connect(node.redis_port)
        writer.call("AUTH", "w", node.cli(*admin, "user", "create", "w", "--grant", "write:redis-0").split()[0])
        for denied in [["INCR", "b"]], [["SELECT", 1], ["SET", "b", 1]], [["PUBLISH", "c", 1]], [["SET", "b", 1, "GET"]]:
            replies = writer.pipeline([["MULTI"], ["SET", "a", 1], *denied, ["EXEC"]])
            self.assertEqual([str(plain(each)).split()[0] for each in replies[-2:]], ["NOPERM", "EXECABORT"])
        self.assertEqual(writer.call("DEL", "a"), 0)
        secret = self.directory / "backup.secret"
        secret.write_text(node.cli(*admin, "user", "create", "backup", "--grant", "monitor", "--grant", "read:redis*").split()[0])
        secret.chmod(0o600)
        self.assertIn("from 1 buckets", node.cli("--user", "backup", "--secret-file", secret, "dump", "-o", self.directory / "dump", status=7))
        node.cli(*admin, "user", "revoke", "f", "read:redis-pubsub")
        publisher = self.connect(node.redis_port)
        publisher.call("AUTH", "admin", (self.directory / "admin.secret").read_text().strip())
        self.connect(node.redis_port).call("PING")
        self.assertEqual([publisher.call("CLIENT", "LIST").count(b" user=%s " % name) for name in (b"admin", b"")], [1, 1])
        publisher.call("PUBLISH", "c", "secret")
        self.assertRaises(ConnectionResetError, client.read)


if __name__ == "__main__":
    unittest.main()
