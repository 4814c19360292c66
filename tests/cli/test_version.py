"""`fw version` in a checkout. tests/packaging and tests/docs/start/test_installers.py test the wheels."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

import factorywager
from harness.command_line import CommandLine
from harness.release import commit_all

pytestmark = pytest.mark.external

UNKNOWN = (None, None)


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """The package's folder in a small project. It has only ``__init__.py``; the modules come from the real one."""
    folder = tmp_path / "project/src/factorywager"
    folder.mkdir(parents=True)
    source = Path(factorywager.__file__)
    (folder / "__init__.py").write_text(f"{source.read_text()}\n__path__.append({str(source.parent)!r})\n")
    return folder


def _ask_build(package: Path, **variables: str) -> tuple[str | None, bool | None]:
    env = {**os.environ, "PYTHONPATH": str(package.parent), "PYTHONDONTWRITEBYTECODE": "1", **variables}
    argv = [sys.executable, "-m", "factorywager", "version", "--json"]
    document = json.loads(subprocess.check_output(argv, env=env, timeout=60))
    assert document["native_client"] is False
    return document["commit"], document["modified"]


def test_version_command_prints_the_version_flags_output_followed_by_the_commit(command: CommandLine) -> None:
    short = command.fw("--version").text
    assert re.fullmatch(r"factorywager \S+ \(Python [\d.]+, \w+\)\n", short)
    build = r" commit (unknown|[0-9a-f]{12}( with local changes)?), pure Python\n"
    assert re.fullmatch(re.escape(short.strip()) + build, command.fw("version").text)


@pytest.mark.parametrize(
    ("file", "is_change"),
    [("src/factorywager/__init__.py", True), ("src/factorywager/new.py", True), ("notes.txt", False)],
)
def test_build_info_in_a_git_checkout_has_the_commit_and_whether_the_source_is_modified(
    package: Path, file: str, is_change: bool
) -> None:
    commit = commit_all(package.parents[1])
    with (package.parents[1] / file).open("a") as opened:
        opened.write("# changed\n")
    assert _ask_build(package) == (commit, is_change)


@pytest.mark.parametrize("has_broken_repository", [False, True])
def test_version_ignores_an_enclosing_repository(package: Path, tmp_path: Path, has_broken_repository: bool) -> None:
    commit_all(tmp_path)
    if has_broken_repository:
        (package.parents[1] / ".git").mkdir()
    assert _ask_build(package) == UNKNOWN


def test_version_ignores_git_dir_from_the_environment(package: Path, tmp_path: Path) -> None:
    commit = commit_all(package.parents[1])
    (tmp_path / "other").mkdir()
    (tmp_path / "other/file").touch()
    commit_all(tmp_path / "other")
    assert _ask_build(package, GIT_DIR=str(tmp_path / "other/.git")) == (commit, False)


def test_without_git_the_commit_is_unknown(package: Path, tmp_path: Path) -> None:
    commit_all(package.parents[1])
    assert _ask_build(package, PATH=str(tmp_path)) == UNKNOWN


@pytest.mark.parametrize("record", ["", "[]", "{}"])
def test_commit_is_unknown_if_the_build_record_is_damaged(package: Path, record: str) -> None:
    commit_all(package.parents[1])
    (package / "build.json").write_text(record)
    assert _ask_build(package) == UNKNOWN
