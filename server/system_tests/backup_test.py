"""Dumps and restores a million registers and a set of a million elements, and prints the cost.

NODES sets the size of both clusters (default 1).
"""

import json
import os
import time
import unittest

from harness import Node, SystemTest

COUNT = 1_000_000
MAX_CLI_MIB = 100


def register(number):
    return {"bucket": "registers", "key": f"key{number}", "value": f"{number:0100}"}


class BackupTest(SystemTest):
    def new_cluster(self, prefix):
        nodes = [Node(self, f"{prefix}{number}") for number in range(int(os.environ.get("NODES", 1)))]
        self.start_nodes(nodes)
        return nodes[0]

    def measure(self, node, *arguments):
        start = time.monotonic()
        process = self.spawn("cli", *node.cli_command(*arguments), cwd=self.directory)
        _, status, usage = os.wait4(process.pid, 0)
        self.assertEqual(status, 0, (self.directory / "cli.log").read_text())
        peak_mib = usage.ru_maxrss // 1024
        print(f"\n{' '.join(arguments)}: {time.monotonic() - start:.0f} s, {peak_mib} MiB", end="")
        self.assertLess(peak_mib, MAX_CLI_MIB)

    def test_large_backup(self):
        with open(self.directory / "input.jsonl", "w") as file:
            for number in range(COUNT):
                print(json.dumps(register(number)), file=file)
            for first in range(0, COUNT, 1000):
                elements = [str(number) for number in range(first, first + 1000)]
                print(json.dumps({"bucket": "sets", "key": "large", "elements": elements}), file=file)
        source, target = self.new_cluster("source"), self.new_cluster("target")
        self.measure(source, "load", "input.jsonl")
        for bucket in ("registers", "sets"):
            self.measure(source, "dump", bucket, "--output", bucket)
            self.measure(target, "load", bucket)
        self.measure(target, "dump", "--format", "jsonl", "--output", "output.jsonl")

        registers, elements = [], []
        with open(self.directory / "output.jsonl") as file:
            for record in map(json.loads, file):
                elements += map(int, record.get("elements", []))
                if "value" in record:
                    registers.append(int(record["value"]))
                    self.assertEqual(record, register(registers[-1]))
        self.assertTrue(sorted(registers) == sorted(elements) == list(range(COUNT)))


if __name__ == "__main__":
    unittest.main()
