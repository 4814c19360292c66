"""The wheel that users install: built, installed into a fresh environment, and run there."""

import json
import os
import subprocess
import sysconfig
import zipfile
from pathlib import Path

import pytest

import factorywager
from harness.parts import node_home
from harness.release import read_record

ROOT = Path(__file__).parents[2]


def _run(installed: Path, *argv: str, lent: str = sysconfig.get_path("purelib")) -> str:
    # A directory on PYTHONPATH lends its packages, and not its .pth files: the working tree stays out of it.
    env = {"PATH": os.environ["PATH"], "HOME": str(installed), "PYTHONPATH": lent}
    done = subprocess.run(
        [str(installed / "bin" / argv[0]), *argv[1:]],
        env=env,
        cwd=installed,
        capture_output=True,
        text=True,
        timeout=900,  # importing each module in a process of its own takes minutes on a busy machine
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.long
def test_the_wheel_holds_the_package_and_nothing_else(wheel: Path) -> None:
    names = zipfile.ZipFile(wheel).namelist()
    assert {"factorywager/py.typed", "factorywager/__main__.py", "factorywager/cli/main.py"} <= set(names)
    info = f"factorywager-{factorywager.__version__}.dist-info"
    assert {name.split("/")[0] for name in names} == {"factorywager", info, info.replace("dist-info", "data")}
    assert f"{info}/licenses/LICENSE" in names
    assert not [name for name in names if "__pycache__" in name or name.endswith((".db", ".log"))]


@pytest.mark.long
def test_wheel_metadata_has_a_project_url(wheel: Path) -> None:
    (metadata,) = [name for name in zipfile.ZipFile(wheel).namelist() if name.endswith(".dist-info/METADATA")]
    assert "\nProject-URL: " in zipfile.ZipFile(wheel).read(metadata).decode()


@pytest.mark.long
@pytest.mark.release
def test_every_module_of_the_tree_is_in_the_wheel(wheel: Path) -> None:
    names = set(zipfile.ZipFile(wheel).namelist())
    assert {str(path.relative_to(ROOT / "src")) for path in (ROOT / "src").rglob("*.py")} <= names


@pytest.mark.long
def test_the_installed_library_works(installed: Path) -> None:
    out = _run(
        installed,
        "python",
        "-c",
        "import factorywager; from factorywager.blocking import Secrets\n"
        "s = Secrets('memory'); s.set('com.example', 'n', 'v')\n"
        "print(factorywager.__file__); print(s.get('com.example', 'n'), factorywager.__version__)",
    )
    path, answer = out.splitlines()
    assert Path(path).is_relative_to(installed)
    assert answer == f"v {factorywager.__version__}"


@pytest.mark.long
@pytest.mark.parametrize("program", ["factorywager", "fw"])
def test_the_installed_programs_work(installed: Path, program: str) -> None:
    assert factorywager.__version__ in _run(installed, program, "version")
    assert "import" in _run(installed, program, "--help")


@pytest.mark.long
@pytest.mark.release
def test_the_installed_node_shim_can_run(installed: Path) -> None:
    code = "from factorywager.project.dotenv.node_shim import SHIMS; print(SHIMS)"
    shims = Path(_run(installed, "python", "-c", code).strip())
    assert shims.is_relative_to(installed)

    environment = {"PATH": f"{shims}:{node_home() / 'bin'}", "FW_KEY_7F3A9C1E": "example"}
    code = "Object.keys(require.cache).join()"
    loaded = subprocess.check_output([shims / "node", "-p", code], env=environment, text=True, timeout=60)
    assert Path(loaded.strip()).samefile(shims.parent / "preload.cjs")


@pytest.mark.long
def test_installed_fw_version_reports_the_wheels_build_record(installed: Path, wheel: Path) -> None:
    document = json.loads(_run(installed, "fw", "version", "--json"))
    assert read_record(wheel).items() <= document.items()
    assert document["native_client"] == (not wheel.name.endswith("-any.whl"))


@pytest.mark.long
def test_demo_command_works_when_installed_from_the_wheel(installed: Path) -> None:
    assert "API_TOKEN = made-up-to…" in _run(installed, "factorywager", "--store", "vault", "demo")


@pytest.mark.long
@pytest.mark.release
def test_every_module_can_be_imported_by_itself(installed: Path) -> None:
    """In one process each would hide the others' missing imports; in processes of their own they cannot."""
    modules = [
        ".".join(path.relative_to(ROOT / "src").with_suffix("").parts).removesuffix(".__init__")
        for path in sorted((ROOT / "src").rglob("*.py"))
        if path.name != "__main__.py"
    ]
    code = (
        # what most of them import, so that it is read once: a third of the time
        "import os, sys, importlib, asyncio, dataclasses, json, logging, subprocess, tempfile, typing\n"
        "import cryptography.hazmat.primitives.ciphers.aead, apsw\n"
        "for name in sys.argv[1:]:\n"
        "    child = os.fork()\n"
        "    if child == 0:\n"
        "        importlib.import_module(name); os._exit(0)\n"
        "    if os.waitpid(child, 0)[1]: print(name)\n"
    )
    assert _run(installed, "python", "-c", code, *modules) == ""


@pytest.mark.long
def test_pytest_finds_the_plug_in(wheel: Path) -> None:
    (points,) = [name for name in zipfile.ZipFile(wheel).namelist() if name.endswith("entry_points.txt")]
    text = zipfile.ZipFile(wheel).read(points).decode()
    assert "[pytest11]\nfactorywager = factorywager.testing.plugin" in text


@pytest.mark.long
def test_the_hint_for_an_extra_is_a_command_that_installs_it(installed: Path) -> None:
    code = "from factorywager.model.installation import *; print(format_extra_hint('team'))"
    said = _run(installed, "python", "-c", code, lent="")  # what is lent has pip, and this package's own records
    assert said.startswith("run: uv pip install --python "), said  # this environment has no pip
    assert said.endswith(".whl[team]'\n"), said
    path = f"{sysconfig.get_path('scripts')}{os.pathsep}{os.environ['PATH']}"
    line = f"{said.removeprefix('run: ').strip()} --no-deps --offline --reinstall"
    done = subprocess.run(["sh", "-c", line], env={**os.environ, "PATH": path}, capture_output=True, timeout=200)
    assert done.returncode == 0, done.stderr
