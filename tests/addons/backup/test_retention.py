"""`--keep` does not remove the last backup from before a store was lost."""

import os
import shutil
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.blocking import Secrets
from harness.backups import KEY
from harness.command_line import CommandLine

pytestmark = pytest.mark.external

_NAMES = ("db-password", "stripe-key", "github-token")


def _fill(command: CommandLine, *names: str, value: bytes = b"made-up") -> None:
    (command.directory / "backups").mkdir(exist_ok=True)
    for name in names:
        command.fw("set", name, stdin=value)


def _back_up(command: CommandLine) -> str:
    done = command.fw("vault backup backups --to", str(KEY.public), "--keep", "1", "--json")
    return str(done.json()["file"])


def _list(command: CommandLine) -> set[str]:
    return {f"backups/{path.name}" for path in (command.directory / "backups").iterdir()}


def _lose_vault(command: CommandLine) -> None:
    for path in Path(command.env["FACTORYWAGER_HOME"]).glob("vault*"):
        path.unlink()


@pytest.mark.long
@pytest.mark.parametrize(
    "anew",
    [("one",), pytest.param(_NAMES, marks=pytest.mark.smoke), ("a", "b", "c", "d")],
    ids=["one", "same names", "more"],
)
def test_keep_option_retains_the_last_backup_made_before_the_vault_was_lost(
    command: CommandLine, anew: tuple[str]
) -> None:
    _fill(command, *_NAMES)
    _back_up(command)
    good = _back_up(command)
    _lose_vault(command)
    _fill(command, *anew, value=b"other")
    _back_up(command)
    latest = _back_up(command)
    assert _list(command) == {good, latest}
    assert good in command.fw("vault backup backups --to", str(KEY.public), "--keep", "1").err
    status = command.fw("status")
    assert good in status.output
    (command.directory / "key").write_text(f"{KEY}\n")
    command.fw("vault restore", good, "--key", "key")
    if anew != _NAMES:
        latest = _back_up(command)
        assert _list(command) == {latest}
        status = command.fw("status")
        assert "backups" not in status.output


def test_keep_option_retains_an_older_backup_that_has_no_index(command: CommandLine) -> None:
    _fill(command, *_NAMES)
    good = _back_up(command)
    shutil.rmtree(Path(command.env["FACTORYWAGER_HOME"], "backups/indexes"), ignore_errors=True)
    _lose_vault(command)
    _fill(command, "one")
    latest = _back_up(command)
    assert _list(command) == {good, latest}


def test_keep_option_retains_no_extra_backup_after_ordinary_updates_and_deletions(command: CommandLine) -> None:
    _fill(command, *_NAMES)
    _back_up(command)
    _fill(command, *_NAMES, value=b"rotated")
    command.fw("delete", _NAMES[0])
    latest = _back_up(command)
    assert _list(command) == {latest}


def test_keep_retains_no_extra_backup_after_a_pull_has_pruned_a_secret(command: CommandLine) -> None:
    command.git("init -q")
    command.fw("init")
    _fill(command, "API_TOKEN", "DB_PASSWORD", "MAIL_KEY")
    command.fw("team init alice")
    command.fw("team push API_TOKEN --yes")
    _back_up(command)
    command.fw("delete --store team API_TOKEN --yes")
    command.fw("team pull API_TOKEN --prune --yes")
    command.fw("get API_TOKEN", status=3)
    latest = _back_up(command)
    assert _list(command) == {latest}


def _lose(*names: str) -> None:
    """Remove entries as another program would."""
    with Secrets("vault") as secrets, patch("factorywager.middleware.verbs.entries.record_deletions"):
        for name in names:
            assert secrets.delete("com.factorywager.cli", name)


def test_the_last_backup_of_a_single_lost_entry_stays_however_old_it_is(command: CommandLine) -> None:
    _fill(command, *_NAMES)
    _back_up(command)
    good = _back_up(command)
    _lose(_NAMES[0])
    _back_up(command)
    for record in Path(command.env["FACTORYWAGER_HOME"], "backups/indexes").iterdir():
        os.utime(record, (1e9, 1e9))
    latest = _back_up(command)
    assert _list(command) == {good, latest}


def test_keep_retains_the_backup_of_a_lost_entry_that_was_once_deleted(command: CommandLine) -> None:
    _fill(command, *_NAMES)
    _back_up(command)
    command.fw("delete", _NAMES[0])
    _fill(command, _NAMES[0])
    good = _back_up(command)
    _lose(_NAMES[0])
    latest = _back_up(command)
    assert _list(command) == {good, latest}


@pytest.mark.parametrize("words", ["purge db-password --yes", "rename db-password database"])
def test_keep_retains_no_extra_backup_after_purge_or_rename(command: CommandLine, words: str) -> None:
    _fill(command, *_NAMES)
    _back_up(command)
    command.fw(words)
    latest = _back_up(command)
    assert _list(command) == {latest}


def test_temporary_file_of_a_killed_backup_is_removed(command: CommandLine) -> None:
    _fill(command, "one")
    first = _back_up(command)
    killed, running, foreign = f"{first}.{'a' * 16}", f"{first}.{'b' * 16}", f"{first}.copy"
    for name in (killed, running, foreign):
        (command.directory / name).write_bytes(b"age")
    for name in (killed, foreign):
        os.utime(command.directory / name, (0, 0))
    second = _back_up(command)
    assert _list(command) == {second, running, foreign}


@pytest.mark.parametrize(
    ("names", "kept"),
    [("a b c", 1), ("a b c d e", 1), ("a b", 2), ("a b d", 2), ("a b d e", 2)],
    ids=["same", "added", "lost", "lost and added", "lost and more added"],
)
def test_job_with_a_new_home_keeps_another_backup_only_after_a_loss(
    command: CommandLine, names: str, kept: int
) -> None:
    config = command.directory / "config/factorywager/stores.toml"
    config.parent.mkdir(parents=True)
    for night, listed in enumerate(["a b c", "a b c", names]):
        entries = ", ".join(f'"app/{name}"' for name in listed.split())
        config.write_text(f'[mine]\nget = ["echo", "{night}", "{{entry}}"]\nlist = ["printf", \'%s\\n\', {entries}]\n')
        job = {"XDG_CONFIG_HOME": str(config.parents[1]), "FACTORYWAGER_HOME": str(command.directory / f"home{night}")}
        command.fw("store backup s.age --force --store mine --to", str(KEY.public), env=job)
    assert len(list(command.directory.glob("s.kept-*"))) == kept


def test_job_with_a_new_home_keeps_the_backup_of_a_keyring_or_vault(command: CommandLine) -> None:
    for night in range(2):
        job = {"FACTORYWAGER_HOME": str(command.directory / f"home{night}")}
        command.fw("set one", stdin=b"made-up", env=job)
        command.fw("store backup s.age --force --to", str(KEY.public), env=job)
    assert list(command.directory.glob(".s.age*")) == []
