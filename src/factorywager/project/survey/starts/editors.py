"""Find the run configurations of editors, and dev containers."""

import json
import os
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from factorywager.model.settings import SOCKET
from factorywager.project.survey.files import Survey, get_table, join_paths, read_folder, read_json
from factorywager.project.survey.loaders.commands import ENV_FILE_OPTION, locate_dotenv_files
from factorywager.stores.container_volumes import is_on_container_volume

from .record import BrokenStart, list_files_below

_EDITOR: Final = (
    "an app that the editor starts will not get {names}; start it with `{run}` and attach the debugger, as the "
    "Editors guide explains"
)
_PYTHON_EDITOR: Final = f"{_EDITOR}, or run `fw integrate python`"
_NODE_EDITOR: Final = (
    'an app that the editor starts will not get {names}; add a second configuration with `"runtimeExecutable": "fw"`, '
    "as the Editors guide shows"
)
# Unlike `-e`, ${localEnv:NAME} makes an unset variable an empty one, which overrides a teammate's plaintext file.
_DEV_CONTAINER: Final = 'the dev container will not get {all_names}; add each one to `runArgs`, as in `"-e", "{name}"`'
_REBUILD: Final = (
    "to give the dev container {names}, always rebuild it in an editor started with `{run} {only} -- code .`, and "
    "then restart the editor without `fw`"
)
_PASSED: Final = re.compile(r'(?:localEnv:|"(?:-e|--env)(?:=|", ")|"-e)(\w+)')

# A configuration without one of these only opens a browser, or waits for a debugger's connection.
_PROGRAM_KEYS: Final = frozenset({"program", "module", "command", "script", "runtimeExecutable", "runtimeArgs"})
_NOT_THE_APP: Final = re.compile(r"(?i)chrome|edge|firefox|extensionHost")
_RUNS_FW: Final = re.compile(r"""["/>](?:fw|factorywager)(?:\.exe)?["< ]""")
_JETBRAINS_FOLDERS: Final = (".run", os.path.join(".idea", "runConfigurations"))
_JETBRAINS_CONFIGURATION: Final = re.compile(r"(?s)<configuration\b[^>]*(?<!/)>.*?</configuration>")
_JETBRAINS_NOT_THE_APP: Final = re.compile(r'(?i)default="true"|type="[^"]*(?:remote|chromium|javascriptdebug|docker)')
_JETBRAINS_PYTHON: Final = re.compile(r'type="(?:Python|tests")')


def find_editor_starts(survey: Survey, path: str) -> Iterator[BrokenStart]:
    """The starts in one file, if it is VS Code's launch file or describes a dev container."""
    folder, name = os.path.split(path)
    if name == "launch.json":
        configurations = get_table(read_json(path)).get("configurations")
        for configuration in _list_objects(configurations):
            yield from _find_launch_starts(survey, path, folder.removesuffix(f"{os.sep}.vscode"), configuration)
    elif name in ("devcontainer.json", ".devcontainer.json") and not is_on_container_volume(path):
        yield from _find_dev_container_starts(survey, path)


def _find_dev_container_starts(survey: Survey, path: str) -> Iterator[BrokenStart]:
    text = json.dumps(read_json(path))
    if SOCKET.variable in text:
        return
    workspace = os.path.dirname(path).partition(f"{os.sep}.devcontainer")[0]
    files = list_files_below(survey, workspace)
    start = BrokenStart(_DEV_CONTAINER, path, files, _PASSED.findall(text), way="dev container")
    rebuild = BrokenStart(_REBUILD, path, files, way=start.way)
    if '"dockerComposeFile"' in text:  # its services get their own advice
        yield rebuild._replace(text=_REBUILD.replace(" {only}", ""))
        return
    named = locate_dotenv_files(survey, [workspace], ENV_FILE_OPTION.findall(text))
    yield start._replace(paths=named, is_repeated=True, needs_all=True)
    yield start._replace(paths=set(start.paths) - set(named), has_own_copy=True, needs_all=True)
    yield rebuild


def find_jetbrains_starts(survey: Survey, project: str) -> Iterator[BrokenStart]:
    """The run configurations of one project.  They are in hidden folders, which the walk skips."""
    paths = [os.path.join(project, ".idea", "workspace.xml")]
    for folder in join_paths(project, _JETBRAINS_FOLDERS):
        paths += read_folder(folder).list_files(lambda name: name.endswith(".xml"))
    for path in paths:
        for text in _JETBRAINS_CONFIGURATION.findall(survey.read_text(path)):
            if not _JETBRAINS_NOT_THE_APP.search(text.partition(">")[0]) and not _RUNS_FW.search(text):
                words = re.findall(r'"([^"]*\.env[^"]*)"', text.replace("$PROJECT_DIR$/", ""))
                start = _describe_start(path, is_python=bool(_JETBRAINS_PYTHON.search(text.partition(">")[0])))
                yield start._replace(paths=locate_dotenv_files(survey, [project], words))
                yield start._replace(paths=list_files_below(survey, project), needs_loader=True)


def find_zed_starts(survey: Survey, project: str) -> Iterator[BrokenStart]:
    """The debug configurations of one project, whose keys are those of VS Code.  The walk skips their folder."""
    path = os.path.join(project, ".zed", "debug.json")
    for configuration in _list_objects(read_json(path)):
        yield from _find_launch_starts(survey, path, project, configuration)


def _find_launch_starts(
    survey: Survey, path: str, workspace: str, configuration: Mapping[str, Any]
) -> Iterator[BrokenStart]:
    kind = str(configuration.get("type"))
    is_attached = configuration.get("request") == "attach"
    if is_attached or _NOT_THE_APP.search(kind) or _RUNS_FW.search(json.dumps(configuration)):
        return

    words = ENV_FILE_OPTION.findall(json.dumps(configuration))
    if "envFile" in configuration:
        words += re.findall(r'"([^"]+)"', json.dumps(configuration["envFile"]))
    start = _describe_start(path, is_python=kind in ("python", "debugpy") or configuration.get("adapter") == "Debugpy")
    if kind in ("node", "pwa-node"):
        start = start._replace(text=_NODE_EDITOR)

    if words:
        yield start._replace(paths=locate_dotenv_files(survey, [workspace], words))
    elif not _PROGRAM_KEYS.isdisjoint(configuration):
        yield start._replace(paths=list_files_below(survey, workspace), needs_loader=True)
        if kind in ("python", "debugpy"):  # the Python extension loads .env by default
            yield start._replace(paths=join_paths(workspace, [".env"]))


def _describe_start(path: str, *, is_python: bool) -> BrokenStart:
    return BrokenStart(_PYTHON_EDITOR if is_python else _EDITOR, path, (), is_python=is_python, way="editor")


def _list_objects(array: object) -> list[dict[str, Any]]:
    return [element for element in array if isinstance(element, dict)] if isinstance(array, list) else []
