"""Two machines: one with a project and its vault, and one with an empty home and a checkout under another name."""

import os
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from harness.command_line import CommandLine
from harness.default_store import dismiss_fallback_notice
from harness.process import Process

TOKEN, PASSWORD, LOGIN = "madeUpQ7x9Lm2Zp4Rt8Vw1Yb", "madeUpK3n8Hs5Dw2Fg6Jc9Te", "madeUpB4v7Xr1Ua5Ny8Mq2Lz"
MANIFEST = """
[project]
name = "shop"
service = "com.example.shop"

[secrets]
API_TOKEN = {}
DB_PASSWORD = {}
OPTIONAL = { required = false }
"""


class Machines:
    def __init__(self, command: CommandLine, folder: Path) -> None:
        self.here = command
        self.home = folder / "box"
        self.checkout = self.home / "another-name"
        self.checkout.mkdir(parents=True)
        self.started: list[Process] = []
        command.directory = folder / "shop"
        command.directory.mkdir()
        self.write_manifest(MANIFEST)
        self.store("com.example.shop", {"api-token": TOKEN, "db-password": PASSWORD})
        path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
        self.variables = {"HOME": str(self.home), "PATH": path}
        dismiss_fallback_notice(self.variables)

    def store(self, service: str, values: dict[str, str]) -> None:
        with Secrets("vault", strict=None) as secrets:
            secrets.set_many(service, values)

    def write_manifest(self, text: str) -> None:
        for directory in (self.here.directory, self.checkout):
            (directory / "factorywager.toml").write_text(text)

    def start(self, *words: str) -> Process:
        """Start `fw` on this machine."""
        argv = ["env", "-C", str(self.here.directory), sys.executable, "-m", "factorywager", *words]
        self.started.append(Process(argv, env=self.here.env, stdin=b""))
        return self.started[-1]

    def list_leaks(self) -> list[Path]:
        """Return the other machine's files that hold a value or belong to a vault."""
        return [
            path
            for path in self.home.rglob("*")
            if path.is_file()
            and (".local/share" in str(path) or any(each.encode() in path.read_bytes() for each in (TOKEN, LOGIN)))
        ]


@pytest.fixture
def machines(command: CommandLine, tmp_path: Path) -> Iterator[Machines]:
    made = Machines(command, tmp_path)
    yield made
    for process in made.started:
        process.stop()
