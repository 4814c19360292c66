"""Work out which containers a typed ``docker compose up`` or ``run`` starts, and which file gives each a variable."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from factorywager.errors import CorruptError
from factorywager.formats.compose import DEFAULT_FILES, ComposeService, list_values, parse_services
from factorywager.model.paths import get_current_directory, identify_path
from factorywager.project.survey.files import read_text
from factorywager.project.survey.scripts.command_steps import find_certain_step

if TYPE_CHECKING:
    from .layout import DotenvLayout

# These two are from `docker compose --help`, and that of `up` and `run`.
_OPTIONS_WITH_VALUE: Final = (
    "-f", "--file", "-p", "--project-name", "--profile", "--env-file", "--project-directory", "--ansi", "--progress",
    "--parallel", "--attach", "--no-attach", "--exit-code-from", "--pull", "--scale", "-t", "--timeout",
    "--wait-timeout", "--cap-add", "--cap-drop", "--entrypoint", "-e", "--env", "--env-from-file", "-l", "--label",
    "--name", "--publish", "-u", "--user", "-v", "--volume", "-w", "--workdir",
)  # fmt: skip
_CREATING_NOTHING: Final = (
    "build", "cp", "down", "events", "images", "kill", "logs", "ls", "pause", "port", "ps", "pull", "push", "rm",
    "stats", "stop", "top", "unpause", "version", "wait",
)  # fmt: skip
# With these, the containers or their variables may not be the ones that the files show.
_UNCERTAIN_OPTIONS: Final = frozenset(
    {"--project-directory", "--env-from-file", "--dry-run", "--help", "-h", "--no-recreate", "--scale"}
)
_OWN_KEYS: Final = ("image", "container_name", "restart", "platform", "volumes")  # an app sees nothing of these


class _UncertainError(Exception):
    """Only Compose itself could tell."""


def find_service_taking(
    layout: DotenvLayout, name: str, argv: Sequence[str], environment: Mapping[str, str]
) -> str | None:
    """Return a service that the command starts, and whose ``env_file`` keeps the environment's variable from it.

    The result is empty if there is no such service, and ``None`` if that is not certain, as for any other command.
    """
    options, operands = _parse_arguments(_list_compose_arguments(argv))
    subcommand = operands[0] if operands else None
    if subcommand in _CREATING_NOTHING:
        return ""
    if subcommand not in ("up", "run") or not _UNCERTAIN_OPTIONS.isdisjoint(options):
        return None

    # Compose takes its own variables from .env too.
    variables = [*environment, *(variable for file in layout.files for variable in file.lines)]
    if "COMPOSE_FILE" in variables and "-f" not in options:
        return None
    given_names = [word.partition("=")[0] for word in (*options.get("-e", ()), *options.get("--env", ()))]
    try:
        services = _read_services(options.get("-f") or _find_default_files())
        for service in _list_started(services, operands[1:], options):
            is_given = name in given_names and [service] == operands[1:]
            if not is_given and _takes_from_base_file(layout, services[service], name):
                return None if _is_meant_for_compose(services, name) else service
    except _UncertainError:
        return None
    return None if "COMPOSE_PROFILES" in variables else ""


def _list_compose_arguments(argv: Sequence[str]) -> Sequence[str]:
    """Return the words after ``docker compose``; none for any other command."""
    step = find_certain_step(argv)
    # A script that sets variables may choose other files with them.
    if step is None or (step.calls and step.sets_variables):
        return []
    words = step.words
    if words[:2] == ["docker", "compose"]:
        return words[2:]
    return words[1:] if words[:1] == ["docker-compose"] else []


def _parse_arguments(words: Sequence[str]) -> tuple[dict[str, list[str]], list[str]]:
    """Return the options with their values, and the subcommand with its services."""
    options: dict[str, list[str]] = {}
    operands: list[str] = []
    remaining = iter(words)
    for word in remaining:
        if not word.startswith("-"):
            operands.append(word)
            if operands[0] == "run" and len(operands) == 2:
                break  # the rest is the container's command
            continue
        option, equals, value = word.partition("=")
        if option in _OPTIONS_WITH_VALUE and not equals:
            value = next(remaining, "")
        elif word[:2] in ("-f", "-e") and len(option) > 2:
            option, value = word[:2], word[2:]
        options.setdefault("-f" if option == "--file" else option, []).append(value)
    return options, operands


def _find_default_files() -> list[str]:
    main_files = [name for name in DEFAULT_FILES if os.path.isfile(name)]
    overrides = [name.replace(".y", ".override.y") for name in DEFAULT_FILES]
    override_files = [name for name in overrides if os.path.isfile(name)]
    if len(main_files) != 1 or len(override_files) > 1:
        raise _UncertainError
    return [*main_files, *override_files]


def _read_services(paths: Sequence[str]) -> dict[str, list[ComposeService]]:
    """Return each service's definitions, in the order in which Compose merges them."""
    # The paths in every file are relative to the first.
    first = os.path.normpath(os.path.join(get_current_directory(), paths[0]))
    services: dict[str, list[ComposeService]] = {}
    for path in paths:
        for service in _parse_file(first, read_text(path)):
            services.setdefault(service.name, []).append(service)
    return services


@lru_cache  # each of a profile's variables asks
def _parse_file(path: str, text: str) -> Sequence[ComposeService]:
    if not text or any(word in f"\n{text}" for word in ("\ninclude:", "!reset", "!override")):
        raise _UncertainError
    try:
        return parse_services(path, text)
    except CorruptError:  # Compose reports it
        raise _UncertainError from None


def _list_started(
    services: Mapping[str, Sequence[ComposeService]], named: Sequence[str], options: Mapping[str, Sequence[str]]
) -> Iterator[str]:
    pending = list(named)
    if not named:
        enabled = options.get("--profile", ())
        for name, definitions in services.items():
            profiles = _collect(definitions, "profiles")
            if not profiles or "*" in enabled or any(profile in enabled for profile in profiles):
                pending.append(name)

    seen = set()
    while pending:
        name = pending.pop(0)
        if name in seen:
            continue
        seen.add(name)
        if name not in services or _collect(services[name], "extends"):
            raise _UncertainError
        yield name
        if "--no-deps" not in options:
            needed = _collect(services[name], "depends_on") + _collect(services[name], "links")
            pending += [word.partition(":")[0] for word in needed]


def _collect(definitions: Iterable[ComposeService], key: str) -> list[str]:
    """Return the words of a list, or the keys of a mapping, from all definitions of a service."""
    entries = [entry for service in definitions for entry in list_values(service.definition, key)]
    return [str(word) for entry in entries for word in (entry if isinstance(entry, dict) else [entry])]


def _is_meant_for_compose(services: Mapping[str, Sequence[ComposeService]], name: str) -> bool:
    """Whether Compose itself uses a variable, as in ``image: app:${TAG}``, so that no container may need it."""
    variable = rf"\$(?:{re.escape(name)}\b|\{{{re.escape(name)}\b[^}}]*\}})"
    definitions = [service for own in services.values() for service in own]
    texts = [text for key in _OWN_KEYS for text in _collect(definitions, key)]
    # With "${PORT}:3000", the app has to go on listening on 3000.
    is_host_port = any(re.search(rf"{variable}:\d", text) for text in _collect(definitions, "ports"))
    return name.startswith("COMPOSE_") or is_host_port or any(re.search(variable, text) for text in texts)


def _takes_from_base_file(layout: DotenvLayout, definitions: Sequence[ComposeService], name: str) -> bool:
    """Whether a service has a file such as ``.env`` as its ``env_file``, and no stronger source for a variable."""
    if any(name in service.list_variables() for service in definitions):
        return False
    if any("$" in str(service.definition.get("env_file")) for service in definitions):
        raise _UncertainError

    base_paths = [file.real_path for file in layout.imported if file.mode is None]
    paths = [identify_path(path) for service in definitions for path in service.list_env_files()]
    for path in reversed(paths):  # the last file wins
        file = layout.read_file(path)
        if file is None or name not in file.lines or file.lines[name].form == "comment":
            continue
        base = layout.find_base_file(name)
        if base is not None and path != base.real_path and path in base_paths:
            raise _UncertainError  # .env, where .env.local has a line too
        return path in base_paths
    return any(path in base_paths for path in paths)
