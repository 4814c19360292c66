"""Age plugin keys in team files and backups. The plugin is a mock; the real `age` opens the same files."""

import os
import subprocess
from pathlib import Path

import pytest

from factorywager.stores.team.file import TEAM_FILE_NAME, decode_team_file, encode_team_file
from harness.age_keys import create_age_key
from harness.command_line import CommandLine
from harness.mocks.age_plugin_mock import PIN, encode_bech32, generate_key, install_plugin
from harness.parts import require
from harness.team import begin
from harness.terminal import at_terminal

pytestmark = pytest.mark.external

GET = ("get", "token", "--store", "team")


@pytest.fixture
def plugin(command: CommandLine, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = install_plugin(tmp_path_factory.mktemp("plugins"))
    command.env["PATH"] = f"{path.parent}{os.pathsep}{command.env['PATH']}"
    command.env["MOCK_PLUGIN_LOG"] = str(path.with_name("log"))
    return path


def write_key(command: CommandLine, name: str = "key") -> str:
    text, public = generate_key()
    (command.directory / name).touch(0o600)
    (command.directory / name).write_text(text)
    return public


def run_age(command: CommandLine, *arguments: str, stdin: bytes = b"") -> bytes:
    argv = [*require("age"), *arguments]
    return subprocess.run(
        argv, input=stdin, capture_output=True, cwd=command.directory, env=command.env, check=True, timeout=60
    ).stdout


@pytest.mark.long
def test_a_member_with_a_plugin_key_reads_and_changes_the_team(command: CommandLine, plugin: Path) -> None:
    begin(command)
    public = write_key(command)
    carol = {"FACTORYWAGER_TEAM_IDENTITY_FILE": "key"}
    assert command.fw("team key", env=carol).text.strip() == public
    assert "not a member" in command.fw(*GET, env=carol, status=4).err
    command.fw("team add carol", public)
    assert command.fw(*GET, env=carol).out.strip() == command.fw(*GET).out.strip() == b"made-up"
    (envelope,) = decode_team_file((command.directory / TEAM_FILE_NAME).read_bytes()).envelopes
    assert run_age(command, "-d", "-i", "key", stdin=envelope) == run_age(
        command, "-d", "-i", "identity", stdin=envelope
    )
    locked = command.fw(*GET, env={**carol, "MOCK_PLUGIN": "pin"}, status=5)
    assert "prompting is not possible" in locked.err, locked.err
    terminal = at_terminal(command, "team", "remove", "bob", MOCK_PLUGIN="pin", **carol)
    terminal.expect("Enter the PIN:")
    terminal.type(f"{PIN}\n")
    assert terminal.end() == 0, terminal.screen
    assert terminal.screen.count("Enter the PIN") == 1
    assert command.fw(*GET).out.strip() == b"made-up"


@pytest.mark.long
def test_age_plugin_of_another_member_runs_only_when_members_are_added_or_removed(
    command: CommandLine, plugin: Path
) -> None:
    begin(command)
    file = command.directory / TEAM_FILE_NAME
    before = decode_team_file(file.read_bytes()).envelopes
    command.fw("team add carol", write_key(command))
    book = decode_team_file(file.read_bytes())
    file.write_bytes(encode_team_file(book._replace(envelopes=(*before, *book.envelopes))))  # as after a merge
    plugin.with_name("log").unlink()
    for line in (GET, ("team", "list"), ("set", "token", "--store", "team")):
        command.fw(*line, stdin="new")
    assert not plugin.with_name("log").exists()
    assert command.fw(*GET, env={"FACTORYWAGER_TEAM_IDENTITY_FILE": "key"}).out.strip() == b"new"
    plugin.unlink()
    unchanged = file.read_bytes()
    done = command.fw("team remove bob", status=10)
    assert "cannot encrypt to carol's key: age-plugin-mock is not installed" in done.err
    assert file.read_bytes() == unchanged
    command.fw("team remove carol")


def test_team_init_exits_with_2_if_a_plugin_identity_file_lacks_its_recipient_comment(
    command: CommandLine, plugin: Path
) -> None:
    write_key(command)
    (command.directory / "key").write_text(generate_key()[0].split()[-1])
    done = command.fw("team init carol", env={"FACTORYWAGER_TEAM_IDENTITY_FILE": "key"}, status=2)
    assert "# Recipient:" in done.err, done.err


@pytest.mark.long
def test_backups_to_a_plugin_key_work_with_age(command: CommandLine, plugin: Path) -> None:
    command.fw("set token", stdin="one")
    public, (native, other) = write_key(command), create_age_key()
    command.fw("vault backup file --to", public, "--to", other)
    contents = run_age(command, "-d", "-i", "key", "file")
    (command.directory / "again").write_bytes(run_age(command, "-r", public, stdin=contents))
    for name in ("file", "again"):
        assert "1 already matched" in command.fw("vault restore", name, "--key", "key").err
    assert "the key of an age plugin" in command.fw("vault restore again", status=2).err
    write_key(command, "other")
    command.fw("vault restore file --key other", status=7)
    plugin.unlink()
    done = command.fw("vault restore file --key key", status=10)
    assert "age-plugin-mock is not installed" in done.err
    (command.directory / "both").write_text((command.directory / "key").read_text() + native)
    command.fw("vault restore file --key both")


def test_no_backup_is_written_if_its_plugin_fails(command: CommandLine, plugin: Path) -> None:
    public = write_key(command)
    done = command.fw("vault backup file --to", public, env={"MOCK_PLUGIN": "crash"}, status=10)
    assert "age-plugin-mock exited unexpectedly" in done.err, done.err
    done = command.fw("vault backup file --dry-run --to", encode_bech32("age1made-up", bytes(33)), status=10)
    assert "age-plugin-made-up is not installed" in done.err, done.err
    command.fw("vault backup file", f"--to={encode_bech32('age1../mock', bytes(33))}", status=3)  # read as a path
    assert not (command.directory / "file").exists()
