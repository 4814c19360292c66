"""Find the Compose services that mount or copy a dotenv file, and the Compose files that use its variables."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

from .....errors import CorruptError
from .....formats.compose import (
    expand_defaults,
    is_default_file,
    list_definitions,
    list_env_files,
    list_mounts,
    list_values,
    list_variables,
)
from .....formats.yaml_tree import blank_yaml_comments, read_documents
from .....project.dotenv.lines import index_lines
from ..containers import read_compose_text
from ..tree import RepositoryTree, join_paths
from .images import BUILD_ADVICE, list_copied_files
from .record import BrokenStart, list_files_below

# These mount the project for its static files or data, and do not run the app.
_SERVER_IMAGE: Final = re.compile(r"(?:.*/)?(?:nginx|caddy|httpd|traefik|postgres|mysql|mariadb|mongo|redis)(?::.*)?")
_SERVICE_KEY: Final = rb"(?m)^[ \t]+(?:image|build|volumes|env_file):"
_CONTAINER: Final = (
    "the container has its own copy of {file}, and will not get {all_names} from it; list each one under the "
    "service's `environment`, as in `{name}: ${{{name}:?start with {run}}}`, and start Compose that way"
)


class ComposeService(NamedTuple):
    """A service as one Compose file defines it."""

    path: str
    name: str
    definition: Mapping[str, Any]

    @property
    def folder(self) -> str:
        """The folder that its paths are relative to."""
        return os.path.dirname(self.path)


def list_services(tree: RepositoryTree, path: str) -> list[ComposeService]:
    """The services of a file; none if it is not a valid Compose file."""
    with suppress(CorruptError):  # `find_compose_uses` reports it
        documents = read_documents(read_compose_text(tree, path, _SERVICE_KEY), path)
        return [ComposeService(path, *each) for each in list_definitions(documents, "services")]
    return []


def read_compose_files(tree: RepositoryTree, paths: Iterable[str]) -> dict[str, str]:
    """The text of each Compose file among these paths, without comments."""
    texts = {path: read_compose_text(tree, path, _SERVICE_KEY) for path in paths}
    return {path: blank_yaml_comments(text) for path, text in texts.items() if text}


def find_service_starts(tree: RepositoryTree, services: Sequence[ComposeService]) -> Iterator[BrokenStart]:
    """The services in whose containers the app finds a dotenv file.

    Args:
        services: those of all Compose files.
    """
    for service in services:
        if ".devcontainer" in service.path.split(os.sep):  # the editor starts these
            continue
        layers = _list_layers(service, services)
        if any(_SERVER_IMAGE.fullmatch(expand_defaults(each.definition.get("image"))) for each in layers):
            continue
        env_files = [path for each in layers for path in _list_env_files(each)]
        if env_files and not any(map(os.path.isfile, env_files)):  # it is for another machine
            continue
        passed = {name for each in layers for name in list_variables(each.definition)}
        passed.update(name for path in env_files for name in index_lines(tree.read_text(path)))
        mounts = join_paths(service.folder, list_mounts(service.definition))
        for file in _list_visible_files(tree, service, mounts, is_app_known=bool(env_files)):
            is_mounted = any(file in list_files_below(tree, mount) for mount in mounts)
            yield BrokenStart(
                _CONTAINER if is_mounted else _CONTAINER + BUILD_ADVICE,
                service.path,
                [file],
                passed,
                needs_loader=file not in mounts,
                is_repeated=True,
                has_own_copy=True,
                service=service.name,
            )


def locate_build(service: ComposeService) -> tuple[str, str] | None:
    """The Dockerfile and the context of a service that is built."""
    build = service.definition.get("build")
    if not build:
        return None
    options = build if isinstance(build, dict) else {"context": build}
    [context] = join_paths(service.folder, [expand_defaults(options.get("context") or ".")])
    [dockerfile] = join_paths(context, [expand_defaults(options.get("dockerfile") or "Dockerfile")])
    return dockerfile, context


def _list_visible_files(
    tree: RepositoryTree, service: ComposeService, mounts: Sequence[str], *, is_app_known: bool
) -> list[str]:
    """The dotenv files in a container.

    Args:
        is_app_known: whether the service names its app's file, so that those of other apps in subfolders do not count.
    """
    roots = list(mounts)
    files = [file for mount in mounts for file in list_files_below(tree, mount)]
    if build := locate_build(service):
        roots.append(build[1])
        files += list_copied_files(tree, *build)
    named = _list_env_files(service)
    own = [file for file in files if file in (*roots, *named) or os.path.dirname(file) in roots]
    return list(dict.fromkeys(own if is_app_known else files))


def _list_layers(service: ComposeService, services: Sequence[ComposeService]) -> list[ComposeService]:
    """A service with the definitions that Compose merges into it: those of the default files, and what it extends."""
    neighbors = [each for each in services if each.folder == service.folder]
    is_overlay = any(not _is_complete(each.definition) for each in neighbors if each.path == service.path)
    layers = [service]
    if is_overlay or is_default_file(service.path):
        layers += [each for each in neighbors if each.name == service.name and is_default_file(each.path)]
    for base in list_values(service.definition, "extends"):
        options = base if isinstance(base, dict) else {"service": base}
        [path] = join_paths(service.folder, [expand_defaults(options.get("file")) or service.path])
        layers += [each for each in services if (each.path, each.name) == (path, options.get("service"))]
    return layers


def _is_complete(definition: Mapping[str, Any]) -> bool:
    build = definition.get("build")
    return "image" in definition or isinstance(build, str) or (isinstance(build, dict) and "context" in build)


def _list_env_files(service: ComposeService) -> tuple[str, ...]:
    return join_paths(service.folder, map(expand_defaults, list_env_files(service.definition)))
