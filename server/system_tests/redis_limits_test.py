"""Tests the Redis port at its limits: transactions, disconnects, memory, large values and garbage."""

import signal
import socket
import struct
import threading
import time
import unittest
from pathlib import Path

from harness import IS_SLOW_BUILD, wait_until
from redis_harness import RedisTest, encode, plain


def transaction(client, *commands):
    """Returns the reply to EXEC."""
    sender = threading.Thread(target=client.socket.sendall,
                              args=(b"".join(encode(*each) for each in (["MULTI"], *commands, ["EXEC"])),))
    sender.start()
    replies = [client.read() for _ in range(len(commands) + 2)]
    sender.join()
    return plain(replies[-1])


def peak_mib(node):
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) >> 10


class LimitTest(RedisTest):
    def start(self, size=1, *flags):
        self.nodes = self.start_cluster(size, "--durability", "buffered", *flags)
        self.port = self.nodes[0].redis_port
        client = self.connect(self.port)
        self.assertEqual(client.call("DEL", "creates-the-database"), 0)
        return client


class TransactionTest(LimitTest):
    def test_garbage_does_not_count_toward_the_limit(self):
        client = self.start(3)
        client.call("SADD", "h", *range(3000))
        client.pipeline([["SET", "h", "replaces the set"], ["DEL", "h"]])
        for number in range(3):
            self.assertEqual(set(client.pipeline([["HINCRBY", "h", f"{number}.{i}", 1] for i in range(1000)])), {(":", 1)})
            fields, deleted = transaction(client, ["HKEYS", "h"], ["DEL", "h"])
            self.assertEqual((len(fields), deleted), (1000, 1))

    def test_a_transaction_on_one_key_is_atomic_or_has_no_effect(self):
        client = self.start()
        client.call("SADD", "s", *range(1500))
        client.call("SET", "v", b"v" * 7_000_000)
        for commands in ([["SADD", "s", "x"], ["SMEMBERS", "s"], ["DEL", "s"]],
                         [["SREM", "s", 0]] + [["SADD", "s", f"new{number}"] for number in range(1001)],
                         [["SINTER", "s"], ["DEL", "s"]],
                         [["SMEMBERS", "s"]] * 40,
                         [["GET", "v"]] * 3 + [["DEL", "v"]],
                         [["APPEND", "v", "x"]] * 999):
            self.assertRegex(str(transaction(client, *commands))[:100], "^EXECABORT", commands[0])
        self.assertEqual([client.call("SCARD", "s"), client.call("STRLEN", "v")], [1500, 7_000_000])
        self.assertEqual(transaction(client, ["DEL", "s"], ["SADD", "s", 1], ["SCARD", "s"]), [1, 1, 1])
        self.assertEqual(transaction(client, ["SET", "v", b"v" * 7_000_000], ["EXPIRE", "v", 99]), [b"OK", 1])
        self.assertEqual(transaction(client, *[["HINCRBY", "h", "f", 1]] * 5000)[-1], 5000)
        self.assertEqual(transaction(client, ["MSETNX", "k", 1], ["ECHO", "e"], ["MGET", "k", "k"], ["DEL", "k", "k"]),
                         [1, b"e", [b"1", b"1"], 1])

    def test_a_transaction_can_trim_more_than_one_step_removes(self):
        client = self.start()
        members = [word for score in range(3000) for word in (score, f"{score:2000}")]
        trim = ["ZREMRANGEBYSCORE", "z", "-inf", 2990]
        self.assertEqual(client.call("ZADD", "z", *members), 3000)
        self.assertRegex(str(transaction(client, ["ZCARD", "z"], trim))[:100], "^EXECABORT")
        self.assertEqual(transaction(client, ["ZADD", "z", 5000, "new"], trim, ["ZCARD", "z"], ["EXPIRE", "z", 60]), [1, 2991, 10, 1])

    def test_a_job_queue_can_put_many_jobs_back(self):
        client = self.start()
        additions = [["ZADD", "z", 1, number] for number in range(1001)]
        self.assertEqual(transaction(client, *additions, ["EXPIRE", "z", 60]), [1] * 1002)
        self.assertEqual(transaction(client, *[["SADD", "large", str(number) * 1_000_000] for number in range(5)]), [1] * 5)
        self.assertEqual(client.call("RPUSH", "queue", *[b"j" * 6_000_000] * 10), 10)

    def test_scans_of_long_members_count_toward_the_limit(self):
        client = self.start()
        client.call("ZADD", "z", 1, b"m" * 7_000_000)
        replies = transaction(client, *[["ZSCAN", "z", 0, "MATCH", "x*"]] * 900)
        self.assertEqual(replies[0], [b"0", []])
        self.assertRegex(str(replies[100]), "^ERR too many scans")

    def test_other_commands_do_not_split_a_transaction_on_one_key(self):
        client = self.start()
        client.call("SADD", "s", *range(1500))
        # The set is too large for one step, so only a transaction that is split can succeed.
        for between in ([["SELECT", 0]], [["SELECT", "redis-0"]], [["SELECT", 1], ["SELECT", 0]], [["SELECT", 99]],
                        [["HELLO", 3]], [["AUTH", "secret"]], [["SINTERCARD", 0, "s"]],
                        [["CLIENT", "SETNAME", "n"], ["UNWATCH"], ["ECHO", "e"], ["WAIT", 0, 0]]):
            reply = transaction(client, ["SMEMBERS", "s"], *between, ["SREM", "s", *range(1001)])
            self.assertRegex(str(reply)[:100], "^EXECABORT", between)
        client.call("SELECT", 2)
        reply = transaction(client, ["CLIENT", "SETNAME", "n"], ["SELECT", 0], ["SMEMBERS", "s"],
                            ["SREM", "s", *range(1001)], ["SELECT", 3])
        self.assertRegex(str(reply)[:100], "^EXECABORT")
        self.assertRegex(client.call("CLIENT", "INFO"), b" name= .* db=2 .* resp=2 ")

        replies = transaction(client, ["SELECT", 4], ["SET", "k", 1], ["SELECT", 5], ["SELECT", 4],
                              ["SINTERCARD", 0, "k"], ["INCR", "k"], ["SELECT", 0])
        self.assertEqual(replies, [b"OK"] * 4 + ["ERR numkeys should be greater than 0", 2, b"OK"])
        self.assertEqual([client.call("SCARD", "s"), client.call("GET", "k")], [1500, None])
        # Equal names in different databases are different keys.
        self.assertEqual(transaction(client, ["INCR", "k"], ["SELECT", 4], ["INCR", "k"]), [1, b"OK", 3])
        self.assertEqual(transaction(client, ["SELECT", 0], ["FLUSHDB"], ["SELECT", 4], ["INCR", "k"], ["GET", "k"]),
                         [b"OK"] * 3 + [4, b"4"])

    def test_the_reply_is_bounded(self):
        client = self.start()
        client.pipeline([["SET", key, b"v" * 4_000_000] for key in ("v", "last")])
        before = peak_mib(self.nodes[0])
        replies = transaction(client, *[["GETEX", "v"]] * 150, ["GETDEL", "last"], ["SET", "small", 1])
        self.assertLessEqual(sum(len(reply) for reply in replies), 128 << 20)
        self.assertIn("128 MiB", replies[-2])
        self.assertEqual([replies[-1], client.call("EXISTS", "last")], [b"OK", 1])
        self.assertIn("128 MiB", transaction(client, *[["ECHO", "e" * 1_000_000]] * 60, *[["MGET", "v", "last"]] * 12)[-1])
        if not IS_SLOW_BUILD:
            self.assertIn("128 MiB", client.call("MGET", *["small"] * 16, *["v"] * 256))
            # ThreadSanitizer's shadow memory also counts towards the peak.
            self.assertLess(peak_mib(self.nodes[0]) - before, 900)


class ConnectionTest(LimitTest):
    def test_received_writes_run_after_a_reset(self):
        client = self.start()
        for number in range(5):
            keys = [f"{number}.{i}" for i in range(100)]
            client.pipeline([["SET", "c", "old"]])
            vanishing = self.connect(self.port)
            commands = [["MULTI"], ["DEL", "c", "d"], ["HSET", "c", "f", "v"], *[["SET", key, 1] for key in keys[:50]],
                        ["EXEC"], ["KEYS", "*"], *[["SET", key, 1] for key in keys[50:]]]
            vanishing.socket.sendall(b"".join(encode(*command) for command in commands))
            vanishing.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            vanishing.close()
            wait_until("all writes have run", lambda: client.call("EXISTS", *keys) == 100, timeout=20)
            self.assertEqual(client.call("HGET", "c", "f"), b"v")
        wait_until("the connections are closed", lambda: client.call("CLIENT", "LIST").count(b"\n") == 1)

    def start_slow_transaction(self):
        """Returns a client whose transaction needs one more replica for each of 12 consecutive steps."""
        self.nodes = self.start_cluster(2, "--durability", "buffered")
        self.nodes[0].cli("bucket", "create", "redis-0", "--type", "redis", "--consistency", "consistent")
        client = self.connect(self.nodes[0].redis_port)
        wait_until("writes succeed", lambda: client.call("SET", "k", 1) == b"OK")
        commands = [["MULTI"], *[["MSET", "a", step, "b", step] for step in range(12)], ["EXEC"]]
        self.nodes[1].process.send_signal(signal.SIGSTOP)
        client.socket.sendall(b"".join(encode(*command) for command in [*commands, ["SET", "next", 1]]))
        for _ in commands[:-1]:
            client.read()
        return client

    def test_received_writes_run_after_sigterm(self):
        client = self.start_slow_transaction()
        self.nodes[0].process.terminate()
        time.sleep(4)  # longer than the time that clients get to read their replies
        self.nodes[1].process.send_signal(signal.SIGCONT)
        self.assertEqual([plain(client.read())[-1], plain(client.read())], [b"OK", b"OK"])
        self.assertEqual(self.nodes[0].process.wait(20), 0)

    def test_sigterm_does_not_wait_for_writes_that_keep_failing(self):
        self.start_slow_transaction()
        self.nodes[0].process.terminate()
        self.assertEqual(self.nodes[0].process.wait(30), 0)

    def test_a_second_signal_ends_the_drain(self):
        self.start_slow_transaction()
        self.nodes[0].process.terminate()
        log = self.directory / "node1.log"
        wait_until("the node drains", lambda: "draining requests" in log.read_text())
        self.nodes[0].process.send_signal(signal.SIGINT)
        self.assertEqual(self.nodes[0].process.wait(3), 7)
        self.assertIn("SIGINT during the shutdown", log.read_text())

    def start_long_read_only_transaction(self):
        """Returns a client whose transaction ends with SELECT 1, and would run for minutes."""
        client = self.start()
        client.call("MSET", *(word for number in range(20_000) for word in (number, 1)))
        for commands in [["MULTI"]], *[[["DBSIZE"]] * 1000] * 20, [["SELECT", 1]]:
            client.pipeline(commands)
        client.socket.sendall(encode("EXEC") + encode("SET", "next", 1))
        time.sleep(0.5)
        return client

    def test_sigterm_cancels_a_transaction_without_writes(self):
        client = self.start_long_read_only_transaction()
        client.socket.settimeout(20)
        self.nodes[0].process.terminate()
        replies = plain(client.read())
        self.assertRegex(replies[-2], "^LOADING the node is shutting down")
        self.assertEqual([len(replies), replies[-1], plain(client.read())], [20_001, b"OK", b"OK"])
        self.assertEqual(self.nodes[0].process.wait(20), 0)

    def test_a_reset_cancels_a_transaction_without_writes(self):
        vanishing = self.start_long_read_only_transaction()
        vanishing.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        vanishing.close()
        client = self.connect(self.port)
        client.call("SELECT", 1)
        wait_until("the next write has run", lambda: client.call("EXISTS", "next") == 1, timeout=20)

    def test_idle_clients_cannot_keep_the_memory_budget(self):
        client = self.start()
        client.call("SET", "k", b"v" * 100_000)
        open_transaction = encode("MULTI") + encode("SET", "t", b"v" * 3_000_000)
        for hoard in open_transaction, encode("SET", "t", b"v" * 4_000_000)[:-9]:
            holders = [self.connect(self.port) for _ in range(100)]
            for holder in holders:
                try:
                    holder.socket.sendall(hoard)
                except ConnectionError:
                    pass

            def is_served():
                fresh = self.connect(self.port)
                return fresh.call("SET", "large", b"v" * 7_000_000) == b"OK" and len(fresh.call("GET", "k")) == 100_000
            wait_until("large commands succeed", is_served, timeout=20)
            for holder in holders:
                holder.close()

    def test_stalled_readers_cannot_keep_the_memory_of_other_shards(self):
        client = self.start(1, "--shards", 16)
        self.assertEqual(client.call("SET", "k", b"v" * 1_000_000), b"OK")
        for _ in range(5):
            self.connect(self.port).socket.sendall(encode("MGET", *["k"] * 60))
            time.sleep(0.2)
        # On a slow machine, this client too can keep its memory for so long that it is evicted.
        wait_until("a large reply succeeds", lambda: isinstance(self.connect(self.port).call("MGET", *["k"] * 100), list))

    def test_the_connection_limit_applies_to_the_whole_node(self):
        self.start(1, "--shards", 16, "--tcp-max-connections", 160)
        # Round-robin assignment would put all open connections on every fourth shard.
        for number in range(4 * 120):
            client = self.connect(self.port)
            self.assertEqual(client.call("PING"), b"PONG")
            if number % 4:
                client.close()

    def test_only_connections_that_hold_memory_time_out(self):
        pooled, holder = self.start(1, "--idle-timeout-ms", 200), self.connect(self.port)
        holder.socket.settimeout(20)
        self.assertEqual(holder.exchange(encode("MULTI") + encode("SET", "k", b"v" * 100_000))[:5], b"+OK\r\n")
        self.assertEqual(pooled.call("EXISTS", "k"), 0)


class DataTest(LimitTest):
    def test_a_large_sample_with_repetition_is_split(self):
        client = self.start()
        client.call("SADD", "s", "a")
        self.assertEqual(client.call("SRANDMEMBER", "s", -120_001), [b"a"] * 120_001)
        self.assertEqual(client.call("SRANDMEMBER", "absent", -10**15), [])
        self.assertRegex(str(transaction(client, *[["SRANDMEMBER", "s", -30_000]] * 2))[:100], "^EXECABORT")

    def test_commands_on_many_large_fields(self):
        client = self.start()
        fields, value = [b"%d" % number for number in range(900)], b"v" * 40_000
        for _ in range(2):
            client.pipeline([["HSET", "h", *(word for field in fields[i:i + 300] for word in (field, value))]
                             for i in range(0, 900, 300)])
        self.assertEqual(client.call("HMGET", "h", *fields[:400]), [value] * 400)
        self.assertEqual(sorted(client.call("HRANDFIELD", "h", 900)), sorted(fields))
        sample = client.call("HRANDFIELD", "h", 500, "WITHVALUES")
        self.assertEqual((len(set(sample[::2]) & set(fields)), set(sample[1::2])), (500, {value}))
        self.assertEqual(len(client.call("HRANDFIELD", "h", -1000, "WITHVALUES")), 2000)
        # The commands that follow a split one on the same key wait for it.
        replies = client.pipeline([["HDEL", "h", *fields], ["HSET", "h", fields[-1], "new"], ["HGETALL", "h"]])
        self.assertEqual([plain(reply) for reply in replies], [900, 1, [fields[-1], b"new"]])
        members = {field.ljust(40_000) for field in fields}
        for part in range(3):
            client.call("SADD", "s", *sorted(members)[part::3])
        self.assertEqual(set(client.call("SPOP", "s", 900)), members)

    def test_set_operations_read_only_the_smallest_set(self):
        client = self.start()
        for number in range(10):
            client.call("SADD", "big", *(b"%d.%d" % (number, i) + b"." * 900_000 for i in range(16)))
        client.pipeline([["SADD", "big", "a", "b"], ["SADD", "small", "b", "c"], ["SET", "text", 1]])
        # The large set exceeds the reply limit, so reading it would fail.
        commands = (["SINTER", "big", "small"], ["SINTER", "missing", "big"], ["SDIFF", "small", "big"],
                    ["SINTERCARD", 2, "big", "big", "LIMIT", 1])
        self.assertEqual([client.call(*command) for command in commands], [[b"b"], [], [b"c"], 1])
        self.assertRegex(client.call("SINTER", "missing", "text"), "^WRONGTYPE")

    def test_scans_over_garbage_return_short_pages(self):
        client = self.start(1, "--ttl-sweep-interval-seconds", 3600)
        client.call("SADD", "s", *range(12_000))
        client.pipeline([["SET", "s", "replaces the set"], ["DEL", "s"], ["SADD", "s", "x"]])
        for first in range(0, 12_000, 1000):
            client.pipeline([["SET", f"{{{key % 3}}}{key}", 1, "PXAT", 1] for key in range(first, first + 1000)])
        for command, expected in (["SCAN"], [b"s"]), (["SSCAN", "s"], [b"x"]):
            found, cursor, calls = [], None, 0
            while cursor != b"0":
                cursor, page = client.call(*command, cursor or 0, "COUNT", 10)
                found, calls = found + page, calls + 1
            self.assertEqual(found, expected)
            self.assertIn(calls, range(2, 10))
        self.assertEqual([client.call("RANDOMKEY"), client.call("DBSIZE")], [b"s", 1])

    def test_only_a_write_creates_a_database(self):
        client = self.start()
        commands = (["SELECT", 4], ["DBSIZE"], ["GET", "k"], ["MGET", "a", "b"], ["SMEMBERS", "k"], ["SCAN", 0])
        self.assertEqual([client.call(*command) for command in commands], [b"OK", 0, None, [None, None], [], [b"0", []]])
        self.assertEqual(transaction(client, ["TTL", "k"], ["TYPE", "k"]), [-2, b"none"])
        self.nodes[0].cli("bucket", "create", "redis-4", "--type", "redis")
        self.assertEqual([client.call("SELECT", 15), client.call("INCR", "k")], [b"OK", 1])


if __name__ == "__main__":
    unittest.main()
