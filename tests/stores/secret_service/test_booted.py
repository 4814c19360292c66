"""GNOME Keyring in an account's first login, and before a power cut. The test plays PAM, and strace shows the syncs."""

import socket
import struct
import sys
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.parts import require
from harness.process import eventually
from harness.runner import Result
from harness.servers.gnome_keyring import PASSWORD, GnomeKeyring

pytestmark = pytest.mark.external


def test_commands_advise_logging_in_again_if_the_keyring_is_unusable_on_first_login(
    keyring: GnomeKeyring, tmp_path: Path
) -> None:
    keyring.start_without_login()
    with socket.socket(socket.AF_UNIX) as control, keyring.raw() as raw:
        control.connect(str(keyring.bus.runtime / "keyring/control"))
        control.sendall(struct.pack(">xIII", 12 + len(PASSWORD), 1, len(PASSWORD)) + PASSWORD.encode())
        eventually(raw.default, "the new collection")
    command = CommandLine(tmp_path)
    dotenv = tmp_path / ".env"
    dotenv.write_text("API_TOKEN=made-up-4Fq9zLx27\n")
    for words in ("set token", "set token --dry-run", "import --yes", "doctor"):
        output = command.fw(words, stdin="made-up", status=10).output
        assert "log out and in again" in output, output
        assert "doctor` again" not in output, output
    assert "made-up-4Fq9zLx27" in dotenv.read_text()
    command.fw("list --all --all-writers")
    keyring.restart()
    command.fw("import --yes")


def _trace_syncs(command: CommandLine, arguments: str, options: str = "", *, status: int = 0) -> tuple[Result, int]:
    """Run Python, and count its syncs of the keyring's folder."""
    require("strace")
    tracer = f'strace -f --seccomp-bpf -o trace -e trace=fsync -P "$HOME/.local/share/keyrings" {options}'
    done = command.shell(f"printf made-up | {tracer} {sys.executable} {arguments}", status=status)
    return done, (command.directory / "trace").read_text().count("fsync(")


def test_set_set_many_and_delete_each_fsync_the_keyring_folder_once(keyring: GnomeKeyring, tmp_path: Path) -> None:
    keyring.start()
    command = CommandLine(tmp_path)
    command.env["XDG_DATA_HOME"] = str(tmp_path / "unknown-to-the-keyring")
    library = "-c 'from factorywager.blocking import Secrets; Secrets().{}'"
    for arguments, expected in (
        ("-m factorywager set token", 1),
        (library.format('set_many("com.example.tool", dict.fromkeys("abc", "made-up"))'), 1),
        ("-m factorywager get token", 0),
        ("-m factorywager delete token --yes", 1),
    ):
        done, syncs = _trace_syncs(command, arguments)
        assert syncs == expected, (arguments, done.err)


def test_fw_set_exits_with_17_if_fsync_of_the_keyring_folder_fails(keyring: GnomeKeyring, tmp_path: Path) -> None:
    keyring.start()
    done, _ = _trace_syncs(CommandLine(tmp_path), "-m factorywager set token", "-e inject=fsync:error=EIO", status=17)
    assert "could not be saved to disk" in done.err, done.err
