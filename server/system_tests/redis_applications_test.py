"""Runs unmodified client libraries behind HAProxy, while the nodes restart or fail.

VORDB_JOBS is the number of jobs that each job queue runs through a rolling restart.
"""

import collections
import contextlib
import itertools
import os
import re
import shutil
import signal
import ssl
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import django.conf
import limits
import redis

from harness import BIN_DIR, EVENTUAL, ENVIRONMENT, SOURCE_DIR, free_port, run, wait_until
from redis_cluster_test import RETRY
from redis_harness import RedisTest, Workers

JOBS = int(os.environ.get("VORDB_JOBS", 5000))
PHP_PROGRAM = """
session_id('shared');
session_start() or exit(1);
$_SESSION['views'] = ($_SESSION['views'] ?? 0) + 1;
$views = $_SESSION['views'];
session_write_close();
echo $views;
"""
# The counter is in a file, so only the lock protects it.
SYMFONY_PROGRAM = """
require 'Symfony/Component/Lock/autoload.php';
use Symfony\\Component\\Lock\\{LockFactory, Store\\RedisStore};
$redis = new Redis();
$redis->connect('127.0.0.1', $argv[1]);
$lock = (new LockFactory(new RedisStore($redis)))->createLock('counter');
for ($i = 0; $i < 50; $i++) {
  $i % 5 ? $lock->acquire(true) : $lock->acquireRead(true);
  $count = file_get_contents('counter');
  $lock->refresh();
  $i % 5 ? file_put_contents('counter', $count + 1) : ($count === file_get_contents('counter') or exit(1));
  $lock->release();
}
"""
# In both applications, a job appends its name to the file `runs`. The job `flaky` fails in its first
# run, and `slow` does not end until the file `resume` exists. In Celery, a `chord` follows four others.
SIDEKIQ_APPLICATION = """
require 'sidekiq'
Redis.silence_deprecations = true
Sidekiq.options[:poll_interval_average] = 1
Sidekiq.redis = {url: ENV['REDIS_URL'], reconnect_attempts: 20, reconnect_delay: 0.05, network_timeout: 120}
class Job
  include Sidekiq::Worker
  sidekiq_retry_in { 1 }
  def perform(name)
    File.write('runs', "#{name}\\n", mode: 'a')
    raise 'first run' if name == 'flaky' && File.read('runs').split.count(name) == 1
    sleep 0.1 while name == 'slow' && !File.exist?('resume')
  end
end
def enqueue = STDIN.read.split.each do |name|
  name.start_with?('later') ? Job.perform_in(2, name) : Job.perform_async(name)
rescue Redis::ConnectionError # redis-rb does not reconnect between the replies of a pipeline
  warn "retrying #{name}: #{$!}"
  retry
rescue => error
  abort error.inspect
end
"""
CELERY_APPLICATION = """
import os, sys, time, celery
app = celery.Celery(broker=os.environ['REDIS_URL'], backend=os.environ['REDIS_URL'])
app.conf.update(task_acks_late=True, task_ignore_result=True)
@app.task(name='part', ignore_result=False)
def part():
    return 1
@app.task(name='job', autoretry_for=[ValueError], default_retry_delay=1)
def job(name):
    with open('runs', 'a') as runs:
        runs.write(name + '\\n')
    if name == 'flaky' and not job.request.retries:
        raise ValueError('first run')
    while name == 'slow' and not os.path.exists('resume'):
        time.sleep(0.1)
if __name__ == '__main__':
    for name in sys.stdin.read().split():
        if name.startswith('chord'):
            celery.chord([part.s()] * 4)(job.si(name))
        else:
            job.apply_async([name], countdown=2 if name.startswith('later') else None)
"""


class ProxyTest(RedisTest):
    def start(self):
        """Returns the port of an HAProxy that spreads connections over three nodes, as if each had its own host."""
        self.nodes = self.start_cluster(3)
        return self.start_haproxy(is_sticky=False)

    def start_haproxy(self, ca_file=None, is_sticky=True, first=0):
        """Returns the port of HAProxy with the shipped configuration, except that it begins with the node `first`."""
        port = free_port()
        text = (SOURCE_DIR / "deploy/haproxy/haproxy.cfg").read_text().replace("127.0.0.1:6379", f"127.0.0.1:{port}")
        text = re.sub(r"  server .*\n" if is_sticky else r"  (server|stick).*\n", "", text)
        text = text.replace("balance random", "balance leastconn") + "".join(
            f"  server {node.name} 127.0.0.1:{node.redis_port} port {node.http_port}\n"
            for node in self.nodes[first:] + self.nodes[:first])
        (path := self.directory / f"haproxy{port}.cfg").write_text(text)
        self.spawn("haproxy", "/usr/sbin/haproxy", "-db", "-f", path,
                   env={"VORDB_CA_FILE": ca_file} if ca_file else {})
        tls = ssl.create_default_context(cafile=ca_file) if ca_file else None
        wait_until("HAProxy is ready", lambda: self.connect(port, tls=tls).call("PING") == b"PONG")
        return port


class ApplicationTest(ProxyTest):
    def run_during_restarts(self, workers, work):
        with Workers(workers, work):
            self.assertEqual(self.restart_one_by_one(self.nodes), 0)

    def test_two_nodes_serve_when_either_is_lost(self):
        for lost in 0, 1:
            self.nodes = self.start_cluster(2, *EVENTUAL)
            client = redis.Redis(port=self.start_haproxy(), **RETRY)
            self.addCleanup(client.connection_pool.disconnect)
            client.set("opens-the-database", 1)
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
        limiters = limits.strategies.FixedWindowRateLimiter(storage), limits.strategies.MovingWindowRateLimiter(storage)
        rule = limits.parse("10/hour")
        calls, admitted = itertools.count(), []

        def hit():
            user = next(calls) // 20
            admitted.extend([user] * limiters[user % 2].hit(rule, str(user)))

        self.run_during_restarts(6, hit)
        counts = collections.Counter(admitted)
        self.assertEqual({counts[user] for user in range(next(calls) // 20)}, {10})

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

    def test_symfony_lock(self):
        (counter := self.directory / "counter").write_text("0")
        processes = [self.spawn("php", "php", "-r", SYMFONY_PROGRAM, node.redis_port, cwd=self.directory)
                     for node in self.start_cluster(3) * 2]
        self.assertEqual([each.wait(600) for each in processes], [0] * 6, (self.directory / "php.log").read_text())
        self.assertEqual(counter.read_text(), str(6 * 40))

    def test_node_libraries(self):
        program = self.install_node_program("redis_applications.mjs")
        process = self.spawn("node", "node", program, self.start())
        log = self.directory / "node.log"
        wait_until("the program has started", lambda: "started" in log.read_text() or process.poll() is not None)
        self.assertEqual(self.restart_one_by_one(self.nodes), 0)
        process.terminate()
        self.assertEqual(process.wait(60), 0, log.read_text())
        print(log.read_text())


class JobQueueTests:
    """A subclass defines the `application` file, the `worker` and `producer` commands, and the `stop_signal`."""

    def setUp(self):
        super().setUp()
        (self.directory / self.application[0]).write_text(self.application[1])
        (self.directory / "runs").touch()
        self.nodes = self.start_cluster(3)

    def options(self, port):
        return dict(env={**ENVIRONMENT, "REDIS_URL": f"redis://127.0.0.1:{port}/0"}, cwd=self.directory)

    def start_worker(self, port):
        worker = self.spawn("worker", *self.worker, start_new_session=True, **self.options(port))
        self.addCleanup(run, "kill", "-KILL", "--", -worker.pid, status=None)  # includes its child processes
        return worker

    def enqueue(self, port, names):
        run(*self.producer, input=" ".join(names), timeout=3000, **self.options(port))

    def runs(self):
        return collections.Counter((self.directory / "runs").read_text().split())

    def expect_runs(self, names, timeout=120):
        expected = collections.Counter(names)
        with contextlib.suppress(AssertionError):
            wait_until("all jobs have run", lambda: time.sleep(0.5) or self.runs() >= expected, timeout)
        time.sleep(3)  # for duplicates
        runs = self.runs()
        self.assertEqual({"lost": list(expected - runs)[:20], "repeated": list(runs - expected)[:20]},
                         {"lost": [], "repeated": []}, (self.directory / "worker.log").read_text()[-3000:])

    def test_scheduled_retried_and_interrupted_jobs(self):
        ports = [node.redis_port for node in self.nodes]
        first = self.start_worker(ports[0])
        self.enqueue(ports[1], ["slow"])
        self.expect_runs(["slow"])
        first.send_signal(self.stop_signal)
        first.wait(60)
        (self.directory / "resume").touch()
        names = ["flaky", *(f"{kind}{number}" for kind in ("now", "later", "chord") for number in range(100))]
        for index, port in enumerate(ports):
            self.start_worker(port)
            self.enqueue(port, names[index::3])
        self.expect_runs([*names, "slow", "slow", "flaky"])
        for node in self.nodes:
            self.assertNotIn("\nvordb_redis_unsupported_total{", node.request("GET", "/metrics").text)

    def test_each_job_runs_once_during_rolling_restarts(self):
        ports = [self.start_haproxy(first=index) for index in range(3)]
        for port in ports:
            self.start_worker(port)
        names = [f"now{number}" if number % 50 else f"later{number}" for number in range(JOBS)]
        with ThreadPoolExecutor() as pool:
            producers = [pool.submit(self.enqueue, ports[index], names[index::3]) for index in range(3)]
            wait_until("the first job has run", self.runs)
            self.assertEqual(self.restart_one_by_one(self.nodes), 0)
            for producer in producers:
                producer.result()
        self.expect_runs(names, timeout=120 + JOBS / 100)


class SidekiqTest(JobQueueTests, ProxyTest):
    application = "jobs.rb", SIDEKIQ_APPLICATION
    # With a timeout below the 2 seconds of BRPOP, a stopping worker pops the job that it has put back, also on Redis.
    worker = ["sidekiq", "--require", "./jobs.rb", "--concurrency", 4, "--timeout", 5]
    producer = ["ruby", "-r", "./jobs.rb", "-e", "enqueue"]
    stop_signal = signal.SIGTERM


class CeleryTest(JobQueueTests, ProxyTest):
    application = "jobs.py", CELERY_APPLICATION
    worker = [sys.executable, "-m", "celery", "--app", "jobs", "worker", "--concurrency", 2]
    producer = [sys.executable, "jobs.py"]
    stop_signal = signal.SIGQUIT  # after SIGTERM, the worker would wait for its jobs


if __name__ == "__main__":
    unittest.main()
