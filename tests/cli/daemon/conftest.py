"""`Ready`: the client, compiled, with the plain program beside it, and a home that both use."""

import copy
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
from harness.runner import Result, Runner, Status, check_status

__all__ = ["NAMES", "Ready"]


class Ready(Runner):
    """An installation, and a user with a vault.

    `fw` runs the client. ``plain.fw``, ``served.fw`` and ``refused.fw`` also set or check who answers it.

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
        self._route = "any"
        dismiss_fallback_notice(self.env)

    @property
    def plain(self) -> Ready:
        """The same user, whose commands run the plain program, through the same client."""
        return self._with_route("plain")

    @property
    def served(self) -> Ready:
        """The same user, whose commands must get their answer from the server."""
        return self._with_route("served")

    @property
    def refused(self) -> Ready:
        """The same user, whose commands must execute the plain program, while there is a server."""
        return self._with_route("refused")

    def _with_route(self, route: str) -> Ready:
        other = copy.copy(self)
        other._route = route
        return other

    def run_program(
        self, *argv: str, stdin: bytes = b"", env: Mapping[str, str] | None = None, status: Status = 0
    ) -> Result:
        """Run the client under another name, or a program that starts it, such as a shell or a sandbox."""
        done = self._finish(argv, stdin, env or {})
        check_status(argv, done, status)
        return done

    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        return self._finish(["fw", *arguments], stdin, env)

    def _finish(self, argv: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        environment = {**self.env, **env}
        if self._route == "plain":
            environment["FACTORYWAGER_READY"] = "0"
        if self._route == "refused":
            assert self.servers

        before = self.plain_calls
        done = subprocess.run(
            argv,
            input=stdin,
            capture_output=True,
            cwd=self.directory,
            env=environment,
            timeout=WAIT_TIMEOUT,
            check=False,
        )
        if self._route == "served":
            assert self.plain_calls == before, f"left to the plain program: {argv}"
        if self._route == "refused":
            assert self.plain_calls == before + 1, f"served: {argv}"
        return Result(done.returncode, done.stdout, done.stderr.decode())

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
        self.fw("get nothing", status=3)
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
    made.plain.fw("set token", stdin="made-up-value")
    made.start()
    yield made
    made.stop()


@pytest.fixture
def fresh(programs: Path, tmp_path: Path) -> Iterator[Ready]:
    """An installation of the test's own, without a server."""
    made = Ready(tmp_path, programs)
    made.plain.fw("set token", stdin="made-up-value")
    yield made
    made.stop()
