"""`WindowsProject`: a project folder with its own vault, in which the command line runs under Wine."""

from __future__ import annotations

from pathlib import Path

import pytest

import factorywager

from ..default_store import remember_vault
from ..terminal import Terminal
from .wine import Done, Wine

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


class WindowsProject:
    """The folder is the current directory; ``local`` is the user's LOCALAPPDATA."""

    def __init__(self, wine: Wine, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.wine = wine
        self.root = directory / "shop"
        self.local = directory / "local"
        self.root.mkdir()
        self.local.mkdir()
        remember_vault(self.local / "factorywager")  # all tests share Wine's Credential Manager
        monkeypatch.chdir(self.root)
        self.python = wine.path(wine.python_home / "python.exe")
        # Wine sets LOCALAPPDATA from its registry, whatever the caller has
        (directory / "sitecustomize.py").write_text(
            f"import os; os.environ['LOCALAPPDATA'] = {wine.path(self.local)!r}\n"
        )
        self.env = {
            "PYTHONPATH": f"{wine.path(Path(factorywager.__file__).parents[1])};{wine.path(directory)}",
            "LANG": "C.UTF-8",
        }

    def declare(self, tables: str, **values: str) -> None:
        """Write the manifest, and store values."""
        (self.root / "factorywager.toml").write_text(f'[project]\nname = "com.example.shop"\n{tables}')
        for name, value in values.items():
            done = self.fw("set", name, "--yes", stdin=value.encode())
            assert done.status == 0, done

    def list_temporary_files(self) -> list[Path]:
        return list(self.local.glob("factorywager/temp/**/*"))

    def fw(self, *words: str, stdin: bytes = b"", **env: str) -> Done:
        return self.wine.factorywager(*words, stdin=stdin, env={**self.env, **env})

    def console(self, *words: str, **env: str) -> Terminal:
        env = {**self.env, "NO_COLOR": "1", **env}
        return self.wine.console(self.wine.launcher, *words, env=env, directory=self.root)

    def script(self, code: str, name: str = "program.py") -> list[str]:
        """The command that runs this Python code."""
        (self.root / name).write_text(code)
        return [self.python, name]

    def drive(self, code: str, *words: str, **env: str) -> str:
        """Run Python code on Windows whose ``start(**streams)`` starts the command line; returns what it prints."""
        done = self.wine.python(
            "-c", f"FW = [{self.wine.launcher!r}]\n{_DRIVER}{code}", *words, env={**self.env, **env}
        )
        assert done.status == 0, done
        return done.out.decode().strip()
