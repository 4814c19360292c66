"""The real age-plugin-tpm. Debian builds it without its simulator, so its device is a terminal that swtpm answers."""

import os
import pty
import subprocess
import tty
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.parts import require
from harness.process import WAIT_TIMEOUT
from harness.terminal import at_terminal

from .programs import write_program

pytestmark = [pytest.mark.long, pytest.mark.release]  # the plugin is only in Debian unstable

PLUGIN = Path(__file__).parents[2] / "harness/peers/tpm/usr/bin/age-plugin-tpm"
PIN, VALUE = "918273", "made-up-token-7Hq2Lm9x"


def install_plugin(directory: Path, device: str | None) -> str:
    """Wrap the plugin so that it sees only this device, and never the machine's own TPM."""
    binding = f"--dev-bind {device} /dev/tpmrm0" if device else ""
    script = f'exec {require("bwrap")[0]} --bind / / --dev /dev {binding} {PLUGIN} "$@"'
    return write_program(directory / "age-plugin-tpm", script)


@pytest.fixture
def plugins(command: CommandLine, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    if not PLUGIN.exists():
        pytest.skip("needs age-plugin-tpm: run .ci/tpm-plugin")
    directory = tmp_path_factory.mktemp("tpm")
    server, device = pty.openpty()
    tty.setraw(device)
    options = [
        "--tpm2",
        "--fd",
        str(server),
        "--tpmstate",
        f"dir={directory}",
        "--flags",
        "not-need-init,startup-clear",
    ]
    with subprocess.Popen([*require("swtpm"), "chardev", *options], pass_fds=[server]) as swtpm:
        try:
            install_plugin(directory, os.ttyname(device))
            command.env["PATH"] = f"{directory}{os.pathsep}{command.env['PATH']}"
            command.fw("set token", stdin=VALUE)
            yield directory
        finally:
            swtpm.kill()
            os.close(server)
            os.close(device)


def generate_identity(command: CommandLine, plugins: Path, *options: str) -> str:
    """Write tpm.txt, and return its public key."""
    argv = [plugins / "age-plugin-tpm", "--generate", "--pin", *options]
    text = subprocess.check_output(argv, env={"AGE_TPM_PIN": PIN}, text=True, timeout=WAIT_TIMEOUT)
    (command.directory / "tpm.txt").write_text(text)
    return text.partition("# Recipient: ")[2].split()[0]


def enter_pins(command: CommandLine, line: str, *pins: str) -> str:
    terminal = at_terminal(command, *line.split())
    for pin in pins:
        terminal.expect("PIN for the key: ")
        terminal.type(f"{pin}\n")
    assert terminal.end() == 0, terminal.screen
    assert PIN not in terminal.screen
    return terminal.screen


@pytest.mark.parametrize(("options", "prefix"), [((), "age1tag1"), (("--tpm-recipient",), "age1tpm1")])
def test_get_unlocks_a_protected_secret_with_an_age_plugin_tpm_identity(
    command: CommandLine, plugins: Path, options: tuple[str], prefix: str
) -> None:
    assert generate_identity(command, plugins, *options).startswith(prefix)
    enter_pins(command, "protect token --yes --add-key tpm.txt", PIN)
    assert VALUE in enter_pins(command, "get token", "000000", PIN)
    install_plugin(plugins, None)
    terminal = at_terminal(command, "get", "token")
    assert terminal.end() != 0
    assert "/dev/tpmrm0" in terminal.screen  # the plugin's own error


def test_vault_backup_to_a_tpm_recipient_is_restored_with_only_age_plugin_tpm(
    command: CommandLine, plugins: Path
) -> None:
    public = generate_identity(command, plugins)
    command.fw("vault backup backup.age --to", public)
    command.fw("purge token --yes")
    enter_pins(command, "vault restore backup.age --key tpm.txt", PIN)
    assert command.fw("get token").out.strip() == VALUE.encode()
