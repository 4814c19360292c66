"""Decide whether a command involves make, a shell script or Compose, whose file the environment cannot override."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

from ...errors import CorruptError
from ...formats.compose import is_default_file, list_definitions, list_env_files, list_mounts, list_variables
from ...model.paths import get_current_directory
from ..location import is_within
from .modes import add_lifecycle_scripts, find_scripts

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
_COMPOSE_OPTIONS: Final = r"(?:docker|podman|nerdctl).*?[ _-]compose(?:\.exe)?(?= )((?: -\S+(?: [^- ]\S*)?)*)"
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


def replaces_dotenv(argv: Sequence[str], environment: Mapping[str, str]) -> bool:
    """Whether a command is Compose, and is told which files to read in place of ``.env``."""
    command = _match_compose_command(argv)
    is_disabled = environment.get("COMPOSE_DISABLE_ENV_FILE", "").lower() in ("1", "true")
    return bool(command and (" --env-file" in command[1] or environment.get("COMPOSE_ENV_FILES") or is_disabled))


def is_passed_by_compose(layout: DotenvLayout, name: str) -> bool:
    """Whether each service with a base file as its ``env_file`` also lists a variable under ``environment``."""
    base_paths = {file.path for file in layout.imported if file.mode is None}
    services = _list_services(layout)
    listing = [(path, service) for path, service, definition in services if name in list_variables(definition)]
    always_listing = {service for path, service in listing if is_default_file(path)}
    return bool(listing) and all(
        (path, service) in listing or service in always_listing
        for path, service, definition in services
        for file in list_env_files(definition)
        if "$" in file or os.path.normpath(os.path.join(path, os.pardir, file)) in base_paths
    )


def is_read_in_container(layout: DotenvLayout, name: str, argv: Sequence[str], environment: Mapping[str, str]) -> bool:
    """Whether a service lists secrets under ``environment``, but takes this variable from its own copy of the file."""
    if all(loader.name.startswith("compose") for loader in layout.loaders):
        return False
    base_paths = [file.path for file in layout.imported if file.mode is None]
    unused = _find_unused_files(layout, argv, environment)
    services = [(path, service, keys) for path, service, keys in _list_services(layout) if path not in unused]
    listing = {service for _, service, definition in services if name in list_variables(definition)}
    for path, service, definition in services:
        has_secrets = not set(layout.table.variables).isdisjoint(list_variables(definition))
        mounts = {os.path.normpath(os.path.join(path, os.pardir, mount)) for mount in list_mounts(definition)}
        is_mounted = any(is_within(base_path, mount) for base_path in base_paths for mount in mounts)
        is_advised = "start with fw run" in str(definition.get("environment"))  # `import` has found a copy
        if service not in listing and has_secrets and (is_mounted or is_advised):
            return True
    return False


def _find_unused_files(layout: DotenvLayout, argv: Sequence[str], environment: Mapping[str, str]) -> set[str]:
    """The Compose files that nothing names. There are none for a script, which may name any."""
    if not _match_compose_command(argv):
        return set()
    unused = layout.read_yaml_files()
    texts = [*argv, environment.get("COMPOSE_FILE", ""), *(file.text for file in layout.imported)]
    while texts:
        text = re.sub(r"#.*", "", texts.pop())
        named = [path for path in unused if is_default_file(path) or os.path.basename(path) in text]
        texts += map(unused.pop, named)  # for `include` and `extends`
    return set(unused)


def _match_compose_command(argv: Sequence[str]) -> re.Match[str] | None:
    return re.search(_COMPOSE_OPTIONS, " ".join(word.replace(" ", "_") for word in argv))


def _list_services(layout: DotenvLayout) -> list[tuple[str, str, Mapping[str, Any]]]:
    """The file, name and definition of each service nearby."""
    return [
        (path, *service) for path, text in layout.read_yaml_files().items() for service in _parse_services(path, text)
    ]


@lru_cache  # each of a profile's variables asks
def _parse_services(path: str, text: str) -> Sequence[tuple[str, Mapping[str, Any]]]:
    from ...formats.yaml_tree import read_documents

    with suppress(CorruptError):  # Compose reports it
        return list(list_definitions(read_documents(text, path), "services"))
    return []
