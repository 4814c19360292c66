"""`GitServer`: a repository over smart HTTP on loopback, behind a user and a password; git's own program serves it."""

import base64
import http.server
import os
import subprocess
import threading
from pathlib import Path

from ..runner import git


class GitServer:
    """Serves ``team/r.git``, with one commit.

    Attributes:
        accepted: the values of the header Authorization that are let in.
        seen: those that came, ``None`` for a request without one.
    """

    def __init__(self, directory: Path) -> None:
        self.accepted = {basic("alice", "made-up")}
        self.seen: list[str | None] = []
        work, self._root = directory / "work", directory / "served"
        work.mkdir(parents=True)
        git(work, "init -q -b main")
        git(work, "commit -q --allow-empty -m one")
        git(work, "clone -q --bare", work, self._root / "team" / "r.git")
        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), self._handler())
        self.host = f"127.0.0.1:{self._server.server_port}"
        self.url = f"http://{self.host}/team/r.git"
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def serve(self, method: str, target: str, kind: str, body: bytes) -> tuple[bytes, bytes]:
        """The head and the body of what git http-backend(1) answers, as a CGI program."""
        path, _, query = target.partition("?")
        env = {
            "PATH": os.environ["PATH"],
            "GIT_PROJECT_ROOT": str(self._root),
            "GIT_HTTP_EXPORT_ALL": "1",
            "REQUEST_METHOD": method,
            "PATH_INFO": path,
            "QUERY_STRING": query,
            "CONTENT_TYPE": kind,
            "CONTENT_LENGTH": str(len(body)),
            "REMOTE_USER": "alice",
        }
        done = subprocess.run(["git", "http-backend"], input=body, env=env, capture_output=True, timeout=60, check=True)
        head, _, rest = done.stdout.partition(b"\r\n\r\n")
        return head, rest

    def _handler(self) -> type[http.server.BaseHTTPRequestHandler]:
        server = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def _answer(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                said = self.headers.get("Authorization")
                server.seen.append(said)
                if said not in server.accepted:
                    self.send_response(401)
                    self.send_header("WWW-Authenticate", 'Bearer realm="r"')
                    self.send_header("WWW-Authenticate", 'Basic realm="r"')
                    self.send_header("Content-Length", "0")
                    self.end_headers()
                    return
                head, rest = server.serve(self.command, self.path, self.headers.get("Content-Type", ""), body)
                self.send_response(200)
                for line in head.decode().split("\r\n"):
                    self.send_header(*line.split(": ", 1))
                self.send_header("Content-Length", str(len(rest)))
                self.end_headers()
                self.wfile.write(rest)

            do_GET = do_POST = _answer

            def log_message(self, *words: object) -> None:
                pass

        return Handler


def basic(user: str, password: str) -> str:
    """The header's value for a user and a password (RFC 7617)."""
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()
