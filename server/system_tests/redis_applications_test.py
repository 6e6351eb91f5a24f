"""Runs unmodified client libraries behind HAProxy, while the nodes restart or fail."""

import collections
import itertools
import re
import shutil
import ssl
import time
import unittest

import django.conf
import limits
import redis

from harness import BIN_DIR, SOURCE_DIR, free_port, run, wait_until
from redis_cluster_test import RETRY
from redis_harness import RedisTest, Workers

NPM_PACKAGES = ["ioredis@5", "rate-limiter-flexible@7", "redlock@5.0.0-beta.2", "socket.io@4", "socket.io-client@4",
                "@socket.io/redis-adapter@8"]
PHP_PROGRAM = """
session_id('shared');
session_start() or exit(1);
$_SESSION['views'] = ($_SESSION['views'] ?? 0) + 1;
$views = $_SESSION['views'];
session_write_close();
echo $views;
"""


class ApplicationTest(RedisTest):
    def start(self, size=3):
        """Returns the port of HAProxy, with the configuration that the guide describes."""
        self.nodes = self.start_cluster(size)
        return self.start_haproxy()

    def start_haproxy(self, ca_file=None):
        port = free_port()
        text = (SOURCE_DIR / "deploy/haproxy/haproxy.cfg").read_text().replace("127.0.0.1:6379", f"127.0.0.1:{port}")
        text = re.sub(r"  server .*\n", "", text) + "".join(
            f"  server {node.name} 127.0.0.1:{node.redis_port} port {node.http_port}\n" for node in self.nodes)
        (self.directory / "haproxy.cfg").write_text(text)
        self.spawn("haproxy", "/usr/sbin/haproxy", "-db", "-f", self.directory / "haproxy.cfg",
                   env={"VORDB_CA_FILE": ca_file} if ca_file else {})
        tls = ssl.create_default_context(cafile=ca_file) if ca_file else None
        wait_until("HAProxy is ready", lambda: self.connect(port, tls=tls).call("PING") == b"PONG")
        return port

    def run_during_restarts(self, workers, work):
        with Workers(workers, work):
            self.assertEqual(self.restart_one_by_one(self.nodes), 0)

    def test_two_nodes_serve_when_either_is_lost(self):
        for lost in 0, 1:
            client = redis.Redis(port=self.start(2), **RETRY)
            self.addCleanup(client.connection_pool.disconnect)
            client.ping()
            self.nodes[lost].kill()
            time.sleep(0.1)
            self.assertEqual([client.incr(key) for key in range(100)], [1] * 100)
            self.nodes[1 - lost].kill()
            for node in self.nodes:
                shutil.rmtree(node.data_dir)

    def test_nodes_with_tls_pass_the_health_check(self):
        run(BIN_DIR / "vordb-cli", "cert", "create", self.directory / "tls", "localhost")
        ca_file = self.directory / "tls/ca.crt"
        self.nodes = [self.make_node("node", "--tls-cert-file", "tls/node.crt", "--tls-key-file", "tls/node.key")]
        self.nodes[0].start()
        tls = ssl.create_default_context(cafile=ca_file)
        wait_until("the node is ready", lambda: self.connect(self.nodes[0].redis_port, tls=tls).call("PING") == b"PONG")
        port = self.start_haproxy(ca_file)
        time.sleep(1)  # HAProxy uses a server until its first check has failed
        self.assertEqual(self.connect(port, tls=tls).call("INCR", "n"), 1)

    def test_django_counts_each_increment_once(self):
        django.conf.settings.configure(CACHES={"default": {
            "BACKEND": "django_redis.cache.RedisCache",
            "LOCATION": f"redis://127.0.0.1:{self.start()}/1",
            "OPTIONS": {"CONNECTION_POOL_KWARGS": RETRY}}})
        from django.core.cache import cache
        cache.set("n", 0, None)
        numbers = []
        self.run_during_restarts(6, lambda: numbers.append(cache.incr("n")))
        self.assertEqual(sorted(numbers), list(range(1, len(numbers) + 1)))

    def test_limits_admits_exactly_the_limit(self):
        storage = limits.storage.RedisStorage(f"redis://127.0.0.1:{self.start()}", **RETRY)
        limiter, rule = limits.strategies.FixedWindowRateLimiter(storage), limits.parse("10/hour")
        calls, admitted = itertools.count(), []

        def hit():
            user = str(next(calls) // 20)
            admitted.extend([user] * limiter.hit(rule, user))

        self.run_during_restarts(6, hit)
        counts = collections.Counter(admitted)
        self.assertEqual({counts[str(user)] for user in range(next(calls) // 20)}, {10})

    def test_php_sessions_with_locking(self):
        options = {"session.save_handler": "redis", "session.save_path": f'"tcp://127.0.0.1:{self.start()}"',
                   "redis.session.locking_enabled": 1, "redis.session.lock_retries": -1,
                   "redis.session.lock_wait_time": 2000, "redis.session.lock_expire": 5}
        command = ["php", *(f"-d{name}={value}" for name, value in options.items()), "-r", PHP_PROGRAM]
        outputs = []
        self.run_during_restarts(4, lambda: outputs.append(run(*command, status=None)))
        # A request fails with a warning if its own node stops in the middle of it.
        views = [int(each) for each in outputs if each.isdigit()]
        self.assertEqual(len(views), len(set(views)))
        self.assertLessEqual(len(outputs) - len(views), 3 * 4, [each for each in outputs if not each.isdigit()])

    def test_node_libraries(self):
        run("npm", "install", "--ignore-scripts", "--prefix", self.directory, *NPM_PACKAGES)
        program = shutil.copy(SOURCE_DIR / "server/system_tests/redis_applications.mjs", self.directory)
        process = self.spawn("node", "node", program, self.start())
        log = self.directory / "node.log"
        wait_until("the program has started", lambda: "started" in log.read_text() or process.poll() is not None)
        self.assertEqual(self.restart_one_by_one(self.nodes), 0)
        process.terminate()
        self.assertEqual(process.wait(60), 0, log.read_text())
        print(log.read_text())


if __name__ == "__main__":
    unittest.main()
