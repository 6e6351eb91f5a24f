"""Tests the scripts behind `make cluster` and `make sites`, which need the ports from 4001."""

import contextlib
import os
import re
import shutil
import signal
import time
import unittest
from pathlib import Path

from harness import BIN_DIR, SOURCE_DIR, SystemTest, is_listening, request, wait_until


class DemoTest(SystemTest):
    def start(self, script, *arguments):
        """Runs a copy of the script in its own process group, like a job of an interactive shell."""
        (self.directory / "scripts").mkdir(exist_ok=True)
        copy = shutil.copy(SOURCE_DIR / "scripts" / script, self.directory / "scripts")
        self.output = self.directory / "demo.log"
        self.output.write_text("")
        self.addCleanup(lambda: [os.kill(pid, signal.SIGKILL) for pid in self.nodes()])
        process = self.spawn("demo", copy, *arguments, BIN_DIR, cwd=self.directory, start_new_session=True)
        wait_until("the nodes are ready", lambda: "web console" in self.output.read_text())
        return process

    def nodes(self):
        pids = []
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (process / "cwd").readlink().is_relative_to(self.directory) and (process / "exe").readlink().name == "vordb":
                    pids.append(int(process.name))
        return sorted(pids)

    def check_signals(self, *command):
        for signals in [signal.SIGINT], [signal.SIGINT, signal.SIGINT], [signal.SIGHUP]:
            process = self.start(*command)
            if signals == [signal.SIGHUP]:
                os.kill(self.nodes()[-1], signal.SIGSTOP)
            for number in signals:
                os.killpg(process.pid, number)
                time.sleep(0.05)
            self.assertEqual((process.wait(60), self.nodes()), (0, []), signals)
            for log in self.directory.glob("data/*/*.log"):
                self.assertNotIn("abandoning", log.read_text(), signals)

    def test_cluster_stops_all_nodes_gracefully(self):
        self.check_signals("cluster.sh")

    def test_cluster_restarts_its_nodes_together_and_on_the_same_ports(self):
        process = self.start("cluster.sh")
        process.terminate()
        process.wait(60)
        log = self.directory / "data/cluster/n1.log"
        log.write_text("")
        self.start("cluster.sh")
        # A node that starts alone serves only after it has waited for its peers in vain.
        self.assertNotIn("clock agrees", log.read_text().partition("connected to peer")[0])

        port = int(re.search(r"node2 for Redis clients: redis-cli -p (\d+)", self.output.read_text())[1])
        for pid in self.nodes():
            if b"node3" not in Path(f"/proc/{pid}/cmdline").read_bytes():
                os.kill(pid, signal.SIGKILL)
        wait_until("both crashes are reported", lambda: self.output.read_text().count("--tcp-port") == 2)
        self.spawn("node2", "bash", "-c", re.search(r".*--node-id node2 .*", self.output.read_text())[0])
        wait_until("node2 listens on its Redis port", lambda: is_listening(port))

    def test_the_restart_command_rejoins_a_node_that_has_lost_its_data(self):
        self.start("cluster.sh")
        self.assertEqual(request(4002, "PUT", "/kv/k?w=3", {"value": "v"}).status, 200)
        (self.directory / "data/cluster/n1").rename(self.directory / "lost")
        wait_until("the exit is reported", lambda: "--tcp-port" in self.output.read_text())
        self.spawn("node1", "bash", "-c", re.search(r".*--node-id node1 .*", self.output.read_text())[0])
        status = wait_until("node1 serves", lambda: (status := request(4001, "GET", "/kv/k").status) != 503 and status)
        self.assertEqual(status, 200)

    def test_cluster_restarts_after_the_loss_of_any_data_directory(self):
        process = self.start("cluster.sh")
        self.assertEqual(request(4002, "PUT", "/kv/k?w=3", {"value": "v"}).status, 200)
        for number in 1, 2, 3:
            process.terminate()
            process.wait(60)
            shutil.rmtree(self.directory / f"data/cluster/n{number}")
            process = self.start("cluster.sh")
            self.assertEqual(request(4000 + number, "GET", "/kv/k").json()["value"], "v")

    def test_sites_stop_all_nodes_gracefully(self):
        self.check_signals("sites.py", "run")

    def test_heal_restarts_a_killed_site(self):
        self.start("sites.py", "run")
        os.kill(self.nodes()[0], signal.SIGKILL)
        wait_until("the script notices", lambda: "has stopped" in self.output.read_text())
        self.assertEqual(self.spawn("heal", self.directory / "scripts/sites.py", "heal").wait(), 0)
        check = [BIN_DIR / "vordb-cli", "--http-port", "4001", "check"]
        wait_until("all sites are connected", lambda: self.spawn("check", *check).wait() == 0 and len(self.nodes()) == 3)


if __name__ == "__main__":
    unittest.main()
