"""The workflow for runners that this machine is not: read as they read it, each command looked for."""

from __future__ import annotations

import importlib.util
import os
import re
import shlex
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from factorywager.cli.registry import module_of

ROOT = Path(__file__).parents[2]
WORKFLOWS = {path.stem: path.read_text() for path in (ROOT / ".github/workflows").iterdir()}
JOBS = yaml.safe_load(WORKFLOWS["ci"])["jobs"]
RELEASE = yaml.safe_load(WORKFLOWS["release"])
EXTRAS = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"]

README_STEP = "Follow the README"

# security(1) of macOS, as far as it is used here
SECURITY = {"create-keychain", "default-keychain", "list-keychains", "set-keychain-settings", "unlock-keychain"}


def _lines() -> Iterator[Any]:
    for job, body in {**JOBS, **RELEASE["jobs"]}.items():
        for step in (step for step in body["steps"] if step.get("name") != README_STEP):
            for line in step.get("run", "").splitlines():
                yield pytest.param(job, line, id=f"{job}: {line}")


def test_every_system_has_a_job_that_ends() -> None:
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
        assert re.fullmatch(r"actions/[a-z-]+@[0-9a-f]{40}  # v\d+\.\d+\.\d+", action)
    by_name: dict[str, set[str]] = {}
    for text in WORKFLOWS.values():
        for action, commit in re.findall(r"uses: *([^@]+)@(.*)", text):
            by_name.setdefault(action, set()).add(commit)
    assert all(len(commits) == 1 for commits in by_name.values())


def test_a_release_has_no_right_that_its_job_does_not_need() -> None:
    assert RELEASE["permissions"] == {}
    rights = {job: body["permissions"] for job, body in RELEASE["jobs"].items()}
    assert rights["build"] == {"contents": "read"}
    assert rights["publish"] == {"contents": "read", "id-token": "write", "attestations": "write"}
    assert "has never run" in WORKFLOWS["release"]
    assert "secrets." not in WORKFLOWS["release"]


def test_pythons_are_those_that_the_package_supports() -> None:
    supported = re.findall(r"Python :: (3\.\d+)", (ROOT / "pyproject.toml").read_text())
    for job in ("macos", "windows"):
        assert JOBS[job]["strategy"]["matrix"]["python"] == [supported[0], supported[-1]]


@pytest.mark.parametrize(("job", "language", "other"), [("macos", "sh", ""), ("windows", "powershell", "python3 ")])
def test_a_job_follows_the_readme(job: str, language: str, other: str) -> None:
    """Every command except the tests' own. ``other`` begins the lines that are for another system."""
    windows_demo = (ROOT / "docs/installation.md").read_text().partition("## Try it")[2].partition("\n## ")[0]
    text = (ROOT / "README.md").read_text() + windows_demo
    blocks = re.findall(rf"^```(?:sh|{language})\n(.*?)^```", text, re.M | re.S)
    lines = [re.sub(r" +# .*", "", line) for block in blocks for line in block.splitlines()]
    wanted = [line for line in lines if "pytest" not in line and not (other and line.startswith(other))]
    (step,) = [step for step in JOBS[job]["steps"] if step.get("name") == README_STEP]
    assert "fw import" in wanted
    assert [line for line in wanted if line not in step["run"].splitlines()] == []
    assert step["env"]["PIP_NO_INDEX"] == "1"


@pytest.mark.parametrize(("job", "line"), list(_lines()))
def test_a_command_exists(job: str, line: str) -> None:
    match shlex.split(line):
        case ["python", "-m", "pip", "install", "--require-hashes", "-r", lock]:
            assert (ROOT / lock).is_file()
        case ["python", "-m", "pip", "download", "--require-hashes", "-r", lock, "-r", other, "-d", "wheels"]:
            assert (ROOT / lock).is_file()
            assert (ROOT / other).is_file()
        case ["python", "-m", "pip", "install", "--no-index", "--no-build-isolation", "-e", target]:
            (extra,) = re.fullmatch(r"\.\[(\w+)\]", target).groups()
            assert extra in EXTRAS
        case ["python", "-m", "pytest", *paths]:
            assert all((ROOT / path).is_dir() for path in paths)
        case ["python", "-m", "factorywager", command, *_]:
            assert importlib.util.find_spec(module_of(command))
        case ["security", command, *_]:
            assert job == "macos"
            assert command in SECURITY
        case ["test", *_]:
            assert job == "build"
        case ["python", "-m", "pypi_attestations", "sign", *_] | ["uv", "publish", *_]:
            assert job == "publish"
        case [program, *_]:
            assert job in {"linux", "build"}
            assert os.access(ROOT / program, os.X_OK)


def test_every_program_of_ci_has_its_packages() -> None:
    programs, packages = (
        re.search(rf"^{name}=\((.*)\)$", (ROOT / ".ci/prepare").read_text(), re.M)[1]
        for name in ("programs", "packages")
    )
    assert len(shlex.split(programs)) == len(shlex.split(packages))
