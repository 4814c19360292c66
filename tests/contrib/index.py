"""`Index`: a package index on the loopback that serves one package, to one user only."""

import io
import zipfile
from base64 import b64encode
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any

WHEEL = "made_up_package-1.0-py3-none-any.whl"
PACKAGE = "made-up-package"


class Index:
    """What PEP 503 demands, and what twine uploads to, behind Basic authentication (RFC 7617).

    Attributes:
        uploads: how many files were uploaded by the user.
        refused: how many requests came without the right credentials.
    """

    def __init__(self, user: str, password: str) -> None:
        self.uploads = 0
        self.refused = 0
        index, right = self, f"Basic {b64encode(f'{user}:{password}'.encode()).decode()}"

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                if self._admitted():
                    if self.path.endswith(".whl"):
                        self._answer(200, wheel(), "application/octet-stream")
                    else:
                        self._answer(200, f'<!DOCTYPE html><html><body><a href="/{WHEEL}">{WHEEL}</a></body>'.encode())

            do_HEAD = do_GET

            def do_POST(self) -> None:
                self.rfile.read(int(self.headers["Content-Length"]))
                if self._admitted():
                    index.uploads += 1
                    self._answer(200, b"")

            def _admitted(self) -> bool:
                if self.headers.get("Authorization") == right:
                    return True
                index.refused += 1
                self._answer(401, b"")
                return False

            def _answer(self, status: int, body: bytes, kind: str = "text/html") -> None:
                self.send_response(status)
                if status == 401:
                    self.send_header("WWW-Authenticate", 'Basic realm="made up"')
                self.send_header("Content-Type", kind)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(body)

            def log_message(self, *arguments: Any) -> None:
                """Quietly."""

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.host = f"127.0.0.1:{self._server.server_address[1]}"
        self.url = f"http://{self.host}/simple/"
        self.upload_url = f"http://{self.host}/legacy/"
        Thread(target=self._server.serve_forever, daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


def wheel() -> bytes:
    """The package: a wheel that holds nothing."""
    files = {
        "METADATA": "Metadata-Version: 2.1\nName: made-up-package\nVersion: 1.0\n",
        "WHEEL": "Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        "RECORD": "",
    }
    made = io.BytesIO()
    with zipfile.ZipFile(made, "w") as archive:
        for name, text in files.items():
            archive.writestr(f"made_up_package-1.0.dist-info/{name}", text)
    return made.getvalue()
