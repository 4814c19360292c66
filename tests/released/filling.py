"""`Filling`: a released program at work in an empty home, as its user would have it work."""

import functools
import json
import os
import shutil
import signal
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from harness.runner import Result

from .checks import Check, Line, answers
from .place import desktop, environment, inside, machine

# Kills the process in the middle of a migration: where it is about to put the N-th changed file in the old one's place.
_KILLED = """
import os, runpy, signal, sys

left = int(sys.argv.pop(1))
sys.dont_write_bytecode = True  # that renames files too

def watch(event, arguments):
    global left
    if event == "os.rename" or event == "ctypes.dlsym" and arguments[1] == "renameat2":
        left -= 1
        if left == 0:
            os.kill(os.getpid(), signal.SIGKILL)

sys.addaudithook(watch)
sys.argv[0] = "factorywager"
runpy.run_module("factorywager", run_name="__main__")
"""

_PATIENCE = 120


class Filling:
    """
    Args:
        program: the released ``factorywager``, in its own environment.
        directory: an empty one.

    Attributes:
        home: what is at the mount.
        bus: the address of the session bus while there is one.
        checks: what is asked once everything is in the home, by name.
    """

    def __init__(self, program: Path, directory: Path) -> None:
        self._program = program
        self._machine = machine(directory)
        self._clock: dict[str, str] = {}
        self.home = directory / "home"
        self.bus = ""
        self.checks: dict[str, Check] = {}
        for folder in (self.home, self.home / "home", self.home / "run"):
            folder.mkdir(mode=0o700)

    # --- what its user does -------------------------------------------------------------------

    def do(
        self, *words: str, at: str = "home", env: Mapping[str, str] = {}, stdin: str = "", status: int = 0
    ) -> Result:
        """Run one command, which must end with this status."""
        return self._ended(self._run(Line(words, at, env, stdin)), status)

    def killed(self, number: int, *words: str, at: str, env: Mapping[str, str]) -> None:
        """Run a migration that is killed when it is about to change its ``number``-th file."""
        self._ended(self._run(Line(words, at, env), [self._python, "-c", _KILLED, str(number)]), -signal.SIGKILL)
        assert any((self.home / at).glob(".factorywager-*")), "it was killed too early: there is no draft"

    def python(self, text: str) -> None:
        """Run a program that uses the released library."""
        self._ended(self._run(Line([text]), [self._python, "-c"]), 0)

    def shell(self, text: str, *, at: str, env: Mapping[str, str] = {}) -> None:
        """Run a shell command, which must succeed."""
        self._ended(self._run(Line(["-c", text], at, env, program="sh")), 0)

    @property
    def path_variable(self) -> dict[str, str]:
        """A ``PATH`` on which other tools find the released program."""
        return {"PATH": f"{self._program.parent}:{os.environ['PATH']}"}

    def write(self, name: str, text: str, mode: int = 0o644) -> None:
        """A file of the user's own."""
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)

    def check(self, name: str, *lines: Line, files: Sequence[str] = ()) -> None:
        """Have the program answer these in the end, in a copy of the home."""
        assert name not in self.checks, name
        self.checks[name] = Check(lines, files)

    # --- the program --------------------------------------------------------------------------

    @property
    def _python(self) -> str:
        return str(self._program.with_name("python"))

    def _run(self, line: Line, program: Sequence[str] = ()) -> Result:
        return self._run_in(self.home, self.bus, line, program, alone=False)

    def _run_in(self, home: Path, bus: str, line: Line, program: Sequence[str] = (), *, alone: bool = True) -> Result:
        done = subprocess.run(
            [*inside(home, line.at, alone=alone), *(program or [line.program or str(self._program)]), *line.words],
            input=line.stdin.encode(),
            capture_output=True,
            env=environment(self._machine, {"PYTHON": self._python} | self._clock | line.variables(bus)),
            timeout=_PATIENCE,
            check=False,
            start_new_session=True,
        )
        return Result(done.returncode, done.stdout, done.stderr.decode())

    @staticmethod
    def _ended(done: Result, status: int) -> Result:
        assert done.status == status, f"status {done.status}\n{done.out.decode(errors='replace')}{done.err}"
        return done

    def _answered(self, made: int) -> Iterator[tuple[str, list[Any]]]:
        """Each check's answers, at the time to which the tests turn the clock back: some depend on a record's age."""
        for name, check in self.checks.items():
            with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
                copy = Path(directory, "copy")
                shutil.copytree(self.home, copy, symlinks=True)
                bus = stack.enter_context(desktop(copy)) if check.needs_keyring else ""
                self._clock = {"CLOCK_BEHIND": str(int(time.time()) - made)}
                yield name, answers(check, functools.partial(self._run_in, copy, bus), copy)

    # --- what is committed --------------------------------------------------------------------

    def save(self, into: Path) -> None:
        """Write ``home.tar.xz`` and ``expected.json``."""
        into.mkdir(exist_ok=True)
        made = int(time.time())
        with tarfile.open(into / "home.tar.xz", "w:xz", preset=9) as archive:
            archive.add(self.home, ".", filter=_packed)
        checks = {name: {**_plain(self.checks[name]), "answers": told} for name, told in self._answered(made)}
        told = ",\n".join(f"{_text(name)}: {_text(check)}" for name, check in checks.items())  # a line for each
        text = f'{{"made": {made}, "checks": {{\n{told}\n}}}}\n'
        (into / "expected.json").write_text(text)


def _text(document: Any) -> str:
    return json.dumps(document, ensure_ascii=False)


def _packed(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
    """Without what belongs to running processes; root's, so that root can unpack it for itself."""
    if member.name.endswith(("lock", ".cache")) or not (member.isreg() or member.isdir() or member.issym()):
        return None
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    return member


def _plain(check: Check) -> dict[str, Any]:
    """As JSON has it, without what is as usual."""
    usual = Line(())._asdict()
    lines = [{key: value for key, value in line._asdict().items() if value != usual[key]} for line in check.lines]
    return {"lines": lines, "files": check.files}
