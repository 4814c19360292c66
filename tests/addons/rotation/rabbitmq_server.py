"""A real RabbitMQ server, and its users whose passwords are rotated."""

import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
from base64 import b64encode
from collections.abc import Sequence
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from addons.rotation.campaign import store
from factorywager.addons.databases.amqp_session import AmqpSession
from factorywager.detection.login import Login, parse_login
from factorywager.flow import Deadline
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from harness.parts import require
from harness.process import WAIT_TIMEOUT, Process, eventually
from harness.servers.logins import can_log_in
from harness.servers.ports import free_ports
from harness.servers.web_server import WebServer

ADMIN = Login("guest", "guest")


class Server:
    """RabbitMQ with three users.

    Args:
        remembers: milliseconds for which it does not ask for a login again.
        settings: further lines of its configuration.
    """

    def __init__(self, *, remembers: int = 0, settings: str = "") -> None:
        # the command of this name in /usr/sbin insists on a user of its own
        (program,) = require("/usr/lib/rabbitmq/bin/rabbitmq-server")
        self.folder = Path(tempfile.mkdtemp(prefix="rabbitmq-"))
        self.port, distribution, self.management, self._names = free_ports(4)
        cache = f"auth_backends.1 = cache\nauth_cache.cached_backend = internal\nauth_cache.cache_ttl = {remembers}\n"
        plugins = "rabbitmq_management,rabbitmq_auth_backend_cache" if remembers else "rabbitmq_management"
        (self.folder / "plugins").write_text(f"[{plugins}].\n")
        (self.folder / "rabbitmq.conf").write_text(
            f"{settings}management.tcp.port = {self.management}\nmanagement.tcp.ip = 127.0.0.1\n"
            "collect_statistics_interval = 500\n" + cache * bool(remembers)  # milliseconds until it lists a connection
        )
        self._environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "RABBITMQ_NODENAME": f"test{self.port}@localhost",
            "RABBITMQ_NODE_PORT": str(self.port),
            "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
            "RABBITMQ_DIST_PORT": str(distribution),
            "RABBITMQ_MNESIA_BASE": f"{self.folder}/data",
            "RABBITMQ_LOG_BASE": f"{self.folder}/log",
            "RABBITMQ_CONF_ENV_FILE": "/dev/null",
            "RABBITMQ_CONFIG_FILE": f"{self.folder}/rabbitmq",
            "RABBITMQ_ENABLED_PLUGINS_FILE": f"{self.folder}/plugins",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}",
            "ERL_EPMD_PORT": str(self._names),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
        }
        self.process = Process([program], env=self._environment)
        try:
            eventually(lambda: "completed with" in "\n".join(self.process.lines), "RabbitMQ starts", within=180)
        except BaseException:
            self.stop()
            raise

    def api(self, method: str, path: str, body: object = None) -> Any:
        """What the management interface answers to the administrator."""
        secret = b64encode(":".join(ADMIN).encode()).decode()
        headers = {"Authorization": f"Basic {secret}", "Content-Type": "application/json"}
        connection = HTTPConnection("127.0.0.1", self.management, timeout=WAIT_TIMEOUT)
        connection.request(method, f"/api/{path}", json.dumps(body), headers)
        reply = connection.getresponse()
        text = reply.read()
        connection.close()
        assert reply.status < 300, text
        return json.loads(text) if text else None

    def stop(self) -> None:
        if self.process.running:
            self.process.send(signal.SIGTERM)
            self.process.wait(within=180)
        self.process.stop()
        # the node has started a server of names, which goes when no node is left
        subprocess.run(["epmd", "-port", str(self._names), "-kill"], env=self._environment, timeout=60, check=False)
        shutil.rmtree(self.folder)

    def url(self, login: Login) -> str:
        return f"amqp://{login.user}:{login.password}@127.0.0.1:{self.port}/"

    def session(self, login: Login) -> AmqpSession:
        return AmqpSession("127.0.0.1", self.port, login, TlsPolicy(TlsMode.DISABLE), Deadline(WAIT_TIMEOUT))


class HashHidingProxy(WebServer):
    """Simulates the management API of RabbitMQ 4.4 in front of an older server.

    A user has ``has_password`` in the place of ``password_hash``, which remains only in the exported definitions
    (rabbitmq/rabbitmq-server#17316, as described in rabbitmq/hop#689).
    """

    def __init__(self, server: Server) -> None:
        def forward(client: socket.socket) -> None:
            head, _, body = self.own.request.partition(b"\r\n\r\n")
            request_line, *header_lines = head.decode().split("\r\n")
            method, target, _ = request_line.split(" ")
            with closing(HTTPConnection("127.0.0.1", server.management, timeout=WAIT_TIMEOUT)) as upstream:
                upstream.request(method, target, body, dict(line.split(": ", 1) for line in header_lines))
                reply = upstream.getresponse()
                body = reply.read()

            if target.startswith("/api/users/") and reply.status == 200:
                user = json.loads(body)
                user["has_password"] = bool(user.pop("password_hash"))
                body = json.dumps(user).encode()
            client.sendall(f"HTTP/1.1 {reply.status} X\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)

        super().__init__(forward)


class User:
    """One user, or two that take turns, for `campaign`."""

    driver = "rabbitmq"

    def __init__(self, server: Server, users: Sequence[str] = ()) -> None:
        self.options: dict[str, Any] = {"admin": "admin", "management": f"http://127.0.0.1:{server.management}"}
        self.options |= {"users": users} if users else {}
        self.overlap = bool(users)
        self._server = server
        self._names = users or ["app"]

    def renew(self) -> str:
        login = Login(self._names[0], os.urandom(8).hex())
        for name in self._names:
            kept = {"password": login.password} if name == login.user else {"password_hash": ""}
            self._server.api("PUT", f"users/{name}", {**kept, "tags": "monitoring,policymaker"})
            self._server.api("PUT", f"permissions/%2F/{name}", dict.fromkeys(("configure", "write", "read"), ".*"))
        store("admin", self._server.url(ADMIN))
        return self._server.url(login)

    def accepts(self, value: str) -> bool:
        return can_log_in(self._server.session, parse_login(value))
