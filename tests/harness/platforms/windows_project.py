"""`WindowsCommandLine` runs `fw` under Wine; `WindowsProject` adds a project folder with its own vault."""

from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest

import factorywager

from ..default_store import remember_vault
from ..runner import Result, Runner
from ..terminal import Terminal
from .wine import Wine

_DRIVER = """\
import ctypes, json, os, sys, time
from importlib import import_module
from subprocess import PIPE, STDOUT, Popen, TimeoutExpired
kernel = ctypes.windll.kernel32
kernel.OpenProcess.restype = ctypes.c_void_p
def start(**streams): return Popen([*FW, *sys.argv[1:]], bufsize=0, **streams)
def open_process(pid): return ctypes.c_void_p(kernel.OpenProcess(0x100001, False, int(pid)))  # to wait and terminate
def has_ended(process, seconds=30): return kernel.WaitForSingleObject(process, seconds * 1000) == 0
def eventually(check): return import_module('factorywager.testing.waiting').eventually(check, 'the change')
"""


class WindowsCommandLine(Runner):
    """Runs this working tree's `fw` in the current directory. All tests share Wine's Credential Manager.

    Args:
        env: variables to add to Wine's.
        program: what to start instead of ``fw.exe``, such as Python with a mock.
    """

    directory = Path()

    def __init__(self, wine: Wine, env: Mapping[str, str] | None = None, program: Sequence[str] = ()) -> None:
        self.wine = wine
        self.program = list(program or [wine.launcher])
        self.python = wine.path(wine.python_home / "python.exe")
        self.env = {"PYTHONPATH": wine.path(Path(factorywager.__file__).parents[1]), **(env or {})}

    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        return self.wine.run([*self.program, *arguments], env={**self.env, **env}, stdin=stdin)


class WindowsProject(WindowsCommandLine):
    """The folder is the current directory; ``local`` is the user's LOCALAPPDATA."""

    def __init__(self, wine: Wine, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(wine, {"LANG": "C.UTF-8"})
        self.directory = directory / "shop"
        self.local = directory / "local"
        self.directory.mkdir()
        self.local.mkdir()
        remember_vault(self.local / "factorywager")  # all tests share Wine's Credential Manager
        monkeypatch.chdir(self.directory)
        # Wine sets LOCALAPPDATA from its registry, whatever the caller has
        (directory / "sitecustomize.py").write_text(
            f"import os; os.environ['LOCALAPPDATA'] = {wine.path(self.local)!r}\n"
        )
        self.env["PYTHONPATH"] += f";{wine.path(directory)}"

    def declare(self, tables: str, **values: str) -> None:
        """Write the manifest, and store values."""
        (self.directory / "factorywager.toml").write_text(f'[project]\nname = "com.example.shop"\n{tables}')
        for name, value in values.items():
            self.fw("set", name, "--yes", stdin=value)

    def list_temporary_files(self) -> list[Path]:
        return list(self.local.glob("factorywager/temp/**/*"))

    def console(self, *words: str, **env: str) -> Terminal:
        env = {**self.env, "NO_COLOR": "1", **env}
        return self.wine.console(self.wine.launcher, *words, env=env, directory=self.directory)

    def script(self, code: str, name: str = "program.py") -> list[str]:
        """The command that runs this Python code."""
        (self.directory / name).write_text(code)
        return [self.python, name]

    def drive(self, code: str, *words: str, **env: str) -> str:
        """Run Python code on Windows whose ``start(**streams)`` starts the command line; returns what it prints."""
        done = self.wine.python(
            "-c", f"FW = [{self.wine.launcher!r}]\n{_DRIVER}{code}", *words, env={**self.env, **env}
        )
        assert done.status == 0, done
        return done.text.strip()
