"""Find the Compose services that mount or copy a dotenv file, and the Compose files that use its variables."""

import os
import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from factorywager.formats.compose import ComposeService, expand_defaults, is_default_file, list_values
from factorywager.formats.dockerfile import list_copied_files, locate_copies
from factorywager.formats.structured.yaml_tree import blank_yaml_comments
from factorywager.model.paths import make_relative_path
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.project.location import is_within
from factorywager.project.survey.compose import read_compose_text
from factorywager.project.survey.files import Survey, join_paths

from .record import BrokenStart, list_files_below

# These mount the project for its static files or data, and do not run the app.
SERVER_IMAGE: Final = re.compile(r"(?:.*/)?(?:nginx|caddy|httpd|traefik|postgres|mysql|mariadb|mongo|redis)(?::.*)?")
# For a teammate whose .env is elsewhere or lacks the secret, ${NAME} would be empty, and ${NAME:?} would stop Compose.
_CONTAINER: Final = (
    "the container has its own copy of {file}, and will not get {all_names} from it; list each one, without a value, "
    "under the service's `environment`, and start Compose with `{run}`"
)
_RAW: Final = (
    "the container reads {file} with `format: raw`, and will not get {all_names} from it; list each one, without a "
    "value, under the service's `environment`, and start Compose with `{run}`"
)
BUILD_ADVICE: Final = "; a build step that needs one must get it as a build secret"


def is_for_dev_container(path: str) -> bool:
    """Whether an editor starts this Compose file, which many of a project's developers never do."""
    return ".devcontainer" in path.split(os.sep)


def read_compose_files(survey: Survey, paths: Iterable[str]) -> dict[str, str]:
    """The text of each Compose file among these paths, without comments."""
    texts = {path: read_compose_text(survey, path) for path in paths}
    return {path: blank_yaml_comments(text) for path, text in texts.items() if text}


def find_service_starts(survey: Survey, services: Sequence[ComposeService]) -> Iterator[BrokenStart]:
    """The services in whose containers the app finds a dotenv file.

    Args:
        services: those of all Compose files.
    """
    for service in services:
        layers = _list_layers(service, services)
        passed = {name for layer in layers for name in layer.list_variables()}
        is_server_image = any(map(_has_server_image, layers))
        if service.list_raw_env_files():
            yield _make_raw_start(service, set(passed))._replace(is_server_image=is_server_image)
        if is_server_image:
            continue
        env_files = [path for layer in layers for path in layer.list_env_files()]
        if env_files and not any(map(os.path.isfile, env_files)):  # it is for another machine
            continue

        is_default = _starts_by_default(service, layers)
        passed.update(name for path in env_files for name in index_lines(survey.read_text(path)))
        mounts = service.list_mounts()
        for file in _list_visible_files(survey, service, mounts, is_app_known=bool(env_files)):
            if _is_replaced(survey, file, service, layers):
                continue
            is_mounted = any(file in list_files_below(survey, mount) for mount in mounts)
            yield BrokenStart(
                _CONTAINER if is_mounted else _CONTAINER + BUILD_ADVICE,
                service.path,
                [file],
                passed,
                needs_loader=file not in mounts,
                is_repeated=not is_for_dev_container(service.path),
                needs_all=True,
                has_own_copy=True,
                service=service.name,
                way="dev container" if is_for_dev_container(service.path) else "",
                is_default=is_default,
                is_certain=is_default and _is_app(service, layers),
                is_built=any("build" in layer.definition for layer in layers),
            )


def _has_server_image(service: ComposeService) -> bool:
    return SERVER_IMAGE.fullmatch(expand_defaults(service.definition.get("image"))) is not None


def _make_raw_start(service: ComposeService, passed: set[str]) -> BrokenStart:
    start = BrokenStart(_RAW, service.path, service.list_raw_env_files(), passed, service=service.name)
    return start._replace(is_repeated=True, needs_all=True, is_certain=True, is_built=True)


def _starts_by_default(service: ComposeService, layers: Sequence[ComposeService]) -> bool:
    return is_default_file(service.path) and not any("profiles" in layer.definition for layer in layers)


def _is_app(service: ComposeService, layers: Sequence[ComposeService]) -> bool:
    return not is_for_dev_container(service.path) and any(map(_runs_project, layers))


def _runs_project(service: ComposeService) -> bool:
    """Whether a service has a program of the project's choice, or serves its pages. A tool's image runs its own."""
    if any(key in service.definition for key in ("build", "command", "entrypoint", "working_dir", "env_file")):
        return True
    return any(target.startswith(("/var/www", "/app")) for target in service.map_bind_mounts())


def list_advised_dockerfiles(survey: Survey, services: Sequence[ComposeService]) -> set[str]:
    """The Dockerfiles whose copy of a dotenv file a service uses, so that the advice for that service covers them."""
    dockerfiles = set()
    for service in services:
        if build := service.locate_build():
            layers = _list_layers(service, services)
            copied = list_copied_files(survey.dotenv_files, *build, survey.read_text)
            if not any(_is_replaced(survey, file, service, layers) for file in copied):
                dockerfiles.add(build[0])
    return dockerfiles


def _is_replaced(survey: Survey, file: str, service: ComposeService, layers: Sequence[ComposeService]) -> bool:
    """Whether another file is mounted over each of a container's copies of a file: ``./server.env:/app/.env``."""
    mounts: dict[str, str] = {}
    for layer in layers:
        mounts |= layer.map_bind_mounts()

    copies = []
    for target, source in mounts.items():
        if is_within(file, source):
            relative = make_relative_path(file, source).replace(os.sep, "/")
            copies.append(posixpath.normpath(posixpath.join(target, relative)))
    build = service.locate_build()
    if build and is_within(file, build[1]):
        dockerfile, context = build
        copies += locate_copies(make_relative_path(file, context), survey.read_text(dockerfile))

    return bool(copies) and all(mounts.get(copy, file) != file for copy in copies)


def _list_visible_files(
    survey: Survey, service: ComposeService, mounts: Sequence[str], *, is_app_known: bool
) -> list[str]:
    """The dotenv files in a container.

    Args:
        is_app_known: whether the service names its app's file, so that those of other apps in subfolders do not count.
    """
    roots = list(mounts)
    files = [file for mount in mounts for file in list_files_below(survey, mount)]
    if build := service.locate_build():
        roots.append(build[1])
        files += list_copied_files(survey.dotenv_files, *build, survey.read_text)
    named = service.list_env_files()
    own = [file for file in files if file in (*roots, *named) or os.path.dirname(file) in roots]
    return list(dict.fromkeys(own if is_app_known else files))


def _list_layers(service: ComposeService, services: Sequence[ComposeService]) -> list[ComposeService]:
    """A service with the definitions that Compose merges into it: those of the default files, and what it extends."""
    layers = [service]

    # A file in which a service has neither an image nor a build context works only on top of compose.yaml.
    neighbors = [other for other in services if other.folder == service.folder]
    is_overlay = any(not _is_complete(other.definition) for other in neighbors if other.path == service.path)
    if is_overlay or is_default_file(service.path):
        layers += [other for other in neighbors if other.name == service.name and is_default_file(other.path)]

    return layers + _list_extended(service, services)


def _list_extended(service: ComposeService, services: Sequence[ComposeService]) -> list[ComposeService]:
    """Return the services that a service names under ``extends``."""
    extended = []
    for base in list_values(service.definition, "extends"):
        # `extends: web` is short for `extends: {service: web}`. Without `file`, that service is in the same file.
        options = base if isinstance(base, dict) else {"service": base}
        [path] = join_paths(service.folder, [expand_defaults(options.get("file")) or service.path])
        extended += [other for other in services if (other.path, other.name) == (path, options.get("service"))]
    return extended


def _is_complete(definition: Mapping[str, Any]) -> bool:
    build = definition.get("build")
    return "image" in definition or isinstance(build, str) or (isinstance(build, dict) and "context" in build)
