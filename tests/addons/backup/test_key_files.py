"""`vault backup --to` and `vault restore --key` read keys as `age` does: both get the same files."""

import base64
from pathlib import Path

import pytest

from harness.age_keys import PASSPHRASE, create_age_key, create_ssh_key, format_rsa_key, protect_file, run_age
from harness.command_line import CommandLine
from harness.runner import Result, Status
from harness.terminal import at_terminal

pytestmark = pytest.mark.external

RSA = ("-t", "rsa", "-b", "2048")


@pytest.fixture(autouse=True)
def secret(command: CommandLine) -> None:
    command.fw("set token", stdin="one")


def back_up(command: CommandLine, to: str, status: Status = 0) -> Result:
    return command.fw("vault backup file --force --to", to, status=status)


def restore(command: CommandLine, key: str = "key", *, stdin: bytes = b"", status: Status = 0) -> Result:
    done = command.fw("vault restore file --key", key, stdin=stdin, status=status)
    assert (done.status == 0) == ("1 already matched the backup" in done.err), done.err
    return done


def age_opens(command: CommandLine, key: str = "key") -> bool:
    return run_age("-d", "-i", command.directory / key, command.directory / "file").returncode == 0


def mistype(key: str) -> str:
    return f"{key[:-9]}{'2' if key[-9] != '2' else '3'}{key[-8:]}"


@pytest.mark.long
def test_restore_accepts_the_identity_files_that_age_accepts(command: CommandLine) -> None:
    (other, _), (text, public) = create_age_key(), create_age_key()
    back_up(command, public)
    for contents in (
        other + text,
        text + other,
        (other + text).replace("\n", "\r\n"),
        f"# recovery sheet in the safe: {'academic acid acne ' * 5}\n\n{text.rstrip()}",
    ):
        (command.directory / "key").write_bytes(contents.encode())
        assert age_opens(command)
        restore(command)
    restore(command, "-", stdin=(other + text).encode("utf-16"))


@pytest.mark.long
def test_restore_rejects_the_identity_files_that_age_rejects(command: CommandLine) -> None:
    (other, _), (text, public) = create_age_key(), create_age_key()
    line, ssh = text.split()[-1], create_ssh_key(command.directory / "id")
    create_ssh_key(command.directory / "ecdsa", "-t", "ecdsa")
    create_ssh_key(command.directory / "pem", "-t", "ecdsa", "-m", "PEM")
    create_ssh_key(command.directory / "pkcs8", "-t", "ecdsa", "-m", "PKCS8")
    private = (command.directory / "id").read_text().splitlines()
    back_up(command, public)
    for contents, status, message in (
        ("", 2, "key: no private key or recovery sheet found"),
        ("# nothing\n", 2, "key: no private key or recovery sheet found"),
        (other, 7, "cannot decrypt file with this key"),
        (public, 2, "key, line 1: expected a private key, found a public key"),
        (ssh, 2, "key, line 1: expected a private key, found a public key"),
        (f"{text}hunter2\n", 2, "key, line 4: expected an age or SSH private key"),
        (f"{other}{mistype(line)}\n", 2, "key, line 4: invalid age private key"),
        ("AGE-PLUGIN-MADEUP-1QQQQQQQQ\n", 2, "key, line 1: invalid age plugin identity"),
        ("PuTTY-User-Key-File-3: ssh-ed25519\n", 2, "puttygen"),
        ("\n".join(private[:-2]), 7, "the SSH key in key is damaged"),
        ("\n".join(private[:2] + private[-1:]), 7, "the SSH key in key is damaged"),
        *(
            ((command.directory / name).read_text(), 2, "age supports only Ed25519 and RSA keys")
            for name in ("ecdsa", "pem", "pkcs8")
        ),
    ):
        (command.directory / "key").write_text(contents)
        assert not age_opens(command)
        done = restore(command, status=status)
        assert message in done.err, done.err
        assert not [each for each in (line[20:40], "hunter2", private[2]) if each in done.err]


def test_a_key_given_in_place_of_a_file_is_not_shown(command: CommandLine) -> None:
    text, public = create_age_key()
    line = text.split()[-1]
    back_up(command, public)
    for done in (
        restore(command, line, status=2),
        restore(command, "academic acid acne " * 7, status=2),
        back_up(command, line, status=2),
    ):
        assert line[20:40] not in done.err
        assert "acne" not in done.err


@pytest.mark.long
@pytest.mark.parametrize("options", [(), RSA, (*RSA, "-m", "PEM"), (*RSA, "-m", "PKCS8")], ids=" ".join)
def test_restore_accepts_ssh_keys_in_each_format(command: CommandLine, options: tuple[str, ...]) -> None:
    key = command.directory / "key"
    create_ssh_key(key, *options)
    back_up(command, "key.pub")
    assert "encrypted to an SSH key" in command.fw("vault restore file", status=2).err
    for contents in (key.read_bytes(), key.read_bytes().replace(b"\n", b"\r\n"), key.read_bytes() + b"my laptop\n"):
        key.write_bytes(contents)
        assert age_opens(command)
        restore(command)


@pytest.mark.long
@pytest.mark.parametrize(
    "kind",
    [
        ("-a", "2"),
        ("-a", "2", "-Z", "aes256-cbc"),
        ("-a", "2", "-Z", "aes256-gcm@openssh.com"),
        ("-a", "2", *RSA),
        (*RSA, "-m", "PEM"),
        (*RSA, "-m", "PKCS8"),
        ("age", "--armor"),
    ],
    ids=" ".join,
)
def test_restore_asks_for_the_passphrase_of_an_encrypted_key(command: CommandLine, kind: tuple[str, ...]) -> None:
    key = command.directory / "key"
    if kind[0] == "age":
        (other, _), (text, public) = create_age_key(), create_age_key()
        key.write_text(other + text)
        protect_file(key, *kind[1:])
    else:
        public = create_ssh_key(key, *kind, passphrase=PASSPHRASE)
    back_up(command, public)
    terminal = at_terminal(command, "vault", "restore", "file", "--key", "key")
    terminal.expect("Passphrase for key: ")
    terminal.type(f"{PASSPHRASE}\n")
    assert terminal.end() == 0, terminal.screen
    assert PASSPHRASE not in terminal.screen
    restore(command, stdin=f"{PASSPHRASE}\n".encode())
    for stdin, message in ((b"", "key is protected by a passphrase, but"), (b"other", "incorrect passphrase for key")):
        done = restore(command, stdin=stdin, status=7)
        assert message in done.err, done.err


def test_the_passphrase_of_the_wrong_ssh_key_is_not_asked_for(command: CommandLine) -> None:
    create_ssh_key(command.directory / "key", "-a", "1", passphrase=PASSPHRASE)
    back_up(command, create_ssh_key(command.directory / "other"))
    assert b"no identity matched" in run_age("-d", "-i", command.directory / "key", command.directory / "file").stderr
    assert "cannot decrypt file with this key" in restore(command, status=7).err


def test_a_recipient_list_skips_the_keys_that_age_skips(command: CommandLine) -> None:
    text, public = create_age_key()
    (command.directory / "key").write_text(text)
    ssh, ecdsa = create_ssh_key(command.directory / "id"), create_ssh_key(command.directory / "ec", "-t", "ecdsa")
    lines = ["# bob", ecdsa, "", ssh, format_rsa_key(1024), ssh[:60], public, format_rsa_key(8192)]
    (command.directory / "ssh-keys.txt").write_bytes("\r\n".join(lines).encode())
    theirs, done = run_age("-R", command.directory / "ssh-keys.txt"), back_up(command, "ssh-keys.txt")
    assert theirs.returncode == 0, done.err
    for number in range(1, len(lines) + 1):
        assert (f"at line {number}".encode() in theirs.stderr) == (f"line {number}: skipped a key" in done.err)
    assert "line 2: skipped a key: age does not support ecdsa-sha2-nistp256 keys" in done.err
    assert (command.directory / "file").read_bytes().count(b"\n-> ") == theirs.stdout.count(b"\n-> ") == 3
    assert age_opens(command)
    assert age_opens(command, "id")


@pytest.mark.long
def test_backup_rejects_the_recipients_that_age_rejects(command: CommandLine) -> None:
    text, public = create_age_key()
    ssh, ecdsa = create_ssh_key(command.directory / "id"), create_ssh_key(command.directory / "ec", "-t", "ecdsa")
    off_curve = base64.b64encode(base64.b64decode(ssh.split()[1])[:-32] + (2).to_bytes(32, "little")).decode()
    for contents, message in (
        ("", "no public keys found"),
        ("# nobody\n\n", "no public keys found"),
        (f"{ecdsa}\n{ecdsa}\n", "no usable public keys found"),
        (ecdsa, "age does not support ecdsa-sha2-nistp256 keys"),
        (format_rsa_key(1024), "the RSA key has 1024 bits, but at least 2048 are required"),
        (f"ssh-ed25519 {off_curve}", "invalid ssh-ed25519 key"),
        (f"{public}\nhunter2\n", "line 2: expected an age public key"),
        (f"{ssh}\n{mistype(public)}\n", "line 2: invalid age public key"),
        (f"{public} bob", "invalid age public key"),
        (f"age1{'q' * 52}5cu47z", "invalid age public key"),  # the point zero
        (f"age1madeup1{'q' * 60}", "invalid age public key"),
        (f"age1pq1{'q' * 60}", "post-quantum keys are not supported"),
        (text, "line 3: expected a public key, found a private key"),
        ((command.directory / "id").read_text(), "line 1: expected a public key, found a private key"),
    ):
        (command.directory / "list").write_text(contents)
        assert run_age("-R", command.directory / "list").returncode != 0, contents
        for done in (back_up(command, "list", status=2), command.fw("vault backup file", f"--to={contents}", status=2)):
            assert message in done.err, done.err
            assert "hunter2" not in done.err
            assert text.split()[-1] not in done.err
    assert not (command.directory / "file").exists()


@pytest.mark.long
def test_a_backup_for_hundreds_of_recipients_can_be_restored(command: CommandLine) -> None:
    text, public = create_age_key()
    (command.directory / "key").write_text(text)
    keys = [format_rsa_key(bits) for bits in range(2048, 2248)]
    (command.directory / "list").write_text("\n".join([*keys, public]))
    back_up(command, "list")
    restore(command)


@pytest.fixture
def armored(command: CommandLine) -> str:
    """A backup of several chunks that `age --armor` has encrypted to the file ``key``."""
    text, public = create_age_key()
    (command.directory / "key").write_text(text)
    command.fw("set token", stdin=b"made-up " * 20_000)
    back_up(command, public)
    plain = run_age("-d", "-i", command.directory / "key", command.directory / "file").stdout
    return run_age("--armor", "-r", public, stdin=plain).stdout.decode()


@pytest.mark.long
def test_an_armored_backup_is_restored(command: CommandLine, armored: str) -> None:
    file: Path = command.directory / "file"
    for contents in (armored, armored.replace("\n", "\r\n"), armored.rstrip(), f"{armored}\n \n"):
        file.write_bytes(contents.encode())
        assert age_opens(command)
        restore(command)
    for raw in (f"\n{armored}".encode(), armored.encode("utf-16")):  # as age 1.2 allows; as PowerShell 5 saves it
        file.write_bytes(raw)
        restore(command)


@pytest.mark.long
def test_restore_rejects_the_armor_that_age_rejects(command: CommandLine, armored: str) -> None:
    begin, first, *rest = armored.splitlines()
    for lines in (
        [begin, first, *rest[:-1]],
        [begin, first, *rest, "regards"],
        [begin, first + rest[0], *rest[1:]],
        [begin, first[:32], first[32:], *rest],
        [begin, first, "", *rest],
        [begin, f"*{first[1:]}", *rest],
    ):
        (command.directory / "file").write_text("\n".join([*lines, ""]))
        assert not age_opens(command)
        done = restore(command, status=14)
        assert "invalid ASCII armor" in done.err, done.err
