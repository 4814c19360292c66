"""Hints on macOS name commands that work there.  The system is Darwin-like, and the Keychain is a mock."""

import re
from pathlib import Path

import pytest

from harness.platforms.darwin_like import DarwinLike

pytestmark = pytest.mark.long


def test_vault_unlock_fails_on_macos_and_suggests_a_working_alternative(
    darwin_like: DarwinLike, tmp_path: Path
) -> None:
    (tmp_path / "passphrase").write_text("a made-up passphrase of some length")
    (tmp_path / "passphrase").chmod(0o600)
    env = {"HOME": str(tmp_path), "FACTORYWAGER_STORE": "vault"}
    known = {**env, "FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(tmp_path / "passphrase")}
    assert darwin_like.run(["fw", "vault", "init", "--mode", "passphrase"], known, tmp_path).returncode == 0
    assert darwin_like.run(["fw", "set", "name"], known, tmp_path, "made up").returncode == 0
    for command, status in ((["get", "name"], 5), (["doctor"], None)):
        done = darwin_like.run(["fw", *command], {**env, "SSH_TTY": "/dev/ttys001"}, tmp_path)
        assert status in (None, done.returncode)
        assert "store unlock" not in done.stdout + done.stderr
    done = darwin_like.run(["fw", "vault", "unlock"], env, tmp_path)
    assert done.returncode == 10
    (step,) = re.findall("`fw (.*?)`", done.stderr)
    assert darwin_like.run(["fw", *step.split()], known, tmp_path).returncode == 0
    assert darwin_like.run(["fw", "get", "name"], env, tmp_path).stdout == "made up\n"
