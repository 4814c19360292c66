"""Pass a profile's variables to the containers of a Compose command, which would take them from ``.env``.

``env_file`` ignores the environment, but an entry under ``environment`` wins over it. So the command gets one more
Compose file, which has such entries for each service. That file has no value, and none of the user's changes.
"""

import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import Final

from factorywager.errors import ConflictError, CorruptError, FactoryWagerError
from factorywager.formats.compose import DEFAULT_FILES, ComposeService, list_values, parse_services
from factorywager.model.digests import blake2b
from factorywager.model.home import cache_directory
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import identify_path
from factorywager.model.plurals import join_first
from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.survey.files import list_parents, read_text
from factorywager.project.survey.scripts.compose_command import ComposeCommand, parse_compose_command
from factorywager.system.files.private import make_private_directory
from factorywager.system.files.writing import write_atomically

from .compose import has_own_copy, simplify_compose_file
from .layout import DotenvLayout

# The other subcommands create no container, and show no variable.
_SUBCOMMANDS: Final = ("up", "run", "create", "watch", "scale", "config", "convert")

_MAX_DEPTH: Final = 20  # services that extend each other
_VARIABLE: Final = r"\$(?:(\w+)|\{(\w+)(?::?-([^${}]*))?\})"


class UncertainError(Exception):
    """Only Compose itself could tell which services there are."""


class ContainerValues(NamedTuple):
    """What the containers must get in place of one folder's lines.

    Attributes:
        paths: the real paths of its base files.
        declared: the variables that its manifest declares.
        carriers: by name, the variable of the environment that has the value.
    """

    paths: Sequence[str]
    declared: Sequence[str]
    carriers: Mapping[str, str]


def add_override(
    argv: Sequence[str], words: Sequence[str], wanted: Sequence[ContainerValues], environment: Mapping[str, str]
) -> list[str]:
    """Return a command with the file that its containers need, if it is Compose and they need one.

    Args:
        words: the command from its program on.
        wanted: the strongest first.

    Raises:
        UncertainError: see there.
        ConflictError: the file cannot be written.
    """
    command = parse_compose_command(words)
    if command is None or not wanted or "".join(command.rest[:1]) not in _SUBCOMMANDS:
        return list(argv)
    project = _ComposeProject(command, environment)
    missed: dict[str, dict[str, str]] = {}
    for values in reversed(wanted):
        for service, definitions in project.services.items():
            for name in project.list_missed(definitions, values):
                missed.setdefault(service, {})[name] = values.carriers[name]
    if not missed:
        return list(argv)

    paths = [*(() if "-f" in command.options else project.paths), _write_override(missed)]
    options = [word for path in paths for word in ("-f", path)]
    return [*argv[: -len(command.rest)], *options, *command.rest]


class _ComposeProject:
    """The services of the files that one command reads.

    Attributes:
        paths: those files, in the order in which Compose merges them.
        services: each one's definitions, in that order.
    """

    def __init__(self, command: ComposeCommand, environment: Mapping[str, str]) -> None:
        self._read_file = cache(DotenvLayout(DotenvTable(""), "").read_file)
        folder = os.path.abspath(command.options.get("--project-directory", [os.curdir])[-1])

        # Compose takes its own variables from .env too.
        env_files = command.options.get("--env-file") or [os.path.join(folder, ".env")]
        lines = [line for file in filter(None, map(self._read_file, env_files)) for line in file.lines.values()]
        self._variables = {line.name: line.unquoted for line in lines} | dict(environment)
        separator = self._variables.get("COMPOSE_PATH_SEPARATOR") or os.pathsep

        listed = list(filter(None, self._variables.get("COMPOSE_FILE", "").split(separator)))
        self.paths = list(map(os.path.abspath, command.options.get("-f") or listed)) or _find_default_files(folder)

        # The paths in every file are relative to the project's folder.
        origin = os.path.join(folder, "-") if "--project-directory" in command.options else self.paths[0]
        self.services: dict[str, list[ComposeService]] = {}
        for path in self.paths:
            for service in _parse_file(path, origin):
                self.services.setdefault(service.name, []).extend(_follow_extends(service, path, _MAX_DEPTH))

    def list_missed(self, definitions: Sequence[ComposeService], values: ContainerValues) -> list[str]:
        """Return those of the variables that a service would take from a base file, or go without."""
        paths = [path for service in definitions for path in self._list_env_files(service)]
        own = {name for service in definitions for name in service.list_variables()}
        if set(paths).isdisjoint(values.paths):
            if not _may_load_own_copy(definitions, own, values):
                return []
            own.update(values.declared)
        own |= self._list_kept_lines(definitions, paths, values.paths)

        # An inner `fw run` may have withheld a value.
        available = [name for name, carrier in values.carriers.items() if carrier in self._variables]
        return [name for name in available if name not in own]

    def _list_kept_lines(
        self, definitions: Sequence[ComposeService], paths: Sequence[str], base_paths: Sequence[str]
    ) -> set[str]:
        """Return the variables that a service takes from a later file, or that are the ports on which it listens."""
        fixed_ports = {name: port for service in definitions for name, port in service.map_fixed_ports().items()}
        is_kept = {}
        for file in filter(None, map(self._read_file, paths)):  # the last line decides
            for name, line in file.lines.items():
                if line.form != "comment":
                    is_kept[name] = file.real_path not in base_paths or fixed_ports.get(name) == line.unquoted
        return set(filter(is_kept.get, is_kept))

    def _list_env_files(self, service: ComposeService) -> Iterator[str]:
        for entry in list_values(service.definition, "env_file"):
            written = str(entry.get("path") if isinstance(entry, dict) else entry)
            path = re.sub(_VARIABLE, lambda match: self._variables.get(match[1] or match[2]) or match[3] or "", written)
            if "$" in path:
                raise UncertainError
            yield identify_path(os.path.join(service.folder, path))


def _may_load_own_copy(definitions: Sequence[ComposeService], listed: set[str], values: ContainerValues) -> bool:
    """Whether a service has secrets among its ``listed`` variables, and its own copy of a file for the rest."""
    if listed.isdisjoint(values.declared):
        return False
    return any(has_own_copy(service, values.paths) for service in definitions)


def _find_default_files(folder: str) -> list[str]:
    """Return the file in the nearest folder that has one, and its override. Versions differ on which of two wins."""
    for parent in list_parents(folder, os.path.abspath(os.sep)):
        paths = [os.path.join(parent, name) for name in DEFAULT_FILES]
        main_files = list(filter(os.path.isfile, paths))
        overrides = list(filter(os.path.isfile, (".override.y".join(path.rsplit(".y", 1)) for path in paths)))
        if len(main_files) > 1 or len(overrides) > 1:
            break
        if main_files:
            return [*main_files, *overrides]
    raise UncertainError


def _parse_file(path: str, origin: str) -> list[ComposeService]:
    text = simplify_compose_file(read_text(path))
    if not text:
        raise UncertainError
    try:
        return parse_services(origin, text)
    except CorruptError:  # Compose reports it
        raise UncertainError from None


def _follow_extends(service: ComposeService, path: str, depth: int) -> list[ComposeService]:
    """Return a definition after those that it extends."""
    parent = service.definition.get("extends")
    if parent is None:
        return [service]
    keys = parent if isinstance(parent, dict) else {"service": parent}
    origin = service.path
    if "file" in keys:
        path = origin = os.path.join(service.folder, str(keys["file"]))

    parents = [other for other in _parse_file(path, origin) if other.name == keys.get("service")]
    if not parents or not depth:
        raise UncertainError
    return [*_follow_extends(parents[0], path, depth - 1), service]


def _write_override(missed: Mapping[str, Mapping[str, str]]) -> str:
    """Return the path of a Compose file that gives each service these variables, from their carriers.

    It stays in the cache, because Compose records it in the containers' labels.
    """
    services = {
        service: {"environment": [f"{name}=${{{carrier}}}" for name, carrier in carriers.items()]}
        for service, carriers in missed.items()
    }
    contents = json.dumps({"services": services}).encode()
    with suppress(FactoryWagerError):
        if directory := cache_directory():
            path = os.path.join(directory, "compose", f"{blake2b(contents, digest_size=8).hexdigest()}.yaml")
            make_private_directory(os.path.dirname(path))
            write_atomically(path, contents, 0o600)
            return path
    service, carriers = next(iter(missed.items()))
    raise ConflictError(
        f"the {service} container would not get the profile's {join_first(list(carriers))}",
        hint="make your cache directory writable, or set XDG_CACHE_HOME to one that is",
    )
