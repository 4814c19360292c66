"""What the tests of every tool share: a store that the helpers answer from, and the page of what came back."""

import shlex
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.change import LoginCall, ToolLogin
from factorywager.addons.integrations.setup.verification import LoginVerifier, Verification
from factorywager.flow import Flow
from harness.command_line import CommandLine
from harness.pages.helper_matrix import Matrix

SERVICE = "com.factorywager.helpers"


class Helpers:
    """The vault of this test, and the programs that tools start, on a path of their own.

    Attributes:
        path: the directory that the programs are in.
        env: the environment for the tool.
    """

    def __init__(self, command: CommandLine, path: Path) -> None:
        self.command = command
        self.path = path
        path.mkdir()
        self.env = {**command.env, "PATH": f"{path}:{command.env['PATH']}", "FACTORYWAGER_INTERACTIVE": "0"}

    def install(self, program: str, function: str) -> Path:
        """The console script, as an installer writes it, for this tree."""
        file = self.path / program
        module = {"program": "cli.main", "keyring": "contrib.keyring_command"}.get(function, "cli.helpers")
        name = "program" if function == "keyring" else function
        code = f"from factorywager.{module} import {name}; {name}()"
        file.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} -c "{code}" "$@"\n')
        file.chmod(0o755)
        return file

    def set(self, name: str, value: str) -> None:
        self.command.fw("set --quiet --service", SERVICE, "--", name, stdin=value)

    def get(self, name: str) -> str | None:
        done = self.command.fw("get -n --service", SERVICE, "--", name, status=(0, 3))
        return done.text if done.status == 0 else None

    def names(self) -> list[str]:
        return [each["name"] for each in self.command.fw("list --service", SERVICE, "--json").json()]

    def versions(self, name: str) -> int:
        """How often an entry was written."""
        return len(self.command.fw("history --service", SERVICE, "--json", "--", name).json())

    def lock(self) -> Path:
        """Give the vault a passphrase that nobody is there to type; returns the file that has it."""
        file = self.command.directory / "phrase"
        file.touch(0o600)
        file.write_text("made up of several words\n")
        phrase = {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(file)}
        verb = "rekey" if Path(self.command.env["FACTORYWAGER_HOME"]).exists() else "init"
        self.command.fw("vault", verb, "--mode", "passphrase", env=phrase)
        return file


@pytest.fixture
def helpers(command: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Helpers:
    monkeypatch.chdir(tmp_path)  # or `Place.fw` would read the files of the checkout where pytest was started
    return Helpers(command, tmp_path / "bin")


@pytest.fixture(scope="session")
def matrix(request: pytest.FixtureRequest) -> Matrix:
    return Matrix(write=request.config.getoption("--write-pages"))


@pytest.fixture
def unasked(monkeypatch: pytest.MonkeyPatch) -> None:
    """A double of every tool, which gets what it asks for: this is about files, and the logins are no real ones."""

    def ask(self: LoginVerifier, login: ToolLogin, calls: Sequence[LoginCall]) -> Flow[Verification]:
        yield from ()
        return self.plan(login, calls)

    monkeypatch.setattr(LoginVerifier, "verify", ask)
