"""`Ready`: the client, compiled, with the plain program beside it, and a home that both use."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import pytest

import factorywager
from harness.default_store import dismiss_fallback_notice
from harness.parts import require
from harness.process import WAIT_TIMEOUT, eventually
from harness.ready_client import NAMES, install, plain_calls, servers
from harness.runner import Result

__all__ = ["NAMES", "Ready"]


class Ready:
    """An installation, and a user with a vault.

    Args:
        home: everything lies there.
        programs: the directory of the client.
    """

    def __init__(self, home: Path, programs: Path) -> None:
        self.programs = programs
        self.home = home / "home"
        self.directory = home / "work"
        self.runtime = Path(tempfile.mkdtemp(prefix="fw-run-"))  # a socket's path has 107 bytes at most
        self.calls = home / "calls"
        for each in (self.home, self.directory):
            each.mkdir(mode=0o700)
        self.env = {
            "PATH": f"{programs}{os.pathsep}{os.environ['PATH']}",
            "HOME": str(self.home),
            "XDG_RUNTIME_DIR": str(self.runtime),
            # Not all of `sys.path`: a server ends when such a folder changes, and ruff writes into the checkout.
            "PYTHONPATH": str(Path(factorywager.__file__).parents[1]),
            "PLAIN_CALLS": str(self.calls),
            "TZ": "UTC",
        }
        dismiss_fallback_notice(self.env)

    def __call__(
        self,
        *words: str,
        stdin: bytes = b"",
        env: Mapping[str, str] | None = None,
        inside: Sequence[str] = (),
        program: str = "fw",
    ) -> Result:
        """Run the client.

        Args:
            inside: a program that starts it in another execution context.
        """
        done = subprocess.run(
            [*inside, program, *words],
            input=stdin,
            capture_output=True,
            cwd=self.directory,
            env={**self.env, **(env or {})},
            timeout=WAIT_TIMEOUT,
            check=False,
        )
        return Result(done.returncode, done.stdout, done.stderr.decode())

    def plain(self, *words: str, **named) -> Result:
        """Run the plain program, through the same client."""
        return self(*words, **{**named, "env": {**(named.get("env") or {}), "FACTORYWAGER_READY": "0"}})

    def served(self, *words: str, **named) -> Result:
        """Run the client, which must get its answer from the server."""
        before = self.plain_calls
        done = self(*words, **named)
        assert self.plain_calls == before, f"left to the plain program: {words}"
        return done

    def refused(self, *words: str, **named) -> Result:
        """Run the client, which must execute the plain program, while there is a server."""
        assert self.servers
        before = self.plain_calls
        done = self(*words, **named)
        assert self.plain_calls == before + 1, f"served: {words}"
        return done

    @property
    def plain_calls(self) -> int:
        """How often the plain program was executed."""
        return len(plain_calls(self.calls))

    @property
    def servers(self) -> list[int]:
        """The numbers of the servers that listen."""
        return servers(self.runtime)

    def begin(self, *words: str, env: Mapping[str, str] | None = None) -> subprocess.Popen[bytes]:
        """Start the client, and go on."""
        return subprocess.Popen(
            ["fw", *words],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            cwd=self.directory,
            env={**self.env, **(env or {})},
        )

    def start(self) -> int:
        """Have the client start a server; its number."""
        self("get", "nothing")
        return eventually(lambda: self.servers, "a server")[0]

    def stop(self) -> None:
        for server in self.servers:
            with suppress(ProcessLookupError):  # a killed server's worker holds the socket a moment longer
                os.kill(server, 9)
        shutil.rmtree(self.runtime)


@pytest.fixture(scope="session")
def programs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The client under all its names."""
    require("cc")  # and Linux
    source = Path(factorywager.__file__).with_name("cli").joinpath("daemon/client.c").read_text()
    known_inits = source.partition("KNOWN_INITS[]")[2].partition("};")[0]
    init = Path("/proc/1/comm").read_text().strip()
    if os.readlink("/proc/self/ns/pid") != "pid:[4026531836]" and f'"{init}"' not in known_inits:
        pytest.skip(f"no daemon starts in a container whose PID 1 is {init}: start it with --init")
    directory = tmp_path_factory.mktemp("programs")
    install(directory)
    return directory


@pytest.fixture(scope="module")
def ready(programs: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ready]:
    """An installation with a server."""
    made = Ready(tmp_path_factory.mktemp("ready"), programs)
    made.plain("set", "token", stdin=b"made-up-value")
    made.start()
    yield made
    made.stop()


@pytest.fixture
def fresh(programs: Path, tmp_path: Path) -> Iterator[Ready]:
    """An installation of the test's own, without a server."""
    made = Ready(tmp_path, programs)
    made.plain("set", "token", stdin=b"made-up-value")
    yield made
    made.stop()
