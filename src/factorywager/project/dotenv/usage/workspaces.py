"""Detect a command that runs only in the packages of a monorepo, and not at its root."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.model.paths import format_path

from .modes import add_lifecycle_scripts, find_scripts
from .source_files import should_search_folder

_RUNNER: Final = (
    r"(?:(?:npx|bunx|yarn|pnpm|pnpm exec) )?(?:turbo|lerna) |yarn workspaces? "
    r"|npm .*(?<= )(?:--workspaces?|-ws?)\b|(?:pnpm|bun) (?:run )?(?:-r|--recursive|-F|--filter)\b"
)
_RUNS_AT_ROOT: Final = r"[;&|]|//#|--include-workspace-root|-iwr"


def list_started_packages(argv: Sequence[str], root: str) -> set[str]:
    """The packages that a command may start, as relative paths; none if it may run something at the root too."""
    scripts = find_scripts(add_lifecycle_scripts(argv), root)
    if not (_is_runner(" ".join(argv)) or (len(scripts) == 1 and _is_runner(scripts[0]))):
        return set()
    packages = set()
    for folder, subfolders, files in os.walk(root):
        subfolders[:] = filter(should_search_folder, subfolders)
        if folder != root and "package.json" in files:
            packages.add(format_path(folder))
            subfolders.clear()
    return packages


def _is_runner(command: str) -> bool:
    return bool(re.match(_RUNNER, command.partition(" -- ")[0])) and not re.search(_RUNS_AT_ROOT, command)
