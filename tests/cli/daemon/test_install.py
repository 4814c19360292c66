"""The client in a wheel, and in an environment: `hatch_build.py`."""

import os
import subprocess
import sys
import sysconfig
import venv
import zipfile
from collections.abc import Mapping
from pathlib import Path

import pytest

from harness.parts import require
from harness.process import eventually

from .conftest import NAMES, Ready

ROOT = Path(__file__).parents[3]


def _wheel(directory: Path, env: Mapping[str, str]) -> Path:
    argv = [sys.executable, "-m", "pip", "wheel", "-q", "--no-deps", "--no-build-isolation", "-w", directory, ROOT]
    subprocess.run(argv, env={**os.environ, **env}, check=True, timeout=200)
    (built,) = directory.iterdir()
    return built


def _scripts(wheel: Path) -> tuple[set[str], set[str]]:
    """The programs of a wheel, and its console scripts."""
    archive = zipfile.ZipFile(wheel)
    (points,) = [name for name in archive.namelist() if name.endswith("entry_points.txt")]
    lines = archive.read(points).decode().partition("\n\n")[0].splitlines()[1:]
    programs = {name.rpartition("/")[2] for name in archive.namelist() if ".data/scripts/" in name}
    return programs, {line.partition(" ")[0] for line in lines}


@pytest.mark.long
def test_wheel_built_without_a_c_compiler_is_pure_python(tmp_path: Path) -> None:
    wheel = _wheel(tmp_path, {"CC": "false"})
    programs, scripts = _scripts(wheel)
    assert wheel.name.endswith("-py3-none-any.whl")
    assert programs == set()
    assert {*NAMES, "factorywager"} <= scripts


@pytest.mark.long
def test_client_installed_from_a_wheel_starts_its_own_daemon(tmp_path: Path, fresh: Ready) -> None:
    """Through a link, as pipx and `uv tool` make them."""
    require("cc")
    wheel = _wheel(tmp_path / "wheel", {})
    assert _scripts(wheel)[0] == {*NAMES, "factorywager"}
    assert _scripts(wheel)[1] & {*NAMES, "factorywager", "factorywager-plain"} == {"factorywager-plain"}
    environment = tmp_path / "environment"
    venv.create(environment, with_pip=False, symlinks=True)
    pip = [
        sys.executable,
        "-m",
        "pip",
        "-q",
        "--python",
        environment / "bin/python",
        "install",
        "--no-deps",
        "--no-index",
    ]
    subprocess.run([*pip, wheel], check=True, timeout=200)
    fresh.env["PYTHONPATH"] = sysconfig.get_path("platlib")  # the dependencies
    link = tmp_path / "fw"
    link.symlink_to(environment / "bin/fw")
    assert fresh.run_program(str(link), "get", "token").out == b"made-up-value\n"
    (server,) = eventually(lambda: fresh.servers, "a server")
    assert Path(f"/proc/{server}/cmdline").read_text().startswith(str(environment))
    assert fresh.run_program(str(link), "get", "token").out == b"made-up-value\n"
