"""`check` warns about the empty string that GitHub passes for a secret that does not exist."""

import pytest

from harness.command_line import CommandLine

pytestmark = pytest.mark.external


def test_an_empty_required_secret_is_a_warning(command: CommandLine) -> None:
    manifest = '[project]\nname = "com.example.p"\n[secrets]\nTOKEN = {}\nEXTRA = { required = false }\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    done = command.fw("check", env={"TOKEN": "", "EXTRA": ""})
    assert "empty value for TOKEN" in done.err, done.err
    assert "EXTRA" not in done.err, done.err
