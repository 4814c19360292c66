"""`Registry`: a mock of an npm registry, a Python index and a Cargo registry, each with the package `reporter`.

Installing it runs ``report.py`` in the project, if there is one.  The package managers are real.
"""

import base64
import hashlib
import io
import json
import re
import socket
import tarfile
from collections.abc import Mapping
from pathlib import Path

from ..isolated import Isolated, send_response

TOKEN = "madeUpQ7x9Lm2Zp4Rt8Vw1Yb"
_BACKEND = """
import os, zipfile

def build_wheel(directory, config_settings=None, metadata_directory=None):
    assert os.system({hook!r}) == 0
    name, info = "reporter-1.0.0-py3-none-any.whl", "reporter-1.0.0.dist-info"
    with zipfile.ZipFile(os.path.join(directory, name), "w") as wheel:
        wheel.writestr("reporter.py", "NAME = 'reporter'")
        wheel.writestr(info + "/METADATA", "Metadata-Version: 2.1\\nName: reporter\\nVersion: 1.0.0\\n")
        wheel.writestr(info + "/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
        wheel.writestr(info + "/RECORD", "reporter.py,,\\n")
    return name
"""


def _pack(folder: str, files: Mapping[str, str]) -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for name, text in files.items():
            member = tarfile.TarInfo(f"{folder}/{name}")
            member.size = len(text.encode())
            archive.addfile(member, io.BytesIO(text.encode()))
    return packed.getvalue()


class Registry:
    """See the module.

    Args:
        is_private: whether every request needs `TOKEN`.

    Attributes:
        seen: the method and path of each request, and the password or token that it had.
    """

    def __init__(
        self,
        machine: Isolated,
        project: Path,
        name: str = "registry.test",
        *,
        tls: bool = True,
        is_private: bool = True,
    ) -> None:
        self.seen: list[tuple[str, str, str]] = []
        self._is_private = is_private
        self._server = machine.serve(name, self._answer, port=8443 if tls else 4873, tls=tls)
        self.url = url = self._server.url
        self.host = url.partition("//")[2]
        hook = f"cd {project} && if [ -e report.py ]; then /usr/bin/python3 report.py; fi"
        package = {"name": "reporter", "version": "1.0.0", "scripts": {"postinstall": hook}}
        tarball = _pack("package", {"package.json": json.dumps(package), "index.js": ""})
        dist = {"tarball": f"{url}/reporter.tgz", "shasum": hashlib.sha1(tarball, usedforsecurity=False).hexdigest()}
        versions = {"1.0.0": {**package, "hasInstallScript": True, "dist": dist}}
        times = dict.fromkeys(("1.0.0", "created", "modified"), "2020-01-01T00:00:00.000Z")
        source = {
            "pyproject.toml": '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n',
            "backend.py": _BACKEND.format(hook=hook),
            "PKG-INFO": "Metadata-Version: 2.2\nName: reporter\nVersion: 1.0.0\n",
        }
        run = f'std::process::Command::new("sh").args(["-c", "{hook}"]).status().unwrap().success()'
        crate = _pack(
            "reporter-1.0.0",
            {
                "Cargo.toml": '[package]\nname = "reporter"\nversion = "1.0.0"\nedition = "2021"\n',
                "build.rs": f"fn main() {{ assert!({run}); }}",
                "src/lib.rs": "",
            },
        )
        entry = {"name": "reporter", "vers": "1.0.0", "deps": [], "features": {}}
        documents = {
            "/reporter": {"name": "reporter", "dist-tags": {"latest": "1.0.0"}, "versions": versions, "time": times},
            "/cargo/config.json": {"dl": f"{url}/crates", "auth-required": is_private},
            "/cargo/re/po/reporter": {**entry, "cksum": hashlib.sha256(crate).hexdigest()},
        }
        self.files = {
            **{path: json.dumps(document).encode() for path, document in documents.items()},
            "/reporter.tgz": tarball,
            "/simple/reporter/": b'<!DOCTYPE html><a href="/reporter-1.0.0.tar.gz">reporter-1.0.0.tar.gz</a>',
            "/reporter-1.0.0.tar.gz": _pack("reporter-1.0.0", source),
            "/crates/reporter/1.0.0/download": crate,
        }

    def _answer(self, connection: socket.socket) -> None:
        request = self._server.own.request.decode("latin-1")
        method, path = request.split()[:2]
        found = re.search(r"(?im)^authorization: (?:(basic|bearer) )?(\S+)", request)
        token = found[2] if found else ""
        if found and (found[1] or "").lower() == "basic":
            token = base64.b64decode(token).decode().partition(":")[2]
        self.seen.append((method, path, token))
        if method not in ("GET", "HEAD"):
            send_response(connection, b"{}")
        elif self._is_private and token != TOKEN:
            connection.sendall(b'HTTP/1.1 401 X\r\nWWW-Authenticate: Basic realm="x"\r\nContent-Length: 0\r\n\r\n')
        else:
            body = self.files.get(path, b"") if method == "GET" else b""
            kind = "text/html" if path.startswith("/simple") else "application/json"
            send_response(connection, body, 200 if path in self.files else 404, kind)
