"""Find the servers that start the app by themselves: systemd, Quadlet, Supervisor, pm2 and PHP's."""

import os
import re
from collections.abc import Iterable, Iterator
from typing import Final

from factorywager.formats.dockerfile import is_dockerfile
from factorywager.model.home import user_home
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.project.dotenv.syntax.loaders import LOADERS
from factorywager.project.survey.files import Survey, join_paths, read_folder
from factorywager.project.survey.loaders.commands import ENV_FILE_OPTION, find_command_uses, is_docker_command
from factorywager.project.survey.loaders.uses import LoaderUse
from factorywager.project.survey.packages import read_package

from .commands import DOCKER_ADVICE, PM2, PM2_IN_FOREGROUND
from .record import BrokenStart, list_project_files

_SYSTEM_UNITS: Final = "/etc/systemd/system"
_SYSTEM_QUADLETS: Final = "/etc/containers/systemd"
_RUNS_FW: Final = re.compile(r"(?<![\w.-])(?:fw|factorywager) +run\b")

_SYSTEMD: Final = (
    "the systemd service will not get {names} from {file}; in this machine's copy, put `{run} --` before the "
    "ExecStart= command, with the full path of fw, and set WorkingDirectory= to the project"
)
_SYSTEMD_DOCKER: Final = "the systemd service's container will not get {names} from {file}; " + DOCKER_ADVICE
_QUADLET: Final = (
    "the Quadlet container will not get {names} from {file}; give each one to Podman as in "
    "`{run} --only {name} -- podman secret create --env {name} {name}`, and add `Secret={name},type=env` to this "
    "machine's copy"
)
_SUPERVISOR: Final = (
    "Supervisor's programs will not get {names} from {file}; in this machine's copy, put `{run} --` before each "
    "`command`, and set `directory` to the project"
)
_PHP: Final = (
    "php-fpm, Apache, Valet and Herd will not get {names}; use `{run} -- php -d variables_order=EGPCS -S …`, or "
    "start php-fpm in the same way, with `clear_env = no` in its pool"
)
_LARAVEL: Final = (
    "php-fpm, Valet, Herd, Sail and a plain `php artisan serve` will not get {names}; use "
    "`{run} -- php artisan serve --no-reload` (`composer dev` needs that option too), or start php-fpm under "
    "`fw run` with `clear_env = no`"
)


def is_unit_file(name: str) -> bool:
    """Whether a file is a systemd service, or a template for one.  ``auth.service.ts`` is not."""
    return re.search(r"\.service(?:\.(?:in|j2|example|sample|template|tmpl|tpl|dist))?$", name) is not None


def is_quadlet_file(name: str) -> bool:
    """Whether a file is a container unit of Podman, or a template for one."""
    return is_unit_file(name.replace(".container", ".service")) and ".container" in name


def find_server_starts(survey: Survey, path: str) -> Iterator[BrokenStart]:
    """The starts in one file of the repository, if it configures a process manager."""
    name = os.path.basename(path)
    if is_unit_file(name):
        yield from _find_unit_starts(survey, path)
    elif is_quadlet_file(name):
        text = survey.read_text(path)
        files = [file for written in _list_quadlet_files(text) for file in _match_unit_path(survey, path, written)]
        yield BrokenStart(_QUADLET, path, files, _list_quadlet_variables(text), is_repeated=True)
    elif re.fullmatch(r"(?:ecosystem|pm2)(?:\.\w+)*\.(?:[cm]?js|json|ya?ml)", name):
        folder = survey.find_project(os.path.dirname(path))
        texts = map(survey.read_text, join_paths(folder, ["Dockerfile", "Procfile"]))
        launchers = [*read_package(folder).scripts, *texts]
        if not any(map(PM2_IN_FOREGROUND.search, launchers)):
            yield BrokenStart(PM2, path, list_project_files(survey, path), needs_loader=True, way="pm2")
    elif name.endswith((".conf", ".ini")):
        text = survey.read_text(path)
        if "[program:" in text and not _RUNS_FW.search(text) and not _is_for_image(survey, path):
            yield BrokenStart(_SUPERVISOR, path, list_project_files(survey, path), needs_loader=True, way="Supervisor")


def find_installed_starts(survey: Survey) -> Iterator[BrokenStart]:
    """The systemd services of this machine that use one of the repository's dotenv files or run beside it."""
    config = os.environ.get("XDG_CONFIG_HOME") or os.path.join(user_home() or os.sep, ".config")
    for folder in (os.path.join(config, "systemd", "user"), _SYSTEM_UNITS):
        for path in read_folder(folder).list_files(is_unit_file):
            text = survey.read_text(path)
            if _is_served(text):
                continue

            working = _read_setting(text, "WorkingDirectory")
            named = [os.path.join(*working[-1:], file) for file in _list_unit_files(text)]
            named += _list_loaded_files(survey, path, text, working[-1:])
            if files := _find_same_files(survey, named):
                yield BrokenStart(_choose_advice(text), path, files, is_repeated=True, is_certain=True)
                continue
            beside = (os.path.join(directory, ".env") for directory in working)
            yield BrokenStart(
                _SYSTEMD, path, _find_same_files(survey, beside), needs_loader=True, is_repeated=True, is_certain=True
            )

    for folder in (os.path.join(config, "containers", "systemd"), _SYSTEM_QUADLETS):
        for path in read_folder(folder).list_files(is_quadlet_file):
            text = survey.read_text(path)
            files = _find_same_files(survey, join_paths(folder, _list_quadlet_files(text)))
            yield BrokenStart(_QUADLET, path, files, _list_quadlet_variables(text), is_repeated=True, is_certain=True)


def find_php_starts(survey: Survey, uses: Iterable[LoaderUse]) -> Iterator[BrokenStart]:
    """One start for each PHP app.  Its server is usually configured outside the repository."""
    projects = {survey.find_project(os.path.dirname(use.evidence)): use for use in uses if _is_php(use)}
    for project, use in projects.items():
        is_laravel = "laravel/framework" in read_package(project, "composer.json").dependencies
        files = [file for file in survey.dotenv_files if os.path.dirname(file) in map(os.path.dirname, use.paths)]
        # It has no `way`, and so stays a warning: most developers serve a PHP app with one of these.
        yield BrokenStart(_LARAVEL if is_laravel else _PHP, use.evidence, files)


def _is_php(use: LoaderUse) -> bool:
    return use.loader in LOADERS and LOADERS[use.loader].is_php


def _find_unit_starts(survey: Survey, path: str) -> Iterator[BrokenStart]:
    text = survey.read_text(path)
    if "[Service]" not in text or _is_served(text):
        return
    working = _read_setting(text, "WorkingDirectory")[-1:]
    named = [os.path.join(*working, file) for file in _list_unit_files(text)]
    named = named or _list_loaded_files(survey, path, text, working or [os.sep])
    if not named:
        yield BrokenStart(_SYSTEMD, path, list_project_files(survey, path), needs_loader=True, way="systemd")
    for written in named:
        yield BrokenStart(_choose_advice(text), path, _match_unit_path(survey, path, written), is_repeated=True)


def _match_unit_path(survey: Survey, unit: str, written: str) -> list[str]:
    """A unit in the repository names the folder of an installation, so only the end of its paths can be compared."""
    if written.startswith("/etc/"):  # a file of the server, and not of a checkout
        return []
    candidates = [file for file in survey.dotenv_files if f"/{written}".endswith(_format_tail(file, survey.top))]
    project = survey.find_project(os.path.dirname(unit))
    candidates += [file for file in survey.dotenv_files if f"/{written}".endswith(_format_tail(file, project))]
    return sorted(candidates, key=len)[-1:]


def _list_unit_files(unit: str) -> list[str]:
    """The files that a unit names for its environment, as they are written."""
    commands = _read_setting(unit, "ExecStart")
    return [*_read_setting(unit, "EnvironmentFile"), *ENV_FILE_OPTION.findall(" ".join(commands))]


def _list_loaded_files(survey: Survey, path: str, unit: str, folders: list[str]) -> list[str]:
    """The files of the loaders in a unit's command, such as ``dotenv run``, if it runs in one of these folders."""
    commands = _read_setting(unit, "ExecStart") if folders else []
    return [file for line in commands for use in find_command_uses(survey, path, line, folders) for file in use.paths]


def _choose_advice(unit: str) -> str:
    command, option, _ = " ".join(_read_setting(unit, "ExecStart")).partition("--env-file")
    return _SYSTEMD_DOCKER if option and is_docker_command(command) else _SYSTEMD


def _list_quadlet_files(unit: str) -> list[str]:
    """The files that a Quadlet container gets its environment from, or mounts."""
    mounted = [volume.partition(":")[0] for volume in _read_setting(unit, "Volume")]
    options = ENV_FILE_OPTION.findall(" ".join(_read_setting(unit, "PodmanArgs")))
    return [*_read_setting(unit, "EnvironmentFile"), *mounted, *options]


def _list_quadlet_variables(unit: str) -> list[str]:
    """The variables that a Quadlet container gets from Podman's secrets."""
    secrets = [secret for secret in _read_setting(unit, "Secret") if "type=env" in secret]
    return [secret.rpartition("target=")[2].partition(",")[0] for secret in secrets]


def _format_tail(file: str, folder: str) -> str:
    return "/" + make_relative_path(file, folder).replace(os.sep, "/")


def _is_served(unit: str) -> bool:
    commands = "\n".join(_read_setting(unit, "ExecStart"))
    # The timer of `fw rotate --install-timer` runs in the project's folder, but reads the store itself.
    if '"-m" "factorywager"' in commands:
        return True
    return _RUNS_FW.search(commands) is not None


def _read_setting(unit: str, key: str) -> list[str]:
    """The values of a unit's setting, without the ``-`` that makes a path optional, and with ``%h`` expanded."""
    values = re.findall(rf"(?m)^[ \t]*{key} *= *-?(.+)", unit.replace("\\\n", " "))
    return [value.strip().replace("%h", user_home() or "%h") for value in values]


def _find_same_files(survey: Survey, paths: Iterable[str]) -> list[str]:
    wanted = {identify_path(path) for path in paths if os.path.isabs(path) and "\0" not in path}
    return [file for file in survey.dotenv_files if wanted and identify_path(file) in wanted]


def _is_for_image(survey: Survey, path: str) -> bool:
    """Whether a file configures the inside of a container, whose own start decides what it gets."""
    if "docker" in make_relative_path(path, survey.top).lower():
        return True
    for folder in survey.list_parents(os.path.dirname(path)):
        for dockerfile in join_paths(folder, filter(is_dockerfile, survey.folders.get(folder, ()))):
            if "supervisor" in survey.read_text(dockerfile):
                return True
    return False
