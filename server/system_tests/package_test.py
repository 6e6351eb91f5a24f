"""Installs, operates, upgrades and purges the Debian package on three hosts that run systemd."""

import json
import shutil
import signal
import unittest
from pathlib import Path

from harness import SOURCE_DIR, run, wait_until
from hosts import HostsTest, create_root, host_suite, in_root

CONFIGURATION = """\
data_dir = "/var/lib/vordb"
host = "10.0.0.{number}"
seed_nodes = ["10.0.0.1:7001", "10.0.0.2:7001", "10.0.0.3:7001"]
cluster_secret_file = "/etc/vordb/cluster.secret"
admin_secret_file = "/etc/vordb/admin.secret"
tls_cert_file = "/etc/vordb/node.crt"
tls_key_file = "/etc/vordb/node.key"
"""


class Host:
    """A copy of `template`, booted in a container with its own network namespace."""

    def __init__(self, test, template, number):
        self.number, self.root = number, test.directory / f"host{number}"
        run("cp", "-a", template, self.root)
        (self.root / "etc/hostname").write_text(f"host{number}\n")
        self.process = test.spawn(
            f"host{number}", "systemd-nspawn", "--boot", "--register=no", "--keep-unit", "--console=pipe",
            "--directory", self.root, f"--network-namespace-path=/run/netns/{test.add_host_network(number)}")
        test.addCleanup(self.power_off)
        wait_until("the host has booted", self.has_booted)

    def has_booted(self):
        pid = self.process.pid
        self.init = Path(f"/proc/{pid}/task/{pid}/children").read_text().strip()
        return self.init and self.run("systemctl is-system-running", status=None).strip() in ("running", "degraded")

    def power_off(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(90)

    def run(self, script, **options):
        return run("nsenter", "--target", self.init, "--all", "--root", "--wd", "env", "-i",
                   "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive",
                   "sh", "-ec", f"cd /root; {script}", **options)

    def service_pid(self):
        return int(self.run("systemctl show --value --property MainPID vordb"))


class PackageTest(HostsTest):
    def build_package(self, revision, destination):
        run("make", "package", f"REVISION={revision}", cwd=SOURCE_DIR, timeout=3600, env=None)
        (package,) = (SOURCE_DIR / "build/package").glob("*.deb")
        run("lintian", "--fail-on", "error,warning", package)
        shutil.copy(package, destination)

    def create_hosts(self):
        template = self.directory / "template"
        create_root(template, host_suite(), "systemd", "dbus")
        self.build_package(2, template / "root/new.deb")
        self.build_package(1, template / "root/old.deb")
        # The hosts have no route to the mirror, so the dependencies are downloaded in advance.
        run(*in_root(template, "sh", "-ec", "rm -f /etc/apt/apt.conf.d/docker-clean; apt-get update; "
                     "apt-get install -y --download-only --no-install-recommends /root/old.deb needrestart"))
        (template / "etc/machine-id").write_text("")
        return [Host(self, template, number) for number in (1, 2, 3)]

    def check_installation(self, host):
        host.run("apt-get install -y --no-install-recommends ./old.deb needrestart")
        self.assertEqual(host.run("systemd-analyze verify --man=no vordb.service"), "")
        self.assertEqual(host.run("stat -c '%a %U:%G' /etc/vordb/vordb.toml /var/lib/vordb").split("\n"),
                         ["640 root:vordb", "700 vordb:vordb", ""])
        self.assertEqual(host.service_pid(), 0)

    def check_default_configuration(self, host):
        host.run("systemctl start vordb; vordb-cli put greeting hello; vordb-cli check")
        pid = host.service_pid()
        host.run(f"kill -KILL {pid}")
        wait_until("systemd restarts the node", lambda: host.service_pid() not in (0, pid))
        host.run("vordb-cli check --wait --wait-seconds 60")
        self.assertEqual(host.run("vordb-cli get greeting"), "hello\n")

        host.run("echo 'durablity = 1' >>/etc/vordb/vordb.toml")
        host.run("systemctl restart vordb", status=1)
        self.assertEqual(host.run("systemctl is-active vordb", status=3), "failed\n")
        host.run("find /var/lib/vordb -mindepth 1 -delete")

    def start_secure_cluster(self, hosts):
        hosts[0].run("umask 077; vordb-cli cert create secrets 10.0.0.1 10.0.0.2 10.0.0.3; "
                     "vordb-cli secret secrets/cluster.secret; vordb-cli secret secrets/admin.secret")
        for host in hosts[1:]:
            shutil.copytree(hosts[0].root / "root/secrets", host.root / "root/secrets")
        for host in hosts:
            (host.root / "etc/vordb/vordb.toml").write_text(CONFIGURATION.format(number=host.number))
            host.run("cd secrets; install -g vordb -m 0640 *.secret node.crt node.key /etc/vordb; "
                     "systemctl enable --now vordb")
        hosts[0].run("vordb-cli check --wait --wait-seconds 60")
        hosts[0].run("vordb-cli bucket create carts --consistency consistent")

    def check_upgrade(self, hosts):
        for host in hosts:
            pid = host.service_pid()
            host.run("apt-get install -y ./new.deb")
            self.assertIn("vordb.service", host.run("needrestart -b -l -r l"))
            host.run("needrestart -l -r a")
            self.assertEqual(host.service_pid(), pid)
        for host in hosts:
            pid = host.service_pid()
            host.run("vordb-cli check --wait --wait-seconds 60 && systemctl restart vordb")
            self.assertNotEqual(host.service_pid(), pid)
            hosts[host.number % 3].run(f"vordb-cli put key{host.number} value --bucket carts")
        hosts[0].run("vordb-cli check --wait --wait-seconds 60")
        members = json.loads(hosts[1].run("vordb-cli --json check", status=None))["members"]
        self.assertEqual(sorted(member["node_id"] for member in members), ["host1", "host2", "host3"])
        self.assertEqual(len(hosts[2].run("vordb-cli keys carts").split()), 3)

    def check_purge(self, host):
        pid = host.service_pid()
        self.assertIn("/var/lib/vordb and the user vordb were kept", host.run("apt-get purge -y vordb"))
        host.run(f"test ! -e /proc/{pid}; test -e /var/lib/vordb/store/CURRENT; test -e /etc/vordb/node.key")
        self.assertEqual(host.run("find /etc /usr -name 'vordb*' ! -path /etc/vordb"), "")

    def test_life_cycle(self):
        hosts = self.create_hosts()
        for host in hosts:
            self.check_installation(host)
        self.check_default_configuration(hosts[0])
        self.start_secure_cluster(hosts)
        self.check_upgrade(hosts)
        self.check_purge(hosts[0])


if __name__ == "__main__":
    unittest.main()
