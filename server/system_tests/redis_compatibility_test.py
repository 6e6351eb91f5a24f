"""Sends the same random commands to VorDB and to Redis, and compares the replies.

VORDB_REDIS_SEED and VORDB_REDIS_COMMANDS select another seed and length.
"""

import os
import random
import time
import unittest

from redis_harness import RedisTest, contents

SEED = int(os.environ.get("VORDB_REDIS_SEED", 1))
COMMANDS = int(os.environ.get("VORDB_REDIS_COMMANDS", 8000))

NOW = int(time.time())
LIMITS = [2**63 - 1, 2**63 - 2, -2**63, -2**63 + 1, 2**63, 2**62, -2**62]
NOT_INTEGERS = ["", " 1", "1 ", "+1", "01", "-0", "1.5", "abc", "1e2", "0x10"]
# The values of each kind of argument. Deadlines are either past or more than a day away.
VALUES = {
    "key": ["a", "b", "c", "{a}d", "", b"\x00\xff\r\n"],
    "member": ["x", "y", "z", "1", "2", "", b"\xff\x00"],
    "value": ["v", "", "0", "5", "-7", "10", "3.25", "1e3", b"\x00\xfe", "w" * 300, *LIMITS[:3], *NOT_INTEGERS[:6]],
    "integer": [0, 1, 1, -1, 2, 7, -12, 1000, *LIMITS, *NOT_INTEGERS[:4]],
    "float": ["0", "1.5", "-0.25", "3", "1e2", "5.0e-3", "inf", "-inf", "nan", "1e5000", " 1", "1 ", "", "0x1p2", "x"],
    "offset": [0, 1, 2, 5, 400, -1, -2, -400, 2**29, *LIMITS, "x"],
    "seconds": [10**5, 2 * 10**5, 3 * 10**5, 0, -1, *LIMITS, "x"],
    "ms": [11 * 10**7, 21 * 10**7, 31 * 10**7, 0, -1, 2**63 - 1, -2**63, "x"],
    "unix": [NOW + 10**6, NOW + 2 * 10**6, 1, 0, -1, *LIMITS, "x"],
    "unixms": [NOW * 1000 + 10**9 + 499, NOW * 1000 + 10**9 + 500, 1, 0, -1, 2**62, -2**63, "x"],
    "count": [0, 100, 100, "x", -2**63],
    "pattern": ["*", "?", "[a-b]", "[^a]", "*a*", "\\a", "[", "{*", "", "[b-a]", "a\\", "[\\]x]"],
    "condition": ["NX", "XX", "gt", "LT", "GET"],
    "script": ["return {KEYS, ARGV, 1.9, true, false, {ok = 'a'}, {err = 'b c'}, nil, 1}", "return x", "x = 1", "return +",
               "error('a')", "error({err = 'MINE a'})", "return redis.error_reply(ARGV[1] and 'a')", "return redis.call()",
               "return redis.call('nosuch')", "return redis.pcall('get')", "return redis.sha1hex(ARGV[1] or '')",
               "redis.call('set', KEYS[1], 0.1) redis.call('sadd', KEYS[1], 1)", "return {double = 1.5}",
               "return {verbatim_string = {format = 'md', string = 'a'}}", "return {verbatim_string = {}, 1}",
               "return {pcall(redis.call, 'incr', KEYS[1])}", "redis.setresp(3) return {true, {map = {a = 1}}, {set = {b = 1}}}",
               "redis.setresp(3) return redis.call('hgetall', KEYS[1]).map.x", "return redis.call('multi')",
               "return cjson.encode({1.5, {}, {a = '/\\n'}, cjson.decode('[null, {\"b\": 1e2}]')})",
               "return bit.tohex(bit.bxor(5, 3), 2)", "#!lua flags=no-writes\nreturn redis.call('del', KEYS[1])"],
    "numkeys": [1, 2, 2, 0, 3, "x"],
}
# Lowercase words are kinds of arguments. Each argument in brackets is omitted half of the time.
TEMPLATES = """
GET key; SET key value; SET key value; SET key value [NX] [GET] [KEEPTTL]; SET key value [XX] [GET] EX seconds
SET key value PX ms [NX]; SET key value EXAT unix [XX]; SET key value [NX] [XX] PXAT unixms [KEEPTTL]
SETNX key value; SETEX key seconds value; PSETEX key ms value; GETSET key value; GETDEL key
GETEX key [PERSIST]; GETEX key EX seconds [PERSIST]; GETEX key PX ms; GETEX key EXAT unix; GETEX key PXAT unixms
MGET key [key] [key]; MSET key value key value; MSETNX key value key value; STRLEN key; APPEND key value
GETRANGE key offset offset; SUBSTR key offset offset; SETRANGE key offset value
INCR key; INCR key; DECR key; INCRBY key integer; DECRBY key integer; INCRBYFLOAT key float
DEL key; DEL key; DEL key [key]; UNLINK key [key]; EXISTS key [key] [key]; TOUCH key [key]; TYPE key
EXPIRE key seconds [NX]; PEXPIRE key ms [XX]; EXPIREAT key unix [condition] [condition]
PEXPIREAT key unixms [condition]; TTL key; PTTL key; EXPIRETIME key; PEXPIRETIME key; PERSIST key
KEYS pattern; SCAN 0 COUNT count MATCH pattern; SCAN 0 COUNT 100 TYPE set; RANDOMKEY
SADD key member [member] [member]; SADD key member [member]; SREM key member [member]; SISMEMBER key member
SMISMEMBER key member [member]; SCARD key; SMEMBERS key; SSCAN key 0 COUNT count MATCH pattern
SRANDMEMBER key count; SRANDMEMBER key [-3]; SPOP key count; SPOP key -1
SINTER key [key] [key]; SUNION key [key]; SDIFF key [key] [key]; SINTERCARD numkeys key key; SINTERCARD 2 key key LIMIT integer
HSET key member value; HSET key member value member value; HMSET key member value; HSETNX key member value
HGET key member; HMGET key member [member]; HDEL key member [member]; HEXISTS key member; HLEN key; HSTRLEN key member
HKEYS key; HVALS key; HGETALL key; HSCAN key 0 COUNT count MATCH pattern; HRANDFIELD key count [WITHVALUES]; HRANDFIELD key [-2]
HINCRBY key member integer; HINCRBY key member integer; HINCRBYFLOAT key member float
RENAME key key; RENAMENX key key; EVAL script 1 key [value]; EVAL script 1 key; EVAL_RO script 1 key; SCRIPT LOAD script
PUBLISH key value; PUBSUB NUMSUB [key]; PING [value]; ECHO value; NOSUCH [value] [value]; CLIENT SETNAME value; CLIENT GETNAME; CLIENT NOSUCH; CONFIG NOSUCH
COMMAND GETKEYS MSET key value key value; FUNCTION FLUSH; EXEC; DISCARD
"""
TEMPLATES = [part.split() for line in TEMPLATES.splitlines() for part in line.split(";") if part]
UNORDERED = {"KEYS", "SMEMBERS", "SRANDMEMBER", "SPOP", "SINTER", "SUNION", "SDIFF", "HRANDFIELD", "SCAN", "SSCAN"}
SCRIPTED = {"GET", "SET", "GETDEL", "APPEND", "INCR", "TYPE", "EXPIREAT", "SADD", "SREM", "SCARD", "SMISMEMBER", "HSET",
            "HMGET", "HDEL", "HINCRBY", "HLEN", "HKEYS"}
RELATIVE_TIMES = {"TTL": 1, "EXPIRETIME": 1, "PTTL": 1000, "PEXPIRETIME": 1000}


def random_command(rng, key=None):
    words = [word.strip("[]") for word in rng.choice(TEMPLATES) if word[0] != "[" or rng.random() < 0.5]
    command = [key if word == "key" and key is not None else
               rng.choice(VALUES[word]) if word in VALUES and index else word for index, word in enumerate(words)]
    # Without its count, SPOP would remove different members on the two servers.
    if rng.random() < 0.04 and command[0] not in ("SPOP", "SCAN", "SSCAN", "HSCAN", "COMMAND", "FUNCTION"):
        command = command[:-1] if len(command) > 1 and rng.random() < 0.5 else command + ["extra"]
    return command


def in_script(rng, command):
    """Sometimes returns an EVAL that calls the command, if that has one key and a predictable reply."""
    if rng.random() > 0.15 or command[0] not in SCRIPTED or len(command) < 2:
        return command
    return ["EVAL", "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))", 1, command[1], command[0], *command[2:]]


def random_batch(rng):
    """Returns one command, a pipeline on one key, or a transaction."""
    key, choice = rng.choice(VALUES["key"]), rng.random()
    if choice < 0.85:
        return [in_script(rng, random_command(rng))]
    commands = [in_script(rng, random_command(rng, key if choice < 0.96 else None)) for _ in range(rng.randint(0, 5))]
    commands = [command for command in commands if command[0] not in ("EXEC", "DISCARD")]
    return commands if choice < 0.9 else [["MULTI"], *commands, [rng.choice(["EXEC"] * 9 + ["DISCARD"])]]


def normalize(command, reply):
    """Removes what may differ: the order of members, and the choice of random ones."""
    name, (kind, content) = command[0], reply
    if kind in "-+" or content is None:
        return reply
    if name in ("RANDOMKEY", "SRANDMEMBER", "HRANDFIELD") and command[2:3] != [100]:
        return kind, len(content) if isinstance(content, list) else "any"
    if name in ("SCAN", "SSCAN"):
        return kind, [content[0], normalize(["KEYS"], content[1])]
    if name not in UNORDERED:
        return reply
    is_flat_map = "WITHVALUES" in command and content and content[0][0] == "$"
    return kind, sorted(zip(content[::2], content[1::2]) if is_flat_map else content)


def are_equivalent(command, ours, theirs):
    if command[0] in RELATIVE_TIMES and ours[0] == theirs[0] == ":" and theirs[1] > 0:
        is_absolute = command[0].endswith("TIME") and theirs[1] // RELATIVE_TIMES[command[0]] > NOW + 9 * 10**5
        return abs(ours[1] - theirs[1]) <= (0 if is_absolute and theirs[1] < 2**52 else 120 * RELATIVE_TIMES[command[0]])
    # VorDB's limit on strings is lower, and its message says so.
    if ours[0] == theirs[0] == "-" and b"exceeds maximum allowed size" in theirs[1]:
        return b"exceeds maximum allowed size" in ours[1]
    # VorDB also names the unknown command that a script has called.
    if ours[0] == "-":
        ours = "-", ours[1].replace(b"called from script: 'nosuch'", b"called from script")
    return normalize(command, ours) == normalize(command, theirs)


def flatten(batch, replies):
    """Pairs each command of a transaction with its part of the reply to EXEC."""
    pairs = list(zip(batch, replies))
    if len(batch) > 1 and batch[-1] == ["EXEC"] and replies[-1][0] == "*":
        pairs[-1:] = zip(batch[1:-1], replies[-1][1], strict=True)
    return pairs


class CompatibilityTest(RedisTest):
    def setUp(self):
        super().setUp()
        # With a longer value, Redis would lose the order of a hash's fields.
        self.redis_port = self.start_redis("--hash-max-listpack-value", 100_000)
        info = self.connect(self.redis_port).call("INFO", "server").decode()
        if "redis_version:7.0." not in info:
            self.skipTest("the replies of Redis 7.0 are the reference")

    def compare(self, ports, protocol, commands):
        rng = random.Random(SEED * 10 + protocol)
        theirs, clients = self.connect(self.redis_port), [self.connect(port) for port in ports]
        for client in theirs, *clients:
            client.call("HELLO", protocol)
            client.call("SELECT", protocol)
        history = []
        while len(history) < commands:
            batch = random_batch(rng)
            uses_connection_state = any(command[0] == "CLIENT" for command in batch)
            ours = clients[0] if uses_connection_state else rng.choice(clients)
            found, expected = flatten(batch, ours.pipeline(batch)), flatten(batch, theirs.pipeline(batch))
            for (command, our_reply), (_, their_reply) in zip(found, expected):
                history.append(f"{command} -> {str(their_reply)[:80]}"[:240])
                if not are_equivalent(command, our_reply, their_reply):
                    self.fail("\n".join([f"seed {SEED}, RESP{protocol}:", *history[-25:], f"in {batch}",
                                         f"Redis: {their_reply}", f"VorDB: {our_reply}"]))
        self.assertEqual({key: entry[:2] for key, entry in contents(clients[0]).items()},
                         {key: entry[:2] for key, entry in contents(theirs).items()})
        # The DBSIZE of Redis also counts expired keys, until it deletes them.
        self.assertEqual(clients[0].call("DBSIZE"), len(contents(theirs)))

    def test_random_commands_on_one_node(self):
        (node,) = self.start_cluster(1, "--durability", "buffered")
        for protocol in 2, 3:
            self.compare([node.redis_port], protocol, COMMANDS)

    def test_random_commands_through_three_nodes(self):
        nodes = self.start_cluster(3, "--durability", "buffered")
        nodes[0].cli("bucket", "create", "redis-2", "--type", "redis", "--consistency", "consistent")
        for protocol in 2, 3:  # also the numbers of the databases
            self.compare([node.redis_port for node in nodes], protocol, COMMANDS // 4)

    def test_malformed_and_inline_requests(self):
        (node,) = self.start_cluster(1)
        for request in [b"*x\r\n", b"*1\r\n+PING\r\n", b"*1\r\n$-2\r\n", b"*1\r\n$x\r\n", b"*3000000000\r\n",
                        b"*1\r\n$999999999999\r\n", b"*0\r\n*-1\r\n\r\n\nPING\n", b'ECHO "a\\x41\\n\\"b"\r\n',
                        b"ECHO 'it\\'s'\r\n", b'ECHO "open\r\n', b'ECHO "a"b\r\n', b"  ECHO \t a  \r\n",
                        b'ECHO ""\r\n', b"PING\r\nPING a b\r\n*1\r\n$4\r\nPING\r\n", b"*1\r\n$01\r\nA\r\n",
                        b"POST / HTTP/1.1\r\nSET x 1\r\n", b"hOsT: x\r\nSET x 1\r\n", b"HELLO 4\r\nSELECT 16\r\n"]:
            with self.subTest(request):
                self.assertEqual(*(self.connect(port).exchange(request + b"QUIT\r\n")
                                   for port in (node.redis_port, self.redis_port)))

    def test_command_metadata(self):
        (node,) = self.start_cluster(1)
        ours, theirs = self.connect(node.redis_port), self.connect(self.redis_port)
        commands = ours.call("COMMAND")
        self.assertEqual(len(commands), ours.call("COMMAND", "COUNT"))
        for name, arity, flags, *key_positions in (command[:6] for command in commands):
            (expected,) = theirs.call("COMMAND", "INFO", name)
            # Redis does not classify a script as a write.
            self.assertEqual((name, arity, b"write" in flags and not name.startswith(b"eval"), key_positions),
                             (name, expected[1], b"write" in expected[2], expected[3:6]))


if __name__ == "__main__":
    unittest.main()
