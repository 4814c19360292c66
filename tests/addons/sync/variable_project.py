"""`VariableProject`: a project that declares two variables, driven through the command line."""

import sys

from harness.command_line import CommandLine

_PRINT = "import os; print(os.environ['DB_PASSWORD'], os.environ.get('API_TOKEN'))"


class VariableProject(CommandLine):
    """
    Args:
        command: whose directory and environment the project shares.
        service: of the project, and of its remote unless ``more`` names one.
        more: the rest of the manifest.
    """

    def __init__(self, command: CommandLine, service: str, more: str = "") -> None:
        super().__init__(command.directory)
        self.env = command.env
        (self.directory / "factorywager.toml").write_text(
            f'[project]\nname = "shop"\nservice = "{service}"\n'
            f"[secrets.DB_PASSWORD]\n[secrets.API_TOKEN]\nrequired = false\n{more}"
        )
        self.fw("allow")

    def read_variables(self) -> str:
        """What a program gets for the two variables."""
        return self.fw("run --", sys.executable, "-Ic", _PRINT).text.strip()

    def list_changes(self) -> dict[str, str]:
        changes = self.fw("sync plan --json").json()["changes"]
        return {each["name"]: each["held"] or each["action"] for each in changes}
