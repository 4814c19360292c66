"""Decide whether a command depends on Compose's ``env_file`` for a variable, which the environment cannot override."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from ...model.paths import get_current_directory
from .modes import find_scripts
from .source_files import remove_comments

if TYPE_CHECKING:
    from .layout import DotenvLayout

# These run the app itself.  A shell, a script or a task runner such as make may start Compose.
_APP_PROGRAM: Final = (
    r"(?:python[\d.]*|py|manage\.py|django-admin|flask|fastapi|uvicorn|gunicorn|celery|alembic|pytest|node|nodemon|tsx"
    r"|deno|bun|next|vite|jest|vitest|prisma|php|ruby|rails|rspec|go|cargo|java|printenv)(?:\.exe)?"
)
_LAUNCHER: Final = r"\A\s*(?:(?:(?:uv|poetry|pipenv|pdm) run|bundle exec|npx|env|\w+=\S*)\s+)*"
_RUNS_SCRIPT: Final = r"(?:npm|pnpm|yarn)\b"


def may_use_env_file(layout: DotenvLayout, argv: Sequence[str]) -> bool:
    """Return false only if the command plainly starts the app itself, and the app has a loader of its own."""
    if not argv or all(loader.name.startswith("compose") for loader in layout.loaders):
        return True
    command = " ".join([os.path.basename(argv[0]), *argv[1:]])
    scripts = find_scripts(argv, get_current_directory())
    if re.search("docker|podman|compose", " ".join([command, *scripts])):
        return True
    commands = [part for script in scripts for part in re.split(r"[;&|]+", script)] or [command]
    commands = [each for each in commands if not (scripts and re.match(_RUNS_SCRIPT, each.strip()))]
    programs = [os.path.basename(re.sub(_LAUNCHER, "", each).partition(" ")[0]) for each in commands]
    return not (programs and all(re.fullmatch(_APP_PROGRAM, program) for program in programs))


def is_passed_by_compose(layout: DotenvLayout, name: str) -> bool:
    """Whether a Compose file has ``NAME`` without a value, or with ``${NAME}``, as in a service's ``environment``."""
    key = rf"""(?m)(?:^[ \t]+(?:- +)?|[\[{{,] *)["']?{name}["']?"""
    item = rf"""{key}(?::? *(?:$|[#,\]}}]|null\b)|[:=] *["']?\$\{{?{name}\b)"""
    return any(re.search(item, remove_comments(text).replace("\r", "")) for text in layout.read_yaml_files())
