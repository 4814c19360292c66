"""What systemd and PAM do to a command: a closed home, a revoked or full kernel keyring, and a timer's failure."""

import os
import subprocess
from pathlib import Path

import pytest

from factorywager.system.keyctl import SESSION, keyctl
from factorywager.system.timers import ScheduledCommand
from harness.command_line import CommandLine
from harness.parts import require

pytestmark = pytest.mark.external

needs_keyrings = pytest.mark.skipif(keyctl(0, SESSION, 0) < 0, reason="this process has no kernel keyrings")

# As pam_keyinit at logout, with a keyring of this process only.
_AFTER_LOGOUT = """
import os, sys
from factorywager.system.keyctl import SESSION, keyctl
JOIN, REVOKE = 1, 3
assert keyctl(JOIN, None) > 0 and keyctl(REVOKE, SESSION) == 0
os.execv(sys.executable, [sys.executable, "-m", "factorywager", *sys.argv[1:]])
"""


@needs_keyrings
def test_store_unlock_after_logout_exits_with_10_and_suggests_keyctl_new_session(command: CommandLine) -> None:
    passphrase = command.directory / "passphrase"
    passphrase.touch(0o600)
    passphrase.write_text("a made-up passphrase")
    env = {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(passphrase)}
    command.fw("store init --mode passphrase", env=env)
    for variables in ({}, env):
        command.env |= variables
        done = command.shell(f"\"$PYTHON\" -c '{_AFTER_LOGOUT}' store unlock", status=10)
        assert "keyctl new_session" in done.err, done.err


@needs_keyrings
def test_run_reports_an_exhausted_kernel_key_quota(command: CommandLine) -> None:
    require("strace")
    (command.directory / "factorywager.toml").write_text('[project]\nname = "com.example.shop"\n')
    tracer = "strace -o /dev/null -e trace=keyctl -e inject=keyctl:error=EDQUOT:when=1..2"
    done = command.shell(f'{tracer} "$PYTHON" -m factorywager run -- true', status=126)
    assert "kernel.keys.maxkeys" in done.err, done.err


def test_run_and_doctor_work_if_the_home_directory_is_inaccessible(command: CommandLine, tmp_path: Path) -> None:
    home = tmp_path / "homes/shop"
    config = home / ".config/factorywager"
    config.mkdir(parents=True)
    command.env = {name: text for name, text in command.env.items() if not name.startswith("XDG_")}
    command.env |= {"HOME": str(home), "FACTORYWAGER_STORE": "vault", "FACTORYWAGER_HOME": str(tmp_path / "vault")}
    (tmp_path / ".env").write_text("API_TOKEN=made-up-4Fq9zLx27\n")
    command.fw("import --yes")
    unprivileged = f"{require('setpriv')[0]} --bounding-set=-all --inh-caps=-all" if os.geteuid() == 0 else ""
    fw = f'{unprivileged} "$PYTHON" -m factorywager'
    try:
        home.parent.chmod(0)
        done = command.shell(f"{fw} run -- printenv API_TOKEN")
        assert done.out == b"made-up-4Fq9zLx27\n"
        assert done.err == ""
        done = command.shell(f"{fw} doctor")
        assert b"stores.toml" not in done.out, done
    finally:
        home.parent.chmod(0o700)
    (config / "factorywager.toml").touch(0)
    command.shell(f"{fw} run -- true", status=4)


def test_a_failed_backup_is_retried_and_reported(command: CommandLine) -> None:
    folder = str(command.directory)
    settings = {name: text for name, text in command.env.items() if name == "FACTORYWAGER_HOME"}
    words = ["store", "backup", folder, "--store=vault"]
    timer = ScheduledCommand("factorywager-backup-0", "Back up", folder, words, settings, "daily")
    unit = timer.install_units(dry_run=False).with_suffix(".service")
    assert unit.read_text().endswith("\nRestart=on-failure\nRestartSec=1h\nRestartPreventExitStatus=14\n")
    verified = subprocess.run([*require("systemd-analyze"), "verify", unit], capture_output=True, text=True)
    assert verified.returncode == 0
    assert unit.name not in verified.stderr
    os.utime(unit, (0, 0))
    done = command.fw("doctor")
    assert b"has saved no backup" in done.out
