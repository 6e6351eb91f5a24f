"""Tests real nodes in several sites, connected by the emulated network of scripts/sites.py."""

import itertools
import statistics
import sys
import time
import unittest

from harness import BIN_DIR, EVENTUAL, SOURCE_DIR, SystemTest, wait_until
from redis_harness import Workers

sys.path.append(str(SOURCE_DIR / "scripts"))
from sites import PROXY_HOST, Wan  # noqa: E402

ROUND_TRIP_MS = 200


class SitesTest(SystemTest):
    def setUp(self):
        super().setUp()
        self.wan = Wan(lambda *_: ROUND_TRIP_MS)

    def make_site(self, site, size):
        nodes = [self.make_node(f"{site}{number + 1}", "--site", site, "--advertise", PROXY_HOST, *EVENTUAL)
                 for number in range(size)]
        for node in nodes:
            node.site, port = site, int(node.cluster_address.split(":")[1])
            node.cluster_address = f"{PROXY_HOST}:{port}"
            self.wan.add_port(site, port)
        return nodes

    def start(self, nodes, seeds):
        for node in nodes:
            node.flags += ["--seed-nodes", ",".join(seed.cluster_address for seed in seeds)]
            node.start()
            self.wan.site_of_process[node.process.pid] = node.site
        for node in nodes:
            node.wait_until_ready()
        nodes[0].cli("cluster", "handoff", "--watch")

    def start_sites(self, size):
        east, west = self.make_site("east", size), self.make_site("west", size)
        self.start(east + west, east + west)
        east[0].cli("bucket", "create", "strict", "--consistency", "consistent")
        wait_until("all nodes have the bucket",
                   lambda: all(node.request("GET", "/buckets/strict").status == 200 for node in east + west))
        return east, west

    def put(self, node, target):
        """Returns the latency in milliseconds."""
        start = time.monotonic()
        response = node.request("PUT", target, {"value": "v"})
        self.assertEqual(response.status, 200, response.text)
        return 1000 * (time.monotonic() - start)

    def test_isolated_sites_serve_with_quorums_and_merge_afterwards(self):
        east, west = self.start_sites(3)
        self.assertLess(statistics.median(self.put(west[0], f"/bucket/strict/{i}") for i in range(50)), ROUND_TRIP_MS / 2)
        east[0].cli("dump", "-o", complete := self.directory / "complete")
        self.wan.isolated = {"west"}
        for node in east + west:
            self.put(node, f"/bucket/strict/{node.name}")
            self.assertEqual(node.request("POST", "/set/s/add", {"element": node.name}).status, 200)
        self.assertIn("Nothing has been deleted", east[0].cli("load", complete, "--replace", "--yes", status=3))
        wait_until("the isolation is reported", lambda: east[0].metric("vordb_site_up") == 0)
        self.assertGreater(east[0].metric("vordb_site_lag_seconds"), 1)
        self.assertIn("cannot reach site west", east[0].cli("check", status=None))
        self.assertEqual(west[0].request("GET", "/readyz?max_lag_seconds=1").status, 200)
        self.assertIn("west1", east[0].cli("dump", "-o", self.directory / "partial", status=7))
        self.wan.isolated = set()
        for node in east + west:
            wait_until("the sets are merged", lambda: len(node.request("GET", "/set/s").json()["members"]) == 6)
        wait_until("the lag is gone", lambda: east[0].metric("vordb_site_lag_seconds") == 0)

    def test_a_saturated_link_causes_lag_but_no_errors(self):
        (east,), (west,) = self.make_site("east", 1), self.make_site("west", 1)
        self.start([east, west], [east, west])
        self.wan.mbit_per_s = 1
        load = self.spawn("load", BIN_DIR / "vordb-bench", "--tcp-port", east.tcp_port, "--http-port", east.http_port,
                          "--keys", 100_000, "--reads", 0, "--rate", 4000, "--seconds", 30)
        is_lagging = False
        while load.poll() is None:
            self.put(east, "/kv/local")
            self.assertEqual([node.metric("vordb_site_up") for node in (east, west)], [1, 1])
            is_lagging |= west.request("GET", "/readyz?max_lag_seconds=3").status == 503
            time.sleep(0.2)
        self.assertTrue(is_lagging)
        self.put(east, "/kv/last")
        self.wan.mbit_per_s = 100
        wait_until("west has caught up", lambda: west.request("GET", "/readyz?max_lag_seconds=0").status == 200)
        wait_until("the last write has arrived", lambda: west.request("GET", "/kv/last").status == 200)

    def test_a_small_site_rejects_a_quorum_with_a_remedy(self):
        east, west = self.make_site("east", 2), self.make_site("west", 1)
        self.start(east + west, east + west)
        self.assertIn("site west", east[0].cli("bucket", "create", "strict", "--consistency", "consistent"))
        wait_until("west has the bucket", lambda: west[0].request("GET", "/buckets/strict").status == 200)
        self.assertIn("site west has 1", west[0].request("PUT", "/bucket/strict/k", {"value": "v"}).text)
        self.put(west[0], "/kv/k")
        self.assertTrue(east[0].request("GET", "/admin/health").json()["status"] != "critical")
        east[0].cli("cluster", "leave", "--site", "west", "--yes")
        self.assertEqual(east[0].request("GET", "/kv/k").status, 200)

    def test_the_delay_of_a_link_is_no_clock_offset(self):
        (east,), (west,) = self.make_site("east", 1), self.make_site("west", 1)
        self.start([east, west], [east, west])
        wait_until("the offset is below the one-way delay",
                   lambda: abs(east.metric("vordb_peer_clock_ahead_seconds")) * 1000 < ROUND_TRIP_MS / 8)

    def test_the_plan_to_remove_the_only_complete_site_names_the_obstacle(self):
        (east,), (west,) = self.make_site("east", 1), self.make_site("west", 1)
        east.start()
        self.wan.site_of_process[east.process.pid] = east.site
        east.wait_until_ready()
        self.spawn("load", BIN_DIR / "vordb-bench", "--tcp-port", east.tcp_port, "--http-port", east.http_port,
                   "--keys", 20_000, "--value-bytes", 1000, "--seconds", 1).wait()
        self.wan.mbit_per_s = 1
        west.flags += ["--seed-nodes", east.cluster_address]
        west.start()
        self.wan.site_of_process[west.process.pid] = west.site
        wait_until("west is receiving data", lambda: east.request("GET", "/admin/handoff").json()["moving"])
        plan = ["cluster", "plan", "leave", "--site", "east"]
        self.assertIn("No other site has a copy", east.cli(*plan, status=None))
        self.wan.mbit_per_s = 1000
        west.wait_until_ready()
        east.cli("cluster", "handoff", "--watch")
        self.assertNotIn("No other site has a copy", east.cli(*plan, status=None))

    def test_the_loss_of_the_majority_keeps_all_writes_of_the_survivors(self):
        east, west = self.start_sites(3)
        if "Site west holds a majority" in east[0].cli("check", status=None):
            east, west = west, east
        acknowledged, numbers = [], itertools.count()

        def write():
            number = next(numbers)
            if west[number % 3].request("PUT", f"/bucket/strict/{number}", {"value": "v"}).status == 200:
                acknowledged.append(number)
            time.sleep(0.01)

        with Workers(3, write):
            time.sleep(2)
            for node in east:
                node.kill()
            west[0].cli("cluster", "force", "--site", west[0].site, "--yes")
            north = self.make_site("north", 3)
            self.start(north, west)
        self.assertGreater(len(acknowledged), next(numbers) * 0.9)
        for node in west[1], north[0]:
            wait_until("the last write has arrived",
                       lambda: node.request("GET", f"/bucket/strict/{acknowledged[-1]}").status == 200)
            self.assertEqual([number for number in acknowledged
                              if node.request("GET", f"/bucket/strict/{number}").status != 200], [])
        for node in east:
            node.start()
            self.wan.site_of_process[node.process.pid] = node.site
        for node in east:
            wait_until("the old node has stopped serving",
                       lambda: "forced recovery" in node.request("GET", "/readyz").text)


if __name__ == "__main__":
    unittest.main()
