"""A home directory that gets another path, as on a new machine: what was changed there can still be undone."""

import os
import sys
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.integrations import INTEGRATIONS, IntegrationRecord
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.operations import Operations
from factorywager.records.journal import HomeRelocation
from factorywager.records.reader import JournalReader
from factorywager.stores.store import Terms
from factorywager.stores.vault.entries import VaultEntries
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine

_NPMRC = "//registry.npmjs.org/:_authToken=npm_made0up0000000000000000000000000000\n"


def _at_home(command: CommandLine, home: Path) -> None:
    command.env |= {"HOME": str(home), "PATH": f"{home}/bin:{os.environ['PATH']}"}
    command.env.pop("FACTORYWAGER_HOME", None)
    command.directory = home / "shop"


@pytest.mark.parametrize("old_home_is_left", [False, True])
def test_migrations_and_integrations_are_undone_in_a_home_that_has_moved(
    command: CommandLine, tmp_path: Path, old_home_is_left: bool
) -> None:
    old, new = tmp_path / "alice", tmp_path / "elsewhere" / "alice.b"
    (old / "shop").mkdir(parents=True)
    (old / "bin").mkdir()
    (old / "bin/factorywager").touch(0o700)
    (old / "bin/factorywager").write_text(f'#!/bin/sh\nexec "{sys.executable}" -m factorywager "$@"\n')
    (old / "shop/.env").write_text("API_TOKEN=made-up-1\n")
    (old / ".npmrc").write_text(_NPMRC)
    _at_home(command, old)
    command.fw("migrate --all --replace")
    command.fw("integrate npm")
    assert "made" not in (old / "shop/.env").read_text() + (old / ".npmrc").read_text()

    new.parent.mkdir()
    old.rename(new)
    if old_home_is_left:  # of a user whom the machine still has, with nothing in it
        old.mkdir()
    _at_home(command, new)
    (run,) = command.fw("migrate --list --json").json()["migrations"]
    assert run["files"] == [str(new / "shop/.env")]
    command.fw("migrate --undo")
    command.fw("integrate npm --undo")
    assert (new / "shop/.env").read_text() == "API_TOKEN=made-up-1\n"
    assert (new / ".npmrc").read_text() == _NPMRC


def test_journal_is_readable_if_its_recorded_home_path_is_damaged(own_environment: None) -> None:
    operations = Operations(VaultStore(os.environ["FACTORYWAGER_HOME"]), timeout=30)
    ledger = run(JournalReader.from_operations(operations, INTEGRATIONS).open_writer())
    journal = run(ledger.begin([IntegrationRecord("npm", "/made-up", False)], {}, 1_800_000_000))

    def damage(entries: VaultEntries) -> None:
        entries._engine.execute("update versions set sealed = zeroblob(40) where name like '%/kept/home'")

    terms = Terms(Deadline(30), False)
    run(ledger.reader.vault.access.write(damage, terms))
    (found,) = run(ledger.journals())
    assert found == journal
    assert run(ledger.reader.read_relocation(found))("/made-up") == "/made-up"
    ledger.close()


def test_recorded_path_maps_to_the_new_home_directory_if_the_file_exists_in_both_homes(tmp_path: Path) -> None:
    """The old one is left, as another user's."""
    for home in ("old", "new"):
        (tmp_path / home).mkdir()
        (tmp_path / home / "file").touch()
    way = HomeRelocation(str(tmp_path / "old"), str(tmp_path / "new"))
    assert way(str(tmp_path / "old/file")) == str(tmp_path / "new/file")


def test_recorded_path_is_unchanged_if_the_file_exists_only_in_the_old_home_directory(tmp_path: Path) -> None:
    """`HOME` is another one for a moment, as with sudo."""
    way = HomeRelocation(str(tmp_path), "/made-up")
    (tmp_path / "there").touch()
    assert way(str(tmp_path / "there")) == str(tmp_path / "there")
    assert way(str(tmp_path / "gone")) == f"/made-up{os.sep}gone"
    assert way("/etc/gone") == "/etc/gone"
