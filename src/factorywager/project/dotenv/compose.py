"""Decide whether a command involves make, a shell script or Compose, whose file the environment cannot override."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from ...model.paths import get_current_directory
from .modes import add_lifecycle_scripts, find_scripts
from .source_files import remove_comments

if TYPE_CHECKING:
    from .layout import DotenvLayout
    from .loaders import DotenvLoader

_SCRIPT_LOADERS: Final = ("make", "shell")
_CONTAINER_PROGRAMS: Final = ("docker", "docker-compose", "podman", "podman-compose")
_CONTAINER_LOADERS: Final = ("compose-env-file", "docker-env-file")

# These run the app itself.  A shell, a script or a task runner such as make may start Compose.
_APP_PROGRAM: Final = (
    r"(?:python[\d.]*|py|manage\.py|django-admin|flask|fastapi|uvicorn|gunicorn|celery|alembic|pytest|node|nodemon|tsx"
    r"|deno|bun|next|vite|jest|vitest|prisma|php|ruby|rails|rspec|go|cargo|java|printenv|env|echo|true"
    r"|tsc|ts-node|nest|nuxt|astro|webpack|react-scripts|mocha|eslint|prettier)(?:\.exe)?"
)
_LAUNCHER: Final = r"\A\s*(?:(?:(?:uv|poetry|pipenv|pdm) run|bundle exec|npx|env|\w+=\S*)\s+)*"
_RUNS_SCRIPT: Final = r"(?:npm|pnpm|yarn)\b"
_STARTS_OTHERS: Final = r"docker|podman|compose|\bmake\b|\.sh\b|node --run\b|\$\(|`"


def list_involved_loaders(layout: DotenvLayout, argv: Sequence[str]) -> list[DotenvLoader]:
    """Return the loaders that a command may run. The app's own always count."""
    skipped: Sequence[str] = ()
    if not may_use_env_file(layout, argv):
        skipped = _SCRIPT_LOADERS + _CONTAINER_LOADERS
    elif argv and os.path.basename(argv[0]) in _CONTAINER_PROGRAMS:
        skipped = _SCRIPT_LOADERS
    return [loader for loader in layout.loaders if loader.name not in skipped]


def may_use_env_file(layout: DotenvLayout, argv: Sequence[str]) -> bool:
    """Return false only if the command plainly starts the app itself, and the app has a loader of its own."""
    if not argv or all(loader.name.startswith("compose") for loader in layout.loaders):
        return True
    command = " ".join([os.path.basename(argv[0]), *argv[1:]])
    scripts = find_scripts(add_lifecycle_scripts(argv), get_current_directory())
    if re.search(_STARTS_OTHERS, " ".join([command, *scripts])):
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
