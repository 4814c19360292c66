"""Commands that count on the keyring's history, when it cannot save the value that they replace."""

import os
import shlex
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from factorywager import Secrets
from factorywager.errors import CanceledError, StorageFullError
from harness import disk
from harness.backups import KEY, PUBLIC
from harness.command_line import CommandLine
from harness.in_process import fw
from harness.process import eventually
from harness.terminal import at_terminal

pytestmark = [pytest.mark.external, pytest.mark.linux("a small file system")]

NAME = "jwt-signing-key"
EDITOR = shlex.join([sys.executable, "-Sc", "import sys; open(sys.argv[-1], 'w').write('new')"])


@pytest.fixture
def full(keyring, small_disk: Path, command: CommandLine, monkeypatch: pytest.MonkeyPatch) -> CommandLine:
    """A secret with a previous version, whose history is on a full disk."""
    keyring.start()
    monkeypatch.chdir(command.directory)
    settings = {"FACTORYWAGER_STORE": "secret-service", "FACTORYWAGER_HOME": str(small_disk / "home")}
    for variable, value in settings.items():
        monkeypatch.setenv(variable, value)
    command.env.update(settings)
    for value in ("older", "good"):
        fw("set", NAME, stdin=value)
    disk.fill(small_disk, leave=8192)
    return command


@pytest.mark.parametrize(
    "line", [f"set {NAME} new", f"secret edit {NAME} --allow-disk", f"secret restore {NAME}", "generate-jwt --force"]
)
def test_a_command_asks_before_it_replaces_a_value_that_cannot_be_saved(full: CommandLine, line: str) -> None:
    terminal = at_terminal(full, *line.split(), VISUAL=EDITOR)
    terminal.expect("could not save the previous version")
    terminal.expect("Replace ")
    terminal.type("n\n")
    assert terminal.end() == CanceledError.exit_status
    assert fw("get", NAME).text == "good\n"


@pytest.mark.parametrize("options", [(), ("--yes",)])
def test_set_offers_no_undo_for_a_value_that_was_not_saved(full: CommandLine, options: tuple[str, ...]) -> None:
    terminal = at_terminal(full, "set", NAME, "new", *options)
    if not options:
        terminal.expect("Replace ")
        terminal.type("y\n")
    assert terminal.end() == 0
    assert "To undo" not in terminal.screen
    assert fw("get", NAME).text == "new\n"


def test_set_in_a_script_warns_and_replaces_a_value_that_cannot_be_saved(full: CommandLine) -> None:
    assert "could not save the previous version" in fw("set", NAME, stdin="new").err
    assert fw("get", NAME).text == "new\n"


def test_a_backup_does_not_replace_a_value_that_cannot_be_saved(full: CommandLine) -> None:
    other = {"FACTORYWAGER_HOME": os.path.abspath("other"), "FACTORYWAGER_STORE": "vault"}
    with Secrets() as secrets:
        (written,) = [info.modified for info in secrets.list("com.factorywager.cli")]
    eventually(lambda: datetime.now(UTC) > written + timedelta(seconds=1), "the backup's value is the newer one")
    fw("set", NAME, stdin="new", env=other)
    fw("store backup saved --to", PUBLIC, env=other)
    Path("key").write_text(f"{KEY}\n")

    fw("store restore saved --key key", status=StorageFullError.exit_status)
    assert fw("get", NAME).text == "good\n"
