"""`Ready`: the client of an installation from source, and the daemon that answers it."""

import os
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case, CaseError, SkippedCase
from harness.process import eventually
from harness.ready_client import install, plain_calls, servers

MEMORY: Final = "memory of the daemon"
NOT_COMPILED: Final = SkippedCase("the daemon", "not compiled: `apt install gcc`")

_LESSONS: Final = 5  # calls after which the server has the modules that a command needs
_TRIES: Final = 3  # for a turn in which the server did not answer each call
_QUIET: Final = 0.1  # seconds without work, after which a process counts as idle


class Ready:
    """A user whose commands are answered.

    Args:
        env: the user's environment; the server is one more program with it.

    Attributes:
        env: the same, for callers of the client.
        programs: where the client is, under its names.
    """

    def __init__(self, stack: ExitStack, env: Mapping[str, str]) -> None:
        home = Path(stack.enter_context(TemporaryDirectory(prefix="fw-ready-")))
        self.programs = home / "bin"  # nothing else may change here: then the server would end
        self.programs.mkdir()
        install(self.programs)
        self._calls = home / "calls"
        self._runtime = Path(env["XDG_RUNTIME_DIR"])
        self._stack = stack
        self.env = {**env, "PLAIN_CALLS": str(self._calls)}
        stack.callback(self._stop)
        subprocess.run([self.programs / "fw", "get", "nothing"], env=self.env, capture_output=True, timeout=60)  # noqa: PLW1510, S603 - starts the server
        (self._server,) = eventually(lambda: servers(self._runtime), "a server")

    def time(self, key: str, group: str, who: str, argv: Sequence[str | Path], directory: str | Path = "/") -> Case:
        """The time of a whole process, as `Launcher.time` has it."""
        launcher = Launcher(self.env, str(directory))
        self._stack.callback(launcher.stop)
        return self.served(launcher.time(key, group, who, [str(word) for word in argv]))

    def served(self, case: Case) -> Case:
        """The same case, in which the server must answer, once it has learned what that takes."""
        lessons = iter(range(_LESSONS))

        def measure(count: int) -> Sequence[float]:
            for _ in lessons:  # only the first time
                case.measure(1)
            for _ in range(_TRIES):
                before = self._left
                samples = case.measure(count)
                if self._left == before:
                    return samples
            raise CaseError("the plain program had to answer")

        return case._replace(measure=measure)

    def memory(self) -> Case:
        """The server's memory and that of its children, while nobody asks: their proportional set size (proc(5))."""
        return Case("library.ready_memory", MEMORY, "fw", lambda count: [self._memory()] * count, unit="bytes")

    @property
    def _left(self) -> int:
        """How many questions were left to the plain program."""
        return len(plain_calls(self._calls))

    def _memory(self) -> float:
        before: object = None
        try:
            while (now := [_worked(process) for process in self._processes()]) != before:
                before = now
                time.sleep(_QUIET)
            if not (server := _proportional(Path(f"/proc/{self._server}"))):
                raise CaseError("the daemon has ended")
            return server + sum(map(_proportional, self._processes()[1:]))
        except OSError as error:  # a process that keeps secrets shows its memory to root only
            raise CaseError(f"{error.filename}: {error.strerror}") from None

    def _processes(self) -> list[Path]:
        """The server and its children."""
        found = [Path(f"/proc/{self._server}")]
        for process in found:  # which grows meanwhile
            for children in process.glob("task/*/children"):
                with suppress(FileNotFoundError, ProcessLookupError):  # it has ended
                    found += [Path(f"/proc/{child}") for child in children.read_text().split()]
        return found

    def _stop(self) -> None:
        for server in servers(self._runtime):
            os.kill(server, signal.SIGTERM)


def _worked(process: Path) -> tuple[Path, list[str]]:
    """A process, and the time for which it has run, unless it has ended."""
    try:
        return process, process.joinpath("stat").read_text().rpartition(")")[2].split()[11:13]
    except FileNotFoundError, ProcessLookupError:
        return process, []


def _proportional(process: Path) -> float:
    """The bytes of a process; of a page that several have, its share. One that has ended has none."""
    try:
        lines = process.joinpath("smaps_rollup").read_text().splitlines()
    except FileNotFoundError, ProcessLookupError:
        return 0.0
    return sum(int(line.split()[1]) for line in lines if line.startswith("Pss:")) * 1024.0
