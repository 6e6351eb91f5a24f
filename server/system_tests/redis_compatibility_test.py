"""Sends the same random commands to VorDB and to Redis, and compares the replies.

VORDB_REDIS_SEED and VORDB_REDIS_COMMANDS select another seed and length.
"""

import os
import random
import time
import unittest

from redis_harness import RedisTest, contents

SEED = int(os.environ.get("VORDB_REDIS_SEED", 1))
COMMANDS = int(os.environ.get("VORDB_REDIS_COMMANDS", 12000))

NOW = int(time.time())
LIMITS = [2**63 - 1, 2**63 - 2, -2**63, -2**63 + 1, 2**63, 2**62, -2**62]
NOT_INTEGERS = ["", " 1", "1 ", "+1", "01", "-0", "1.5", "abc", "1e2", "0x10"]
KEYS = ["a", "b", "c", "{a}d", "", b"\x00\xff\r\n"]
# The values of each kind of argument. Deadlines are either past or more than a day away.
VALUES = {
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
    "index": [0, 0, 0, 1, 1, 2, 3, 5, 100, -1, -1, -1, -2, -3, -100, 2**63 - 1, -2**63, "x"],
    "few": [1, 1, 2, 2, 3, 100, 0, -1, "x"],
    "rank": [1, 2, 3, -1, -2, 0, 2**63 - 1, "x"],
    "end": [*["LEFT", "right"] * 5, "UP"],
    "side": [*["BEFORE", "after"] * 5, "AT"],
    "extreme": [*["MIN", "max"] * 5, "MID"],
    "timeout": [*["0.005"] * 8, -1, "x"],
    # No score and no product with a weight is -0, which VorDB stores as 0.
    "score": [0, 1, 1, 2, 2, 3, -1, "0.1", "-2.5", "1e2", "1e300", "5e-300", "inf", "-inf", "+inf", "nan", "1e999", "", "x"],
    "weight": [1, 1, 2, 3, "0.5", "inf", "nan", "x"],
    "aggregate": ["SUM", "min", "MAX", "AVG"],
    "min": ["-inf", "-inf", "(-inf", -1, 0, "(0", 1, "(1", "0.1", 3, "inf", "nan", "[1"],
    "max": ["+inf", "inf", "(inf", 100, 3, "(3", 2, "(2", 1, "(0.1", "-inf", "(", "x"],
    "from": ["-", "-", "-", "[", "(", "[1", "(2", "[x", "(x", "+", "x"],
    "to": ["+", "+", "+", "[z", "(z", "[xx", "(y", "[2", b"(\xff\x00", "-", "", "+x"],
}
# Lowercase words are kinds of arguments, and `same` repeats the key. Each argument in brackets is omitted half of the time.
GENERAL = """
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
LISTS = """
LPUSH key member [member] [value]; RPUSH key member [member] [value]; LPUSH key member member; RPUSH key member member member
LPUSHX key member [member]; RPUSHX key member [member]; LPOP key [few]; RPOP key [few]; LLEN key; LINDEX key index
LRANGE key index index; LRANGE key 0 -1; LSET key index value; LINSERT key side member member; LINSERT key side member value
LREM key index member; LTRIM key index index; LPOS key member; LPOS key member RANK rank; LPOS key member COUNT few MAXLEN few
LPOS key member RANK rank COUNT few; LMOVE key same end end; RPOPLPUSH key same; BLMOVE key same end end timeout
BRPOPLPUSH key same timeout; BLPOP key [key] timeout; BRPOP key [key] timeout; LMPOP numkeys key key end
LMPOP 1 key end COUNT few; BLMPOP timeout numkeys key key end; BLMPOP timeout 2 key key end COUNT few
"""
SORTED_SETS = """
ZADD key score member; ZADD key score member score member; ZADD key 1 member 2 member 3 member; ZADD key 2 member 2 member
ZADD key [NX] [GT] [CH] score member score member; ZADD key [XX] [LT] [CH] [INCR] score member
ZADD key [NX] [XX] [GT] [LT] INCR score member [1]; ZINCRBY key score member; ZREM key member [member]; ZSCORE key member
ZMSCORE key member [member]; ZCARD key; ZCOUNT key min max; ZRANK key member; ZREVRANK key member
ZRANGE key index index [REV] [WITHSCORES]; ZRANGE key min max [BYSCORE] LIMIT index index [WITHSCORES]
ZRANGE key max min BYSCORE REV [WITHSCORES]; ZREVRANGE key index index [WITHSCORES]; ZRANGEBYSCORE key min max [WITHSCORES]
ZRANGEBYSCORE key min max LIMIT index few; ZREVRANGEBYSCORE key max min [WITHSCORES] LIMIT index index
ZREMRANGEBYRANK key index index; ZREMRANGEBYSCORE key min max; ZPOPMIN key [few]; ZPOPMAX key [few]
BZPOPMIN key [key] timeout; BZPOPMAX key [key] timeout; ZMPOP numkeys key key extreme; ZMPOP 1 key extreme COUNT few
BZMPOP timeout 2 key key extreme COUNT few; ZSCAN key 0 COUNT count MATCH pattern; ZRANDMEMBER key count [WITHSCORES]
ZRANDMEMBER key [-2]; ZUNION numkeys key key [WITHSCORES]; ZUNION 2 key key WEIGHTS weight weight AGGREGATE aggregate WITHSCORES
ZINTER numkeys key key [WITHSCORES]; ZINTER 2 key key WEIGHTS weight [weight] AGGREGATE aggregate WITHSCORES
ZDIFF numkeys key key [WITHSCORES]; ZINTERCARD numkeys key key; ZINTERCARD 2 key key LIMIT few
"""
# Ranges of names are defined only if all scores are equal.
NAME_RANGES = """
ZADD key 0 member 0 member 0 member; ZLEXCOUNT key from to; ZRANGEBYLEX key from to; ZRANGEBYLEX key from to LIMIT index few
ZREVRANGEBYLEX key to from; ZRANGE key to from BYLEX REV LIMIT index index; ZRANGE key from to BYLEX [WITHSCORES]
ZREMRANGEBYLEX key from to
"""
# For keys of 25,000 elements. Each command visits more than 10,000 of them, or removes more than 1,000.
PAGED = """
LRANGE l 0 -1; LRANGE l 11000 -11000; LINDEX l 12000; LINDEX l -12000; LPOS l rare20000; LPOS l 3 RANK -1600 COUNT 0
LPOS l rare20000 MAXLEN 15000; LSET l 12345 set; LINSERT l AFTER rare15000 new; LINSERT l BEFORE none new; LREM l 1500 1
LREM l -1500 2; LREM l 0 3; LPOP l 1500; RPOP l 1500; LMPOP 2 none l LEFT COUNT 1100; BLMPOP 1 1 l RIGHT COUNT 1100
LTRIM l 1200 -1300; LLEN l; LRANGE l 0 -1; RPOP l 30000; EXISTS l
ZRANGE z 0 -1 WITHSCORES; ZREVRANGE z 11000 -11000; ZRANGEBYSCORE z (10 8000 LIMIT 10500 10500; ZCOUNT z 100 (8900
ZREVRANGEBYSCORE z 8000 -inf WITHSCORES; ZRANK z 12158; ZREVRANK z 12158; ZLEXCOUNT names [00100 (24000
ZRANGEBYLEX names (00100 + LIMIT 10500 -1; ZREVRANGEBYLEX names [24000 -; ZUNION 2 z names WITHSCORES
ZINTER 2 z names WEIGHTS 2 3 WITHSCORES; ZDIFF 2 z names; ZINTERCARD 2 z names; ZREMRANGEBYRANK z 11000 13000
ZREMRANGEBYSCORE z 1000 (2000; ZPOPMIN z 1500; ZPOPMAX z 1500; ZMPOP 1 z MAX COUNT 1100; BZMPOP 1 1 z MIN COUNT 1100; ZCARD z
ZRANGE z 0 -1 WITHSCORES; ZREMRANGEBYLEX names [01000 (13000; ZRANGE names 0 -1; DEL z; ZREMRANGEBYRANK names 0 -1; EXISTS z names
"""
ANY_TYPE = "DEL key; TYPE key; EXPIRE key seconds; TTL key; RENAME key b"


def parse(text):
    return [part.split() for line in text.splitlines() for part in line.split(";") if part]


# Templates and their keys. If all types shared the same keys, most replies would be WRONGTYPE.
GROUPS = [(parse(GENERAL), KEYS), (parse(LISTS + ANY_TYPE), ["l", "l", "l", "m", "m", "a"]),
          (parse(SORTED_SETS + ANY_TYPE), ["y", "y", "z", "z", "z", "c"]), (parse(NAME_RANGES), ["names"])]
UNORDERED = {"KEYS", "SMEMBERS", "SRANDMEMBER", "SPOP", "SINTER", "SUNION", "SDIFF", "HRANDFIELD", "ZRANDMEMBER"}
# Redis 7.0 rejects blocking commands in scripts.
SCRIPTED = {"GET", "SET", "GETDEL", "APPEND", "INCR", "TYPE", "EXPIREAT", "SADD", "SREM", "SCARD", "SMISMEMBER", "HSET",
            "HMGET", "HDEL", "HINCRBY", "HLEN", "HKEYS",
            *(words[0] for words in parse(LISTS + SORTED_SETS + NAME_RANGES) if words[1] == "key" and words[0][0] != "B")
            } - {"ZSCAN", "ZRANDMEMBER"}
# These either change a key visibly or not at all. Unlike VorDB, Redis also aborts after a write of the same value.
AFTER_WATCH = parse("TYPE key; DEL key; DEL key; RPUSHX key member; LPOP key; LREM key 0 member; ZPOPMIN key; ZREM key member; UNWATCH")
RELATIVE_TIMES = {"TTL": 1, "EXPIRETIME": 1, "PTTL": 1000, "PEXPIRETIME": 1000}


def random_command(rng, templates, keys):
    command = []
    for word in (word.strip("[]") for word in rng.choice(templates) if word[0] != "[" or rng.random() < 0.5):
        command.append(command[1] if word == "same" else rng.choice(keys if word == "key" else VALUES.get(word, [word])))
    # Without its count, SPOP would remove different members on the two servers.
    if rng.random() < 0.04 and command[0] not in ("SPOP", "SCAN", "SSCAN", "HSCAN", "ZSCAN", "COMMAND", "FUNCTION"):
        command = command[:-1] if len(command) > 1 and rng.random() < 0.5 else command + ["extra"]
    return command


def in_script(rng, command):
    """Sometimes returns an EVAL that calls the command, if that has one key and a predictable reply."""
    if rng.random() > 0.15 or command[0] not in SCRIPTED or len(command) < 2:
        return command
    return ["EVAL", "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))", 1, command[1], command[0], *command[2:]]


def random_batch(rng):
    """Returns one command, a pipeline on one key, or a transaction."""
    (templates, keys), choice = rng.choices(GROUPS, [8, 3, 4, 1])[0], rng.random()
    if choice < 0.85:
        return [in_script(rng, random_command(rng, templates, keys))]
    keys, watch = [rng.choice(keys)] if choice < 0.97 else keys, []
    if 0.94 < choice < 0.97:
        watch = [["WATCH", *keys], random_command(rng, AFTER_WATCH, keys)]
        templates = [words for words in templates if words[0] in SCRIPTED]
    commands = [in_script(rng, random_command(rng, templates, keys)) for _ in range(rng.randint(0, 5))]
    commands = [command for command in commands if command[0] not in ("EXEC", "DISCARD")]
    return commands if choice < 0.89 else [*watch, ["MULTI"], *commands, [rng.choice(["EXEC"] * 9 + ["DISCARD"])]]


def normalize(command, reply):
    """Removes what may differ: the order of members, and the choice of random ones."""
    name, (kind, content) = command[0], reply
    if kind in "-+" or content is None:
        return reply
    if name in ("RANDOMKEY", "SRANDMEMBER", "HRANDFIELD", "ZRANDMEMBER") and command[2:3] != [100]:
        return kind, len(content) if isinstance(content, list) else "any"
    if name in ("SCAN", "SSCAN", "ZSCAN"):
        return kind, [content[0], normalize(["KEYS", "WITHSCORES"] if name == "ZSCAN" else ["KEYS"], content[1])]
    if name not in UNORDERED:
        return reply
    is_flat_map = command[-1] in ("WITHVALUES", "WITHSCORES") and content and content[0][0] == "$"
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
    if len(batch) > 1 and batch[-1] == ["EXEC"] and isinstance(replies[-1][1], list):
        pairs[-1:] = zip(batch[batch.index(["MULTI"]) + 1:-1], replies[-1][1], strict=True)
    return pairs


class CompatibilityTest(RedisTest):
    def setUp(self):
        super().setUp()
        # With a longer value, Redis would lose the order of a hash's fields. It checks timeouts `hz` times per second.
        self.redis_port = self.start_redis("--hash-max-listpack-value", 100_000, "--hz", 500)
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

    def test_commands_that_run_in_pages(self):
        nodes = self.start_cluster(3, "--durability", "buffered")
        numbers = range(25_000)
        fill = [["RPUSH", "l", *(n % 7 if n % 5000 else f"rare{n}" for n in numbers)],
                ["ZADD", "z", *(word for n in numbers for word in (n * 7919 % 9001, n))],
                ["ZADD", "names", *(word for n in numbers for word in (0, f"{n:05}"))]]
        # Jobs in a queue's retry set. The last two differ only beyond the part that is stored in the subkey.
        jobs = ["a" * 8192, "a" * 8208, "b" * 3_000_000 + "x", "b" * 3_000_000 + "y"]
        pop = "local job = redis.call('ZRANGE', KEYS[1], 0, 0)[1] redis.call('ZREM', KEYS[1], job) return job"
        long_members = [*(["ZADD", "jobs", score, job] for score, job in enumerate(jobs)), ["ZRANK", "jobs", jobs[3]],
                        ["ZINCRBY", "jobs", 5, jobs[2]], ["ZRANGE", "jobs", 0, -1, "WITHSCORES"], ["ZREM", "jobs", jobs[0]],
                        ["EVAL", pop, 1, "jobs"], ["ZPOPMAX", "jobs"], ["ZRANDMEMBER", "jobs"],
                        ["ZSCAN", "jobs", 0, "MATCH", "b*y"], ["ZLEXCOUNT", "jobs", *["[" + jobs[3]] * 2]]
        rng, theirs = random.Random(SEED), self.connect(self.redis_port)
        clients = [self.connect(node.redis_port) for node in nodes]
        for number, command in enumerate(fill + parse(PAGED) + long_members):
            ours, protocol = clients[number % 3], rng.choice([2, 3])
            found, expected = (client.pipeline([["HELLO", protocol], command])[1] for client in (ours, theirs))
            # assertEqual would take minutes to describe the difference.
            self.assertTrue(found == expected, f"{str(command)[:200]}:\nRedis: {str(expected)[:300]}\nVorDB: {str(found)[:300]}")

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
