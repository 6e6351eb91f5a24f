"""Runs software that must be downloaded: the test suite of Redis, and the Node.js clients.

VORDB_REDIS_UNITS selects units of the suite, such as "type/list type/zset".
"""

import hashlib
import os
import re
import unittest

from harness import OUT_DIR, run
from redis_harness import RedisTest

SOURCE_URL = "http://deb.debian.org/debian/pool/main/r/redis/redis_7.0.15.orig.tar.gz"
SOURCE_SHA256 = "4b1dc4ee6d622a09fff9c6777191209750fb5e5a725ef78ea012d6eef4c22982"
UNITS = ["type/string", "type/incr", "type/hash", "type/set", "expire", "keyspace", "scan", "quit",
         "scripting", "pubsub"]
# In these units, every test must pass unless SKIPPED names it.
COMPLETE_UNITS = ["type/list", "type/list-2", "type/list-3", "type/zset"]
# Regular expressions for the names of tests, by the reason for skipping them.
SKIPPED = {
    "moves an element between two keys": [
        "^BRPOPLPUSH ", "^BLMOVE ", "^Linked LMOVEs", "^Circular BRPOPLPUSH",
        "from BRPOPLPUSH", "chaining BRPOPLPUSH", "^(RPOPLPUSH|LMOVE) (?!.*the same list)"],
    "stores a result in another key": [
        "Z(UNION|INTER|DIFF|RANGE)STORE(?! basic)", "^Z(INTER|DIFF)STORE basic",
        "^ZDIFF (subtracting|algorithm|fuzzing)", "^ZREMRANGEBYLEX fuzzy",
        "^zunionInterDiffGenericCommand"],
    "expects the oldest of several woken clients to pop first": ["^B[LZ]MPOP with multiple blocked clients"],
    "uses a command that VorDB does not have": ["SORT", "SWAPDB", "^client unblock", "^List ziplist of various encodings"],
}
# These also store a result and fail, but they must run because later tests use their keys.
SETUP_TESTS = "ZUNIONSTORE basics|ZRANGESTORE basic"
EXCLUDED_TAGS = ["needs:repl", "needs:debug", "needs:save", "needs:reset", "needs:config-maxmemory",
                 "needs:config-resetstat", "needs:pfdebug"]
MINIMUM_PASSED = 380
IGNORE_ENCODING_PARAMETERS = """
rename ::redis::__dispatch__ ::redis::dispatch_to_server
proc ::redis::__dispatch__ {id method args} {
    if {[regexp -nocase {^config [gs]et \\S*(-max-|-compress-depth)} "$method $args"]} {
        return [expr {[llength $args] == 2 ? [list [lindex $args 1] 128] : "OK"}]
    }
    ::redis::dispatch_to_server $id $method {*}$args
}
"""


class ExternalTest(RedisTest):
    def test_redis_suite(self):
        archive = self.directory / "redis.tar.gz"
        run("curl", "-fsSL", "-o", archive, SOURCE_URL)
        self.assertEqual(hashlib.sha256(archive.read_bytes()).hexdigest(), SOURCE_SHA256)
        run("tar", "-xf", archive, "-C", self.directory)
        # The unit runs its tests first as functions, which VorDB does not have, and then as scripts.
        scripting = self.directory / "redis-7.0.15/tests/unit/scripting.tcl"
        scripting.write_text(scripting.read_text().replace("foreach is_eval {0 1}", "foreach is_eval {1}"))
        # The suite tunes Redis' encodings with CONFIG SET, which VorDB rejects.
        with open(self.directory / "redis-7.0.15/tests/support/redis.tcl", "a") as client:
            client.write(IGNORE_ENCODING_PARAMETERS)
        (node,) = self.start_cluster(1, "--durability", "buffered")
        OUT_DIR.mkdir(parents=True, exist_ok=True)
        skipped = self.directory / "skipped.txt"
        skipped.write_text("".join(f"/{pattern}\n" for patterns in SKIPPED.values() for pattern in patterns))
        units, passed = os.environ.get("VORDB_REDIS_UNITS", "").split() or UNITS + COMPLETE_UNITS, 0
        for unit in units:
            tags = EXCLUDED_TAGS + ([] if unit in COMPLETE_UNITS else ["slow"])
            output = run("./runtest", "--host", "127.0.0.1", "--port", node.redis_port, "--singledb", "--durable",
                         "--ignore-encoding", "--ignore-digest", "--single", f"unit/{unit}", "--skipfile", skipped,
                         "--tags", " ".join(f"-{tag}" for tag in tags),
                         status=None, timeout=1800, cwd=self.directory / "redis-7.0.15")
            output = re.sub(r"\x1b\[[\d;]*m", "", output)
            (OUT_DIR / f"{unit.replace('/', '-')}.txt").write_text(output)
            print(f"{unit}: {output.count('[ok]: ')} passed, {output.count('*** [err]: ')} failed")
            if unit in COMPLETE_UNITS:
                with self.subTest(unit):
                    self.assertEqual(re.findall(rf"^\[(?:err|exception|TIMEOUT)\](?!: (?:{SETUP_TESTS})).*", output, re.M), [])
                    self.assertIn("[ok]: ", output)
            else:
                passed += output.count("[ok]: ")
        if set(UNITS) <= set(units):
            self.assertGreaterEqual(passed, MINIMUM_PASSED)

    def test_node_clients(self):
        program = self.install_node_program("redis_clients.mjs")
        for size in 1, 3:
            nodes = self.start_cluster(size, prefix=f"of{size}-")
            run("node", program, nodes[0].redis_port, nodes[-1].redis_port, timeout=60)


if __name__ == "__main__":
    unittest.main()
