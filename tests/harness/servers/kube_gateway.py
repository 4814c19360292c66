"""`Gateway`: a reverse proxy in front of a real kube-apiserver, as Rancher or a load balancer is one.

It also injects the faults that a healthy server does not produce.
"""

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from .kube_apiserver import ApiServer, Namespace

Answer = tuple[int, dict[str, Any]]


class Gateway:
    """
    Args:
        server: to which it forwards.

    Attributes:
        prefix: the path under which it serves the cluster.  Other paths are not found.
        strays: the other paths that were requested.
        faults: replace the answers to the next requests for Secrets; ``None`` forwards one and drops its answer.
        warning: is sent with every answer, unless it is empty.
    """

    def __init__(self, server: ApiServer) -> None:
        self.prefix = ""
        self.strays: list[str] = []
        self.faults: list[Answer | None] = []
        self.warning = ""
        gateway = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def log_message(self, *arguments: object) -> None:
                pass

            def _read_body(self) -> bytes:
                if "Transfer-Encoding" not in self.headers:
                    return self.rfile.read(int(self.headers.get("Content-Length") or 0))
                body = b""
                while size := int(self.rfile.readline(), 16):
                    body += self.rfile.read(size)
                    self.rfile.readline()
                self.rfile.readline()
                return body

            def _forward(self) -> None:
                body = self._read_body()
                fault = gateway.faults.pop(0) if "/secrets" in self.path and gateway.faults else ()
                prefix = gateway.prefix
                if not self.path.startswith(f"{prefix}/"):
                    gateway.strays.append(self.path)
                    status, kind, text = 404, "text/plain", b"404 page not found\n"
                elif fault:
                    status, kind, text = fault[0], "application/json", json.dumps(fault[1]).encode()
                else:
                    headers = {name: text for name, text in self.headers.items() if name not in _OF_THE_CONNECTION}
                    status, kind, text = server.request(self.command, self.path.removeprefix(prefix), headers, body)
                if fault is None:
                    self.close_connection = True
                    return
                self.send_response(status)
                self.send_header("Content-Type", kind)
                self.send_header("Content-Length", str(len(text)))
                if gateway.warning:
                    self.send_header("Warning", f'299 - "{gateway.warning}"')
                self.end_headers()
                self.wfile.write(text)

            do_GET = do_POST = do_PUT = do_DELETE = _forward

        self._listener = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._listener.socket = server.tls.wrap_socket(self._listener.socket, server_side=True)
        self._thread = threading.Thread(target=self._listener.serve_forever, args=(0.02,))
        self._thread.start()

    def route(self, config: Path) -> None:
        """Point a kubeconfig of the server at this proxy."""
        changed = json.loads(config.read_text())
        changed["clusters"][0]["cluster"]["server"] = f"https://127.0.0.1:{self._listener.server_port}{self.prefix}"
        config.write_text(json.dumps(changed))

    def stop(self) -> None:
        self._listener.shutdown()
        self._thread.join()
        self._listener.server_close()


_OF_THE_CONNECTION = frozenset({"Host", "Transfer-Encoding", "Content-Length", "Accept-Encoding"})


@pytest.fixture
def gateway(cluster: Namespace) -> Iterator[Gateway]:
    """The proxy through which the kubeconfig of ``cluster`` leads."""
    gateway = Gateway(cluster.server)
    gateway.route(cluster.config)
    yield gateway
    gateway.stop()


def refusal(status: int, reason: str, message: str = "made up") -> Answer:
    return status, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "message": message}
