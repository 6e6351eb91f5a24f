"""Validates the OpenAPI document against a real node, and runs the Python example client."""

import copy
import re
import socket
import sys
import time
import unittest
from pathlib import Path
from urllib.parse import quote, urlencode

import jsonschema
import yaml

from harness import ENVIRONMENT, SOURCE_DIR, Node, SystemTest, run, wait_until

METHODS = ("get", "put", "post", "patch", "delete")
OPENAPI_SCHEMA = Path("/usr/share/openapi-specification/schemas/v3.0/schema.yaml")


def inline_references(node, document):
    """Replaces each $ref with its target, and makes objects reject undocumented fields."""
    if isinstance(node, list):
        return [inline_references(item, document) for item in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        target = document
        for name in node["$ref"].split("/")[1:]:
            target = target[name]
        return inline_references(target, document)
    if node.get("nullable"):
        node = {**node, "type": [node["type"], "null"]}
    result = {name: inline_references(value, document) for name, value in node.items()}
    if result.get("type") == "object":
        result.setdefault("additionalProperties", False)
    return result


class OpenApiTest(SystemTest):
    def setUp(self):
        super().setUp()
        (self.node,) = self.start_cluster(1, "--recorder-mb", 1024)
        self.document = yaml.safe_load(self.node.request("GET", "/openapi.yaml").text)
        self.paths = inline_references(copy.deepcopy(self.document["paths"]), self.document)
        self.untested = {(method, path) for path, item in self.paths.items()
                         for method in METHODS if method in item}

    def call(self, method, path, body=None, status=200, node=None, headers=None, **parameters):
        """Sends a request, and validates both it and its response against the document."""
        operation = self.paths[path][method]
        declared = {parameter["name"]: parameter["schema"] for parameter in
                    self.paths[path].get("parameters", []) + operation.get("parameters", [])}
        for name, value in {**parameters, **(headers or {})}.items():
            jsonschema.validate(value, declared[name])
        if body is None:
            self.assertFalse(operation.get("requestBody", {}).get("required"))
        else:
            jsonschema.validate(body, operation["requestBody"]["content"]["application/json"]["schema"])
        target = re.sub(r"\{(\w+)\}", lambda match: quote(parameters.pop(match[1]), safe=""), path)
        response = (node or self.node).request(method.upper(), f"{target}?{urlencode(parameters)}",
                                               body, headers)
        self.assertEqual(response.status, status, f"{method} {target}: {response.text}")

        expected = operation["responses"].get(str(status), operation["responses"]["default"])
        media_type = response.headers.get_content_type()
        jsonschema.validate(response.json() if media_type == "application/json" else response.text,
                            expected["content"][media_type]["schema"])
        for name in response.headers:
            if name.startswith("X-Vordb-"):
                self.assertIn(name, expected.get("headers", {}), f"{method} {target}")
        if status < 300:
            self.untested.discard((method, path))
        return response

    def check_keys(self, register, set_, counter, buckets, **expiry):
        key = {"key": "a/b c", **buckets[0]}
        self.call("get", register, status=404, **key)
        self.call("put", register, {"value": "text"}, w=1, **key, **expiry)
        context = self.call("get", register, r=1, **key).headers["X-Vordb-Context"]
        self.call("put", register, {"value_base64": "aGn/"}, **key,
                  headers={"X-Vordb-Context": context, "Idempotency-Key": "first"})
        self.assertIn("value_base64", self.call("get", register, **key).json())
        self.call("delete", register, **key)

        key = {"key": "k", **buckets[1]}
        self.call("post", set_ + "/add", {"elements": ["a", "b", "c"]}, **key, **expiry)
        self.call("post", set_ + "/remove", {"element": "b"}, **key)
        self.call("get", set_ + "/contains", element="a", **key)
        self.call("get", set_, after=self.call("get", set_, limit=1, **key).json()["next"], **key)
        self.call("delete", set_, **key)

        key = {"key": "k", **buckets[2]}
        self.call("post", counter + "/increment", {"amount": 2**62}, **key, **expiry)
        self.call("post", counter + "/decrement", **key)
        self.call("get", counter, **key)
        self.call("delete", counter, **key)

    def check_buckets(self):
        types = ("lww", "orswot", "pn_counter")
        for name in types:
            self.call("post", "/buckets", {"name": name, "type": name, "ttl_seconds": 600,
                                           "consistency": "eventual"}, status=201)
        path = "/bucket/{bucket}/{key}"
        self.check_keys(path, path, path, [{"bucket": name} for name in types],
                        expires_at=int(time.time() + 300) * 1000)
        for key in "abc":
            self.call("put", path, {"value": ""}, bucket="lww", key=key)
        page = self.call("get", "/bucket/{bucket}", bucket="lww", limit=1).json()
        self.call("get", "/bucket/{bucket}", bucket="lww", after=page["next"])
        self.call("patch", "/buckets/{bucket}", {"ttl_seconds": 60}, bucket="lww")
        self.call("patch", "/buckets/{bucket}", {"write_quorum": 2}, bucket="lww", status=409)
        self.call("get", "/buckets")
        self.call("get", "/buckets/{bucket}", bucket="lww")

        self.call("post", "/buckets", {"name": "lww"}, status=409)
        self.call("put", path, {"value": ""}, bucket="orswot", key="k", status=400)
        self.call("get", path, bucket="lww", key="k", r=2, status=503)
        self.call("delete", "/buckets/{bucket}", bucket="lww")
        self.assertIn("'lww'", self.call("get", path, bucket="lww", key="k", status=404).json()["hint"])

    def check_users(self):
        self.call("post", "/admin/users/create", {"name": "u", "secret_sha256": "a" * 64})
        self.call("post", "/admin/users/grant", {"name": "u", "grants": ["read:*", "monitor"]})
        self.call("post", "/admin/users/revoke", {"name": "u", "grants": ["monitor"]})
        self.call("post", "/admin/users/rotate", {"name": "u", "secret_sha256": "b" * 64})
        self.call("get", "/admin/users")
        self.call("post", "/admin/users/finish-rotation", {"name": "u"})
        self.call("post", "/admin/users/delete", {"name": "u"})

    def check_monitoring(self, node):
        for path in ("/healthz", "/status", "/metrics", "/console", "/openapi.yaml", "/admin/health",
                     "/admin/members", "/admin/ring", "/admin/handoff", "/admin/repair", "/admin/scrub",
                     "/admin/usage", "/admin/slowlog", "/admin/hot-keys", "/admin/largest-keys", "/admin/clients",
                     "/admin/slow-clients", "/admin/compaction"):
            self.call("get", path, node=node)

    def check_operations(self):
        self.call("post", "/admin/reset-slowlog", {"threshold_ms": 0})
        self.call("put", "/kv/{key}", {"value": "text"}, key="k")
        self.call("post", "/admin/find-largest-keys")
        self.call("post", "/admin/compact")
        self.call("post", "/admin/drain")
        self.call("get", "/readyz", draining_status=404, status=404)
        self.call("post", "/admin/resume")
        with socket.create_connection(("127.0.0.1", self.node.http_port)) as idle:
            (client,) = wait_until("the client is listed", lambda: [
                each for each in self.call("get", "/admin/clients").json()["clients"]
                if each["address"] == "%s:%d" % idle.getsockname()])
            self.call("post", "/admin/close-client", {"id": client["id"]})

    def check_membership(self):
        self.call("post", "/admin/plan", {"change": "join", "node_id": "n2", "zone": "z"})
        others = [Node(self, f"n{number}") for number in range(2, 6)]
        for node in others:
            self.start_nodes([node])
            self.call("post", "/admin/join", {"seed_node": self.node.cluster_address}, node=node)
            self.check_monitoring(self.node)  # while partitions are moving
        self.node.cli("cluster", "handoff", "--watch")
        self.call("post", "/admin/full-sync")
        self.call("post", "/admin/keep-recording")
        for node, change in ((others[3], "replace"), (others[2], "remove")):
            node.kill()
            self.check_monitoring(self.node)
            self.call("post", "/admin/down", {"node_id": node.name})
            self.call("post", f"/admin/{change}", {"node_id": node.name, "accept_loss": True})
            self.node.cli("cluster", "handoff", "--watch")
        self.call("post", "/admin/leave", node=others[1])
        wait_until("n3 has left", lambda: others[1].request("GET", "/readyz").status == 503)
        self.call("get", "/readyz", node=others[1], status=503)
        self.check_monitoring(others[1])
        others[0].kill()
        self.call("post", "/admin/force", {"accept_loss": True})

    def test_document_describes_every_operation_correctly(self):
        jsonschema.validate(self.document, yaml.safe_load(OPENAPI_SCHEMA.read_text()))
        self.call("get", "/readyz")
        self.check_keys("/kv/{key}", "/set/{key}", "/counter/{key}", [{}] * 3)
        self.check_buckets()
        self.check_users()
        self.check_operations()
        self.check_membership()
        self.assertEqual(self.untested, set())


class ExampleClientTest(SystemTest):
    def test_example_client(self):
        (node,) = self.start_cluster(1)
        run("protoc", f"--python_out={self.directory}", "proto/client.proto", "proto/options.proto",
            cwd=SOURCE_DIR)
        output = run(sys.executable, SOURCE_DIR / "docs/examples/client.py", "127.0.0.1", node.tcp_port,
                     env={**ENVIRONMENT, "PYTHONPATH": str(self.directory)})
        self.assertEqual(output.splitlines(),
                         ["b'hello'", "[b'apple', b'pear']", "5", "NOT_FOUND: bucket not found"])


if __name__ == "__main__":
    unittest.main()
