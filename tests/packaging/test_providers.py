"""A provider in a wheel of its own: the one of docs/guides/providers.md, built, installed and used."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from harness.command_line import CommandLine

GUIDE = Path(__file__).parents[2] / "docs/guides/providers.md"


def _block(name: str) -> str:
    (text,) = re.findall(rf"<!-- provider: {re.escape(name)} -->\n```\w+\n(.*?)^```", GUIDE.read_text(), re.M | re.S)
    return str(text)


def _run(*argv: str, **env: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, *argv],
        env={"PATH": os.environ["PATH"], **env},
        input="",
        capture_output=True,
        text=True,
        timeout=200,
        check=False,
    )


def _pip(*argv: str) -> None:
    done = _run("-m", "pip", "--disable-pip-version-check", "--quiet", *argv)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory that the wheel is installed into; nothing comes from the network."""
    project, wheels, target = (tmp_path_factory.mktemp(name) for name in ("project", "wheels", "target"))
    for name in ("pyproject.toml", "factorywager_directory.py", "factorywager_door.py"):
        (project / name).write_text(_block(name))
    _pip("wheel", "--no-deps", "--no-index", "--no-build-isolation", "--wheel-dir", str(wheels), str(project))
    (wheel,) = wheels.iterdir()
    _pip("install", "--no-deps", "--no-index", "--target", str(target), str(wheel))
    return target


@pytest.fixture
def env(installed: Path, tmp_path: Path) -> dict[str, str]:
    return {
        "HOME": str(tmp_path),
        "PYTHONPATH": str(installed),
        "DIRECTORY_STORE": str(tmp_path / "entries"),
        "FACTORYWAGER_INTERACTIVE": "0",
    }


@pytest.fixture
def cli(env: dict[str, str], tmp_path: Path) -> CommandLine:
    cli = CommandLine(tmp_path)
    cli.env = {"PATH": os.environ["PATH"], **env}
    return cli


@pytest.mark.long
def test_library_and_cli_can_use_an_installed_provider(cli: CommandLine, env: dict[str, str]) -> None:
    cli.fw("--store directory set token", stdin="made-up")
    assert cli.fw("get token --store directory").text == "made-up\n"
    assert cli.fw("get token", env={"FACTORYWAGER_STORE": "directory"}).text == "made-up\n"
    code = (
        "from factorywager.blocking import Secrets, secrets\n"
        "own = Secrets(store='directory', service='com.factorywager.cli')\n"
        "print(own.get('token'), own, secrets.get('com.factorywager.cli', 'token'))"
    )
    done = _run("-c", code, **env, FACTORYWAGER_STORE="directory")
    expected = "made-up <Secrets store='directory' service='com.factorywager.cli'> made-up\n"
    assert (done.stdout, done.stderr) == (expected, "")


@pytest.mark.long
def test_doctor_and_the_registry_find_an_installed_provider(cli: CommandLine, env: dict[str, str]) -> None:
    out = cli.fw("doctor --store directory --json").text
    assert '"works": true' in out or '"works":true' in out
    code = "from factorywager.stores.registry import PROVIDERS; print(*PROVIDERS.names())"
    assert _run("-c", code, **env).stdout.split()[-1] == "directory"


@pytest.mark.long
@pytest.mark.parametrize("store", ["memory", "vault"])
def test_provider_is_not_imported_when_another_store_is_used(env: dict[str, str], store: str) -> None:
    """Nor are the packages looked through, which would cost more than the command."""
    code = (
        "import sys\nfrom factorywager.blocking import Secrets\n"
        f"s = Secrets({store!r}); s.set('com.example', 'n', 'v'); assert s.get('com.example', 'n') == 'v'\n"
        "print([m for m in ('factorywager_directory', 'importlib.metadata') if m in sys.modules])"
    )
    done = _run("-c", code, **env, FACTORYWAGER_HOME=env["HOME"])
    assert done.stdout == "[]\n", done.stderr
    assert done.returncode == 0, done.stderr


@pytest.mark.long
def test_listing_provider_names_does_not_import_the_provider(env: dict[str, str]) -> None:
    code = (
        "import sys\nfrom factorywager.stores.registry import PROVIDERS\n"
        "assert 'directory' in PROVIDERS.names()\n"
        "print('factorywager_directory' in sys.modules)"
    )
    assert _run("-c", code, **env).stdout == "False\n"


@pytest.mark.long
def test_installed_rotation_driver_works_in_the_cli_and_library(cli: CommandLine, tmp_path: Path) -> None:
    cli.env |= {"FACTORYWAGER_STORE": "vault", "FACTORYWAGER_HOME": str(tmp_path / "vault")}
    codes = tmp_path / "codes"
    codes.write_text("made-up")
    cli.fw("set token", stdin="made-up")
    cli.fw("rotate token --driver door --with", f"file={codes}")
    assert codes.read_text() == cli.fw("get token").text.strip() != "made-up"
    code = (
        "from factorywager.blocking import Rotation, Secrets\n"
        "rotation = Rotation(Secrets(service='com.factorywager.cli'))\n"
        f"print(rotation.rotate('token', 'door', options={{'file': {str(codes)!r}}}).state)"
    )
    assert _run("-c", code, **cli.env).stdout == "done\n"
    assert codes.read_text() == cli.fw("get token").text.strip()
    done = cli.fw("rotate token --driver window", status=2)
    assert "use one of: generated," in done.err
    assert "command, door\n" in done.err


@pytest.mark.long
def test_example_provider_and_driver_pass_the_conformance_suites(env: dict[str, str], tmp_path: Path) -> None:
    for name in ("test_directory.py", "test_door.py"):
        (tmp_path / name).write_text(_block(name))
    # Without --basetemp, pytest ends by deleting the folders of earlier runs, which can be large.
    folders = ["--rootdir", str(tmp_path), "--basetemp", str(tmp_path / "temp"), str(tmp_path)]
    done = _run("-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", *folders, **env)
    assert done.returncode == 0, done.stdout
    passed = re.search(r"^(\d+) passed", done.stdout, re.M)
    assert passed is not None, done.stdout
    assert int(passed[1]) > 120
    assert "skipped" not in done.stdout
