"""Tell whether a choice between the stored value and a file's is right for the whole command, and needs no message."""

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.project.dotenv.compose import may_use_env_file
from factorywager.project.survey.files import identify_runner
from factorywager.project.survey.scripts.modes import TEST, find_modes, is_loaded_in, is_test_path
from factorywager.project.survey.scripts.programs import is_served_by

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout

    from .runner_files import RunnerFiles


def is_used_throughout(
    layout: DotenvLayout, name: str, path: str, runners: RunnerFiles, environment: Mapping[str, str]
) -> bool:
    """Whether every step of a command gets a variable from this file, so that none misses the stored value."""
    if identify_runner(path):
        return runners.has_own_value_throughout(name)
    # The runner's own copy of `.env` used to win over the tests' value.
    if any(runners.exports(file.path) for file in layout.imported if name in file.lines and file.path != path):
        return False

    file = layout.find_file(path)
    if file is not None:
        if not is_loaded_by_tests(layout, file):
            return False
        # With APP_ENV=test, every step is in that mode.
        if TEST in find_modes([], environment, layout.table.directory):
            return True

    steps = runners.list_steps()
    return bool(steps) and all(is_served_by(step, path) for step in steps)


def is_evidently_unused(
    layout: DotenvLayout, path: str, runners: RunnerFiles, argv: Sequence[str], script_text: str
) -> bool:
    """Whether a command that shows no tests cannot get a value from this file. A script may still start them."""
    if runner := identify_runner(path):
        return runners.is_evidently_unused(layout, path, runner)
    base_paths = [file.path for file in layout.imported if file.mode is None]
    if base_paths and all(map(runners.exports, base_paths)):
        return True  # the runner's own copy of `.env` won over the file too

    directory = layout.table.directory
    if not is_test_path(path, directory) or not argv or TEST in find_modes(argv, {}, directory):
        return False
    return not may_use_env_file(layout, argv) and TEST not in find_modes(script_text.split(), {}, directory)


def is_loaded_by_tests(layout: DotenvLayout, file: DotenvFile) -> bool:
    """Whether a file is for tests, and something loads it. `DotenvLayout.is_unread` only assumes that."""
    if not is_loaded_in(file.path, layout.table.directory, {TEST}):
        return False
    is_chosen = any(loader.modes for loader in layout.loaders) and os.path.dirname(file.path) == layout.table.directory
    return is_chosen or layout.is_listed(file) or layout.is_named_in_code(file)
