"""Pass a profile's variables to the containers of a typed Compose command, which would take them from ``.env``.

``env_file`` ignores the environment, but an entry under ``environment`` wins over it. So the command gets one more
Compose file, which has such entries for each service. That file has no value, and none of the user's changes.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.errors import CorruptError, FactoryWagerError
from factorywager.formats.compose import DEFAULT_FILES, ComposeService, list_values, parse_services
from factorywager.model.digests import blake2b
from factorywager.model.home import cache_directory
from factorywager.model.paths import identify_path
from factorywager.project.survey.files import list_parents, read_text
from factorywager.system.files.private import make_private_directory
from factorywager.system.files.writing import write_atomically

from .compose import has_own_copy

if TYPE_CHECKING:
    from factorywager.project.survey.scripts.compose_command import ComposeCommand

    from .layout import DotenvLayout

# The other subcommands create no container, and show no variable.
SUBCOMMANDS: Final = ("up", "run", "create", "watch", "scale", "config", "convert")

_MAX_DEPTH: Final = 20  # services that extend each other
_VARIABLE: Final = r"\$(?:(\w+)|\{(\w+)(?::?-([^${}]*))?\})"


class UncertainError(Exception):
    """Only Compose itself could tell which services there are."""


class ComposeProject:
    """The services of the files that one command reads.

    Attributes:
        paths: those files, in the order in which Compose merges them.

    Raises:
        UncertainError: see there.
    """

    def __init__(self, layout: DotenvLayout, command: ComposeCommand, environment: Mapping[str, str]) -> None:
        self._layout = layout
        self._base_paths = [file.real_path for file in layout.imported if file.mode is None]
        folder = os.path.abspath(command.options.get("--project-directory", [os.curdir])[-1])

        # Compose takes its own variables from .env too.
        env_files = command.options.get("--env-file") or [os.path.join(folder, ".env")]
        lines = [line for file in filter(None, map(layout.read_file, env_files)) for line in file.lines.values()]
        self._variables = {line.name: line.unquoted for line in lines} | dict(environment)
        self.separator = self._variables.get("COMPOSE_PATH_SEPARATOR") or os.pathsep

        listed = list(filter(None, self._variables.get("COMPOSE_FILE", "").split(self.separator)))
        self.paths = list(map(os.path.abspath, command.options.get("-f") or listed)) or _find_default_files(folder)

        # The paths in every file are relative to the project's folder.
        origin = os.path.join(folder, "-") if "--project-directory" in command.options else self.paths[0]
        self._services: dict[str, list[ComposeService]] = {}
        for path in self.paths:
            for service in _parse_file(path, origin):
                self._services.setdefault(service.name, []).extend(_follow_extends(service, path, _MAX_DEPTH))

    def list_missed(self, names: Collection[str]) -> dict[str, list[str]]:
        """Return, by service, those of the variables that it would take from a base file, or go without."""
        missed = {name: self._list_missed(definitions, names) for name, definitions in self._services.items()}
        return {service: variables for service, variables in missed.items() if variables}

    def _list_missed(self, definitions: Sequence[ComposeService], names: Collection[str]) -> list[str]:
        listed = {name for service in definitions for name in service.list_variables()}
        paths = [path for service in definitions for path in self._list_env_files(service)]

        # A service that lists secrets may load its own copy of the file for the rest.
        lists_secrets = not listed.isdisjoint(self._layout.table.variables)
        is_reader = lists_secrets and any(has_own_copy(service, self._base_paths) for service in definitions)
        if set(paths).isdisjoint(self._base_paths):
            names = [name for name in names if is_reader and name not in self._layout.table.variables]

        # The last file with a line decides.
        is_from_base = dict.fromkeys(names, True)
        for file in filter(None, map(self._layout.read_file, paths)):
            assigned = [name for name, line in file.lines.items() if line.form != "comment"]
            is_from_base |= dict.fromkeys(assigned, file.real_path in self._base_paths)
        return [name for name in names if is_from_base[name] and name not in listed]

    def _list_env_files(self, service: ComposeService) -> Iterator[str]:
        for entry in list_values(service.definition, "env_file"):
            written = str(entry.get("path") if isinstance(entry, dict) else entry)
            path = re.sub(_VARIABLE, lambda match: self._variables.get(match[1] or match[2]) or match[3] or "", written)
            if "$" in path:
                raise UncertainError
            yield identify_path(os.path.join(service.folder, path))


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
    text = read_text(path)
    if not text or any(word in f"\n{text}" for word in ("\ninclude:", "!reset", "!override")):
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


def write_override(missed: Mapping[str, Mapping[str, str]]) -> str | None:
    """Return the path of a Compose file that lists these variables; ``None`` if it cannot be written.

    It stays in the cache, because Compose records it in the containers' labels.

    Args:
        missed: by service and name, the variable of the environment that has the value.
    """
    services = {
        service: {"environment": [f"{name}=${{{variable}}}" for name, variable in variables.items()]}
        for service, variables in missed.items()
    }
    contents = json.dumps({"services": services}).encode()
    cache = cache_directory()
    if cache is None:
        return None
    path = os.path.join(cache, "compose", f"{blake2b(contents, digest_size=8).hexdigest()}.yaml")
    try:
        make_private_directory(os.path.dirname(path))
        write_atomically(path, contents, 0o600)
    except FactoryWagerError:
        return None
    return path
