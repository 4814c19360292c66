"""A shell script that `export` writes to a file may be for another machine, so it has every setting."""

import pytest

from harness.command_line import CommandLine
from migration.importing.workshop import SECRET, import_files, read


@pytest.mark.parametrize("destination", ["--output app.sh", "> app.sh"])
def test_export_to_a_file_includes_a_setting_that_the_caller_has_set(command: CommandLine, destination: str) -> None:
    import_files(command, {".env": f"API_TOKEN={SECRET}\nPORT=3000\n"})
    command.env["PORT"] = "3000"
    assert "export PORT=" not in command.fw("export").text
    command.shell(f"fw export {destination}")
    assert "export PORT='3000'\n" in read(command, "app.sh")
