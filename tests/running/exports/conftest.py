"""A project for the tests of the shell's hook."""

from pathlib import Path

import pytest

from harness.command_line import CommandLine

from .hooked_shell import MANIFEST, VALUE


@pytest.fixture
def project(command: CommandLine) -> Path:
    directory = command.directory / "work" / "p"
    (directory / "sub").mkdir(parents=True)
    (directory / "factorywager.toml").write_text(MANIFEST)
    command.fw("set --service com.example.p a", stdin=VALUE)
    return directory
