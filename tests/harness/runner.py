"""`Runner`: how a test runs `fw` and git. A command must exit with 0, unless the test names another status."""

import json
import os
import shlex
import subprocess
from abc import ABC, abstractmethod
from collections.abc import Container, Mapping, Sequence
from dataclasses import astuple, dataclass
from pathlib import Path
from typing import Any

from .parts import require

Word = str | os.PathLike[str]
Status = int | Container[int] | None  # one exit status, several, or any

_GIT_DEFAULTS = str(Path(__file__).with_name("gitconfig"))


@dataclass(frozen=True, eq=False)
class Result:
    """A finished command.

    With a tuple, ``secret not in result`` and ``result != "text"`` would pass whatever was printed. Here they raise,
    as does asking for its truth value.
    """

    status: int
    out: bytes
    err: str

    @property
    def text(self) -> str:
        """Standard output."""
        return self.out.decode()

    @property
    def output(self) -> str:
        """Standard output, then standard error."""
        return self.text + self.err

    @property
    def unwrapped(self) -> str:
        """`output` as one line, for a message that may be wrapped anywhere."""
        return " ".join(f"{self.text} {self.err}".split())

    def json(self) -> Any:
        return json.loads(self.out)

    def __bool__(self) -> bool:
        raise TypeError("a Result has no truth value: use .status, .text or .output")

    def __contains__(self, item: object) -> bool:
        raise TypeError("a Result cannot be searched: use .text, .err or .output")

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Result):
            raise TypeError("a Result equals only another one: use .status, .text or .output")
        return astuple(self) == astuple(other)


class Runner(ABC):
    """Runs `fw` and git. A subclass decides in `_execute` how and where `fw` runs, and never overrides `fw`.

    Attributes:
        directory: where git runs. Most runners start `fw` there too, but `InProcess` uses the current directory.
    """

    directory: Path
    env: Mapping[str, str]

    def fw(
        self,
        line: str = "",
        *words: Word,
        stdin: str | bytes = "",
        env: Mapping[str, str] | None = None,
        status: Status = 0,
    ) -> Result:
        """Run `fw` without a terminal: ``fw("set API_KEY", stdin="example")``, ``fw("scan", path, status=20)``.

        Args:
            line: arguments that are split at whitespace. Quotes and backslashes mean nothing.
            words: more arguments, which are passed as they are.
            env: variables to add for this command.
            status: the exit status to require. ``None`` accepts any, and needs a comment that says why.
        """
        __tracebackhide__ = True
        arguments = _list_arguments(line, words)
        result = self._execute(arguments, _encode(stdin), env or {})
        check_status(["fw", *arguments], result, status)
        self.check_output(arguments, result)
        return result

    def git(
        self,
        line: str,
        *words: Word,
        stdin: str | bytes = "",
        env: Mapping[str, str] | None = None,
        status: Status = 0,
    ) -> Result:
        """Run git in this runner's directory and environment, with arguments as for `fw`."""
        __tracebackhide__ = True
        return git(self.directory, line, *words, stdin=stdin, env={**self.env, **(env or {})}, status=status)

    def check_output(self, arguments: Sequence[str], result: Result) -> None:  # noqa: B027 - most runners need none
        """Override this to assert something about every `fw` command, such as that it prints no secret."""

    @abstractmethod
    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        """Run `fw`, whatever its status."""


def git(
    directory: Path,
    line: str,
    *words: Word,
    stdin: str | bytes = "",
    env: Mapping[str, str] = os.environ,
    status: Status = 0,
) -> Result:
    """Run git, with arguments as for `Runner.fw`. Here, ``env`` is the whole environment."""
    __tracebackhide__ = True
    command = [*require("git"), *_list_arguments(line, words)]
    done = subprocess.run(
        command,
        input=_encode(stdin),
        capture_output=True,
        cwd=directory,
        env={"GIT_CONFIG_SYSTEM": _GIT_DEFAULTS, **env},
        timeout=120,
        check=False,
    )
    result = Result(done.returncode, done.stdout, done.stderr.decode(errors="replace"))
    check_status(command, result, status)
    return result


def check_status(command: Sequence[str], result: Result, expected: Status = 0) -> None:
    """Fail with the command and its output unless it has the expected status."""
    __tracebackhide__ = True
    if expected is None:
        return

    allowed = (expected,) if isinstance(expected, int) else expected
    if result.status not in allowed:
        raise AssertionError(
            f"`{shlex.join(command)}` exited with {result.status}, not {expected}\n"
            f"--- stdout\n{result.out.decode(errors='replace')}\n--- stderr\n{result.err}"
        )


def _list_arguments(line: str, words: Sequence[Word]) -> list[str]:
    return [*line.split(), *map(os.fspath, words)]


def _encode(stdin: str | bytes) -> bytes:
    return stdin.encode() if isinstance(stdin, str) else stdin
