"""The tests read no `.env` or manifest of the developer's, above the checkout or above the temporary folder."""

import shutil
import subprocess
import sys

import pytest

from harness.release import ROOT

pytestmark = [pytest.mark.external, pytest.mark.posix("symbolic links")]


def test_the_tests_of_load_pass_below_a_developers_project(tmp_path):
    (tmp_path / "factorywager.toml").write_text('[project]\nname = "outer"\n[dotenv]\nfiles = [".env"]\n')
    (tmp_path / "dotfile").write_text("SHOP_OUTER=example\n")
    for folder in ("code/clone", "temporary"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "code/.env").symlink_to(tmp_path / "dotfile")
    (tmp_path / "temporary/.env").write_text("SHOP_TEMPORARY=example\n")
    clone = tmp_path / "code/clone"
    (clone / ".env").write_text("SHOP_CLONE=example\n")
    (clone / "tests").symlink_to(ROOT / "tests")
    shutil.copy(ROOT / "pyproject.toml", clone)

    options = ["-n0", "--basetemp", tmp_path / "temporary/tests"]
    argv = [sys.executable, "-m", "pytest", *options, "tests/api/test_loading.py"]
    done = subprocess.run(argv, cwd=clone, capture_output=True, text=True, timeout=200, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
