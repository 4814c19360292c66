"""The replacement for the `keyring` command, compared with python-keyring's own, and called by pip and uv."""

import json
import os
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from factorywager.contrib.keyring import Keyring

from .conftest import PASSWORD, USER
from .index import PACKAGE, WHEEL, Index

pytestmark = pytest.mark.external

Run = Callable[..., CompletedProcess[str]]

CHOSEN = {"PYTHON_KEYRING_BACKEND": "factorywager.contrib.keyring.Keyring"}
URL = "https://example.com/simple/"


@pytest.mark.long
@pytest.mark.parametrize(
    "argv",
    [
        ("get", URL, USER),
        ("get", URL, "bob"),
        ("get", "https://example.com/", USER),
        ("--mode=creds", "--output=json", "get", URL),  # pip from 26.2 on
        ("--mode=creds", "--output=json", "get", URL, "bob"),
        ("get", URL, "--mode", "creds"),  # uv
        ("--output", "json", "get", URL, USER),
    ],
    ids=" ".join,
)
def test_get_output_matches_python_keyrings_command(vault: Path, run: Run, argv: tuple[str, ...]) -> None:
    Keyring().set_password(URL, USER, PASSWORD)
    theirs, ours = run("keyring", *argv, **CHOSEN), run("factorywager-keyring", *argv)
    assert ours.returncode == theirs.returncode
    assert ours.stderr == ""
    if "json" in theirs.args or "--output=json" in theirs.args:
        assert json.loads(ours.stdout or "{}") == json.loads(theirs.stdout or "{}")
    else:
        assert ours.stdout == theirs.stdout


def test_get_prints_only_the_password_without_a_fallback_notice(vault: Path, run: Run) -> None:
    """It omits even the notice about the vault fallback, which other programs show once."""
    Keyring().set_password(URL, USER, PASSWORD)
    done = run(
        "factorywager-keyring", "get", URL, USER, FACTORYWAGER_STORE="auto", DBUS_SESSION_BUS_ADDRESS="disabled:"
    )
    assert (done.stdout, done.stderr) == (f"{PASSWORD}\n", "")


def test_set_and_del_store_and_remove_a_password(vault: Path, run: Run) -> None:
    assert run("factorywager-keyring", "set", URL, USER, stdin=f"{PASSWORD}\n").returncode == 0
    assert Keyring().get_password(URL, USER) == PASSWORD
    assert run("factorywager-keyring", "del", URL, USER).returncode == 0
    assert Keyring().get_password(URL, USER) is None
    assert run("factorywager-keyring", "del", URL, USER).returncode == 3


@pytest.mark.long
def test_failures_are_distinguishable_from_a_missing_password(vault: Path, run: Run) -> None:
    locked = run("factorywager-keyring", "get", URL, USER, FACTORYWAGER_STORE="secret-service")
    assert locked.returncode == 10
    assert locked.stdout == ""
    assert locked.stderr.startswith("error: ")
    assert f"keyring {URL}" in run("factorywager", "doctor").stdout  # pip and uv report something else
    Keyring().set_password(URL, USER, "one\ntwo")
    several = run("factorywager-keyring", "--mode=creds", "get", URL)
    assert several.returncode == 14
    assert several.stdout == ""
    assert "two" not in several.stderr
    assert run("factorywager-keyring", "get", URL).returncode == 2
    assert run("factorywager-keyring", "diagnose").returncode == 2


@pytest.fixture
def linked(tmp_path: Path) -> str:
    """A PATH on which it is called `keyring`, as the guide says."""
    program = shutil.which("factorywager-keyring", path=Path(sys.executable).parent)
    assert program is not None
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "keyring").symlink_to(program)
    return f"{tmp_path / 'bin'}:{Path(sys.executable).parent}:{os.environ['PATH']}"


@pytest.mark.long
def test_pip_authenticates_through_the_keyring_command(
    vault: Path, index: Index, run: Run, linked: str, tmp_path: Path
) -> None:
    url = index.url.replace("//", f"//{USER}@")  # pip before 26.2 asks for no password without a user
    pip = ("python", "-m", "pip", "download", "--no-deps", "--no-input", "-d", "got", "-i", url)
    Keyring().set_password(index.url, USER, PASSWORD)
    done = run(*pip, "--keyring-provider", "subprocess", PACKAGE, PATH=linked)
    assert done.returncode == 0, done.stderr
    assert os.listdir(tmp_path / "got") == [WHEEL]


@pytest.mark.long
def test_uv_authenticates_through_the_keyring_command(
    vault: Path, index: Index, run: Run, linked: str, tmp_path: Path
) -> None:
    url = index.url.replace("//", f"//{USER}@")
    uv = ("uv", "pip", "install", "--no-cache", "--python", sys.executable, "--target", "got", "--index-url", url)
    assert run(*uv, "--keyring-provider", "subprocess", PACKAGE, PATH=linked).returncode != 0
    Keyring().set_password(index.url, USER, PASSWORD)
    done = run(*uv, "--keyring-provider", "subprocess", PACKAGE, PATH=linked)
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "got" / "made_up_package-1.0.dist-info").is_dir()
