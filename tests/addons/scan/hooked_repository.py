"""`Repository`: one whose hooks search for an entry of the vault, with git itself."""

import copy
from collections.abc import Mapping
from pathlib import Path
from typing import Self

from harness.command_line import CommandLine
from harness.runner import Result, Status

VALUE = "madeup_0123456789abcdefghijklmnop"


class Repository(CommandLine):
    """A repository whose hooks search for one entry of the vault. Commands run at its top."""

    def in_folder(self, folder: str | Path) -> Self:
        """Return a runner for another folder, with the same environment."""
        other = copy.copy(self)
        other.directory = self.directory / folder
        return other

    def install(self, *options: str, status: Status = 0) -> Result:
        """Install the hooks."""
        return self.fw("scan --install-hook", *options, status=status)

    def write(self, name: str, text: str) -> None:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def commit(self, message: str = "m", *, env: Mapping[str, str] | None = None, status: Status = 0) -> Result:
        """Stage everything and commit it. Git exits with 1 if a hook rejects the commit."""
        self.git("add --all")
        return self.git("commit --quiet --message", message, env=env, status=status)
