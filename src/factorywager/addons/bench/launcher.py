"""`Launcher`: measures whole processes from start to exit, and their peak memory."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from factorywager.system.processes import python_argv

from .measure import Case
from .worker import JsonLineProcess

_CHILD: Final = Path(__file__).with_name("launcher_child.py")


class Launcher(JsonLineProcess):
    """Starts programs with one environment.

    Args:
        directory: their working directory.
    """

    def __init__(self, env: Mapping[str, str], directory: str = "/") -> None:
        super().__init__(python_argv("-S", "-X", "utf8", str(_CHILD)), env)
        self._directory = directory

    def time(self, key: str, group: str, who: str, argv: Sequence[str], stdin: str = os.devnull) -> Case:
        """The time from a program's start to its exit.  ``stdin`` is the file that it reads."""
        return Case(key, group, who, lambda count: [run[0] for run in self._runs(argv, count, stdin)])

    def memory(self, key: str, group: str, who: str, argv: Sequence[str]) -> Case:
        """A program's peak memory (``ru_maxrss`` of wait4(2))."""
        return Case(key, group, who, lambda count: [run[1] for run in self._runs(argv, count)], unit="bytes")

    def _runs(self, argv: Sequence[str], count: int, stdin: str = os.devnull) -> Sequence[Sequence[float]]:
        runs: Sequence[Sequence[float]] = self.ask("\x1f".join([self._directory, stdin, str(count), *argv]))["runs"]
        return runs
