"""Tests the files in deploy/docker and deploy/kubernetes without a container engine.

It executes the instructions of the Dockerfile in minimal Debian systems. Each node then runs in the
resulting root, read-only and in its own namespaces, with the environment that a manifest defines.
"""

import json
import re
import shlex
import shutil
import unittest
from pathlib import Path

import yaml

from harness import SOURCE_DIR, run, wait_until
from hosts import HostsTest, create_root, in_root

DEPLOY_DIR = SOURCE_DIR / "deploy"
SUITES = {"debian:13-slim": "trixie", "gcc:16-trixie": "trixie"}


class Image:
    def __init__(self, root):
        self.root, self.environment, self.directory, self.user = root, {}, "/", "0:0"
        self.entrypoint = self.volume = None

    def path(self, absolute):
        return self.root / absolute.lstrip("/")


def copy_context(destination):
    """Copies the files that Git does not ignore, and the repository itself."""
    for name in run("git", "ls-files", "-co", "--exclude-standard", cwd=SOURCE_DIR).splitlines():
        if (SOURCE_DIR / name).is_file():
            (destination / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(SOURCE_DIR / name, destination / name)
    run("cp", "-r", SOURCE_DIR / ".git", destination)


def build_image(directory):
    stages, image = {}, None
    text = (DEPLOY_DIR / "docker/Dockerfile").read_text().replace("\\\n", "")
    for instruction, rest in re.findall(r"^([A-Z]+) (.*)", text, re.M):
        match [instruction, *shlex.split(rest)]:
            case ["FROM", base, *alias]:
                if not (directory / SUITES[base]).exists():
                    create_root(directory / SUITES[base], SUITES[base])
                image = stages[alias[-1] if alias else ""] = Image(directory / f"stage{len(stages)}")
                run("cp", "-a", directory / SUITES[base], image.root)
                if base.startswith("gcc:"):
                    run(SOURCE_DIR / "scripts/copy_toolchain.sh", image.root, "g++")
            case ["RUN", *_]:
                run(*in_root(image.root, "sh", "-c", rest, directory=image.directory,
                             environment=image.environment), timeout=3000)
            case ["COPY", ".", target]:
                copy_context(image.path(target))
            case ["COPY", stage, source, target]:
                shutil.copytree(stages[stage.removeprefix("--from=")].path(source), image.path(target))
            case ["ENV", *assignments]:
                image.environment.update(assignment.split("=", 1) for assignment in assignments)
            case ["WORKDIR", path]:
                image.directory = path
            case ["USER", user]:
                image.user = user
            case ["VOLUME", path]:
                image.volume = path
            case ["EXPOSE", *_]:
                pass
            case ["ENTRYPOINT", *_]:
                image.entrypoint = json.loads(rest)
            case _:
                raise NotImplementedError(f"{instruction} {rest}")
    return image


class Container:
    """`mounts` maps paths in the container to paths on this machine."""

    def __init__(self, test, image, name, network, environment, mounts):
        self.test, self.image, self.name, self.network = test, image, name, network
        self.environment, self.mounts = {**image.environment, **environment}, mounts
        self.host_name, self.process = name, None

    def command(self, *command):
        setup = [f"echo {self.host_name} >/proc/sys/kernel/hostname"]
        for target, source in self.mounts.items():
            if source.is_dir():
                self.image.path(target).mkdir(parents=True, exist_ok=True)
            setup.append(f'mount --bind {source} "$0{target}"')
        setup.append('mount -o remount,bind,ro "$0"')
        return ["nsenter", f"--net=/run/netns/{self.network}",
                *in_root(self.image.root, *command, setup="\n".join(setup), user=self.image.user,
                         environment=self.environment)]

    def start(self):
        self.process = self.test.spawn(self.name, *self.command(*self.image.entrypoint))
        # Changing the user disables `unshare --kill-child`, so killing unshare would leave the node.
        self.test.addCleanup(self.stop, "KILL")

    def stop(self, signal="TERM"):
        """Signals the container's first process if it is running, and returns its exit status."""
        if self.process.poll() is None:
            pid = self.process.pid
            run("kill", f"-{signal}", Path(f"/proc/{pid}/task/{pid}/children").read_text().strip())
        return self.process.wait(60)

    def cli(self, *arguments, **options):
        return run(*self.command("vordb-cli", *arguments), **options)

    def redis(self, *arguments):
        """Runs this machine's redis-cli in the container's network."""
        return run("nsenter", f"--net=/run/netns/{self.network}", "redis-cli", *arguments)

    def wait_until_settled(self):
        self.cli("check", "--wait", "--wait-seconds", 60)


class ContainersTest(HostsTest):
    def new_volume(self, name):
        """Like Docker, initializes the volume with the ownership of the image's directory."""
        run("cp", "-a", self.image.path(self.image.volume), self.directory / name)
        return self.directory / name

    def write_hosts(self, names):
        path = self.directory / "hosts"
        path.write_text("127.0.0.1 localhost\n" +
                        "".join(f"10.0.0.{number} {name}\n" for number, name in enumerate(names, 1)))
        return path

    def check_cluster(self, containers):
        for container in containers:
            container.start()
        containers[0].wait_until_settled()
        containers[0].cli("put", "greeting", "hello", "--w", 3)
        for container in containers:
            self.assertEqual(container.stop(), 0)
            container.start()
            container.wait_until_settled()
            self.assertEqual(container.cli("get", "greeting", "--r", 3), "hello\n")

    def check_single_container(self):
        container = Container(self, self.image, "first-id", self.networks[0], {},
                              {self.image.volume: self.new_volume("single")})
        message = run(*container.command(*self.image.entrypoint), status=2)
        for setting in ("advertise", "cluster_secret_file", "tls_cert_file", "admin_secret_file", "insecure"):
            self.assertIn(setting, message)
        container.environment.update(VORDB_ADVERTISE="localhost", VORDB_INSECURE="true")
        for container.host_name in ("first-id", "second-id"):
            container.start()
            container.wait_until_settled()
            container.cli("incr", "starts")
            self.assertIn("node_id: first-id", container.cli("status"))
            count = container.cli("value", "starts")
            self.assertEqual(container.stop(), 0)
        self.assertEqual(count, "2\n")

    def check_compose(self):
        path = DEPLOY_DIR / "docker/compose.yaml"
        run("docker-compose", "--file", path, "config", "--quiet")
        services = yaml.safe_load(path.read_text())["services"]
        for service in services.values():
            self.assertTrue(all(port.startswith("127.0.0.1:") for port in service["ports"]))
            for volume in service["volumes"]:
                self.assertTrue(volume[0] != "." or (path.parent / volume.split(":")[0]).is_dir(), volume)
        nodes = {name: service for name, service in services.items() if service["image"] == "vordb"}
        containers = [
            Container(self, self.image, name, network, service["environment"],
                      {"/etc/hosts": self.write_hosts(nodes), service["volumes"][0].split(":")[1]: self.new_volume(name)})
            for (name, service), network in zip(nodes.items(), self.networks)]
        self.check_cluster(containers)
        redis_port = nodes["node1"]["ports"][-1].split(":")[-1]
        self.assertEqual(containers[1].redis("-h", "10.0.0.1", "-p", redis_port, "INCRBY", "likes", 3), "3\n")
        for container in containers:
            run(*container.command(*nodes[container.name]["healthcheck"]["test"][1:]))
            container.stop()

    def create_secret_volume(self, pod):
        secrets = self.directory / "secrets"
        secrets.mkdir()
        secrets.chmod(0o777)
        container = Container(self, self.image, "setup", self.networks[0], {}, {"/mnt": secrets})
        container.cli("secret", "/mnt/cluster.secret")
        container.cli("secret", "/mnt/admin.secret")
        container.cli("cert", "create", "/mnt", "vordb.default.svc")
        for file in secrets.iterdir():
            shutil.chown(file, 0, pod["securityContext"]["fsGroup"])
            file.chmod(pod["volumes"][0]["secret"]["defaultMode"])
        return secrets

    def check_kubernetes(self):
        objects = yaml.safe_load_all((DEPLOY_DIR / "kubernetes/vordb.yaml").read_text())
        (stateful_set,) = (each for each in objects if each["kind"] == "StatefulSet")
        pod = stateful_set["spec"]["template"]["spec"]
        (spec,) = pod["containers"]
        names = [f"{stateful_set['metadata']['name']}-{index}" for index in range(stateful_set["spec"]["replicas"])]
        hosts = self.write_hosts(f"{name}.{stateful_set['spec']['serviceName']}.default.svc" for name in names)
        secrets = self.create_secret_volume(pod)
        containers = []
        for name, network in zip(names, self.networks):
            fields, environment = {"metadata.name": name, "metadata.namespace": "default"}, {}
            for variable in spec["env"]:
                environment[variable["name"]] = (
                    re.sub(r"\$\((\w+)\)", lambda match: environment[match[1]], variable["value"])
                    if "value" in variable else fields[variable["valueFrom"]["fieldRef"]["fieldPath"]])
            data = self.directory / name
            data.mkdir()
            shutil.chown(data, 0, pod["securityContext"]["fsGroup"])
            data.chmod(0o2775)
            volumes = {"data": data, "secrets": secrets}
            mounts = {mount["mountPath"]: volumes[mount["name"]] for mount in spec["volumeMounts"]}
            containers.append(Container(self, self.image, name, network, environment, {"/etc/hosts": hosts, **mounts}))
        self.check_cluster(containers)
        wait_until("the cluster is healthy", lambda: "is healthy" in containers[0].cli("check", status=None))

        ports = {port["name"]: port["containerPort"] for port in spec["ports"]}
        for probe in (spec[f"{kind}Probe"]["httpGet"] for kind in ("startup", "liveness", "readiness")):
            run("nsenter", f"--net=/run/netns/{self.networks[1]}", "curl", "--fail", "--insecure", "--noproxy", "*",
                f"{probe['scheme']}://10.0.0.1:{ports[probe['port']]}{probe['path']}")

        redis = ("-h", "10.0.0.1", "-p", ports["redis"], "--tls", "--cacert", secrets / "ca.crt", "--no-auth-warning")
        self.assertIn("NOAUTH", containers[1].redis(*redis, "INCRBY", "likes", 3))
        secret = containers[0].cli("user", "create", "default", "--grant", "read,write:redis-0").split()[0]
        self.assertEqual(containers[1].redis(*redis, "-a", secret, "INCRBY", "likes", 3), "3\n")

    def test_image_and_manifests(self):
        self.image = build_image(self.directory)
        self.networks = [self.add_host_network(number) for number in (1, 2, 3)]
        for check in (self.check_single_container, self.check_compose, self.check_kubernetes):
            with self.subTest(check.__name__):
                check()


if __name__ == "__main__":
    unittest.main()
