"""Detect a command that runs only in the packages of a monorepo, and not at its root."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.model.paths import format_path, make_relative_path

from .modes import add_lifecycle_scripts, find_scripts, read_package
from .source_files import should_search_folder

_RUNNER: Final = (
    r"(?:(?:npx|bunx|yarn|pnpm|pnpm exec) )?(?:turbo|lerna) |yarn workspaces? "
    r"|npm .*(?<= )(?:--workspaces?|-ws?)\b|(?:pnpm|bun) (?:run )?(?:-r|--recursive|-F|--filter)\b"
)
_RUNS_AT_ROOT: Final = r"[;&|]|//#|--include-workspace-root|-iwr"
_RUNS_IN_FOLDER: Final = r"(?:npm|pnpm|yarn|bun) .*(?<= )(?:--prefix|-C|--dir|--cwd)[ =]"
_SELECTOR: Final = (
    r"(?:yarn workspace| -[wFC]| --(?:workspace|filter|scope|prefix|dir|cwd))[ =](\S+)"
    r"| (\S+)#(?:test|e2e)"  # a task of Turborepo
)
_TURBO: Final = r"(?<![\w-])turbo(?![\w.-])"  # not `next dev --turbo`


def list_started_packages(argv: Sequence[str], root: str) -> set[str]:
    """The packages that a command may start, as relative paths; none if it may run something at the root too."""
    return set(map(format_path, _list_packages(root))) if _find_runner(argv, root, _RUNNER) else set()


def list_selected_packages(argv: Sequence[str], root: str) -> list[str]:
    """The folders of the packages that a command names, as ``npm test -w web`` does; none if it may start others."""
    runner, command = _find_runner(argv, root, f"{_RUNNER}|{_RUNS_IN_FOLDER}"), " ".join(argv)
    # If the runner is in a script, it gets the command's arguments too.
    text = runner if command.startswith(runner) else f"{runner} {command}"
    selectors = {os.path.normpath("".join(groups)) for groups in re.findall(_SELECTOR, text)}
    if not selectors:
        return []

    folders = {}
    for package in _list_packages(root):
        folders[os.path.normpath(str(read_package(package).get("name")))] = package
        folders[make_relative_path(package, root)] = package
    # Any other selector may be a pattern, or include dependencies.
    return [folders[selector] for selector in selectors] if selectors.issubset(folders) else []


def starts_turborepo(argv: Sequence[str], directory: str) -> bool:
    """Whether a command or one of its scripts names Turborepo."""
    return any(re.search(_TURBO, text) for text in [*argv, *find_scripts(argv, directory)])


def _list_packages(root: str) -> list[str]:
    packages = []
    for folder, subfolders, files in os.walk(root):
        subfolders[:] = filter(should_search_folder, subfolders)
        if folder != root and "package.json" in files:
            packages.append(folder)
            subfolders.clear()
    return packages


def _find_runner(argv: Sequence[str], root: str, pattern: str) -> str:
    """Return the command line that runs only in packages, without the scripts' arguments; empty if there is none."""
    scripts = find_scripts(add_lifecycle_scripts(argv), root)
    commands = [" ".join(argv)]
    if len(scripts) == 1:  # any further script may run at the root
        commands += scripts
    for command in commands:
        runner = command.partition(" -- ")[0]
        if re.match(pattern, runner) and not re.search(_RUNS_AT_ROOT, command):
            return runner
    return ""
