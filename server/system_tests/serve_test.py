"""Tests `vordb-sim serve` with an unmodified redis-py, and `vordb-sim run --rewrite`."""

import json
import re
import signal
import socket
import subprocess
import sys
import unittest

import redis

from harness import BIN_DIR, ENVIRONMENT, SystemTest, end_process, run, wait_until

SIMULATOR = BIN_DIR / "vordb-sim"
# Takes a lock in the first site, destroys that site, and takes the lock again in the second.
APPLICATION = """
import os, sys, time, redis
first, second = [redis.from_url(url, client_name="worker") for url in os.environ["VORDB_SIM_REDIS_URLS"].split(",")[:2]]
def step(line, condition):
    with open(os.environ["VORDB_SIM_STEPS"], "w") as pipe:
        pipe.write(line + "\\n")
    while not condition():
        time.sleep(0.05)
def is_refused():
    try:
        return not first.ping()
    except redis.ConnectionError as error:
        return "refused" in str(error)
with first.lock("warm-up"):
    first.set("session", 1, exat=int(time.time()) + 1000)
assert 900 < first.ttl("session") < 1100
step("cut us\\nmarker@us: SET is-cut 1", lambda: first.get("is-cut"))
assert first.lock("job").acquire(blocking=False)
step("destroy us", is_refused)
assert second.lock("job").acquire(blocking=False)
sys.exit(7)
"""


class ServeTest(SystemTest):
    def write_scenario(self, **settings):
        path = self.directory / "scenario.json"
        path.write_text(json.dumps({"name": "test", "nodes": {"count": 3}, **settings}, indent=1))
        return path

    def test_an_application_loses_a_site_and_is_replayed(self):
        scenario = self.write_scenario(sites={"names": ["us", "eu", "ap"]})
        recording = self.directory / "run.rec"
        output = run(SIMULATOR, "serve", scenario, "--record", recording, "--", sys.executable, "-c", APPLICATION,
                     status=7, timeout=120)
        self.assertEqual(recording.stat().st_mode & 0o777, 0o600)
        replay = json.loads(run(SIMULATOR, "replay", recording, "--json"))
        self.assertTrue(replay["replay_is_same"])
        self.assertIn(f"hash {replay['hash']}", output)
        [anomaly] = replay["redis"]["anomalies"]
        self.assertEqual((anomaly["key"], anomaly["kind"]), ("job", "two holders of a lock"))
        self.assertRegex(anomaly["cause"], "^cut us")
        self.assertEqual(replay["redis"]["clients"]["worker@n1"]["errors"], {})
        self.assertRegex(run(SIMULATOR, "debug", recording, input=f"goto {anomaly['event']}\nwhy\n"), "SET job .* sent")
        page = self.directory / "run.html"
        run(SIMULATOR, "report", recording, "-o", page)
        self.assertIn(f'"focus":{anomaly["event"]}', page.read_text())

    def start_server(self, *options):
        process = subprocess.Popen([SIMULATOR, "serve", self.write_scenario(), *options], env=ENVIRONMENT, text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=1)
        self.addCleanup(end_process, process)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.stdin.close)
        return process, [int(port) for port in re.findall(r":(\d+)", self.read_until(process, "n0 "))]

    def read_until(self, process, text):
        return next(line for line in process.stdout if text in line)

    def test_typed_steps_run_until_an_interrupt(self):
        process, (redis_port, http_port, _) = self.start_server()
        client = redis.Redis(port=redis_port, socket_timeout=60)
        self.addCleanup(client.close)
        subscriber = client.pubsub(ignore_subscribe_messages=True)
        self.addCleanup(subscriber.close)
        subscriber.subscribe("news")
        self.assertTrue(client.set("large", b"x" * 3_000_000))
        self.assertEqual(len(client.get("large")), 3_000_000)
        process.stdin.write("cutt n0\nalice@n1: PUBLISH news hello\n")
        self.read_until(process, "did you mean cut?")
        wait_until("the message", lambda: (subscriber.get_message(timeout=1) or {}).get("data") == b"hello")
        with socket.create_connection(("127.0.0.1", http_port)) as http:
            http.sendall(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n")
            self.assertIn(b" 200 ", http.recv(100))
        process.send_signal(signal.SIGINT)
        self.assertRegex(process.stdout.read(), "(?s)0 results that a single Redis could not have given.*FAILED step: cutt")
        self.assertEqual(process.wait(), 1)

    def test_missed_expectations_and_unreached_steps_are_reported(self):
        scenario = self.write_scenario(timeline=["30m crash n1"])
        self.assertIn("1 step had finished, starting with: crash n1", run(SIMULATOR, "serve", scenario, "--", "true"))
        process, _ = self.start_server()
        process.stdin.write("a@n0: GET x => 1\n")
        self.read_until(process, "expected 1")
        process.stdin.write("quit\n")
        self.assertIn("FAILED step: a@n0: GET x returned nil", process.stdout.read())
        self.assertEqual(process.wait(), 1)

    def test_the_recording_of_a_killed_run_is_replayed(self):
        recording = self.directory / "run.rec"
        process, _ = self.start_server("--record", recording)
        process.stdin.write("alice@n1: SET k v\nwait 2s\n")
        self.read_until(process, "wait 2s")
        process.kill()
        self.assertEqual(json.loads(run(SIMULATOR, "replay", recording, "--json"))["redis"]["clients"]["alice"]["calls"], 1)

    def test_rewrite_fills_in_the_results(self):
        scenario = self.write_scenario(timeline=['a@n0: SET k "a b"', "a: GET k => nil", "a: GET k => * ", "crash n0", "a: PING"])
        run(SIMULATOR, "run", scenario, status=1)
        run(SIMULATOR, "run", scenario, "--rewrite")
        self.assertEqual(json.loads(scenario.read_text())["timeline"][:3],
                         ['a@n0: SET k "a b" => OK', "a: GET k => 'a b'", "a: GET k => * "])
        run(SIMULATOR, "run", scenario)


if __name__ == "__main__":
    unittest.main()
