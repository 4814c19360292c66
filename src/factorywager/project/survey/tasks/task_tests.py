"""Decide whether the tasks that a command starts make it a test run."""

import os
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.project.dotenv.syntax.file_names import USUAL_NAMES, find_file_mode
from factorywager.project.survey.files import TEST_WORD

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import DotenvTable

    from .task import Task

_TEST_TASK: Final = r"(?:^|:)(?:tests?|e2e)(?![a-z])|(?<![a-z])(?:tests?|e2e)$"
_PROBE_TASK: Final = r"test[-_:](?:conn|ping)"  # `db:test-connection` tries the real database
# `go test` of `CGO_ENABLED=0 go test ./...`. Options and paths often have such a word for other reasons.
_PROGRAM_WORDS: Final = r"(?m)(?:^|[;&|])\s*(?:\w+=\S*\s+)*(?!echo|mkdir|cd )((?:(?:\w+|-m)(?: +|$))+)"


def is_test_task(task: Task) -> bool:
    """Whether a task of Task or just evidently runs tests."""
    if any(re.search(_TEST_TASK, name) for name in task.names):
        is_probe = re.search(_PROBE_TASK, task.names[0]) and not re.search(TEST_WORD, " ".join(task.commands))
        return not is_probe
    # Weaker signs also fit a step such as `generate:spec`, for which `task dev` must not lose its secrets.
    if not task.variables and not task.has_dotenv:
        return False
    programs = re.findall(_PROGRAM_WORDS, "\n".join(task.commands))
    return re.search(TEST_WORD, " ".join([*task.names, *programs])) is not None


def is_test_run(started: Sequence[Task], tables: Sequence[DotenvTable]) -> bool:
    """Whether tasks run nothing but tests, or run tests that may have had other values than those of ``.env``."""
    tests = list(filter(is_test_task, started))
    if not tests:
        return False
    if all(task in tests for task in started if task.list_own_commands()) or started[0] in tests:
        return True

    # `deploy` needs its secrets, even if it starts `test` first. Both can be right if the tests had them anyway.
    paths = [
        os.path.join(table.directory, name)
        for table in tables
        for name in table.files
        if find_file_mode(table, name) is None
    ]
    imported = set(filter(os.path.isfile, paths))
    return not imported or not all(_is_given_only(task, imported) for task in tests)


def _is_given_only(task: Task, paths: set[str]) -> bool:
    """Whether a task's runner exports these files and no others, so that they beat any default of its commands."""
    if task.has_dotenv or not paths.issubset(task.exported_files):
        return False
    return all(path in paths or os.path.basename(path) in USUAL_NAMES for path in task.exported_files)
