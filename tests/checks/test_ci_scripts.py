"""The scripts in `.ci/`: the paths that they name, and the results of `.ci/full`."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from harness.parts import require
from mutation.areas import AREAS

ROOT = Path(__file__).parents[2]
STAGES = re.findall(r"stages=\((.+)\)", (ROOT / ".ci/full").read_text())[0].split()


def _expand_braces(path: str) -> list[str]:
    found = re.fullmatch(r"(.*?)\{(.*?)\}(.*)", path)
    return [found[1] + word + found[3] for word in found[2].split(",")] if found else [path]


def test_the_test_paths_in_ci_scripts_and_settings_exist() -> None:
    files = [path for path in (ROOT / ".ci").iterdir() if path.is_file()]
    files += [*ROOT.glob(".github/workflows/*"), ROOT / "mkdocs.yml", ROOT / "tests/unit.txt"]
    files += [ROOT / "CONTRIBUTING.md", ROOT / "MAINTAINING.md"]
    named = {
        path.rstrip(".,") for file in files for path in re.findall(r"(?<!-)tests/[a-z_/.{},0-9-]+", file.read_text())
    }
    paths = {path for each in named for path in _expand_braces(each) if "/peers/" not in path}  # installed by CI
    assert len(paths) > 70
    assert sorted(path for path in paths if not (ROOT / path).exists()) == []


def test_the_files_and_folders_of_the_mutation_tests_exist() -> None:
    paths = [ROOT / path for area in AREAS.values() for path in (*area.list_files(), *area.list_folders())]
    assert [path for path in paths if not path.exists()] == []


def test_ci_runs_the_readme_steps_twice_on_the_supported_python() -> None:
    versions = re.findall(r"Python :: (3\.\d+)", (ROOT / "pyproject.toml").read_text())
    runs = re.findall(r'(?m)^ +\.ci/new-user (.*?) "', (ROOT / ".ci/run").read_text())
    assert runs == [f"--with-credentials {versions[0]}", versions[-1]]


def _commit(repository: Path) -> None:
    git, *_ = require("git")
    identity = ("-c", "user.name=Example", "-c", "user.email=user@example.com")
    for arguments in (["init"], ["add", "."], ["commit", "--allow-empty", "-m", "Change"]):
        subprocess.run([git, *identity, *arguments], cwd=repository, capture_output=True, timeout=60, check=True)


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """The real `.ci/full`, with stages that run the shell code in the ignored file `stage.log`."""
    scripts = [f".ci/{name}" for name in ("run", "databases", "frameworks", "skips", "versions", "lowest")]
    for name in (*scripts, ".venv/bin/python"):
        script = tmp_path / name
        script.parent.mkdir(parents=True, exist_ok=True)
        script.write_text("#!/bin/sh\n. ./stage.log\n")
        script.chmod(0o755)
    for name in (".ci/full", ".gitignore"):
        shutil.copy(ROOT / name, tmp_path / name)
    _commit(tmp_path)
    return tmp_path


def _run_full(checkout: Path, *arguments: str, stage: str = "true") -> int:
    (checkout / "stage.log").write_text(stage)
    return subprocess.run([checkout / ".ci/full", *arguments], timeout=60, check=False).returncode


def _read_results(checkout: Path) -> list[str]:
    return [" ".join(line.split()[1:3]) for line in (checkout / ".ci/results").read_text().splitlines()]


@pytest.mark.external
def test_ci_full_status_succeeds_only_if_every_stage_passed_on_the_current_commit(checkout: Path) -> None:
    assert _run_full(checkout, "status") == 1
    assert _run_full(checkout, *STAGES[:-1]) == 0
    assert _run_full(checkout, "status") == 1
    assert _run_full(checkout, STAGES[-1]) == 0
    assert _run_full(checkout, "status") == 0
    _commit(checkout)
    assert _run_full(checkout, "status") == 1


@pytest.mark.external
def test_ci_full_runs_the_long_tests_of_each_folder_exactly_once(checkout: Path) -> None:
    assert _run_full(checkout, stage='echo "$@" >> arguments.log') == 0
    runs = [line.split() for line in (checkout / "arguments.log").read_text().splitlines()]
    for file in (*ROOT.glob("tests/*/test_*.py"), *ROOT.glob("tests/*/*/test_*.py"), ROOT / "tests/new/test_new.py"):
        folders = {folder.as_posix() for folder in file.relative_to(ROOT).parents}
        exclusions = {f"--ignore={folder}" for folder in folders}
        assert sum(bool(folders.intersection(run)) and exclusions.isdisjoint(run) for run in runs) == 1, file


@pytest.mark.long
def test_ci_full_stops_at_a_failing_stage_and_records_the_failure_over_an_earlier_pass(checkout: Path) -> None:
    assert _run_full(checkout) == 0
    assert _run_full(checkout, "run", "mistyped") == 2
    assert _run_full(checkout, "services", "lowest", stage="test $0 != .ci/databases") == 1
    assert _read_results(checkout) == [*(f"{stage} passed" for stage in STAGES), "services failed"]
    assert _run_full(checkout, "status") == 1


@pytest.mark.long
@pytest.mark.parametrize("is_changed_before", [True, False])
def test_ci_full_status_ignores_a_stage_that_ran_with_uncommitted_changes(
    checkout: Path, is_changed_before: bool
) -> None:
    assert _run_full(checkout, *STAGES[1:]) == 0
    if is_changed_before:
        (checkout / "new.py").touch()
    assert _run_full(checkout, "run", stage="touch new.py") == 0
    assert _run_full(checkout, "status") == 1
    (checkout / "new.py").unlink()
    assert _run_full(checkout, "status") == 1
