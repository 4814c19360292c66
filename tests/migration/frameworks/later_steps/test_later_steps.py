"""After each later step, the app gets what it gets in plaintext, and nothing is worse than in the last release.

``-k quick`` selects about one row for each loader. ``--junitxml FILE`` keeps every difference.
"""

import json
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from harness.runner import git
from migration.frameworks.cases import BASE, OPTIONS, Case
from migration.frameworks.rows import ROWS

from .production import add_nx_build
from .project_copy import PRINTENV
from .scenarios import Scenario, list_scenarios
from .verdicts import REFUSED, WRONG, RowRun

pytestmark = [pytest.mark.long, pytest.mark.release]

ROOT = Path(__file__).parents[4]
RELEASES = {"2.0.0": "3e949a8"}

QUICK = (
    *("node:nx", "node:parcel", "node:dotenv", "node:dotenv-flow", "node:dotenv-expand", "node:dotenv-cli"),
    *("node:@dotenvx/dotenvx", "node:env-cmd", "node:@next/env", "node:vite", "serverless"),
    *("python:python-dotenv", "python:pydantic-settings", "python:django-environ", "python:honcho"),
    *("php:laravel/framework", "php:symfony/dotenv", "ruby:dotenv", "ruby:foreman"),
    *("go:github.com/joho/godotenv", "go:github.com/spf13/viper", "rust:dotenv", "task", "direnv"),
)
_WITHOUT_SECRETS = ("node:react-native-config", "vite-plus-task")  # they get no moved secret, as the import says
_REJECTING_OPTIONS = ("node:expo",)  # it does not start if .env has NODE_OPTIONS
_DEPLOYING = ("serverless",)

KNOWN_STEPS = tomllib.loads(Path(__file__).with_name("known_steps.toml").read_text())["known"]

_ROW_NAMES = [name for name, row in ROWS.items() if "lone" in row.cases and name not in _WITHOUT_SECRETS]


@pytest.fixture(scope="session")
def releases(tmp_path_factory: pytest.TempPathFactory) -> dict[str, list[str]]:
    """The words that start each release."""
    programs = {}
    for version, commit in RELEASES.items():
        folder = tmp_path_factory.mktemp("release")
        subprocess.run(["tar", "-x"], input=git(ROOT, "archive", commit, "src").out, cwd=folder, check=True)
        programs[version] = [sys.executable, "-c", _format_launcher(folder / "src")]
        assert version in subprocess.check_output([*programs[version], "--version"], text=True)
    return programs


def _format_launcher(source: Path) -> str:
    return f"import runpy, sys; sys.path[0] = {str(source)!r}; runpy.run_module('factorywager', None, '__main__')"


def _remove_options(scenario: Scenario) -> Scenario:
    files = {
        path: {name: value for name, value in lines.items() if name not in OPTIONS}
        for path, lines in scenario.case.files.items()
    }
    return scenario._replace(case=Case(files, scenario.case.folder))


@pytest.mark.parametrize("name", _ROW_NAMES, ids=lambda name: f"quick-{name}" if name in QUICK else name)
def test_later_steps_give_the_values_of_plaintext_and_of_the_last_release(tmp_path, record_property, releases, name):
    row = add_nx_build(ROWS[name])
    run = RowRun(tmp_path, row, releases, is_deployed=name in _DEPLOYING)
    for title, scenario in list_scenarios(releases).items():
        if row.base == BASE or not scenario.needs_dotenv:
            run.compare(title, _remove_options(scenario) if name in _REJECTING_OPTIONS else scenario)
    record_property("cells", run.cells)
    record_property("differences", json.dumps(run.differences))

    assert [difference for difference in run.differences if difference.right_in] == []

    # Only a release says what a command without the tool must get.
    wrong = [difference.cell for difference in run.differences if difference.verdict in (*WRONG, REFUSED)]
    found = sorted({f"{cell.step} {cell.name}" for cell in wrong if cell.command != PRINTENV})
    assert found == sorted(cell for group in KNOWN_STEPS if name in group["rows"] for cell in group["cells"])
