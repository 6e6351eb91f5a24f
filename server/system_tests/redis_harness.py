"""A minimal Redis client that keeps the reply types apart, and real Redis servers for comparison."""

import shutil
import socket
import socketserver
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from harness import BIN_DIR, SOURCE_DIR, Node, SystemTest, free_port, is_listening, run, wait_until


def encode(*arguments):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in arguments]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Client:
    """A reply is a pair of its RESP type and its content. A map is a flat list."""

    def __init__(self, port, tls=None):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")
        self.input = self.socket.makefile("rb")

    def close(self):
        self.input.close()
        self.socket.close()

    def read(self):
        line = self.input.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionResetError("the server closed the connection")
        kind, text = chr(line[0]), line[1:-2]
        if kind in "$=*~%>" and text == b"-1" or kind == "_":
            return kind, None
        if kind in "$=":
            return kind, self.input.read(int(text) + 2)[:-2]
        if kind in "*~%>":
            return kind, [self.read() for _ in range(int(text) * (2 if kind == "%" else 1))]
        return kind, int(text) if kind == ":" else text

    def pipeline(self, commands):
        self.socket.sendall(b"".join(encode(*command) for command in commands))
        return [self.read() for _ in commands]

    def call(self, *command):
        """Returns the content of the reply without types. An error is returned as a str."""
        return plain(self.pipeline([command])[0])

    def exchange(self, data):
        """Sends raw bytes, and returns everything that arrives until the server closes."""
        self.socket.sendall(data)
        return self.input.read()


def plain(reply):
    kind, content = reply
    if isinstance(content, list):
        return [plain(item) for item in content]
    return content.decode(errors="replace") if kind == "-" else content


def encode_reply(reply):
    kind, content = reply
    if content is None:
        return b"$-1\r\n"
    if kind == "*":
        return b"*%d\r\n" % len(content) + b"".join(map(encode_reply, content))
    if kind == "$":
        return b"$%d\r\n%s\r\n" % (len(content), content)
    return kind.encode() + (b"%d" % content if kind == ":" else content) + b"\r\n"


class Workers:
    """Threads that call `work` repeatedly for the duration of a `with` block, which raises their errors."""

    def __init__(self, count, work):
        self.is_running, self.pool = True, ThreadPoolExecutor(count)
        self.results = [self.pool.submit(self.repeat, work) for _ in range(count)]

    def repeat(self, work):
        while self.is_running:
            work()

    def __enter__(self):
        pass

    def __exit__(self, *_):
        self.is_running = False
        self.pool.shutdown()
        for result in self.results:
            result.result()


class RedisTest(SystemTest):
    @staticmethod
    def fallbacks(nodes):
        return sum(node.metric("vordb_redis_fallbacks_total") for node in nodes)

    def install_node_program(self, name):
        """Copies a program of this directory, installs the libraries of package.json, and returns its path."""
        sources = SOURCE_DIR / "server/system_tests"
        shutil.copy(sources / "package.json", self.directory)
        run("npm", "install", "--ignore-scripts", "--engine-strict", cwd=self.directory)
        return shutil.copy(sources / name, self.directory)

    def restart_one_by_one(self, nodes):
        """Performs a rolling restart, and returns the number of fallbacks that the nodes have counted."""
        fallbacks = 0
        for node in nodes:
            time.sleep(1)
            fallbacks += self.fallbacks([node])
            node.process.terminate()
            self.assertEqual(node.process.wait(), 0)
            self.start_nodes([node])
        time.sleep(1)
        return fallbacks + self.fallbacks(nodes)

    def connect(self, port, **options):
        client = Client(port, **options)
        self.addCleanup(client.close)
        return client

    def make_node(self, name, *flags):
        port = free_port()
        node = Node(self, name, "--redis-port", port, *flags)
        node.redis_port = port
        return node

    def start_node_with_admin(self):
        """Returns a node that requires a login, and the options of vordb-cli for its administrator."""
        run(BIN_DIR / "vordb-cli", "secret", self.directory / "admin.secret")
        node = self.make_node("node", "--admin-secret-file", "admin.secret")
        node.start()
        admin = ["--secret-file", self.directory / "admin.secret"]
        wait_until("the node is ready", lambda: "__default_lww__" in node.cli(*admin, "bucket", "list", status=None))
        return node, admin

    def start_redis(self, *flags):
        """Returns the port of a new Redis server.

        Debian's redis-server is a link to a program of redis-tools. Unlike that package, the
        package redis-server would also start a service.
        """
        program, port = self.directory / "redis-server", free_port()
        if not program.exists():
            program.symlink_to(shutil.which("redis-check-rdb"))
        self.spawn("redis", program, "--port", port, "--save", "", "--dir", self.directory, *flags)
        wait_until("Redis is ready", lambda: is_listening(port))
        return port

    def start_proxy(self, port, edit):
        """Returns the port of a proxy that answers with `edit(command, reply) or reply`."""

        class Handler(socketserver.StreamRequestHandler):
            def handle(handler):
                server = self.connect(port)
                while line := handler.rfile.readline():
                    command = [handler.rfile.read(int(handler.rfile.readline()[1:]) + 2)[:-2]
                               for _ in range(int(line[1:]))]
                    (reply,) = server.pipeline([command])
                    handler.wfile.write(encode_reply(edit(command, reply) or reply))

        proxy = socketserver.TCPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.server_close)
        self.addCleanup(proxy.shutdown)
        return proxy.server_address[1]


def contents(client):
    """Returns the type, value and expiration time of each key."""
    result = {}
    for key in client.call("KEYS", "*"):
        kind = client.call("TYPE", key)
        name, *arguments = {b"set": ["SMEMBERS"], b"hash": ["HGETALL"], b"list": ["LRANGE", 0, -1],
                            b"zset": ["ZRANGE", 0, -1, "WITHSCORES"]}.get(kind, ["GET"])
        value = client.call(name, key, *arguments)
        if kind == b"hash":
            value = dict(zip(value[::2], value[1::2]))
        result[key] = kind, set(value) if kind == b"set" else value, client.call("PEXPIRETIME", key)
    return result
