"""Read the configuration of tools that pass a `.env` file to the programs they start.

`list_compose_services` reads Compose files, `find_devcontainer_edit` reads devcontainer.json, and `list_launch_edits`
reads VS Code's launch.json.

In launch.json, a Node program is started through `fw run`.  That works because js-debug passes ``runtimeArgs``, the
program and its arguments to any ``runtimeExecutable``, and detects Node's version separately (vscode-js-debug,
nodeBinaryProvider.ts).  Other debuggers start programs in their own ways, so they get a file that `env-file` serves.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any, Final, NamedTuple

from ...formats.compose import list_definitions, list_values
from ...formats.yaml_tree import read_documents

SERVED_FILE: Final = ".env.served"  # the file that `env-file` is to serve

# Of a configuration in launch.json.
_NODE: Final = ("node", "pwa-node")
_PYTHON: Final = ("python", "debugpy")
_FOLDER: Final = ("${workspaceFolder}/", "${workspaceRoot}/", "./")


def list_launch_edits(document: Mapping[str, Any], file: str, prefix: Sequence[str]) -> Iterator[tuple[str, str]]:
    """The configurations of a launch.json that read an env file, and the line that each needs.

    Args:
        file: as seen from the folder that is opened.
        prefix: the words to put before a program.
    """
    configurations = document.get("configurations")
    for config in configurations if isinstance(configurations, list) else ():
        if isinstance(config, dict) and config.get("request") == "launch" and _reads_env_file(config, file):
            name = str(config.get("name", ""))
            if config.get("type") in _NODE and config.get("runtimeExecutable") not in ("fw", "factorywager"):
                yield name, _format_runtime_line(config, prefix)
            elif config.get("type") not in _NODE:
                yield name, f'"envFile": "${{workspaceFolder}}/{SERVED_FILE}"'


def _reads_env_file(config: Mapping[str, Any], file: str) -> bool:
    """Whether a configuration names the file; Python's debugger reads ``.env`` without that."""
    named = config.get("envFile", ".env" if config.get("type") in _PYTHON else None)
    paths = named if isinstance(named, list) else [named]  # Go's may be a list
    return any(path == file or path in [f"{folder}{file}" for folder in _FOLDER] for path in paths)


def _format_runtime_line(config: Mapping[str, Any], prefix: Sequence[str]) -> str:
    runtime_args = config.get("runtimeArgs")
    args = [
        *prefix[1:],
        str(config.get("runtimeExecutable") or "node"),
        *(runtime_args if isinstance(runtime_args, list) else ()),
    ]
    return f'"runtimeExecutable": {json.dumps(prefix[0])}, "runtimeArgs": {json.dumps(args, ensure_ascii=False)}'


def find_devcontainer_edit(document: Mapping[str, Any], file: str, variables: Sequence[str]) -> str | None:
    """The line that a devcontainer.json needs if its container gets an env file; ``None`` if it needs none.

    An editor puts its own variables in the place of ``${localEnv:…}`` (containers.dev, json_reference).

    Args:
        file: in the folder that is opened.
    """
    config = {} if "dockerComposeFile" in document else document
    run_args, container_env = config.get("runArgs"), config.get("containerEnv")
    words = [part for each in (run_args if isinstance(run_args, list) else ()) for part in str(each).split("=", 1)]
    paths = [path for option, path in pairwise(words) if option == "--env-file"]
    missing = [each for each in variables if not (isinstance(container_env, dict) and each in container_env)]
    if not missing or not any(path.removeprefix("${localWorkspaceFolder}/") in (file, f"./{file}") for path in paths):
        return None
    return f'"containerEnv": {json.dumps({each: f"${{localEnv:{each}}}" for each in missing})}'


class ComposeService(NamedTuple):
    """One service.

    Attributes:
        files: its env files, as they are written.
        environment: the variables that override those of the files.
        is_list: whether ``environment`` is a list; ``None`` if there is none.
    """

    name: str
    files: Sequence[str]
    environment: frozenset[str]
    is_list: bool | None


def list_compose_services(text: str, file: str) -> list[ComposeService]:
    """The services of a compose file that read env files.

    Raises:
        CorruptError: the file is invalid YAML.
    """
    services = [_parse_service(*each) for each in list_definitions(read_documents(text, file), "services")]
    return [each for each in services if each.files]


def _parse_service(name: str, config: Mapping[str, Any]) -> ComposeService:
    environment = config.get("environment")
    paths = [each.get("path") if isinstance(each, dict) else each for each in list_values(config, "env_file")]
    names = [str(each).partition("=")[0] for each in environment or () if isinstance(each, str)]
    is_list = None if not environment else isinstance(environment, list)
    return ComposeService(name, [str(each) for each in paths if isinstance(each, str)], frozenset(names), is_list)
