"""Tests the web console in headless Chromium, and saves screenshots in OUT_DIR."""

import os
import shutil
import unittest
from urllib.parse import quote

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By

from harness import BIN_DIR, EVENTUAL, OUT_DIR, Node, SystemTest, free_port, run, wait_until

MARKUP = "<img src=x onerror=\"document.title='attacked'\"><script>document.title='attacked'</script>"


class ConsoleTest(SystemTest):
    def open_console(self, node, login=None):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        for flag in ("headless", "disable-gpu", "disable-quic", "no-first-run", "disable-sync",
                     "disable-background-networking", "disable-component-update", "hide-scrollbars"):
            options.add_argument(f"--{flag}")
        if os.geteuid() == 0:
            options.add_argument("--no-sandbox")
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.browser = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        self.addCleanup(self.browser.quit)
        self.browser.get(f"http://{login + '@' if login else ''}127.0.0.1:{node.http_port}/console")

    def evaluate(self, expression, *arguments):
        return self.browser.execute_script(f"return {expression}", *arguments)

    def texts(self, selector):
        return self.evaluate("[...document.querySelectorAll(arguments[0])].map(e => e.textContent)", selector)

    def expect(self, selector, text):
        try:
            wait_until("the text appears", lambda: any(text in each for each in self.texts(selector)))
        except AssertionError:
            self.fail(f"{selector} does not show {text!r}: {self.texts(selector)}")

    def click(self, selector, text):
        self.expect(selector, text)
        self.browser.find_elements(By.CSS_SELECTOR, selector)[self.texts(selector).index(text)].click()

    def screenshot(self, name):
        OUT_DIR.mkdir(parents=True, exist_ok=True)
        for device, width in (("phone", 390), ("desktop", 1280)):
            size = {"width": width, "height": 600, "deviceScaleFactor": 1, "mobile": False}
            self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
            self.assertLessEqual(self.evaluate("document.documentElement.scrollWidth"), width)
            size["height"] = self.evaluate("document.documentElement.scrollHeight")
            self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
            self.browser.save_screenshot(str(OUT_DIR / f"{name}-{device}.png"))

    def assert_no_script_errors(self):
        errors = [entry for entry in self.browser.get_log("browser") if entry["source"] != "network"
                  and "does not respond" not in entry["message"]]
        self.assertEqual(errors, [])

    def check_node_failures(self, nodes):
        self.expect("#health.ok", "The cluster is healthy: 3 of 3 members available.")
        self.expect("#ring-legend .ok", "64 with 3 of 3 replicas")
        nodes[2].kill()
        self.expect("#health.warning", "node3 does not respond")
        self.expect("#problems code", "systemctl status vordb")
        self.expect("#ring-legend .warning", "64 with 2 of 3 replicas")
        self.expect("#members .warning", "unreachable")
        self.screenshot("node-down")
        nodes[1].kill()
        self.expect("#health.critical", "too few available replicas for the quorums of carts")
        nodes[0].kill()
        self.expect("#health.critical", "The state of the cluster is unknown.")
        for node in nodes:
            node.start()
        self.expect("#health.ok", "3 of 3 members available")
        self.assertEqual(self.texts("#problems li"), [])

    def test_node_failures_and_handoff(self):
        nodes = self.start_cluster(3, *EVENTUAL)
        nodes[0].cli("bucket", "create", "carts", "--consistency", "consistent")
        nodes[0].start_load(rate=200)
        self.open_console(nodes[0])
        wait_until("the charts show the load", lambda: any(
            text.startswith("all ") and 150 < float(text[4:-2].replace(",", "") or 0) < 250
            for text in self.texts("#charts li")))
        wait_until("every series has a value", lambda: not any("–" in t for t in self.texts("#charts li")))
        self.expect("#nodes-usage", "node3: 200 keys")
        self.expect("#buckets td", "200")
        self.check_node_failures(nodes)

        for number in range(100):
            nodes[0].request("PUT", f"/kv/large{number}", {"value": os.urandom(100_000).hex()})
        Node(self, "node4", "--seed-nodes", nodes[0].cluster_address, "--handoff-mb-per-s", 1).start()
        self.expect("#handoffs td", "node4")
        wait_until("the handoff progresses", lambda: self.evaluate("document.querySelector('progress').value > 0"))
        self.screenshot("handoff")
        self.expect("#health.ok", "4 of 4 members available")
        self.expect("#handoff-summary", "No partitions are moving.")
        self.assert_no_script_errors()

    def test_authentication(self):
        secret_file = self.directory / "admin.secret"
        run(BIN_DIR / "vordb-cli", "secret", secret_file)
        nodes = self.start_cluster(3, "--admin-secret-file", secret_file)

        def admin(*arguments):
            return nodes[0].cli("--secret-file", secret_file, *arguments).strip()

        admin("bucket", "create", "carts", "--consistency", "consistent")
        admin("put", "alice", "3 apples", "--bucket", "carts")
        reader = "reader:" + admin("user", "create", "reader", "--grant", "read:*")
        viewer = "viewer:" + admin("user", "create", "viewer", "--grant", "monitor")
        for path in ("/console", "/console.js", "/admin/health"):
            self.assertEqual(nodes[0].request("GET", path).status, 401)
            self.assertEqual(nodes[0].request("GET", path, login=reader).status, 403)

        self.open_console(nodes[0], viewer)
        self.click("#buckets button", "carts")
        self.expect("#keys-status", "read:carts")
        admin("user", "grant", "viewer", "read:carts")
        self.click("#buckets button", "carts")
        self.click("#keys button", "alice")
        self.expect("#value", "3 apples")
        self.check_node_failures(nodes)

    def test_a_redis_bucket_shows_how_to_connect(self):
        port = free_port()
        (node,) = self.start_cluster(1, "--redis-port", port)
        node.cli("bucket", "create", "redis-3", "--type", "redis")
        self.open_console(node)
        self.click("#buckets button", "redis-3")
        self.expect("#keys-status", f"redis-cli -h 127.0.0.1 -p {port}, then SELECT 3")
        self.assertFalse(self.browser.find_element(By.ID, "lookup").is_displayed())
        self.screenshot("redis")
        self.assert_no_script_errors()

    def test_stored_data_is_shown_as_text(self):
        (node,) = self.start_cluster(1, "--zone", "<i>zone</i>")
        bucket = "<b>bold</b>/?#%"
        node.cli("bucket", "create", bucket, "--ttl", 3600)
        node.cli("put", MARKUP, MARKUP * 2, "--bucket", bucket)
        node.cli("put", "..", "dots", "--bucket", bucket)
        node.request("PUT", f"/bucket/{quote(bucket, safe='')}/binary", {"value_base64": "aGn/"})
        node.cli("add", "tags", MARKUP, *(f"tag{number:03}" for number in range(150)))
        node.cli("incr", '"value":1', 2**63 - 1)
        for number in range(120):
            node.request("PUT", f"/kv/key{number}", {"value": "x"})
        self.open_console(node)
        self.expect("#members td", "<i>zone</i>")

        self.click("#buckets button", bucket)
        self.click("#keys button", "binary")
        self.expect("#value", "aGn/")
        self.click("#keys button", "..")
        self.expect("#value-status", "Use vordb-cli")
        self.click("#keys button", MARKUP)
        self.expect("#value", MARKUP * 2)
        self.expect("#value-status", "Expires at")
        self.screenshot("markup")

        self.click("#buckets button", "__default_set__")
        self.click("#keys button", "tags")
        self.expect("#value pre", MARKUP)
        self.assertEqual(self.evaluate("document.querySelectorAll('main :is(img, script, b, i)').length"), 0)
        self.click("#next-elements", "Next page")
        self.expect("#value pre", "tag149")

        self.click("#buckets button", "__default_counter__")
        self.click("#keys button", '"value":1')
        self.expect("#value", str(2**63 - 1))

        self.click("#buckets button", "__default_lww__")
        wait_until("a full page is shown", lambda: len(self.texts("#keys button")) == 100)
        self.click("#next-keys", "Next page")
        wait_until("the last page is shown", lambda: len(self.texts("#keys button")) == 20)
        self.browser.find_element(By.ID, "lookup-key").send_keys("absent\n")
        self.expect("#value-status", "not found")

        self.assertEqual(self.browser.title, "VorDB console")
        self.assert_no_script_errors()
        with self.assertRaisesRegex(Exception, "TrustedHTML"):
            self.evaluate("document.body.innerHTML = '<b></b>'")


if __name__ == "__main__":
    unittest.main()
