"""Copies of tools that are not installed: locked packages, put into ``.venv/copies`` when a test needs them first."""

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from functools import cache
from importlib import metadata
from pathlib import Path
from typing import NamedTuple

import pytest

from harness.parts import node_home, require

_ROOT = Path(__file__).parents[4]
_REQUIREMENTS = _ROOT / "requirements"
_INSTALLED = _ROOT / ".venv/copies"


class Copy(NamedTuple):
    """A tool in one version, and the words that start it."""

    version: str
    words: Sequence[str]


def of_python(package: str, lock: str, program: str = "", *words: str) -> Copy:
    """A package of ``requirements/LOCK.txt``, and its program, or else the Python that has it."""
    found = re.search(rf"^{package}==(\S+)", (_REQUIREMENTS / f"{lock}.txt").read_text(), re.MULTILINE)
    assert found, package
    return Copy(found[1], [f"{_environment(lock)}/bin/{program or 'python'}", *words])


def of_node(alias: str, file: str = "") -> Copy:
    """A package of ``package.json``, and its program, or else Node with the package's folder in ``$MODULE``."""
    folder = _modules() / alias
    version = json.loads((folder / "package.json").read_text())["version"]
    return Copy(version, [str(folder / file)] if file else ["env", f"MODULE={folder}", f"{node_home()}/bin/node"])


def installed(program: str | Path, package: str = "") -> Copy:
    """A program of this machine; its version is that of the package, or what it says itself."""
    if package:
        return Copy(metadata.version(package), [str(program)])
    done = subprocess.run([program, "--version"], capture_output=True, text=True, timeout=60, check=True)
    found = re.search(r"\d+(\.\d+)+", done.stdout)
    assert found, done
    return Copy(found[0], [str(program)])


def of_debian(package: str, program: str) -> Copy:
    """A package of Debian 12, unpacked, and the path of its program."""
    root = _packages()
    (file,) = _INSTALLED.glob(f"debian/{package}_*.deb")
    found = re.match(r"(?:\d+%3a)?(?:.*really)?([\d.]+)", file.name.partition("_")[2])
    assert found, file
    path = root / program
    if "python" not in path.read_bytes()[:40].decode(errors="replace"):
        return Copy(found[1].strip("."), [str(path)])
    code = (
        f"import runpy, sys; sys.path.insert(0, {str(root / 'usr/lib/python3/dist-packages')!r}); "
        f"sys.argv[0] = {str(path)!r}; runpy.run_path(sys.argv[0], run_name='__main__')"
    )
    return Copy(found[1].strip("."), ["/usr/bin/python3", "-c", code])


@cache
def _environment(lock: str) -> Path:
    path, file = _INSTALLED / lock, _REQUIREMENTS / f"{lock}.txt"
    done = path / "done"
    if not done.exists() or done.read_text() != file.read_text():
        uv = [sys.executable, "-m", "uv"]
        python = sys.executable if lock == "newest" else "3.11"  # the old ones know no later Python
        _run(*uv, "venv", "--quiet", "--clear", "--python", python, str(path))
        _run(*uv, "pip", "install", "--quiet", "--python", str(path), "--no-deps", "--require-hashes", "-r", str(file))
        done.write_text(file.read_text())
    return path


@cache
def _modules() -> Path:
    (bun,) = require("bun")
    path = _INSTALLED / "node"
    path.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "bun.lock"):
        shutil.copyfile(Path(__file__).with_name(name), path / name)
    _run(bun, "install", "--frozen-lockfile", "--ignore-scripts", "--silent", "--cwd", str(path))
    return path / "node_modules"


@cache
def _packages() -> Path:
    """Debian's programs, with the libraries that this machine does not have."""
    apt, unpack = require("apt-get", "dpkg-deb")
    files, root = _INSTALLED / "debian", _INSTALLED / "debian/root"
    if not root.exists():
        for name in ("lists/partial", "partial"):
            (files / name).mkdir(parents=True, exist_ok=True)
        own = ["-qq", "-o", f"Dir::State::Lists={files}/lists", "-o", f"Dir::Cache::Archives={files}"]
        _run(apt, *own, "update")
        wanted = ["--no-install-recommends", "awscli", "podman"]
        _run(apt, *own, "-o", "Debug::NoLocking=1", "install", "--yes", "--download-only", *wanted)
        _run(apt, *own, "download", "awscli", "docker.io", "kubernetes-client", "podman", cwd=files)
        draft = files / "draft"
        for file in sorted(files.glob("*.deb")):
            _run(unpack, "--extract", str(file), str(draft))
        draft.rename(root)
    return root


def _run(*argv: str, cwd: Path = _ROOT) -> None:
    done = subprocess.run(argv, cwd=cwd, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        pytest.fail(f"{' '.join(argv)}: {done.stderr[-2000:]}", pytrace=False)
