"""A worker for `brokering`, on a machine that has only loopback.  Its directory has the server's certificate.

ask KEY WHO COMMAND…   measures requests, as a program that COMMAND starts
start CASES            measures how soon such commands start a program; CASES is JSON
"""

# ruff: noqa: E402, S603, S606, T201 - a program of its own, with our own argument lists

import json
import os
import ssl
import subprocess
import sys
import time
from base64 import b64encode
from contextlib import suppress
from functools import partial
from http.client import HTTPSConnection
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer
from urllib.parse import urlsplit

sys.path[:0] = [str(Path(__file__).parents[1]), str(Path(__file__).parents[2] / "tests")]

from brokering import HOST, MEMORY, PORT, RECEIVED, REQUEST, SENT, START, TOKEN

from factorywager.addons.bench.measure import Case, CaseError, time_calls
from factorywager.addons.bench.worker import serve

_SIZE = 64_000_000
_PIECE = 1 << 20
_PATIENCE = 60.0  # seconds
# The second request waits until the broker serves, so that its beginning takes no time from the next sample.
_STARTED = 'date +%s%N; [ -z "$HTTPS_PROXY" ] || curl -s -o /dev/null "$HTTPS_PROXY"'


class _Handler(StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self) -> None:
        """Answer requests that have the credential, in HTTP/1.1."""
        while request := self.rfile.readline().split():
            headers = {}
            while (line := self.rfile.readline()) not in (b"\r\n", b""):
                name, _, value = line.partition(b":")
                headers[name.lower()] = value.strip()
            left = int(headers.get(b"content-length", 0))
            while left:
                left -= len(self.rfile.read(min(left, _PIECE)))
            status = b"200 OK" if headers.get(b"authorization") == f"Bearer {TOKEN}".encode() else b"401 Unauthorized"
            size = _SIZE if request[1] == b"/received" else 2
            self.wfile.write(b"HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n" % (status, size))
            for begin in range(0, size, _PIECE):
                self.wfile.write(bytes(min(_PIECE, size - begin)))


class _Server(ThreadingTCPServer):
    daemon_threads = True
    allow_reuse_address = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", PORT), _Handler)
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain("server.pem")

    def get_request(self) -> tuple[ssl.SSLSocket, object]:
        connection, address = self.socket.accept()
        return self._context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False), address

    def handle_error(self, *_: object) -> None:
        """A client that ends its connection is none."""


class _Client:
    """A program's connection to the server, directly or through the proxy that its environment names."""

    def __init__(self) -> None:
        self._proxy = urlsplit(os.environ.get("HTTPS_PROXY", ""))
        context = ssl.create_default_context()
        if self._proxy.hostname is None:
            self._connection = HTTPSConnection(HOST, PORT, timeout=_PATIENCE, context=context)
        else:
            self._connection = HTTPSConnection(
                self._proxy.hostname, self._proxy.port, timeout=_PATIENCE, context=context
            )
            login = b64encode(f"{self._proxy.username}:{self._proxy.password}".encode()).decode()
            headers = {"Proxy-Authorization": f"Basic {login}"} if self._proxy.password else {}
            self._connection.set_tunnel(HOST, PORT, headers)
        self._headers = {"Authorization": f"Bearer {os.environ.get('API_TOKEN', TOKEN)}"}
        self._buffer = bytearray(_PIECE)

    def ask(self, path: str = "/", body: bytes | None = None) -> None:
        self._connection.request("GET" if body is None else "POST", path, body, self._headers)
        answer = self._connection.getresponse()
        size = 0
        while more := answer.readinto(self._buffer):
            size += more
        if answer.status != 200 or size != (_SIZE if path == "/received" else 2):
            raise CaseError(f"{answer.status} {answer.reason}, {size} bytes")

    def timed(self, path: str, body: bytes | None, count: int) -> list[float]:
        """The duration of requests on a new connection that is kept: a proxy may have ended a quiet one."""
        self._connection.close()
        self.ask()
        return time_calls(lambda: self.ask(path, body), count)

    def peak(self, count: int) -> list[float]:
        """The peak memory of the process that serves the broker's port, after long bodies."""
        self._connection.close()
        self.ask("/sent", bytes(_SIZE))
        self.ask("/received")
        status = Path(f"/proc/{_listening(self._proxy.port or 0)}/status").read_text()
        return [float(status.partition("VmHWM:")[2].split()[0]) * 1024] * count


def _listening(port: int) -> str:
    """The process that listens on a port (proc(5), /proc/net/tcp)."""
    lines = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    inode = next(line[9] for line in lines if line[1].endswith(f":{port:04X}") and line[3] == "0A")
    for file in Path("/proc").glob("[0-9]*/fd/*"):
        with suppress(OSError):  # it has ended
            if str(file.readlink()) == f"socket:[{inode}]":
                return file.parts[2]
    raise CaseError("nothing listens on the broker's port")


def _measure(key: str, who: str) -> None:
    """Be the program that COMMAND has started."""
    client = _Client()
    found = [
        Case(f"{key}.brokered_request", REQUEST, who, partial(client.timed, "/", None)),
        Case(f"{key}.brokered_sent", SENT, who, partial(client.timed, "/sent", bytes(_SIZE))),
        Case(f"{key}.brokered_received", RECEIVED, who, partial(client.timed, "/received", None)),
    ]
    if "HTTPS_PROXY" in os.environ:
        found.append(Case(f"{key}.brokered_memory", MEMORY, who, client.peak, unit="bytes"))
    serve(found)


def _ask(key: str, who: str, *command: str) -> None:
    """Start the server, then become the command that starts the program."""
    server = subprocess.Popen([sys.executable, __file__, "serve"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    assert server.stdout is not None
    server.stdout.readline()
    program = [sys.executable, __file__, "measure", key, who]
    words = [*command, "--", *program] if command else program
    os.execv(words[0], words)


def _serve() -> None:
    with _Server() as server:
        print("ready", flush=True)
        server.serve_forever()


def _start(cases: str) -> None:
    def started(argv: list[str], count: int) -> list[float]:
        samples = []
        for _ in range(count):
            began = time.time_ns()
            done = subprocess.run([*argv, "--", "/bin/sh", "-c", _STARTED], capture_output=True, check=False)
            if done.returncode != 0:
                raise CaseError(f"ended with status {done.returncode}")
            samples.append(float(int(done.stdout) - began))
        return samples

    serve([Case(key, START, who, partial(started, argv)) for key, (who, argv) in json.loads(cases).items()])


if __name__ == "__main__":
    {"ask": _ask, "measure": _measure, "serve": _serve, "start": _start}[sys.argv[1]](*sys.argv[2:])
