"""In CI a skip is a failure: shown by running a test that skips, and a module that does, under both rules."""

import importlib
import os
import subprocess
import sys
from pathlib import Path

import pytest

from harness import parts

TESTS = Path(__file__).parents[1]

SKIPPING_TEST = "import pytest\ndef test_it(): pytest.skip('needs the moon')\ndef test_other(): pass\n"
SKIPPING_MODULE = "import pytest\npytest.importorskip('the_moon')\ndef test_it(): pass\n"
IMPORTING_TEST = "def test_it(): import the_moon\n"
IMPORTING_MODULE = "import the_moon.craters\ndef test_it(): pass\n"


@pytest.mark.parametrize(
    ("module", "reason"),
    [
        ("the_moon.craters", "needs the_moon: install the `test` extra"),
        ("factorywager.misspelled", None),
        ("harness.misspelled", None),
        ("pytest.misspelled", None),
        ("hidden_by_the_test", None),
    ],
)
def test_import_error_is_a_skip_reason_only_for_an_uninstalled_third_party_package(
    module: str, reason: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "hidden_by_the_test", None)
    with pytest.raises(ModuleNotFoundError) as caught:
        importlib.import_module(module)
    assert parts.missing(caught.value) == reason


@pytest.mark.parametrize(
    ("output", "is_installed", "reason"),
    [
        ("error: reading this format requires pykeepass", False, "needs pykeepass: install the `test` extra"),
        ("error: reading this format requires pykeepass", True, None),
        ("ModuleNotFoundError: No module named 'pykeepass'", False, None),
        ("error: this store requires the vault", False, None),
    ],
)
def test_failed_command_is_a_skip_reason_only_if_it_asks_for_an_uninstalled_extra(
    output: str, is_installed: bool, reason: str | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if is_installed:
        (tmp_path / "pykeepass-4.2.dist-info").mkdir()

    with monkeypatch.context() as patch:
        patch.setattr(sys, "path", [str(tmp_path)])
        assert parts.missing(AssertionError(output)) == reason


@pytest.mark.long
@pytest.mark.parametrize(
    "code",
    [SKIPPING_TEST, SKIPPING_MODULE, IMPORTING_TEST, IMPORTING_MODULE],
    ids=["test", "module", "import in a test", "import in a module"],
)
@pytest.mark.parametrize(("ci", "passes"), [("true", False), ("", True)])
def test_a_skip_is_a_failure_in_ci_only(code: str, ci: str, passes: bool, tmp_path: Path) -> None:
    module = tmp_path / "test_skipping.py"
    module.write_text(code)
    other = tmp_path / "test_fine.py"
    other.write_text("def test_fine(): pass\n")
    folders = ["--rootdir=.", "--basetemp=temp", "."]  # by default, it would delete the folders of earlier runs
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "conftest", "-p", "no:cacheprovider", *folders],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(TESTS), "CI": ci},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert (done.returncode == 0) is passes, done.stdout + done.stderr
    assert ("1 skipped" in done.stdout) is passes, done.stdout
