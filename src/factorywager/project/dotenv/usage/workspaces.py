"""Detect a command that runs only in the packages of a monorepo, and not at its root."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.model.paths import format_path, make_relative_path
from factorywager.project.location import is_within

from .modes import add_lifecycle_scripts, find_scripts, read_package
from .source_files import should_search_folder

_RUNNER: Final = (
    r"(?:(?:npx|bunx|yarn|pnpm|pnpm exec) )?(?:turbo|lerna) |yarn workspaces? "
    r"|npm .*(?<= )(?:--workspaces?|-ws?)\b|(?:pnpm|bun) (?:run )?(?:-r|--recursive|-F|--filter)\b"
)
_RUNS_AT_ROOT: Final = r"[;&|]|//#|--include-workspace-root|-iwr"
_SELECTOR: Final = r"(?:yarn workspace| -w| --workspace| -F| --filter| --scope)[ =](\S+)"
_TURBO: Final = r"(?<![\w-])turbo(?![\w.-])"  # not `next dev --turbo`


def list_started_packages(argv: Sequence[str], root: str) -> set[str]:
    """The packages that a command may start, as relative paths; none if it may run something at the root too."""
    return set(map(format_path, _list_packages(root))) if _find_runner(argv, root) else set()


def selects_other_packages(argv: Sequence[str], root: str, folder: str) -> bool:
    """Whether a command names the packages that it starts, as ``npm test -w web`` does, and this folder is in none."""
    runner, command = _find_runner(argv, root), " ".join(argv)
    # If the runner is in a script, it gets the command's arguments too.
    selectors = re.findall(_SELECTOR, runner if command.startswith(runner) else f"{runner} {command}")
    if not selectors:
        return False

    others = set()
    for package in _list_packages(root):
        if not is_within(folder, package) and not is_within(package, folder):
            others |= {str(read_package(package).get("name")), make_relative_path(package, root)}
    # Any other selector may be a pattern, or include dependencies.
    return all(selector in others or os.path.normpath(selector) in others for selector in selectors)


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


def _find_runner(argv: Sequence[str], root: str) -> str:
    """Return the command line that runs only in packages, without the scripts' arguments; empty if there is none."""
    scripts = find_scripts(add_lifecycle_scripts(argv), root)
    for command in [" ".join(argv), *(scripts if len(scripts) == 1 else ())]:
        runner = command.partition(" -- ")[0]
        if re.match(_RUNNER, runner) and not re.search(_RUNS_AT_ROOT, command):
            return runner
    return ""
