"""Team files take the same keys as backups do, made by the real `age-keygen` and `ssh-keygen`."""

import base64
import json
from pathlib import Path

import pytest

from harness import team
from harness.age_keys import PASSPHRASE, create_age_key, create_ssh_key, format_rsa_key, protect_file, run_age
from harness.command_line import CommandLine
from harness.runner import Result, Status
from harness.terminal import at_terminal

pytestmark = pytest.mark.external


@pytest.fixture(autouse=True)
def begun(command: CommandLine) -> None:
    team.begin(command)


def write_key(command: CommandLine, text: str) -> Path:
    path = command.directory / "key"
    path.touch(0o600)
    path.write_bytes(text.encode())
    return path


def read_token(command: CommandLine, key: Path, status: Status = 0) -> Result:
    return command.fw("get token --store team", env={"FACTORYWAGER_TEAM_IDENTITY_FILE": str(key)}, status=status)


def age_opens(command: CommandLine, key: Path) -> bool:
    envelope = json.loads((command.directory / "factorywager.team").read_text().splitlines()[1])["keys"]
    return run_age("-d", "-i", key, stdin=base64.b64decode(envelope)).returncode == 0


def test_team_file_opens_with_the_second_key_of_an_age_identity_file(command: CommandLine) -> None:
    (other, _), (text, public) = create_age_key(), create_age_key()
    key = write_key(command, (other + text).replace("\n", "\r\n"))
    command.fw("team add carol", public)
    assert age_opens(command, key)
    assert read_token(command, key).out == b"made-up\n"
    listed = command.fw("team list --json", env={"FACTORYWAGER_TEAM_IDENTITY_FILE": str(key)})
    assert listed.json()["me"] == "carol"


def test_get_exits_with_7_if_the_identity_file_contains_a_public_key(command: CommandLine) -> None:
    done = read_token(command, write_key(command, team.SOMEBODY), status=7)
    assert "line 1: expected a private key, found a public key" in done.err


@pytest.mark.long
def test_team_add_takes_each_usable_key_from_a_key_list_and_team_remove_revokes_them_all(command: CommandLine) -> None:
    text, public = create_age_key()
    keys = [write_key(command, text), command.directory / "id"]
    ssh, ecdsa = create_ssh_key(keys[1]), create_ssh_key(command.directory / "ec", "-t", "ecdsa")
    (command.directory / "ssh-keys.txt").write_text(f"# carol\n{ecdsa}\n{ssh}\n{public}\n{format_rsa_key(8192)}\n")
    done = command.fw("team add carol ssh-keys.txt")
    assert "ssh-keys.txt, line 2: skipped a key: age does not support ecdsa-sha2-nistp256 keys" in done.err
    assert "line 5: skipped a key: the RSA key has 8192 bits, but at most 4096 are supported" in done.err
    assert "Added carol with 2 keys" in done.err
    assert "this key already belongs to carol" in command.fw("team add dave", public, status=12).err
    command.fw("team remove bob")  # which encrypts a new team key to the others
    for key in keys:
        assert age_opens(command, key)
        assert read_token(command, key).out == b"made-up\n"
    command.fw("set token --store team", stdin="new")
    command.fw("team remove carol")
    for key in keys:
        assert not age_opens(command, key)
        assert "not a member" in read_token(command, key, status=4).err
    assert command.fw("team add carol", public).out == b""
    assert b"to rotate" in command.fw("team list").out  # the other key may have been lost


@pytest.mark.parametrize("contents", ["", f"{team.SOMEBODY[:-1]}q", format_rsa_key(1024)], ids=["empty", "typo", "RSA"])
def test_team_add_exits_with_2_for_a_recipients_file_that_age_also_rejects(command: CommandLine, contents: str) -> None:
    (command.directory / "list").write_text(contents)
    assert run_age("-R", command.directory / "list").returncode != 0
    done = command.fw("team add carol list", status=2)
    assert done.err.startswith("error: list: ") is True, done.err


@pytest.mark.long
@pytest.mark.parametrize("form", ["PEM", "PKCS8"])
def test_member_can_use_an_rsa_key_in_pem_or_pkcs8_format(command: CommandLine, form: str) -> None:
    key = command.directory / "id"
    command.fw("team add carol", create_ssh_key(key, "-t", "rsa", "-b", "2048", "-m", form))
    assert age_opens(command, key)
    assert read_token(command, key).out == b"made-up\n"


@pytest.mark.long
@pytest.mark.parametrize("kind", ["ssh", "age"])
def test_the_passphrase_of_an_identity_file_is_asked_for_once(command: CommandLine, kind: str) -> None:
    key = command.directory / "key"
    if kind == "ssh":
        public = create_ssh_key(key, "-a", "2", passphrase=PASSPHRASE)
    else:
        text, public = create_age_key()
        protect_file(write_key(command, text))
        key.chmod(0o600)
    command.fw("team add carol", public)
    (command.directory / "factorywager.toml").write_text(
        '[project]\nname = "p"\n[secrets.TOKEN]\n[sources.team]\nkind = "team"\n[defaults]\nchain = ["store", "team"]\n'
        '[profiles.staging]\ninherits = ["default"]\n[profiles.production]\n'
    )
    command.fw("team restrict production carol")
    command.fw("allow")
    for profile in ("default", "production"):
        command.fw("set TOKEN --store team --profile", profile, stdin="shared")
    runs = [("run", "--profile", each, "--", "printenv", "TOKEN") for each in ("default", "staging", "production")]
    for words in (*runs, ("get", "TOKEN", "--store", "team")):
        terminal = at_terminal(command, *words, FACTORYWAGER_TEAM_IDENTITY_FILE=str(key))
        terminal.expect("Passphrase for ")
        terminal.type(f"{PASSPHRASE}\n")
        assert terminal.end() == 0, terminal.screen
        assert terminal.screen.count("Passphrase for ") == 1
        assert "shared" in terminal.screen
    done = command.fw("team list", env={"FACTORYWAGER_TEAM_IDENTITY_FILE": str(key)}, status=7)
    assert "protected by a passphrase, but prompting is not possible" in done.err


def test_identity_file_user_can_read_a_replaced_team_file_with_a_warning_but_not_write_it(command: CommandLine) -> None:
    text, public = create_age_key()
    env = {"FACTORYWAGER_TEAM_IDENTITY_FILE": str(write_key(command, text))}
    command.fw("team add ci", public)
    assert command.fw("get token --store team", env=env).err == ""
    (command.directory / "factorywager.team").unlink()
    for line in ("team init other", f"team add ci {public}", "set token theirs --store team"):
        command.fw(line)
    for _ in range(2):  # reading does not make the file a trusted one
        done = command.fw("get token --store team", env=env)
        assert done.out == b"theirs\n"
        assert "may have been replaced" in done.err
        command.fw("set token --store team", stdin="new", env=env, status=7)
