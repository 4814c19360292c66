"""Read the configuration of tools that pass a `.env` file to the programs they start.

`find_devcontainer_edit` reads devcontainer.json, and `list_launch_edits` reads VS Code's launch.json.

In launch.json, a Node program is started through `fw run`.  That works because js-debug passes ``runtimeArgs``, the
program and its arguments to any ``runtimeExecutable``, and detects Node's version separately (vscode-js-debug,
nodeBinaryProvider.ts).  Other debuggers start programs in their own ways, so they get a file that `env-file` serves.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any, Final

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
    if not isinstance(configurations, list):
        return
    for config in configurations:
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

    Args:
        file: in the folder that is opened.
    """
    if "dockerComposeFile" in document:
        return None
    run_args = document.get("runArgs")
    if not isinstance(run_args, list):
        return None

    # `--env-file=.env` counts as two words, and so does the `NAME=value` after `-e`.
    words = [part for argument in run_args for part in str(argument).split("=", 1)]
    env_files = []
    passed_names = []
    for option, value in pairwise(words):
        if option == "--env-file":
            env_files.append(value.removeprefix("${localWorkspaceFolder}/"))
        elif option in ("-e", "--env"):
            passed_names.append(value)
    if file not in env_files and f"./{file}" not in env_files:
        return None

    container_env = document.get("containerEnv")
    if isinstance(container_env, dict):
        passed_names.extend(container_env)

    missing = [name for name in variables if name not in passed_names]
    if not missing:
        return None
    return "under runArgs: " + ", ".join(f'"-e", "{name}"' for name in missing)
