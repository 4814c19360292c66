"""The real client in a virtual environment, made by hand, whose Python an upgrade has removed or replaced."""

import subprocess
import sys
from pathlib import Path

import pytest

from harness import ready_client

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="the client is for Linux")]


def test_client_prints_the_reinstall_command_if_its_python_is_missing(tmp_path: Path) -> None:
    root, python = tmp_path / "factorywager", tmp_path / "python3.11"
    (root / "lib/python3.11").mkdir(parents=True)
    (root / "bin").mkdir()
    (root / "pyvenv.cfg").touch()
    (root / "bin/python").symlink_to(tmp_path / "python3")
    (tmp_path / "python3").symlink_to(python)
    ready_client.install(root / "bin")

    def start(name: str, word: str) -> tuple[int, str]:
        done = subprocess.run([root / "bin" / name, word], input="", capture_output=True, text=True, check=False)
        return done.returncode, done.stderr

    repairs = {
        "pyvenv.cfg": "python3.15 -m venv",
        "uv-receipt.toml": "uv tool install --compile-bytecode",
        "pipx_metadata.json": "pipx reinstall factorywager --python python3.15",
    }
    for mark, repair in repairs.items():
        (root / mark).touch()
        for name in ready_client.NAMES:
            status, error = start(name, "list")
            assert status == 126, error
            assert repair in error, error
            assert "secrets are safe" in error, error
    python.touch()
    assert start("fw", "--version") == (0, "")
    (tmp_path / "python3").unlink()
    (tmp_path / "python3").symlink_to(python.rename(tmp_path / "python3.12"))
    assert "is gone" in start("fw", "--version")[1]
