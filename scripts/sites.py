#!/usr/bin/env python3
"""Runs a cluster of three sites on this machine, connected by an emulated wide-area network.

    scripts/sites.py run BIN_DIRECTORY    start the sites; Ctrl-C stops them
    scripts/sites.py cut SITE...          also disconnect these sites from all others
    scripts/sites.py heal                 reconnect all sites, and restart stopped nodes

The sites us, eu and ap have one node each, with HTTP on ports 4001 to 4003, and Redis on the first
free ports from 6379. Data and logs persist in ./data/sites.
"""

import asyncio
import contextlib
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.request
from pathlib import Path

# A node listens on 127.0.0.1 and advertises this address, at which the proxy has the same port.
PROXY_HOST = "127.0.0.2"
SITES = ["us", "eu", "ap"]
ROUND_TRIP_MS = {frozenset(("us", "eu")): 80, frozenset(("us", "ap")): 140, frozenset(("eu", "ap")): 200}
DATA = Path("data/sites")
CUT_FILE = DATA / "cut"
RESTART_FILE = DATA / "restart"


class Wan:
    """A TCP proxy that delays the traffic between sites. It needs no privileges.

    `round_trip_ms` is a function of two sites. While a site is in `isolated`, its traffic is held.
    """

    CHUNK_BYTES = 16 << 10
    CHUNKS_IN_FLIGHT = 256

    def __init__(self, round_trip_ms, mbit_per_s=100):
        self.round_trip_ms, self.mbit_per_s = round_trip_ms, mbit_per_s
        self.isolated = set()
        self.site_of_process = {}  # by PID
        self.bytes = 0
        self._busy_until = {}
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()

    def add_port(self, site, port, source=None):
        """With `source`, all connections count as coming from that site."""
        server = asyncio.start_server(lambda *streams: self._serve(source, site, port, *streams), PROXY_HOST, port)
        asyncio.run_coroutine_threadsafe(server, self._loop).result()

    def _source_site(self, source_port, port):
        """Returns the site of the process that has connected, or None."""
        rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines() if f":{source_port:04X} " in line]
        names = {f"socket:[{row[9]}]" for row in rows
                 if row[1].endswith(f":{source_port:04X}") and row[2].endswith(f":{port:04X}")}
        for pid, site in list(self.site_of_process.items()):
            with contextlib.suppress(OSError):
                for descriptor in Path(f"/proc/{pid}/fd").iterdir():
                    with contextlib.suppress(OSError):
                        if os.readlink(descriptor) in names:
                            return site
        return None

    async def _serve(self, source, target, port, reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            # The kernel's table of sockets can take seconds to read, which would stall all links.
            source = source or await asyncio.to_thread(self._source_site, writer.get_extra_info("peername")[1], port)
            if source is None:
                return
            node_reader, node_writer = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(self._forward(source, target, reader, node_writer),
                                 self._forward(target, source, node_reader, writer))

    async def _forward(self, source, target, reader, writer):
        chunks = asyncio.Queue(self.CHUNKS_IN_FLIGHT)
        receiver = asyncio.create_task(self._receive(source, target, reader, chunks))
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while chunk := await chunks.get():
                await asyncio.sleep(chunk[0] - time.monotonic())
                while source != target and self.isolated & {source, target}:
                    await asyncio.sleep(0.05)
                writer.write(chunk[1])
                await writer.drain()
        receiver.cancel()

    async def _receive(self, source, target, reader, chunks):
        with contextlib.suppress(OSError):
            while data := await reader.read(self.CHUNK_BYTES):
                sent = arrival = time.monotonic()
                if source != target:
                    self.bytes += len(data)
                    sent = max(sent, self._busy_until.get((source, target), 0)) + len(data) * 8e-6 / self.mbit_per_s
                    self._busy_until[source, target] = sent
                    arrival = sent + self.round_trip_ms(source, target) / 2000
                await chunks.put((arrival, data))
                await asyncio.sleep(sent - time.monotonic())
        await chunks.put(None)


def is_ready(port):
    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/readyz", timeout=1)
        return True
    except OSError:
        return False


def create_database(redis_port):
    """Writes a key that expires at once. A site could not create database 0 while it is isolated."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", redis_port), timeout=10) as connection:
        connection.sendall(b"SET vordb:sites:ready 1 PX 1\r\n")
        return connection.recv(5) == b"+OK\r\n"
    return False


def is_free(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) != 0


def start_node(programs, number, site, redis_port):
    members = ",".join(f"{name}1={PROXY_HOST}:{7001 + i}" for i, name in enumerate(SITES))
    settings = {"node-id": f"{site}1", "site": site, "data-dir": DATA / site, "http-port": 4001 + number,
                "tcp-port": 5001 + number, "cluster-port": 7001 + number, "redis-port": redis_port,
                "advertise": PROXY_HOST, "initial-members": members, "shards": 1, "block-cache-size-mb": 64,
                "cache-size-mb": 64, "default-consistency": "eventual"}
    with open(DATA / f"{site}.log", "ab") as log:
        return subprocess.Popen([programs / "vordb", *(f"--{name}={value}" for name, value in settings.items())],
                                stdout=log, stderr=log, start_new_session=True)


def run(programs):
    for port in range(4001, 4001 + len(SITES)):
        if not is_free(port):
            sys.exit(f"port {port} is in use; stop the other process, such as an earlier 'make run'")
    redis_ports = dict(zip(SITES, filter(is_free, range(6379, 7000))))
    DATA.mkdir(parents=True, exist_ok=True)
    CUT_FILE.write_text("")
    # No signal may interrupt the shutdown: the nodes are in their own sessions, and would keep running.
    signals, stopped = [], set()
    for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda received, _: signals.append(received))
    wan, nodes, is_announced = Wan(lambda *sites: ROUND_TRIP_MS[frozenset(sites)]), {}, False

    def start(site):
        nodes[site] = start_node(programs, SITES.index(site), site, redis_ports[site])
        wan.site_of_process[nodes[site].pid] = site

    try:
        for number, site in enumerate(SITES):
            wan.add_port(site, 7001 + number)
            for port in 4001 + number, redis_ports[site]:  # for clients that use the advertised address
                wan.add_port(site, port, source=site)
            start(site)
        while not signals and len(stopped) < len(nodes):
            time.sleep(0.05)
            wan.isolated = set(CUT_FILE.read_text().split())
            for site, node in nodes.items():
                if node.poll() is not None and site not in stopped:
                    stopped.add(site)
                    print(f"the node of site {site} has stopped; see {DATA / site}.log. "
                          "`scripts/sites.py heal` restarts it.", file=sys.stderr)
            if RESTART_FILE.exists():
                RESTART_FILE.unlink()
                while stopped:
                    start(stopped.pop())
            if is_announced:
                continue
            if stopped:
                sys.exit(1)
            is_announced = (all(is_ready(4001 + number) for number in range(len(SITES))) and
                            all(map(create_database, redis_ports.values())))
            if is_announced:
                print("ready: HTTP on localhost:4001 (us), 4002 (eu) and 4003 (ap), 80 to 200 ms apart.")
                for site, port in redis_ports.items():
                    print(f"{site} for Redis clients: redis-cli -p {port}")
                print("web console: http://localhost:4001/console\n"
                      "Try `scripts/sites.py cut eu` and `scripts/sites.py heal`. Ctrl-C stops all nodes.", flush=True)
        if signal.SIGHUP not in signals:  # otherwise the terminal is closed
            print("stopping")
    finally:
        CUT_FILE.unlink()
        wan.isolated = set()
        for node in nodes.values():
            node.send_signal(signal.SIGCONT)  # the user may have paused it
        for node in nodes.values():
            node.terminate()
            node.wait()


def isolate(sites):
    if unknown := set(sites) - set(SITES):
        sys.exit(f"there is no site {unknown.pop()}; use {', '.join(SITES)}")
    if not CUT_FILE.exists():
        sys.exit("the sites are not running; start them with `make sites`")
    if sites:
        sites = sorted({*sites, *CUT_FILE.read_text().split()})
    else:
        RESTART_FILE.touch()
    (DATA / "cut.new").write_text(" ".join(sites))
    (DATA / "cut.new").replace(CUT_FILE)
    time.sleep(0.1 if sites else 1)
    print(f"isolated: {', '.join(sites)}" if sites else "all sites are connected")


if __name__ == "__main__":
    os.chdir(Path(__file__).resolve().parents[1])
    match sys.argv[1:]:
        case ["run", directory]:
            run(Path(directory))
        case ["cut", *sites] if sites:
            isolate(sites)
        case ["heal"]:
            isolate([])
        case _:
            sys.exit(__doc__)
