"""Rules for the GitHub workflows. tests/platforms/workflow runs the steps of the CI workflow."""

import ast
import os
import re
import shlex
from pathlib import Path
from typing import Any

import pytest
import yaml

ROOT = Path(__file__).parents[2]
WORKFLOWS = {path.stem: path.read_text() for path in (ROOT / ".github/workflows").iterdir()}
JOBS = yaml.safe_load(WORKFLOWS["ci"])["jobs"]
RELEASE = yaml.safe_load(WORKFLOWS["release"])


def _list_lines(jobs: dict[str, Any]) -> list[tuple[str, str]]:
    steps = [(job, step) for job, body in jobs.items() for step in body["steps"]]
    return [(job, line) for job, step in steps for line in step.get("run", "").splitlines()]


def test_every_operating_system_has_a_job_with_a_timeout() -> None:
    assert {job: body["runs-on"].split("-")[0] for job, body in JOBS.items()} == {
        "linux": "ubuntu",
        "macos": "macos",
        "windows": "windows",
    }
    assert all(body["timeout-minutes"] <= 90 for body in JOBS.values())


@pytest.mark.parametrize("name", sorted(WORKFLOWS))
def test_actions_are_pinned_by_commit(name: str) -> None:
    """A tag can be moved; its name stands beside the commit, for whoever reads it."""
    used = re.findall(r"uses: *(.*)", WORKFLOWS[name])
    assert used
    for action in used:
        assert re.fullmatch(r"(actions/[a-z-]+|mamba-org/setup-micromamba)@[0-9a-f]{40}  # v\d+\.\d+\.\d+", action)
    by_name: dict[str, set[str]] = {}
    for text in WORKFLOWS.values():
        for action, commit in re.findall(r"uses: *([^@]+)@(.*)", text):
            by_name.setdefault(action, set()).add(commit)
    assert all(len(commits) == 1 for commits in by_name.values())


def test_release_jobs_have_minimal_permissions() -> None:
    assert RELEASE["permissions"] == {}
    rights = {job: body["permissions"] for job, body in RELEASE["jobs"].items()}
    assert rights["build"] == rights["audit"] == {"contents": "read"}
    assert rights["publish"] == {"contents": "read", "id-token": "write", "attestations": "write"}
    assert "has never run" in WORKFLOWS["release"]
    assert "secrets." not in WORKFLOWS["release"]


def test_a_release_is_published_only_after_an_audit() -> None:
    assert "audit" in RELEASE["jobs"]["publish"]["needs"]
    assert "pip_audit --strict " in RELEASE["jobs"]["audit"]["steps"][-1]["run"]


def test_macos_and_windows_jobs_use_the_supported_python() -> None:
    supported = re.findall(r"Python :: (3\.\d+)", (ROOT / "pyproject.toml").read_text())
    for job in ("macos", "windows"):
        assert [
            step["with"]["python-version"] for step in JOBS[job]["steps"] if step.get("id") == "python"
        ] == supported


@pytest.mark.parametrize(("job", "language", "other"), [("macos", "sh", ""), ("windows", "powershell", "python3 ")])
def test_macos_and_windows_jobs_run_every_getting_started_command_of_the_readme(
    job: str, language: str, other: str
) -> None:
    """Every command up to the tests'. ``other`` begins the lines that are for another system."""
    text = (ROOT / "README.md").read_text().partition("## Everyday commands")[0]
    blocks = re.findall(rf"^```(?:sh|{language})\n(.*?)^```", text, re.M | re.S)
    lines = [line for block in blocks for line in block.splitlines()]
    wanted = [line for line in lines if not (other and line.startswith(other))]
    commands = {line for _, line in _list_lines({job: JOBS[job]})}
    assert any(line.startswith("python .github/journey.py ") for line in commands)
    journey = ast.parse((ROOT / ".github/journey.py").read_text())
    commands |= {node.value for node in ast.walk(journey) if isinstance(node, ast.Constant)}
    assert "fw import" in wanted
    assert [line for line in wanted if line not in commands] == []
    for step in JOBS[job]["steps"]:
        for command, variable in {"pip install -q": "PIP_NO_INDEX", "uv tool install": "UV_OFFLINE"}.items():
            assert command not in step.get("run", "") or step["env"][variable] == "1"


@pytest.mark.parametrize(("job", "line"), _list_lines(RELEASE["jobs"]))
def test_release_steps_use_existing_scripts_and_lock_files(job: str, line: str) -> None:
    match shlex.split(line):
        case ["python", "-m", "pip", "install", "--require-hashes", "-r", lock]:
            assert (ROOT / lock).is_file()
        case ["python", "-m", "pip_audit", *_, "-r", lock]:
            assert lock == "requirements/users.txt"
        case ["test", *_]:
            assert job == "build"
        case ["python", "-m", "pypi_attestations", "sign", *_] | ["uv", "publish", *_]:
            assert job == "publish"
        case [program, *_]:
            assert job == "build"
            assert os.access(ROOT / program, os.X_OK)


def test_workflow_uses_only_the_expected_subcommands_of_the_macos_security_tool() -> None:
    """The subcommands are those of security(1). No emulation has that program."""
    used = {line.split()[1] for _, line in _list_lines(JOBS) if line.startswith("security ")}
    assert used == {"create-keychain", "default-keychain", "list-keychains", "set-keychain-settings", "unlock-keychain"}


def test_the_scripts_that_the_jobs_start_are_executable() -> None:
    scripts = set(re.findall(r"\.ci/\w+", WORKFLOWS["ci"]))
    assert ".ci/container" in scripts
    assert all(os.access(ROOT / script, os.X_OK) for script in scripts)


def test_ci_prepare_lists_packages_for_every_program() -> None:
    programs, packages = (
        re.search(rf"^{name}=\((.*)\)$", (ROOT / ".ci/prepare").read_text(), re.M)[1]
        for name in ("programs", "packages")
    )
    assert len(shlex.split(programs)) == len(shlex.split(packages))
