"""`Services`: servers with TLS for the clients of one project; and the program, with a broker that knows only these.

``python -m harness.brokered PLACES COMMAND…`` runs a command of the program.  PLACES is a JSON object with the port on
this machine for each server's name; any other name is an error for the broker.
"""

import base64
import contextlib
import http.server
import io
import json
import ssl
import sys
import threading
import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from .command_line import CommandLine
from .runner import Result, Status
from .servers.git_server import GitServer
from .servers.web_server import Authority

API, PACKAGES, OTHER = "api.example.test", "packages.example.test", "other.example.test"
TOKEN, DATABASE = "ghp_" + "MadeUp7Qb2" * 3 + "aZ93kQ", "postgres://me:made-up-4Xd7@db.example.test/shop"
PROJECT = """\
[project]
name = "shop"

[secrets.GITHUB_TOKEN]
requests = [
  "GET api.example.test/user",
  "GET api.example.test/api/v3/user",
  "api.example.test/team/r.git/**",
  "packages.example.test/allowed/**",
]

[secrets.STRIPE_KEY]
requests = ["api.example.test/charges"]

[secrets.DATABASE_URL]

[secrets.LOG_LEVEL]
secret = false
default = "debug"
"""
_MANIFEST = "application/vnd.docker.distribution.manifest.v2+json"
_WHEEL = "demo_package-1.0-py3-none-any.whl"


class Services:
    """An API, git repositories and package indexes, which let in whoever sends the value.

    Attributes:
        value: the credential; each test may change it.
        seen: the method, the host and the path of each request that had it.
        authority: signs for the servers.
    """

    def __init__(self, directory: Path) -> None:
        self.value = TOKEN
        self.seen: list[tuple[str, str, str]] = []
        self.git = GitServer(directory)
        self.git.stop()  # this server answers in its place
        self.authority = Authority(directory, "company")
        contexts = {name: self.authority.server(name) for name in (API, PACKAGES, OTHER)}
        context = contexts[API]
        context.sni_callback = lambda sock, name, _: setattr(sock, "context", contexts.get(name, context))
        self._server = _Server(("127.0.0.1", 0), _handler(self))
        self._server.context = context
        self.places = dict.fromkeys(contexts, self._server.server_port)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def answer_as(self, host: str) -> int:
        """Show a certificate for this host to every client from now on; returns the port."""
        self._server.context = self.authority.server(host)
        return self._server.server_port

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()


class BrokerProject(CommandLine):
    """A project whose token goes into requests to these services.

    Attributes:
        places: the port on this machine for each name that the broker knows.
        temporary: the place of temporary files.
    """

    def __init__(self, directory: Path, services: Services) -> None:
        super().__init__(directory / "shop")
        self.services = services
        self.places = dict(services.places)
        self.temporary = directory / "temporary"
        for folder in (self.directory, self.temporary):
            folder.mkdir()
        programs = f"{Path(sys.executable).parent}:{self.env['PATH']}"
        self.env.update(TMPDIR=str(self.temporary), SSL_CERT_FILE=str(services.authority.file), PATH=programs)
        (self.directory / "factorywager.toml").write_text(PROJECT)
        for name, value in (("github-token", services.value), ("database-url", DATABASE)):
            self.fw("set", name, stdin=value)
        self.fw("allow")

    def behind(
        self, *command: str, options: Sequence[str] = (), env: Mapping[str, str] | None = None, status: Status = 0
    ) -> Result:
        """Run a command behind the broker."""
        return self.fw("run --broker", *options, "--", *command, env=env, status=status)

    def words(self, *command: str, options: Sequence[str] = ()) -> list[str]:
        """What `behind` gives this module."""
        return [json.dumps(self.places), "run", "--broker", *options, "--", *command]

    def processes(self) -> list[int]:
        """The processes of this project's brokers, oldest first."""
        mark, found = repr(self.places).encode(), []
        for entry in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):  # it has ended
                if mark in (entry / "cmdline").read_bytes():
                    found.append(int(entry.name))
        return sorted(found)

    def is_clean(self) -> bool:
        """Whether no broker and no file of one is left."""
        return not self.processes() and not list(self.temporary.glob("factorywager-*"))

    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        if list(arguments[:2]) == ["run", "--broker"]:
            return self._execute_module("harness.brokered", [json.dumps(self.places), *arguments], stdin, env)
        return super()._execute(arguments, stdin, env)


class _Server(http.server.ThreadingHTTPServer):
    daemon_threads = True
    context: ssl.SSLContext

    def get_request(self):
        connection, address = self.socket.accept()
        return self.context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False), address

    def handle_error(self, *_: object) -> None:
        """A client that ends early is no failure of a test."""


def _handler(services: Services) -> type[http.server.BaseHTTPRequestHandler]:
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def _do(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
            said = self.headers.get("Authorization", "")
            if self.path.startswith("/v2/"):  # a registry for images, whose clients get a pass elsewhere
                if said != "Bearer made-up-pass":
                    realm = f'Bearer realm="https://{PACKAGES}/token",service="r"'
                    return self._reply(401, b"{}", WWW_Authenticate=realm)
                return self._reply(200, json.dumps({"schemaVersion": 2, "mediaType": _MANIFEST}).encode(), _MANIFEST)
            if said.startswith("Basic "):
                said = base64.b64decode(said[6:]).decode()
            if services.value not in said:
                return self._reply(401, b'{"message": "Bad credentials"}', WWW_Authenticate='Basic realm="r"')
            services.seen.append((self.command, self.headers["Host"], self.path))
            if self.path.startswith("/token"):
                return self._reply(200, b'{"token": "made-up-pass"}')
            if self.path.startswith("/index/"):
                url = f"https://{self.headers['Host']}"
                return self._reply(200, json.dumps({"dl": url, "api": url, "auth-required": True}).encode())
            if self.path.endswith("/terraform.json"):
                return self._reply(200, b'{"modules.v1": "/v1/modules/"}')
            if self.path.endswith("/versions"):
                return self._reply(200, b'{"modules": [{"versions": []}]}')
            if self.path.endswith("/owners"):
                return self._reply(200, b'{"users": []}')
            if self.path.startswith("/team/"):
                kind = self.headers.get("Content-Type", "")
                head, answer = services.git.serve(self.command, self.path, kind, body)
                fields = dict(line.split(": ", 1) for line in head.decode().split("\r\n"))
                return self._reply(200, answer, fields["Content-Type"])
            if self.path.endswith(".whl"):
                return self._reply(200, _wheel(), "application/octet-stream")
            if "/simple/" in self.path:
                return self._reply(200, f'<a href="{_WHEEL}">{_WHEEL}</a>'.encode(), "text/html")
            if "/npm/" in self.path:
                dist = {"tarball": f"https://{PACKAGES}/allowed/npm/x.tgz", "shasum": "0" * 40}
                one = {"name": "demo-package", "version": "1.0.0", "dist": dist}
                whole = {"name": "demo-package", "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": one}}
                return self._reply(200, json.dumps(whole).encode())
            return self._reply(200, b'{"login": "ada"}')

        do_GET = do_POST = do_HEAD = _do

        def _reply(self, status: int, body: bytes, kind: str = "application/json", **more: str) -> None:
            self.send_response(status)
            for name, value in {"Content-Type": kind, "Content-Length": str(len(body)), **more}.items():
                self.send_header(name.replace("_", "-"), value)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            pass

    return Handler


def _wheel() -> bytes:
    about = "demo_package-1.0.dist-info"
    files = {
        "demo_package.py": "",
        f"{about}/METADATA": "Metadata-Version: 2.1\nName: demo-package\nVersion: 1.0\n",
        f"{about}/WHEEL": "Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        f"{about}/RECORD": f"demo_package.py,,\n{about}/METADATA,,\n{about}/WHEEL,,\n{about}/RECORD,,\n",
    }
    made = io.BytesIO()
    with zipfile.ZipFile(made, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return made.getvalue()


def main() -> None:
    from factorywager.addons.broker import process
    from factorywager.addons.broker.commands import mcp_project
    from factorywager.cli.main import program

    places = json.loads(sys.argv.pop(1))
    process.BOOTSTRAP_CODE = process.BOOTSTRAP_CODE.replace("main()", f"main({places!r})")
    mcp_project.BOOTSTRAP_CODE = (  # the programs that an agent runs have the same broker
        f"import sys; from runpy import run_module; sys.path[:0] = {[*filter(None, sys.path)]!r}; "
        f"sys.argv[1] = {json.dumps(places)!r}; run_module('harness.brokered', run_name='__main__', alter_sys=True)"
    )
    program()


if __name__ == "__main__":
    main()
