"""Runs the alert rules and the dashboard's queries in a real Prometheus that scrapes real nodes."""

import json
import mmap
import re
import unittest
from urllib.parse import urlencode

import yaml

from harness import BIN_DIR, EVENTUAL, SOURCE_DIR, Node, SystemTest, free_port, request, run, wait_until

PROMETHEUS_DIR = SOURCE_DIR / "deploy/prometheus"
RULES = yaml.safe_load((PROMETHEUS_DIR / "alerts.yml").read_text())["groups"][0]["rules"]
DASHBOARD = json.loads((SOURCE_DIR / "deploy/grafana/dashboards/vordb.json").read_text())
STALL_SYNCS_OFFSET = 112  # in DiskFaultControl (io/testing/disk_fault_control.h)


class RuleFileTest(unittest.TestCase):
    def test_rules_pass_their_unit_tests(self):
        run("promtool", "check", "config", "prometheus.yml", cwd=PROMETHEUS_DIR)
        run("promtool", "test", "rules", "alerts_test.yml", cwd=PROMETHEUS_DIR)

    def test_every_alert_has_a_unit_test_and_a_runbook(self):
        tests = yaml.safe_load((PROMETHEUS_DIR / "alerts_test.yml").read_text())["tests"]
        tested = {case["alertname"] for test in tests for case in test["alert_rule_test"]
                  if case.get("exp_alerts")}
        runbooks = (SOURCE_DIR / "docs/operations/runbooks.md").read_text()
        for rule in RULES:
            self.assertIn(rule["alert"], tested)
            self.assertIn(f"\n## {rule['alert']}\n", runbooks)
            self.assertTrue(rule["annotations"]["runbook_url"].endswith("#" + rule["alert"].lower()))


class PrometheusTest(SystemTest):
    def inject_disk_faults(self, node):
        """Returns the memory that controls the faults of a node that has not been started."""
        state = self.directory / "faults"
        state.mkdir()
        (node.data_dir / "store").mkdir(parents=True)
        (state / "control").write_bytes(bytes(4096))
        node.environment.update(LD_PRELOAD=str(BIN_DIR.parent / "libvordb_disk_faults.so"),
                                DISK_FAULT_STATE=str(state), DISK_FAULT_STORE=str(node.data_dir / "store"))
        with open(state / "control", "r+b") as control:
            return mmap.mmap(control.fileno(), 0)

    def start_prometheus(self, nodes, user_secret):
        # The expressions are unchanged. The test only shortens the time until an alert fires.
        rules = [{**rule, "for": "3s"} for rule in RULES]
        (self.directory / "alerts.yml").write_text(yaml.dump({"groups": [{"name": "vordb", "rules": rules}]}))
        (self.directory / "prometheus.yml").write_text(yaml.dump({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yml"],
            "scrape_configs": [{
                "job_name": "vordb",
                "scheme": "https",
                "tls_config": {"ca_file": "tls/ca.crt"},
                "basic_auth": {"username": "prometheus", "password": user_secret},
                "static_configs": [{"targets": [f"127.0.0.1:{node.http_port}"],
                                    "labels": {"instance": node.name}} for node in nodes]}]}))
        self.port = free_port()
        self.spawn("prometheus", "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
                   f"--web.listen-address=127.0.0.1:{self.port}", cwd=self.directory)
        wait_until("Prometheus is ready", lambda: request(self.port, "GET", "/-/ready").status == 200)

    def query(self, expression):
        response = request(self.port, "GET", "/api/v1/query?" + urlencode({"query": expression})).json()
        self.assertEqual(response["status"], "success", f"{expression}: {response}")
        return response["data"]["result"]

    def firing(self):
        # The disk of the test machine may be filling up for other reasons.
        return {(series["metric"]["alertname"], series["metric"].get("instance", series["metric"].get("peer")))
                for series in self.query('ALERTS{alertstate="firing", alertname!="VorDBDiskFilling"}')}

    def expect_alerts(self, *alerts):
        wait_until(f"{alerts} fire", lambda: self.firing() >= set(alerts))

    def expect_no_alerts(self):
        wait_until("no alert fires", lambda: not self.firing())

    def check_queries(self):
        for rule in RULES:
            self.query(rule["expr"])
            # The lag has no series in a cluster with one site; sites_test.py checks that metric.
            for metric in set(re.findall(r"\bvordb_\w+", rule["expr"])) - {"vordb_site_lag_seconds"}:
                wait_until(f"{metric} is scraped", lambda: self.query(metric))
        for panel in DASHBOARD["panels"]:
            for target in panel.get("targets", []):
                expression = (target["expr"].replace("$job", "vordb").replace("$instance", ".*")
                              .replace("$__rate_interval", "10s"))
                wait_until(f"{expression} has a value", lambda: any(
                    series["value"][1] != "NaN" for series in self.query(expression)))

    def test_queries_and_alerts(self):
        run(BIN_DIR / "vordb-cli", "cert", "create", "tls", "127.0.0.1", cwd=self.directory)
        run(BIN_DIR / "vordb-cli", "secret", "admin.secret", cwd=self.directory)
        nodes = [Node(self, f"node{number}", "--tls-cert-file", "tls/node.crt", "--tls-key-file",
                      "tls/node.key", "--admin-secret-file", "admin.secret", "--accept-plaintext", *EVENTUAL)
                 for number in (1, 2, 3)]
        faults = self.inject_disk_faults(nodes[1])
        self.start_nodes(nodes)

        def admin(*arguments):
            return nodes[0].cli("--secret-file", self.directory / "admin.secret", *arguments).strip()

        admin("bucket", "create", "carts", "--consistency", "consistent")
        admin("user", "create", "anonymous", "--grant", "read,write,buckets:*")
        secret = admin("user", "create", "prometheus", "--grant", "monitor")
        run("promtool", "check", "metrics",
            input=nodes[0].request("GET", "/metrics", login=f"prometheus:{secret}").text)
        nodes[0].start_load(rate=100)
        self.start_prometheus(nodes, secret)
        self.check_queries()
        self.expect_no_alerts()

        nodes[2].kill()
        self.expect_alerts(("VorDBNodeDown", "node3"), ("VorDBPeerUnreachable", "node3"))
        self.assertNotIn(("VorDBPartitionsUnavailable", None), self.firing())
        faults[STALL_SYNCS_OFFSET] = 1
        self.expect_alerts(("VorDBDiskStalled", "node2"), ("VorDBNodeNotReady", "node2"),
                           ("VorDBPartitionsUnavailable", None))
        faults[STALL_SYNCS_OFFSET] = 0
        nodes[2].start()
        self.expect_no_alerts()


if __name__ == "__main__":
    unittest.main()
