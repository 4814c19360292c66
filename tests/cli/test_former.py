"""Deprecated command names still work, print their replacement, and are hidden from help."""

from __future__ import annotations

import pytest

from factorywager.cli.registry import FORMER, NAMES, load
from factorywager.cli.schemas import find_document_type
from harness.command_line import CommandLine


@pytest.fixture
def changed(command: CommandLine) -> CommandLine:
    """A vault with an entry that has two versions, and another store in the environment."""
    for value in (b"first", b"second"):
        command.fw("set token", stdin=value)
    return command


def test_deprecated_vault_history_and_restore_always_use_the_vault(changed: CommandLine) -> None:
    elsewhere = {"FACTORYWAGER_STORE": "memory"}
    listed = changed.fw("vault history token --json", env=elsewhere)
    assert [(each["version"], each["current"]) for each in listed.json()] == [(1, False), (2, True)]
    assert listed.err == ("warning: `fw vault history` is deprecated; use `fw secret history --store vault`\n")
    restored = changed.fw("--quiet vault restore token 1 --json", env=elsewhere)
    assert restored.err == ""
    wanted = {"service": "com.factorywager.cli", "name": "token", "store": "vault", "restored": 1}
    assert restored.json().items() >= wanted.items()
    assert changed.fw("get token").out == b"first\n"


def test_vault_restore_needs_a_version(changed: CommandLine) -> None:
    changed.fw("vault restore token", status=2)
    assert changed.fw("get token").out == b"second\n"


def test_deprecated_commands_are_unlisted_but_have_their_own_help(command: CommandLine) -> None:
    shown = command.fw("--help").out + command.fw("vault --help").out
    for name, now in FORMER.items():
        assert name not in NAMES
        assert now.partition(" --")[0] in NAMES
        assert name.encode() not in shown
        command.fw("help", *name.split())
        assert find_document_type(name) == find_document_type(now.partition(" --")[0])
        assert load(name).__doc__
