"""The script with which the workflow follows the README, on Linux. test_jobs.py runs it in the emulations."""

import os
import sys
from pathlib import Path

import pytest

from harness.platforms.powershell import install_powershell
from harness.workflow import run_journey

pytestmark = [pytest.mark.external, pytest.mark.long]

_FW = Path(sys.executable).with_name("fw")


@pytest.fixture
def env(tmp_path: Path) -> dict[str, str]:
    """Programs in ``tmp_path / "bin"`` come first."""
    (tmp_path / "bin").mkdir()
    return {"HOME": str(tmp_path), "PATH": f"{tmp_path}/bin:{_FW.parent}:{os.defpath}"}


def test_readme_journey_passes_in_bash(env: dict[str, str]) -> None:
    done = run_journey("bash", env)
    assert done.returncode == 0, done.stdout


@pytest.mark.release
def test_readme_journey_passes_in_powershell(env: dict[str, str], tmp_path: Path) -> None:
    (tmp_path / "bin/pwsh").symlink_to(install_powershell())
    done = run_journey("pwsh", env | {"POWERSHELL_TELEMETRY_OPTOUT": "1"})
    assert done.returncode == 0, done.stdout


@pytest.mark.parametrize(
    ("ignored", "failed"),
    [
        ("import", "fw run -- npm start"),
        ("integrate python", "app.py"),
        ("team restrict", "fw run --profile production"),
        ("push command", "fw push"),
        ("import --undo", "fw import --undo"),
    ],
)
def test_readme_journey_fails_if_a_command_exits_0_without_effect(
    env: dict[str, str], tmp_path: Path, ignored: str, failed: str
) -> None:
    (tmp_path / "bin/fw").write_text(f'#!/bin/sh\ncase "$*" in "{ignored}"*) exit 0;; esac\nexec {_FW} "$@"\n')
    (tmp_path / "bin/fw").chmod(0o755)
    done = run_journey("bash", env)
    assert done.returncode == 1
    assert failed in done.stdout.splitlines()[-1], done.stdout
