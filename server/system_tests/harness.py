"""Runs real nodes for the system tests.

These tests are written in Python because they drive third-party programs and libraries: a browser,
Prometheus, dpkg and schema validators. BIN_DIR names the directory of the VorDB programs, and
OUT_DIR one for screenshots and logs. SANITIZE lists the sanitizers of those programs.
"""

import base64
import contextlib
import http.client
import json
import os
import random
import re
import shutil
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

SOURCE_DIR = Path(__file__).resolve().parents[2]
BIN_DIR = Path(os.environ.get("BIN_DIR", SOURCE_DIR / "build/release/bin"))
OUT_DIR = Path(os.environ.get("OUT_DIR", SOURCE_DIR / "build/nightly"))
# Any sanitizer makes the largest scripts exceed their limit of CPU time.
IS_SANITIZED = bool(os.environ.get("SANITIZE"))
# ThreadSanitizer slows a node so much that the largest requests reach its fixed time limits.
IS_SLOW_BUILD = "thread" in os.environ.get("SANITIZE", "")
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("VORDB_")}
# The flags for a test of a cluster in which every node accepts writes.
EVENTUAL = ("--default-consistency", "eventual")

# The range and the locks are those of server/bench/free_port.h.
_ports = iter(random.sample(range(10_000, 24_000), 1000))


def reserve(port):
    """Keeps concurrent tests from choosing the port until this process exits."""
    with socket.socket(socket.AF_UNIX) as lock, contextlib.suppress(OSError):
        lock.bind(f"\0vordb-test-port-{port}")
        lock.detach()
        return True
    return False


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def free_port():
    for port in _ports:
        if reserve(port) and not is_listening(port):
            return port
    raise RuntimeError("no free port")


def run(*command, status=0, timeout=600, **options):
    """Returns the combined output. Fails unless the exit status is `status`; None accepts any."""
    options.setdefault("env", ENVIRONMENT)
    if "input" not in options:
        options["stdin"] = subprocess.DEVNULL
    result = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, timeout=timeout, **options)
    if status is not None and result.returncode != status:
        raise AssertionError(f"{result.args} exited with {result.returncode}:\n{result.stdout[-4000:]}")
    return result.stdout


def wait_until(description, condition, timeout=60):
    """Returns the first true result of `condition`. Connection errors count as false."""
    deadline = time.monotonic() + timeout
    while True:
        try:
            if result := condition():
                return result
        except (OSError, http.client.HTTPException):
            pass
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out waiting until {description}")
        time.sleep(0.1)


class Response:
    def __init__(self, raw):
        self.status, self.headers, self.text = raw.status, raw.headers, raw.read().decode()

    def json(self):
        return json.loads(self.text)


def request(port, method, target, body=None, headers=None, login=None):
    """Sends a request to a loopback port. `body` is encoded as JSON, and `login` is "user:secret"."""
    headers = dict(headers or {})
    if login:
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    try:
        connection.request(method, target, None if body is None else json.dumps(body), headers)
        return Response(connection.getresponse())
    finally:
        connection.close()


def end_process(process):
    # `make coverage` sets this variable. A node writes its profile only when it exits normally.
    if "LLVM_PROFILE_FILE" in os.environ:
        process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(3)
    process.kill()
    process.wait()


class SystemTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.directory = Path(tempfile.mkdtemp(prefix="vordb-system-test-"))
        self.addCleanup(shutil.rmtree, self.directory)
        self.addCleanup(self.check_sanitizer_reports)

    def check_sanitizer_reports(self):
        """A test does not necessarily notice that one of its nodes has ended."""
        for log in self.directory.glob("*.log"):
            if report := re.search(r"(WARNING|ERROR): \w+Sanitizer|: runtime error: ", text := log.read_text(errors="replace")):
                self.fail(f"{log.name}: {text[report.start():][:12000]}")

    def spawn(self, name, *command, **options):
        """Starts a process that logs to NAME.log and is killed at the end of the test."""
        options.setdefault("env", ENVIRONMENT)
        with open(self.directory / f"{name}.log", "ab") as log:
            process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL,
                                       stdout=log, stderr=log, **options)
        self.addCleanup(end_process, process)
        return process

    def make_node(self, name, *flags):
        return Node(self, name, *flags)

    def start_cluster(self, size, *flags, prefix="node"):
        nodes = [self.make_node(f"{prefix}{number + 1}", *flags) for number in range(size)]
        self.start_nodes(nodes)
        return nodes

    def start_nodes(self, nodes):
        for node in nodes:
            if len(nodes) > 1:
                node.flags += ["--seed-nodes", ",".join(each.cluster_address for each in nodes)]
            node.start()
        for node in nodes:
            node.wait_until_ready()


class Node:
    def __init__(self, test, name, *flags):
        self.test, self.name = test, name
        self.http_port, self.tcp_port, cluster_port = free_port(), free_port(), free_port()
        self.cluster_address = f"127.0.0.1:{cluster_port}"
        self.data_dir = test.directory / name
        self.environment = dict(ENVIRONMENT)
        self.flags = ["--node-id", name, "--data-dir", self.data_dir, "--http-port", self.http_port,
                      "--tcp-port", self.tcp_port, "--cluster-port", cluster_port,
                      "--ring-size", 64, "--column-families", 2, *flags]
        if "--shards" not in flags:
            self.flags += ["--shards", 2]
        self.program, self.process = BIN_DIR / "vordb", None

    def start(self):
        self.process = self.test.spawn(self.name, self.program, *self.flags,
                                       env=self.environment, cwd=self.test.directory)

    def wait_until_ready(self):
        try:
            wait_until(f"{self.name} is ready", lambda: self.request("GET", "/readyz").status == 200)
        except AssertionError as error:
            self.test.fail(f"{error}:\n{(self.test.directory / f'{self.name}.log').read_text()[-4000:]}")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def request(self, *arguments, **options):
        return request(self.http_port, *arguments, **options)

    def metric(self, name, label=""):
        """Returns the sum of the metric's series that have `label`, such as 'protocol="redis"'."""
        lines = [line for line in self.request("GET", "/metrics").text.splitlines()
                 if line.startswith((name + " ", name + "{"))]
        self.test.assertTrue(lines, f"there is no metric {name}")
        return sum(float(line.split()[-1]) for line in lines if label in line)

    def cli_command(self, *arguments):
        return [BIN_DIR / "vordb-cli", "--http-port", self.http_port, "--tcp-port", self.tcp_port, *arguments]

    def cli(self, *arguments, **options):
        return run(*self.cli_command(*arguments), **options)

    def start_load(self, rate):
        """Sends `rate` reads and writes per second until the end of the test."""
        return self.test.spawn(f"{self.name}-load", BIN_DIR / "vordb-bench", "--tcp-port", self.tcp_port,
                               "--http-port", self.http_port, "--keys", 200, "--reads", 50,
                               "--clients", 4, "--rate", rate, "--seconds", 900)
