"""The README's test command on the simulated Mac and under Wine. The whole runs test the last commit."""

import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness import lazy_names
from harness.platforms.darwin_like import DarwinLike
from harness.platforms.developers import PATIENCE, ROOT, WITHOUT_TRIO, MacDeveloper, WindowsDeveloper
from harness.platforms.windows_python import run
from harness.platforms.wine import Wine
from harness.plugin import quick, systems
from harness.servers.gnome_keyring import GnomeKeyring

pytestmark = pytest.mark.long

TESTS = ROOT / "tests"

# Collection fails where an import does. pytest's own takes minutes under Wine.
IMPORT_ALL = """
import gc, importlib, sys, pytest
from harness.parts import describe_missing_package

gc.disable()
for name in sys.stdin.read().split():
    try:
        importlib.import_module(name)
    except pytest.skip.Exception:
        pass
    except ImportError as error:
        if not describe_missing_package(error):
            raise
assert "tests.cli.test_everyday" in sys.modules
"""

# The external test shows that the keyring is there, and leaves its library loaded.
KEYRING_TESTS = """
import os, pytest
from factorywager import Secrets
from factorywager.errors import UnavailableError

KEYRING, BUS = os.environ["KEYRING"], os.environ.get("DBUS_SESSION_BUS_ADDRESS", "")

def write():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("DBUS_SESSION_BUS_ADDRESS", BUS)
        with Secrets(KEYRING) as secrets:
            secrets.set(service="com.example.guard", name="token", value="made-up")

def test_before_any_external_test():
    pytest.raises(UnavailableError, write)

@pytest.mark.external
def test_external():
    write()

@pytest.fixture(scope="module")
def shared():
    pytest.raises(UnavailableError, write)

def test_with_a_shared_fixture(shared):
    pytest.raises(UnavailableError, write)

@pytest.mark.everyday
def test_command(command):
    line = f"set com.example.guard token --store {KEYRING}"
    command.fw(line, stdin="made-up", status=UnavailableError.exit_status)
"""


@pytest.fixture
def wine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Wine]:
    wine = Wine(tmp_path_factory.mktemp("wine")).start()
    yield wine
    wine.stop()


@pytest.fixture
def keyring_tests(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Python's arguments."""
    monkeypatch.chdir(tmp_path)
    Path("test_keyring.py").write_text(KEYRING_TESTS)
    return ["-m", "pytest", "-p", "conftest", "--disable-plugin-autoload", "--assert=plain", "--basetemp=temporary"]


def _list_modules(folder: Path, platform: str) -> Iterator[str]:
    """Those that a bare `pytest` imports."""
    for path in sorted(folder.iterdir()):
        if path == TESTS / "harness" or systems.is_ignored(path, platform) or quick.has_no_quick_tests(path):
            continue
        if path.is_dir():
            yield from _list_modules(path, platform)
        elif path.match("test_*.py") or path.name == "conftest.py":
            yield ".".join(path.relative_to(ROOT).with_suffix("").parts)


def _read_readme_command(language: str) -> str:
    (block,) = re.findall(rf"```{language}\n([^`]*-m pytest)\n```", (ROOT / "README.md").read_text())
    return block


def _check_most_tests_ran(output: str, clone: Path) -> None:
    """Compare with Linux, because some folders are not even collected elsewhere."""
    environment = {**os.environ, "PYTHONPATH": str(clone / "src")}
    listing = run([sys.executable, "-m", "pytest", "--collect-only", "-n0"], cwd=clone, env=environment)
    on_linux = int(re.findall(r"(\d+)/\d+ tests collected", listing)[-1])
    passed = int(re.findall(r"(\d+) passed", output)[-1])
    print(f"{passed} of Linux's {on_linux} tests ran")
    assert passed >= 0.9 * on_linux


@pytest.mark.smoke
def test_a_quick_test_cannot_reach_the_secret_service(keyring: GnomeKeyring, keyring_tests: list[str]) -> None:
    keyring.start()
    environment = {**os.environ, "PYTHONPATH": str(TESTS), "KEYRING": "secret-service"}
    assert "4 passed" in run([sys.executable, *keyring_tests], env=environment)


@pytest.mark.smoke
def test_a_quick_test_cannot_reach_the_keychain(darwin_like: DarwinLike, keyring_tests: list[str]) -> None:
    environment = {**os.environ, **WITHOUT_TRIO, "PYTHONPATH": str(TESTS), "KEYRING": "keychain"}
    done = darwin_like.run(["python", *keyring_tests], environment, Path.cwd())
    assert "4 passed" in done.stdout, done.stdout + done.stderr


@pytest.mark.smoke
def test_a_quick_test_cannot_reach_credential_manager(wine: Wine, keyring_tests: list[str]) -> None:
    environment = {"PYTHONPATH": f"{wine.path(TESTS)};{wine.path(ROOT / 'src')}", "KEYRING": "credential-manager"}
    done = wine.python(*keyring_tests, env=environment)
    assert b"4 passed" in done.out, done.out.decode() + done.err


@pytest.mark.smoke
def test_quick_tests_can_be_collected_on_macos(darwin_like: DarwinLike) -> None:
    environment = {**os.environ, **WITHOUT_TRIO, "PYTHONPATH": str(TESTS)}
    done = darwin_like.run(["python", "-c", IMPORT_ALL], environment, ROOT, "\n".join(_list_modules(TESTS, "darwin")))
    assert done.returncode == 0, done.stderr


@pytest.mark.timeout(2 * PATIENCE)
def test_quick_tests_can_be_collected_on_windows(wine: Wine) -> None:
    environment = {"PYTHONPATH": ";".join(map(wine.path, (TESTS, ROOT, ROOT / "src")))}
    modules = "\n".join(_list_modules(TESTS, "win32"))
    done = wine.python("-c", IMPORT_ALL, env=environment, stdin=modules.encode(), within=PATIENCE)
    assert done.status == 0, done.err


def test_every_lazy_name_resolves_on_macos(darwin_like: DarwinLike) -> None:
    done = darwin_like.run(["python", "-P", lazy_names.__file__], os.environ, ROOT)
    assert done.stdout + done.stderr == ""


@pytest.mark.timeout(2 * PATIENCE)
def test_every_lazy_name_resolves_on_windows(wine: Wine) -> None:
    script = wine.path(Path(lazy_names.__file__))
    done = wine.python("-P", script, env={"PYTHONPATH": wine.path(ROOT / "src")}, within=PATIENCE)
    assert done.out.decode() + done.err == ""


@pytest.mark.release
@pytest.mark.timeout(2 * PATIENCE)
def test_quick_tests_pass_on_macos(darwin_like: DarwinLike, tmp_path: Path) -> None:
    """Without the installation: a new virtual environment would not be Darwin-like."""
    developer = MacDeveloper(darwin_like, tmp_path)
    developer.type(".venv/bin/fw team key")
    before = developer.read_library()
    assert any(b"com.factorywager.team" in data for path, data in before.items() if "Keychains" in path.parts)
    output = developer.type(_read_readme_command("sh").split(" && ")[-1])
    assert developer.read_library() == before
    _check_most_tests_ran(output, developer.clone)


@pytest.mark.release
@pytest.mark.timeout(2 * PATIENCE)
@pytest.mark.xdist_group("own prefix")  # so that the other Wine tests do not wait for it
def test_quick_tests_pass_on_windows(wine: Wine) -> None:
    developer = WindowsDeveloper(wine)
    *installation, run_tests = _read_readme_command("powershell").splitlines()
    for line in installation:
        developer.type(line)
    assert "trace:cred:" in developer.type(r".venv\Scripts\factorywager team key")
    before = developer.read_keyring()
    assert "com.factorywager.team" in before
    output = developer.type(run_tests)
    assert "trace:cred:" not in output
    assert developer.read_keyring() == before
    _check_most_tests_ran(output, developer.clone)
