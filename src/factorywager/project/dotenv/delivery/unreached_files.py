"""Find the files for tests that a command cannot load, so that they are no reason to withhold a plain variable.

The app then has the stored value whether or not it still calls its loader, because that would yield the same.
"""

import os
import re
from typing import TYPE_CHECKING, Final

from factorywager.project.dotenv.compose import list_plain_steps
from factorywager.project.location import is_within
from factorywager.project.survey.app_reach import may_app_reach, may_lead_to_tests
from factorywager.project.survey.files import TEST_WORD, join_paths
from factorywager.project.survey.mode_files import is_mentioned
from factorywager.project.survey.scripts.modes import TEST, normalize_modes
from factorywager.project.survey.scripts.programs import find_runtime, runs_app

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader
    from factorywager.project.survey.scripts.command_steps import Step

    from .started_command import StartedCommand

_INTERPRETER: Final = r"python[\d.]*|py|node|tsx|ts-node|deno|bun|go|php|ruby|java"
_DEPENDENCY_FOLDER: Final = r"node_modules|venv/|vendor/"


def is_out_of_reach(layout: DotenvLayout, file: DotenvFile, command: StartedCommand) -> bool:
    """Whether a file is for tests, and neither a command nor the app that it starts has a way to load it."""
    mode, directory = file.mode, layout.table.directory
    if mode is None or normalize_modes([mode]) != {TEST} or os.path.dirname(file.path) != directory:
        return False
    # The manifest lists a file for code that the searches of `run` do not see.
    if layout.is_listed(file) or any(map(_may_choose_files, layout.loaders)):
        return False
    if not _starts_only_app(command, directory) or command.is_named_by_caller(os.path.basename(file.path)):
        return False
    # A wrapper in the command runs for certain, so the reference is enough.
    wrapper_signs = [sign for loader in layout.loaders if loader.is_wrapper for sign in loader.signs]
    if any(sign in f"{command.text} {command.started_code}" for sign in wrapper_signs):
        return False
    # The code may take the file's name from a line such as `ENV_FILE=.env.test`.
    values = [line.text for other in layout.files for line in other.lines.values()]
    if is_mentioned(mode, "\n".join([command.text, command.started_code, *values])):
        return False
    # The started script may be outside the project.
    return not (may_lead_to_tests(command.text, mode) or may_app_reach(mode, layout.nearby.sources, directory))


def _may_choose_files(loader: DotenvLoader) -> bool:
    """Whether a loader may open a mode's file without being given its name."""
    return bool(loader.modes) or loader.layers_modes or loader.replaces_base_file or loader.is_tool


def _starts_only_app(command: StartedCommand, directory: str) -> bool:
    """Whether each step of a command runs the code in a folder, and none shows tests."""
    steps = list_plain_steps(command.argv)
    return bool(steps) and not command.runs_tests and all(_runs_own_code(step, directory) for step in steps)


def _runs_own_code(step: Step, directory: str) -> bool:
    """Whether a step runs a folder's app, unlike ``python -m behave``, whose program may be any test runner."""
    if not (runs_app(step) and is_within(step.folder, directory)):
        return False
    words = step.argv[-len(step.words) :]
    if re.search(rf"{TEST_WORD}|{_DEPENDENCY_FOLDER}", " ".join(words)):
        return False

    # uvicorn or nodemon runs only the app, and so does `cargo run`. What an interpreter runs is in its arguments.
    if not re.fullmatch(_INTERPRETER, step.words[0]):
        return True
    if step.words[1:2] == ["-m"] and len(words) > 2:
        module = os.path.join(step.folder, words[2].partition(".")[0])
        return find_runtime(words[2]) is not None or os.path.isdir(module) or os.path.isfile(f"{module}.py")
    operands = [word for word in words[1:] if word != "run" and not word.startswith("-")]
    paths = join_paths(step.folder, operands)
    own = [path for path in paths if is_within(path, directory)]
    return own == list(paths) and any(os.path.exists(path) or os.path.exists(f"{path}.js") for path in own)
