"""`vault backup` and `vault restore` as their users type them."""

import json
import os
import plistlib
import re
import shutil
import subprocess
from pathlib import Path
from unicodedata import normalize

import pytest

from factorywager.model.ref import VAULT_KEYS_SERVICE
from harness.backups import KEY, back_up
from harness.command_line import CommandLine
from harness.disk import fill
from harness.parts import require
from harness.shell import Question, Shell

_PHRASE = b"made up of words\n"


@pytest.fixture
def new(command: CommandLine, tmp_path: Path) -> CommandLine:
    """Another computer, which reaches the same folder."""
    there = CommandLine(command.directory)
    there.env |= {"FACTORYWAGER_HOME": str(tmp_path / "new"), "HOME": str(tmp_path / "new-home")}
    (tmp_path / "new-home").mkdir()
    return there


@pytest.fixture
def key(command: CommandLine) -> str:
    """The file with the private key; returns the public one."""
    (command.directory / "key").write_text(f"{KEY}\n")
    return str(KEY.public)


@pytest.mark.long
def test_passphrase_backup_restores_values_and_history(command: CommandLine, new: CommandLine) -> None:
    for value in (b"one", b"two"):
        command.fw("set token", stdin=value)
    made = command.fw("vault backup file --json", stdin=_PHRASE)
    document = made.json()
    assert (document["file"], document["entries"], document["lost"]) == ("file", 1, [])
    file = command.directory / "file"
    assert (file.stat().st_mode & 0o777, document["size"]) == (0o600, file.stat().st_size)
    wrong = new.fw("vault restore file", stdin="something else", status=7)
    assert wrong.err.splitlines()[0] == "error: cannot decrypt file with this passphrase"
    assert new.fw("vault restore file --dry-run", stdin=_PHRASE).err.startswith("Would restore 1 of 1 secret to")
    new.fw("get token", status=3)
    new.fw("vault restore file", stdin=_PHRASE)
    assert new.fw("get token").out == b"two\n"
    assert new.fw("get token --version 1").out == b"one\n"


@pytest.mark.long
@pytest.mark.parametrize(("made", "typed"), [("NFC", "NFD"), ("NFD", "NFC")])
def test_a_passphrase_may_be_typed_on_another_system(
    command: CommandLine, new: CommandLine, made: str, typed: str
) -> None:
    """Where an accent is a character of its own, or where it is not."""
    command.fw("set token", stdin="made-up")
    command.fw("vault backup file", stdin=normalize(made, "Größe très élevée"))
    new.fw("vault restore file", stdin=normalize(typed, "Größe très élevée\n"))
    assert new.fw("get token").out == b"made-up\n"


@pytest.mark.external
def test_age_opens_the_file_without_this_program(command: CommandLine, key: str) -> None:
    (age,) = require("age")
    command.fw("set token", stdin="grün")
    command.fw("vault backup file --to", key)
    shown = subprocess.run([age, "-d", "-i", "key", "file"], cwd=command.directory, capture_output=True, check=True)
    head, *lines, end = map(json.loads, shown.stdout.splitlines())
    assert (head["factorywager-backup"], head["store"], end) == (1, "vault", {"lines": 2})
    (entry,) = lines
    assert (
        entry.items() >= {"service": "com.factorywager.cli", "name": "token", "current": True, "value": "grün"}.items()
    )


def test_rotation_can_be_undone_after_a_restore_on_another_computer(
    command: CommandLine, new: CommandLine, key: str
) -> None:
    command.fw("set token", stdin="one")
    command.fw("rotate token --driver generated")
    command.fw("vault backup file --to", key)
    assert new.fw("vault restore file --key key --dry-run --json").json()["runs"]
    new.fw("vault restore file --key key")
    new.fw("rotate token --undo")
    assert new.fw("get token").out == b"one\n"
    # again, beside a run of its own, whose fingerprints are made with another key
    command.fw("vault restore file --key key")
    command.fw("rotate token --undo")


@pytest.mark.smoke
@pytest.mark.long
def test_backups_of_three_computers_merge_and_keep_their_undo_records(command: CommandLine, tmp_path: Path) -> None:
    """Each computer has its own key, which an undo uses to recognize a file."""
    (command.directory / "key").write_text(f"{KEY}\n")
    home = Path(command.env["HOME"])
    for number in range(3):
        computer = CommandLine(home / f"shop-{number}")
        computer.directory.mkdir()
        (computer.directory / ".env").write_text(f"API_TOKEN=made_up_token_{number}\n")
        computer.env["FACTORYWAGER_HOME"] = str(tmp_path / f"home-{number}")
        computer.fw("migrate --replace")
        computer.fw("vault backup", str(tmp_path / f"file-{number}"), "--to", str(KEY.public))
    for number in (0, 1, 0):
        computer.fw("vault restore", str(tmp_path / f"file-{number}"), "--key", str(command.directory / "key"))
    for number in range(3):
        computer.directory = home / f"shop-{number}"
        computer.fw("migrate --undo")
        assert (computer.directory / ".env").read_text() == f"API_TOKEN=made_up_token_{number}\n"


def test_restore_recovers_the_service_name_of_a_folder_that_has_no_manifest(
    command: CommandLine, new: CommandLine
) -> None:
    for computer in (command, new):
        computer.directory = Path(computer.env["HOME"], "shop")
        computer.directory.mkdir()
    (command.directory / ".env").write_text("API_TOKEN=made_up_token_123456\n")
    command.fw("migrate")
    back_up(command)
    old = command.directory
    new.fw("vault restore", str(old / "saved"), "--key", str(old / "key"))
    assert new.fw("get api-token").out == b"made_up_token_123456\n"


def test_restore_recovers_undo_records_whose_key_was_lost(command: CommandLine) -> None:
    command.fw("set token", stdin="one")
    command.fw("rotate token --driver generated")
    back_up(command)
    keys = [each["name"] for each in command.fw("list --service", VAULT_KEYS_SERVICE, "--internal", "--json").json()]
    for name in keys:
        command.fw("delete", name, "--service", VAULT_KEYS_SERVICE, "--internal", "--yes")
    for copy in Path(command.env["FACTORYWAGER_HOME"]).glob("*/*/*.copy"):  # which the vault opens by itself
        copy.unlink()
    command.fw("rotate token --undo", status=3)
    command.fw("vault restore saved --key key")
    command.fw("rotate token --undo")
    assert command.fw("get token").out == b"one\n"


def test_restore_writes_secrets_even_if_the_rotation_records_are_damaged(
    command: CommandLine, new: CommandLine
) -> None:
    for computer in (command, new):
        computer.fw("set token", stdin="one")
        computer.fw("rotate token --driver generated")
    command.fw("set other", stdin="two")
    back_up(command)
    for header in Path(new.env["FACTORYWAGER_HOME"], "rotations").glob("*/vault.header"):
        header.write_text("damaged")
        next(header.parent.glob("*.copy")).unlink()
    done = new.fw("vault restore saved --key key", status=14)
    assert "could not restore the backup's records of rotations" in done.err
    assert new.fw("get other").out == b"two\n"


def test_restore_keeps_and_lists_newer_values(command: CommandLine, key: str) -> None:
    for name in ("same", "changed", "gone"):
        command.fw("set", name, stdin="old")
    command.fw("vault backup file --to", key)
    command.fw("set changed", stdin="new")
    command.fw("delete gone")
    done = command.fw("vault restore file --key key")
    assert done.text.splitlines()[1].split()[:3] == ["newer", "here", "com.factorywager.cli/changed"]
    assert "Restored 1 of 3 secrets" in done.err
    assert command.fw("get changed").out == b"new\n"
    assert command.fw("get gone").out == b"old\n"


def test_backup_overwrites_an_existing_file_only_with_force(command: CommandLine, key: str) -> None:
    command.fw("set token", stdin="one")
    (command.directory / "file").write_text("somebody's")
    refused = command.fw("vault backup file --to", key, status=12)
    assert "--force to overwrite it" in refused.err
    assert (command.directory / "file").read_text() == "somebody's"
    command.fw("vault backup file --to", key, "--force")
    command.fw("vault restore file --key key")


@pytest.mark.external
def test_backup_leaves_no_partial_file_on_a_full_disk_or_missing_directory(
    command: CommandLine, key: str, small_disk: Path
) -> None:
    command.fw("set token", stdin=os.urandom(200_000).hex())
    fill(small_disk, 100_000)
    full = command.fw("vault backup", f"{small_disk}/file", "--to", key, status=16)
    assert "no partial file was left" in full.err
    gone = command.fw("vault backup", f"{small_disk}/gone/file", "--to", key, status=3)
    assert f"directory not found: {small_disk}/gone" in gone.err
    assert os.listdir(small_disk) == ["filler"]


@pytest.mark.external
def test_backup_works_with_a_read_only_home(command: CommandLine, key: str, small_disk: Path) -> None:
    command.env["FACTORYWAGER_HOME"] = f"{small_disk}/home"
    command.fw("set token", stdin="one")
    subprocess.run(["mount", "-o", "remount,ro", str(small_disk)], check=True)
    done = command.fw("vault backup file --to", key)
    assert done.err == "Backed up 1 secret from the vault to file.\n"


def test_an_empty_store_makes_no_backup_and_removes_none(command: CommandLine, key: str) -> None:
    folder = command.directory / "folder"
    folder.mkdir()
    done = command.fw("vault backup folder --keep 1 --to", key, status=3)
    assert os.listdir(folder) == []
    assert "no secrets to back up" in done.err


def test_backup_with_only_a_team_key_restores_that_key(command: CommandLine, new: CommandLine, key: str) -> None:
    """A teammate who only reads the team file has no other entry, and needs this key on a new computer."""
    public = command.fw("team key").out
    made = command.fw("vault backup file --to", key)
    assert made.err == "Backed up 1 secret from the vault to file.\n"
    new.fw("vault restore file --key key")
    assert new.fw("team key").out == public


def test_restore_keeps_and_lists_a_newer_team_key(command: CommandLine, new: CommandLine, key: str) -> None:
    command.fw("team key")
    command.fw("vault backup file --to", key)
    other = new.fw("team key").out
    done = new.fw("vault restore file --key key")
    assert b"newer here  com.factorywager.team/identity" in done.out
    assert new.fw("team key").out == other


def test_keep_option_removes_no_backup_if_a_new_recovery_sheet_is_printed_as_json(
    command: CommandLine, key: str
) -> None:
    (command.directory / "folder").mkdir()
    command.fw("set token", stdin="made-up")
    command.fw("vault backup folder --to", key)
    made = command.fw("vault backup folder --sheet --keep 1 --json").json()
    assert (len(made["sheets"]), made["removed"]) == (1, [])
    assert "Removed 1 older backup" in command.fw("vault backup folder --sheet --keep 2").err


def test_keep_option_removes_only_this_computers_older_backups_from_the_folder(command: CommandLine, key: str) -> None:
    folder = command.directory / "folder"
    folder.mkdir()
    command.fw("set token", stdin="one")
    first = command.fw("vault backup folder --to", key, "--json").json()["file"]
    other = CommandLine(command.directory)  # of the same name, with a home at the same path
    own = Path(command.env["FACTORYWAGER_HOME"])
    own.rename(own.with_name("kept"))
    other.fw("set token", stdin="two")
    its = other.fw("vault backup folder --to", key, "--json").json()["file"]
    shutil.rmtree(own)
    own.with_name("kept").rename(own)
    ours = re.sub(r"\d{4}(-\d\d-\d\d-\d{6}-)", r"1999\1", Path(first).name)
    others = {f"other-{ours}", f"{ours}~", "notes.age"}
    for name in others:
        (folder / name).write_text("made up")
    others.add(Path(its).name)
    done = command.fw("vault backup folder --to", key, "--keep", "1", "--json", "--force").json()
    assert done["removed"] == [Path(first).name]
    assert others < set(os.listdir(folder))


def test_a_recovery_sheet_opens_every_backup_that_is_made_for_it(command: CommandLine, new: CommandLine) -> None:
    command.fw("set token", stdin="one")
    made = command.fw("vault backup first --split 2/3 --json").json()
    assert [len(words) for words in made["sheets"]] == [20] * 3
    shown = command.fw("vault backup second --sheet").text
    (public,) = [line for line in shown.splitlines() if line.startswith("age1")]
    command.fw("vault backup third --to", public)
    numbered = [word for line in shown.splitlines() if line[:2].strip().isdecimal() for word in line.split()]
    (command.directory / "words").write_text(" ".join(word for word in numbered if not word.isdecimal()))
    for name in ("second", "third"):
        new.fw("vault restore", name, "--key", "words")
    for number, status in ((1, 7), (2, 0)):
        (command.directory / "words").write_text("\n".join(" ".join(words) for words in made["sheets"][:number]))
        new.fw("vault restore first --key words", status=status)
    assert new.fw("get token").out == b"one\n"


@pytest.mark.external
def test_the_words_of_a_sheet_are_typed_at_the_terminal(command: CommandLine, new: CommandLine, tmp_path: Path) -> None:
    command.fw("set token", stdin="one")
    _, second, third = command.fw("vault backup file --split 2/3 --json").json()["sheets"]
    shell = Shell({**new.env, "PATH": f"{Path(os.sys.executable).parent}:{os.environ['PATH']}"}, tmp_path)
    try:
        questions = [
            Question("Recovery sheet words: ", " ".join(["xyzzy", *second[1:]])),
            Question("Recovery sheet words: ", " ".join(second)),
            Question("(1 more needed): ", " ".join(third).upper()),
        ]
        done = shell.type("fw store restore file", questions)
        assert done.status == 0, done.text
        assert "word 1 of the recovery sheet is misspelled" in done.text
    finally:
        shell.close()
    assert new.fw("get token").out == b"one\n"


def test_a_recovery_sheet_is_read_however_it_was_saved(command: CommandLine, new: CommandLine) -> None:
    command.fw("set token", stdin="one")
    sheet = command.fw("vault backup file --sheet").text
    words = sheet.partition("AGE-SECRET")[0]
    texts = {
        "PowerShell": sheet.replace("\n", "\r\n").encode("utf-16"),
        "Notepad": words.encode("utf-8-sig"),
        "quoted": re.sub("^", "> ", sheet, flags=re.M).encode(),
        "typed": re.sub(r"([0-9]+) ([a-z]+)", r"\1. \2", words).upper().encode(),
    }
    for text in texts.values():
        (command.directory / "sheet").write_bytes(text)
        new.fw("vault restore file --key sheet --dry-run")


def test_restore_with_too_few_sheets_reports_how_many_more_are_needed(command: CommandLine) -> None:
    command.fw("set token", stdin="one")
    first, *_ = command.fw("vault backup file --split 2/3").text.split("\n\n\n")
    for text in (first, first * 2):
        (command.directory / "sheet").write_text(text)
        done = command.fw("vault restore file --key sheet", status=7)
        assert "1 more recovery sheet is needed" in done.err


def test_restore_rejects_several_backup_arguments_or_a_folder_and_asks_for_one_file(command: CommandLine) -> None:
    command.fw("set token", stdin="one")
    back_up(command)
    refused = command.fw("vault restore saved key", status=2)
    assert "at most 1 argument" in refused.err
    refused = command.fw("vault restore .", status=2)
    assert "pass one of the backup files in it" in refused.err


@pytest.mark.smoke
@pytest.mark.long
def test_the_newest_backup_of_a_folder_is_restored(command: CommandLine, key: str) -> None:
    for value in (b"one", b"two"):
        command.fw("set token", stdin=value)
        command.fw("store backup backups/ --to", key)
    older, newer = sorted((command.directory / "backups").iterdir())
    older.touch()
    newer.with_name(f"{newer.name}.0123456789abcdef").write_text("unfinished")
    new_laptop = {"FACTORYWAGER_HOME": str(command.directory / "new")}
    done = command.fw("store restore backups --key key", env=new_laptop)
    assert newer.name in done.err, done.err
    assert command.fw("get token", env=new_laptop).out == b"two\n"
    command.fw("store backup backups/ --to", key, env=new_laptop)
    done = command.fw("store restore backups --key key", status=2)
    assert newer.name in done.err
    assert older.name not in done.err


@pytest.mark.external
def test_backup_timer_runs_unattended(command: CommandLine, key: str) -> None:
    folder = command.directory / 'it\'s "50 %" $HOME'
    folder.mkdir()
    command.fw("set token", stdin="one")
    command.fw("vault backup", str(folder), "--install-timer", "cron", status=2)
    line = command.fw("vault backup", str(folder), "--to", key, "--install-timer", "cron").text.rstrip("\n")
    assert line.startswith("17 12 * * * ")
    subprocess.run(["/bin/sh", "-c", line.split(" ", 5)[5].replace(r"\%", "%")], env=command.env, cwd="/", check=True)
    agent = plistlib.loads(command.fw("vault backup", str(folder), "--to", key, "--install-timer", "launchd").out)
    assert agent["StartCalendarInterval"] == {"Hour": 12, "Minute": 17}
    (made,) = os.listdir(folder)
    command.fw("vault restore", f"{folder}/{made}", "--key", "key")


def test_install_timer_warns_if_the_vault_needs_a_passphrase(command: CommandLine, key: str) -> None:
    (command.directory / "phrase").touch(0o600)
    (command.directory / "phrase").write_text("made up phrase")
    file = {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(command.directory / "phrase")}
    command.fw("vault init --mode passphrase", env=file)
    (command.directory / "folder").mkdir()
    words = ("vault", "backup", "folder", "--to", key, "--install-timer", "cron")
    bus = {"XDG_RUNTIME_DIR": "/run/user/1000"}
    assert "a timer cannot enter the vault's passphrase" in command.fw(*words, env=bus).err
    done = command.fw(*words, env=file | bus)
    assert "a timer cannot enter the vault's passphrase" not in done.err
    assert "&& XDG_RUNTIME_DIR=/run/user/1000 FACTORYWAGER_" in done.text


@pytest.mark.long
def test_status_reminds_of_a_backup(command: CommandLine, key: str) -> None:
    def said() -> str:
        return next((line for line in command.fw("status").err.splitlines() if "store backup" in line), "")

    assert said() == ""
    command.fw("set token", stdin="one")
    assert said() == "1 secret not backed up. Run `fw store backup FILE` to create a backup."
    command.fw("vault backup file --to", key)
    assert said() == ""
    mark = Path(command.env["FACTORYWAGER_HOME"], "backups", "vault")
    os.utime(mark, (mark.stat().st_mtime - 40 * 86_400,) * 2)
    assert said().startswith("1 secret changed since the last backup on 20")
    assert command.fw("status --json").json()["backup"]
    os.utime(mark, (mark.stat().st_mtime + 400 * 86_400,) * 2)  # the clock was wrong when that backup was made
    assert said().startswith("1 secret not backed up")


def test_a_trailing_slash_creates_the_directory(command: CommandLine, key: str) -> None:
    command.fw("set token", stdin="example")
    folder = command.directory / "backups"
    command.fw("store backup backups/ --to", key, "--dry-run")
    assert not folder.exists()
    command.fw("store backup backups/ --to", key, "--keep", "2")
    assert [each.suffix for each in folder.iterdir()] == [".age"]
    command.fw("store backup plain --to", key)
    assert (command.directory / "plain").is_file()
    command.fw("store backup plain/ --to", key, status=3)
    unmounted = command.fw("store backup disk/backups/ --to", key, status=3)
    assert "directory not found: disk" in unmounted.err
    assert not (command.directory / "disk").exists()


def test_backup_advises_printing_the_sheet_if_output_is_redirected(command: CommandLine) -> None:
    command.fw("set token", stdin="example")
    assert "Print each recovery sheet and keep it away" in command.fw("store backup one --sheet").err
    assert "Print each recovery sheet and keep it away" in command.fw("store backup two --split 2/3").err
