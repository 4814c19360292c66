"""The floor of the branch coverage only rises; `.ci/coverage` measures against it."""

from __future__ import annotations

import re
import subprocess
import tomllib
from itertools import pairwise
from pathlib import Path

import pytest

from harness.parts import require

ROOT = Path(__file__).parents[2]


def _floor(text: str) -> float:
    found = re.search(r"^fail_under = ([0-9.]+)", text, re.M)
    return float(found[1]) if found else 0.0


@pytest.mark.external
def test_the_floor_never_fell() -> None:
    git, *_ = require("git")

    def run(*argv: str) -> str:
        done = subprocess.run([git, *argv], cwd=ROOT, capture_output=True, text=True, timeout=60, check=False)
        return done.stdout

    # none of them in an export without a history
    commits = run("log", "--reverse", "--format=%H", "-G^fail_under", "--", "pyproject.toml").split()
    floors = [_floor(run("show", f"{commit}:pyproject.toml")) for commit in commits]
    floors.append(_floor((ROOT / "pyproject.toml").read_text()))
    assert all(later >= earlier for earlier, later in pairwise(floors)), floors


def test_branches_of_child_processes_are_measured() -> None:
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["coverage"]
    assert settings["run"]["branch"]
    assert settings["run"]["parallel"]
    assert settings["report"]["fail_under"] > 50
