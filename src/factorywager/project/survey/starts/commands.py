"""Find the commands of scripts and READMEs that hand the app to Docker or to a process manager."""

import os
import re
from collections.abc import Iterator
from itertools import filterfalse, islice
from typing import Final

from factorywager.formats.compose import is_default_file
from factorywager.project.survey.files import Survey, join_paths, read_folder
from factorywager.project.survey.loaders.commands import (
    ENV_FILE_OPTION,
    expand_variables,
    follow_folders,
    is_docker_command,
    is_script,
    locate_dotenv_files,
    may_be_program,
)
from factorywager.project.survey.packages import JSON_MANIFESTS, read_package

from .compose import SERVER_IMAGE
from .record import BrokenStart, list_files_below, list_project_files, may_start_app

DOCKER_ADVICE: Final = "pass each one as in `{run} --only {name} -- docker run -e {name} …`"
PM2: Final = (
    "pm2 restarts an app with the environment of its first start, which will not have {names}; run "
    "`{run} -- pm2 restart APP --update-env`, and start new apps with `fw run` too"
)
PM2_IN_FOREGROUND: Final = re.compile(r"--no-daemon|pm2-(?:runtime|docker|dev)")
_ENV_FILE: Final = "`docker --env-file {file}` will not pass {names}; " + DOCKER_ADVICE
_MOUNTED: Final = "`docker run` mounts {file}, and the container will not get {names} from it; " + DOCKER_ADVICE
_EXPORTED: Final = (
    "services that are exported from the Procfile will not get {names}; put `{run} --` before each command in a "
    "copy of the Procfile, and export that copy"
)

_KEYWORDS: Final = re.compile(r"(?i)docker|podman|pm2|foreman|honcho")
_MAX_LINE_LENGTH: Final = 2000  # characters; longer lines are generated
# With quoted text of several lines and a here-document.
_SSH_COMMAND: Final = re.compile(
    r"""(?<![\w./-])ssh (?:(?!&&|\|\|)[^\n;<"']|"[^"]*+"|'[^']*+')*+"""
    r"""(?:<<-? *['"]?(\w+)(?s:.*?)\n[ \t]*\1\b)?"""
)
_WORKING_FOLDER: Final = re.compile(r"\$\((?:shell )?(?:pwd|PWD|CURDIR)\)|`pwd`|\$\{?PWD\}?")
_COMPOSE_FILE_OPTION: Final = re.compile(r"""\s(?:-f|--file)[ =]["']?([\w./-]+)""")
_YAML_ASSIGNMENT: Final = re.compile(r"""(?m)^[ \t]*(\w+) *[?:]?= *["']?([\w./-]+\.ya?ml)["']? *$""")
_VOLUME: Final = re.compile(r"""\s(?:(?:-v|--volume)[ =]["']?|--mount[ =]\S*?\b(?:source|src)=["']?)(\.[^\s:,"']*)""")


def find_command_starts(survey: Survey, path: str) -> Iterator[BrokenStart]:
    """The starts in one file, if it is a script or a README."""
    text = _read_commands(survey, path).replace("\\\n", " ")
    # What ssh runs reads the server's file, which may or may not be a copy of this one.
    local = {command for command, _ in _split_commands(survey, path, _SSH_COMMAND.sub("", text))}
    is_code = not _is_readme(path)

    for command, folders in _split_commands(survey, path, text):
        for start in _find_docker_starts(survey, path, _WORKING_FOLDER.sub(".", command), folders):
            yield start._replace(is_repeated=is_code, is_certain=is_code and command in local, way="docker run")
        yield from _find_manager_starts(survey, path, command)


def find_compose_files_with_other_env(survey: Survey) -> set[str]:
    """The Compose files that the project starts only with ``--env-file OTHER``, which takes the place of .env."""
    with_other: set[str] = set()
    with_dotenv: set[str] = set()
    for command, folders in _list_compose_commands(survey):
        files: list[str] = []
        for word in _COMPOSE_FILE_OPTION.findall(command):
            candidates = (path for folder in folders for path in join_paths(folder, [word]))
            files += islice(filter(os.path.isfile, candidates), 1)

        env_files = ENV_FILE_OPTION.findall(command)
        may_be_dotenv = any("$" in word or os.path.basename(word) == ".env" for word in env_files)
        if env_files and not may_be_dotenv:
            with_other.update(files)
        elif "up" in command.split():  # `down`, `exec` and `logs` need no values, so scripts omit the option there
            with_dotenv.update(files)

    # A plain `docker compose up` reads compose.yaml, whether or not the project mentions that command.
    return set(filterfalse(is_default_file, with_other - with_dotenv))


def _list_compose_commands(survey: Survey) -> Iterator[tuple[str, list[str]]]:
    """Yield the Compose commands of scripts, READMEs and GitHub's workflows, as `_split_commands` does."""
    paths = survey.list_files(may_start_app)
    texts = {path: _read_commands(survey, path) for path in paths}
    workflows = read_folder(os.path.join(survey.top, ".github", "workflows"))
    texts |= {path: survey.read_text(path) for path in workflows.list_files()}

    for path, text in texts.items():
        for command, folders in _split_commands(survey, path, _expand_yaml_names(text)):
            if "compose" in command:
                yield command, folders


def _expand_yaml_names(script: str) -> str:
    """Return a script with the name of a YAML file in place of each variable that holds one."""
    names = dict(_YAML_ASSIGNMENT.findall(script))
    return re.sub(r"\$[{(]?(\w+)[})]?", lambda match: names.get(match[1], match[0]), script)


def _split_commands(survey: Survey, path: str, text: str) -> Iterator[tuple[str, list[str]]]:
    """Yield each command of a file that mentions Docker or a process manager, with the folders in which it may run."""
    if not _KEYWORDS.search(text):
        return

    folder = os.path.dirname(path)
    for line in expand_variables(text.replace("\\\n", " ")).split("\n"):
        if len(line) >= _MAX_LINE_LENGTH:
            continue
        folders = list(dict.fromkeys([folder, survey.find_project(folder), survey.top]))
        yield from follow_folders(line, folders)


def _is_readme(path: str) -> bool:
    return os.path.basename(path).lower().startswith("readme")


def _read_commands(survey: Survey, path: str) -> str:
    """The text of a README, or the commands of a script without comments; empty for any other file."""
    if _is_readme(path):
        return survey.read_text(path)

    folder, name = os.path.split(path)
    if name in JSON_MANIFESTS:
        return "\n".join(read_package(folder, name).scripts)
    if name.endswith(("launch.json", "devcontainer.json")):  # see `editors`
        return ""
    if is_script(name) or name.endswith(".rake") or may_be_program(survey, folder, name):
        return re.sub(r"(?m)^[ \t]*(?:#|//).*| #+ .*", "", survey.read_text(path))
    return ""


def _find_docker_starts(survey: Survey, path: str, command: str, folders: list[str]) -> Iterator[BrokenStart]:
    if not is_docker_command(re.split(r"--env-file| -v ", command)[0]):
        return
    passed = re.findall(r"""\s(?:-e ?|--env[ =])["']?(\w+)""", command)
    if files := locate_dotenv_files(survey, folders, ENV_FILE_OPTION.findall(command)):
        is_server_image = any(map(SERVER_IMAGE.fullmatch, command.split()[-1:]))
        yield BrokenStart(_ENV_FILE, path, files, passed, is_server_image=is_server_image)
        return
    # A container that mounts the whole folder and publishes no port is usually a tool, such as a linter.
    is_server = re.search(r"\s(?:-p|--publish|--net(?:work)?[ =]host)\b", command) is not None
    for source in _VOLUME.findall(command):
        if files := locate_dotenv_files(survey, folders, [source]):
            yield BrokenStart(_MOUNTED, path, files, passed, has_own_copy=True)
        elif is_server:
            below = list_files_below(survey, join_paths(survey.find_project(folders[0]), [source])[0])
            yield BrokenStart(_MOUNTED, path, below, passed, needs_loader=True, has_own_copy=True)


def _find_manager_starts(survey: Survey, path: str, command: str) -> Iterator[BrokenStart]:
    is_served = "fw run" in command or PM2_IN_FOREGROUND.search(command)
    if re.search(r"\bpm2 +(?:start|restart|reload)", command) and not is_served:
        yield BrokenStart(PM2, path, list_project_files(survey, path), needs_loader=True, way="pm2")
    if re.search(r"\b(?:foreman|honcho) +export\b", command):
        procfile = survey.read_text(os.path.join(survey.find_project(os.path.dirname(path)), "Procfile"))
        if "fw run" not in procfile:
            yield BrokenStart(_EXPORTED, path, list_project_files(survey, path), way="exported Procfile")
