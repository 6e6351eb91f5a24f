"""Minimal Debian systems and a private network for the package and container tests. Needs root."""

import os
import re
import shutil
from pathlib import Path

from harness import SystemTest, run

APT_SOURCES = Path("/etc/apt/sources.list.d/debian.sources")


def host_suite():
    return re.search(r"^VERSION_CODENAME=(\w+)", Path("/etc/os-release").read_text(), re.M)[1]


def create_root(root, suite, *packages):
    """Installs a minimal Debian system that uses the package mirror of this machine."""
    sources = APT_SOURCES.read_text()
    include = [f"--include={','.join(packages)}"] if packages else []
    run("unshare", "--mount", "debootstrap", "--variant=minbase", *include, suite, root,
        re.search(r"^URIs: (\S+)", sources, re.M)[1], timeout=1800)
    (root / "etc/apt/sources.list").unlink(missing_ok=True)
    (root / APT_SOURCES.relative_to("/")).write_text(re.sub("bookworm|trixie", suite, sources))
    shutil.copytree("/etc/apt/apt.conf.d", root / "etc/apt/apt.conf.d", dirs_exist_ok=True)
    for name in ("resolv.conf", "hosts"):
        shutil.copy(f"/etc/{name}", root / "etc")


def in_root(root, *command, setup="", user="0:0", directory="/", environment=None):
    """Returns a command line that runs `command` in `root`, in private mount and PID namespaces.

    `setup` is a shell script that runs before, with the root in $0.
    """
    variables = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive",
                 **(environment or {})}
    script = f'mount --bind "$0" "$0"; mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"\n{setup}\nexec "$@"'
    return ["unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "sh", "-ec", script, root,
            "chroot", f"--userspec={user}", root, "env", "-i", "-C", directory,
            *(f"{name}={value}" for name, value in variables.items()), *command]


class HostsTest(SystemTest):
    def setUp(self):
        if os.geteuid() != 0:
            self.fail("this test creates namespaces and Debian systems; run it as root")
        super().setUp()
        self.switch = self.add_namespace("switch")
        run("ip", "-n", self.switch, "link", "add", "bridge0", "up", "type", "bridge")

    def add_namespace(self, name):
        namespace = f"vordb-{os.getpid()}-{name}"
        run("ip", "netns", "add", namespace)
        self.addCleanup(run, "ip", "netns", "delete", namespace)
        return namespace

    def add_host_network(self, number):
        """Returns a network namespace with the address 10.0.0.NUMBER."""
        namespace = self.add_namespace(str(number))
        run("ip", "-n", self.switch, "link", "add", f"port{number}", "up", "master", "bridge0",
            "type", "veth", "peer", "eth0", "netns", namespace)
        run("ip", "-n", namespace, "address", "add", f"10.0.0.{number}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            run("ip", "-n", namespace, "link", "set", device, "up")
        return namespace
