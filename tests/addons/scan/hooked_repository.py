"""`Repository`: one whose hooks search for an entry of the vault, with git itself."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from harness.command_line import CommandLine
from harness.runner import Result

VALUE = "madeup_0123456789abcdefghijklmnop"
_GIT = "git -c user.name=n -c user.email=e -c protocol.file.allow=always"


class Repository:
    """A repository whose hooks search for one entry of the vault."""

    def __init__(self, command: CommandLine, directory: Path) -> None:
        self.command = command
        self.directory = directory

    def git(self, line: str, **env: str) -> Result:
        """Run git, with these variables besides."""
        done = subprocess.run(
            ["sh", "-c", f"{_GIT} {line}"],
            capture_output=True,
            cwd=self.directory,
            env={**self.command.env, **env},
            timeout=60,
            check=False,
        )
        return Result(done.returncode, done.stdout, done.stderr.decode())

    def install(self, *options: str, directory: Path | None = None, **env: str) -> Result:
        """Install the hooks from a directory of the repository."""
        done = subprocess.run(
            [sys.executable, "-m", "factorywager", "scan", "--install-hook", *options],
            capture_output=True,
            cwd=directory or self.directory,
            env={**self.command.env, **env},
            timeout=60,
            check=False,
        )
        return Result(done.returncode, done.stdout, done.stderr.decode())

    def write(self, name: str, text: str) -> None:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def commit(self, message: str = "m", **env: str) -> Result:
        """Stage everything and commit it."""
        assert self.git("add --all").status == 0
        return self.git(f"commit --quiet --message '{message}'", **env)
