"""Find the apps of a monorepo that a command leaves out, and the files in which apps have values for their tests."""

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.project.dotenv.syntax.loaders import PYTHON
from factorywager.project.survey.files import NEARBY, Survey, join_paths, list_parents

from .command_steps import Step, find_certain_step, split_command
from .programs import find_runtime, is_test_step
from .workspaces import list_selected_packages

_APP_FILES: Final = frozenset(
    {
        *("package.json", "project.json", "deno.json", "pyproject.toml", "requirements.txt", "manage.py", "go.mod"),
        *("Cargo.toml", "Gemfile", "composer.json", "mix.exs", "factorywager.toml"),
    }
)
_TEST_FILES: Final = (".env.test", ".env.test.local", ".env.testing")
_NOT_APPS: Final = frozenset({"examples", "example", "fixtures", "templates", "testdata"})
_FOLDER_OPTION: Final = r"(?:make .*?(?<= )(?:-C ?|--directory[ =])|task .*?(?<= )(?:-d|--dir)[ =])(\S+)"


def list_started_apps(argv: Sequence[str], directory: str, root: str) -> list[str]:
    """Return the folders of the apps to which a command is evidently confined; none if it may start any."""
    folders = []
    for step in split_command(argv, directory):
        places = _list_places(step, root)
        apps = [find_app(place, root) for place in places]
        if not apps or root in apps:
            return []
        folders += apps
    return folders


def _list_places(step: Step, root: str) -> list[str]:
    if packages := list_selected_packages(step.command, step.folder, root):
        return packages
    if option := re.match(_FOLDER_OPTION, step.command):
        return [os.path.normpath(os.path.join(step.folder, option[1]))]
    if is_test_step(step) and (paths := step.list_paths()):
        return paths
    # From an app's folder, a workspace's tool still reaches the other apps.
    reaches_others = re.search(
        r"\b(?:turbo|nx|lerna|workspaces?)\b| -(?:r|w|ws|F)\b|--(?:filter|recursive)|\.\./", step.line
    )
    return [] if reaches_others else [step.folder]


def find_app(path: str, root: str) -> str:
    """Return the folder of the app that a path belongs to, or else the root."""
    for folder in list_parents(path, root)[:-1]:
        if any(map(os.path.isfile, join_paths(folder, _APP_FILES))):
            return folder
    return root


def list_app_files(folder: str) -> set[str]:
    """Return the names of a folder's files that mark it as an app, such as ``package.json``."""
    return {name for name in _APP_FILES if os.path.isfile(os.path.join(folder, name))}


def find_python_script_app(argv: Sequence[str], root: str) -> str | None:
    """Return the app of the script in a command that is only ``python SCRIPT``, with any arguments."""
    step = find_certain_step(argv)
    if step is None or find_runtime(step.words[0]) != PYTHON:
        return None
    script = next((path for path in step.list_paths()[:1] if path.endswith(".py")), None)
    return None if script is None else find_app(os.path.dirname(script), root)


def list_app_test_files(root: str) -> list[str]:
    """Return the paths of the files such as ``.env.test`` in the folders below a root."""
    paths = []
    for path in Survey(root, NEARBY).list_files(_TEST_FILES.__contains__):
        folder = os.path.dirname(path)
        if folder != root and _NOT_APPS.isdisjoint(folder.removeprefix(root).split(os.sep)):
            paths.append(path)
    return paths
