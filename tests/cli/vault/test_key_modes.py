"""The vault's key modes as a user has them: one process makes, another unlocks, a third reads."""

from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.servers.gnome_keyring import GnomeKeyring

PHRASE = "FACTORYWAGER_VAULT_PASSPHRASE_FILE"


@pytest.fixture
def with_phrase(tmp_path: Path) -> dict[str, str]:
    file = tmp_path / "phrase"
    file.touch(0o600)
    file.write_text("made up of several words\n")
    return {PHRASE: str(file)}


@pytest.mark.long
def test_an_unlocked_vault_is_open_to_other_processes_until_it_is_locked(
    command: CommandLine, with_phrase: dict[str, str]
) -> None:
    command.fw("vault init --mode passphrase", env=with_phrase)
    command.fw("set token", stdin="made-up", env=with_phrase)
    command.fw("get token", status=5)

    command.fw("vault unlock --for 5m", env=with_phrase)
    assert command.fw("get token").out == b"made-up\n"
    assert b'"locked": false' in command.fw("vault status --json").out

    command.fw("vault lock")
    command.fw("get token", status=5)
    assert b'"locked": true' in command.fw("vault status --json").out


@pytest.mark.long
def test_vault_in_sealed_mode_opens_only_while_the_keyring_is_unlocked(
    command: CommandLine, keyring: GnomeKeyring
) -> None:
    keyring.start()
    command.env.update(keyring.bus.variables, FACTORYWAGER_STORE="vault")
    command.fw("vault init --mode sealed")
    command.fw("set token", stdin="made-up")
    assert command.fw("get token").out == b"made-up\n"

    keyring.lock()
    locked = command.fw("get token", status=8)
    assert locked.out == b""
    assert "keyring is locked" in locked.err

    keyring.unlock_without_prompt()
    command.fw("vault rekey --mode key-file")
    keyring.stop()
    assert command.fw("get token").out == b"made-up\n"
