"""`VariableProject`: a project that declares two variables, driven through the command line."""

from __future__ import annotations

import json
import sys

from harness.command_line import CommandLine
from harness.runner import Result

_PRINT = "import os; print(os.environ['DB_PASSWORD'], os.environ.get('API_TOKEN'))"


class VariableProject:
    """
    Args:
        service: of the project, and of its remote unless ``more`` names one.
        more: the rest of the manifest.
    """

    def __init__(self, command: CommandLine, service: str, more: str = "") -> None:
        self.command = command
        (command.directory / "factorywager.toml").write_text(
            f'[project]\nname = "shop"\nservice = "{service}"\n'
            f"[secrets.DB_PASSWORD]\n[secrets.API_TOKEN]\nrequired = false\n{more}"
        )
        self("allow")

    def __call__(self, *words: str, value: str = "", status: int = 0) -> Result:
        return self.command.fw(*words, stdin=value, status=status)

    def read_variables(self) -> str:
        """What a program gets for the two variables."""
        return self("run", "--", sys.executable, "-Ic", _PRINT).out.decode().strip()

    def list_changes(self) -> dict[str, str]:
        changes = json.loads(self("sync", "plan", "--json").out)["changes"]
        return {each["name"]: each["held"] or each["action"] for each in changes}
