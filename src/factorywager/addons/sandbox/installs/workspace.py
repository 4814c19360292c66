"""The directories that an install may write to: the project or its workspace, and a virtual environment.

Only the user's location and variables, and files above the project, can widen them.  Nothing in the project can.
"""

import json
import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final
lazy import tomllib
lazy from shutil import which

from factorywager.addons.sandbox.mounts import list_private_directories
from factorywager.addons.sandbox.system import SYSTEM_DIRECTORIES
from factorywager.errors import ArgumentValueError
from factorywager.project.location import is_within
from factorywager.system.files.reading import decode_losslessly, read_regular_file
lazy from factorywager.addons.sandbox.git.config import GitRunner, find_git
lazy from factorywager.addons.sandbox.git.layout import find_repository

from .installers import CARGO, NODE, PYTHON, identify_installer

_MARKERS: Final = {NODE: "package.json", PYTHON: "pyproject.toml", CARGO: "Cargo.toml"}
_SHARED: Final = ("/tmp", "/var/tmp", "/var", "/etc", "/opt", "/home", "/mnt", "/media", "/dev/shm")  # noqa: S108
_MAX_FILE_BYTES: Final = 1 << 22  # bytes of a configuration file


def read_text(path: str) -> str:
    """Return a regular file's text, or nothing.  It follows no link in the last component, and waits for no pipe."""
    try:
        return decode_losslessly(read_regular_file(path, _MAX_FILE_BYTES))
    except OSError:
        return ""


def read_toml(path: str) -> dict[str, Any]:
    """Return a project's TOML file as a table.  The package manager reports one that is not valid."""
    if not (text := read_text(path)):
        return {}
    try:
        return tomllib.loads(text)
    except ValueError, RecursionError:
        return {}


def read_json(path: str) -> object:
    """Like `read_toml`, for JSON."""
    try:
        return json.loads(read_text(path))
    except ValueError, RecursionError:
        return {}


def get_nested(document: object, *keys: str) -> Any:
    """Return the value below these keys, or ``None``."""
    for key in keys:
        document = document.get(key) if isinstance(document, dict) else None
    return document


def find_root(directory: str, home: str, ecosystems: Collection[str]) -> str:
    """Return the workspace or the package that a directory belongs to, or else the directory itself.

    Raises:
        ArgumentValueError: the directory holds much more than a project.
    """
    if _is_too_wide(directory, home):
        what = "your home directory" if is_within(home, directory) else "files that belong to no project"
        raise ArgumentValueError(
            f"cannot use --sandbox in {directory}: the command would see {what}",
            hint="change to the project's own directory, then run the command again",
        )
    above = [*_list_parents(directory, home)]
    roots = [directory]
    for ecosystem in ecosystems:
        packages = [path for path in (directory, *above) if os.path.isfile(f"{path}/{_MARKERS[ecosystem]}")]
        if packages:
            workspaces = (parent for parent in above if len(parent) < len(packages[0]))
            roots.append(next((path for path in workspaces if has_member(path, packages[0], ecosystem)), packages[0]))
    return min(roots, key=len)


def _is_too_wide(directory: str, home: str) -> bool:
    return (
        is_within(home, directory)
        or directory in (*_SHARED, *SYSTEM_DIRECTORIES)
        or any(is_within(directory, private) for private in list_private_directories() if private != "/run")
        or directory in ("/run", f"{home}/.config", f"{home}/.local", f"{home}/.local/share", f"{home}/.ssh")
    )


def _list_parents(directory: str, home: str) -> Iterator[str]:
    """Yield the directories above, nearest first, as far as they have one owner and stay in one repository."""
    owner = os.stat(directory).st_uid
    while not os.path.isdir(f"{directory}/.git"):
        directory = os.path.dirname(directory)
        if _is_too_wide(directory, home) or os.stat(directory).st_uid != owner:
            return
        yield directory


def has_member(workspace: str, package: str, ecosystem: str) -> bool:
    """Whether the package in one directory belongs to the workspace in another."""
    if ecosystem == CARGO:  # path dependencies are members without being listed
        table = get_nested(read_toml(f"{workspace}/Cargo.toml"), "workspace")
        patterns = (
            ["**", *(f"!{path}/**" for path in _list_texts(get_nested(table, "exclude")))] if table is not None else []
        )
    elif ecosystem == PYTHON:
        table = get_nested(read_toml(f"{workspace}/pyproject.toml"), "tool", "uv", "workspace")
        patterns = [
            *_list_texts(get_nested(table, "members")),
            *(f"!{pattern}" for pattern in _list_texts(get_nested(table, "exclude"))),
        ]
    else:
        patterns = _list_node_members(workspace)

    parts = os.path.relpath(package, workspace).split("/")
    matching = [glob for glob in patterns if _matches(os.path.normpath(glob.removeprefix("!")).split("/"), parts)]
    return bool(matching) and not any(glob.startswith("!") for glob in matching)


def _list_node_members(workspace: str) -> list[str]:
    if packages := re.search(r"(?ms)^packages:(.*?)(?=^\w|\Z)", read_text(f"{workspace}/pnpm-workspace.yaml")):
        return re.findall(r"""(?:^\s*-|[\[,])\s*["']?([^\s"',\]]+)""", re.sub("#.*", "", packages[1]), re.MULTILINE)
    members = get_nested(read_json(f"{workspace}/package.json"), "workspaces")
    return _list_texts(get_nested(members, "packages") or members)


def _list_texts(value: object) -> list[str]:
    return [element for element in value if isinstance(element, str)] if isinstance(value, list) else []


def _matches(pattern: Sequence[str], parts: Sequence[str]) -> bool:
    if not pattern:
        return not parts
    if pattern[0] == "**":
        return any(_matches(pattern[1:], parts[start:]) for start in range(len(parts) + 1))
    return bool(parts) and fnmatchcase(parts[0], pattern[0]) and _matches(pattern[1:], parts[1:])


def find_environments(command: Sequence[str], environment: Mapping[str, str], root: str, home: str) -> list[str]:
    """Return the virtual environments outside the project that the user has activated or named."""
    programs = [which(command[0], path=environment.get("PATH")) or ""]
    if identify_installer(command)[0] != "pip":  # only pip installs into the environment that it is in
        programs = []
    programs += [command[index + 1] for index, word in enumerate(command[:-1]) if word in ("--python", "-p")]
    configured = [environment.get("VIRTUAL_ENV", ""), environment.get("UV_PROJECT_ENVIRONMENT", "")]
    configured += [path if os.path.isdir(path) else os.path.dirname(os.path.dirname(path)) for path in programs]
    environments = []
    for path in map(os.path.abspath, filter(None, configured)):
        real = os.path.realpath(path)
        if passes_through(root, path) or _is_too_wide(real, home) or is_within(root, real):
            continue
        if os.path.isfile(f"{real}/pyvenv.cfg"):
            environments.append(path)
        elif path == environment.get("UV_PROJECT_ENVIRONMENT"):
            raise ArgumentValueError(
                f"--sandbox cannot create a virtual environment outside the project: {path}",
                hint='create it first with `uv venv "$UV_PROJECT_ENVIRONMENT"`',
            )
    return [*dict.fromkeys(environments)]


def find_outer_repository(root: str, home: str) -> list[str]:
    """Return the git directory of a worktree or submodule, if the project is one.  Builds ask git for their version."""
    if not os.path.isfile(f"{root}/.git"):
        return []
    program = find_git(root)
    repository = None if program is None else find_repository(GitRunner(program), root, home)
    if repository is None or repository.top != root or is_within(repository.common, root):
        return []
    return [repository.common] if "/.git/" in f"{repository.common}/" else []  # `masked_files` knows no other name


def passes_through(root: str, path: str) -> bool:
    """Whether a path leads into the project at some point, so that a link there decides where it ends."""
    while path != "/":
        if is_within(os.path.realpath(path), root):
            return True
        path = os.path.dirname(path)
    return False
