"""Finds projects whose install would succeed in the sandbox, but with another result than outside."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ....errors import ArgumentValueError
from ....project.location import is_within
from ..installations import expand_path
from ..untrusted import list_names
from .installation import InstallTarget
from .installers import NODE, OUTSIDE_SOURCE_HINT, PYTHON, identify_installer
from .masked_files import find_hooks_directory
from .workspace import get_nested, has_member, read_json, read_text, read_toml

LIMITS_DOC: Final = '"What does not work" in docs/guides/sandbox.md'

_DEPENDENCIES: Final = ("dependencies", "devDependencies", "optionalDependencies", "overrides", "resolutions")
_LOCAL_PATH: Final = re.compile(r"(?:file|link|portal):(?://)?([^\0]+)|((?:\.\.?|~)?/[^\0]*|\.\.)")
_INSTALL_COMMANDS: Final = frozenset(
    {"add", "ci", "dedupe", "i", "install", "remove", "uninstall", "up", "update", "upgrade"}
)
_HOOK_INSTALLERS: Final = ("husky", "lefthook", "simple-git-hooks")
_OFF: Final = ("0", "false", "no", "off")


def check_differences(
    installation: InstallTarget, packages: Sequence[str], environment: Mapping[str, str]
) -> list[str]:
    """Return warnings about what would go wrong if the command installs packages.

    Args:
        packages: the project's ``package.json`` files.

    Raises:
        ArgumentValueError: it would go wrong, and the command is an install.
    """
    root, ecosystems = installation.root, installation.ecosystems
    installer, words = identify_installer(installation.command)
    plain = [word for word in words if not word.startswith("-")]
    problems: list[tuple[bool, str, str]] = []
    if NODE in ecosystems:
        is_install = bool(_INSTALL_COMMANDS.intersection(plain[:2])) or (installer == "yarn" and not plain)
        problems += [
            (is_install and not installation.is_generic, text, OUTSIDE_SOURCE_HINT)
            for text in _find_outside_dependencies(root, packages)
        ]
    if PYTHON in ecosystems:
        problems += [
            (installer == tool, f"{tool} is set not to use the project's .venv, but --sandbox installs there", hint)
            for tool, hint in _find_outside_environments(root, environment)
            if installer == tool or os.path.exists(f"{root}/{'poetry.lock' if tool == 'poetry' else 'Pipfile'}")
        ]
    for is_certain, text, hint in problems:
        if is_certain:
            raise ArgumentValueError(text, hint=hint)
    return [f"{text}; {hint}" for _, text, hint in problems]


def list_skipped_hooks(root: str) -> list[str]:
    """Return a note if the project installs git hooks, and has none yet.

    It has no command, because that would run a program that an install script may have replaced.
    """
    if not os.path.isdir(f"{root}/.git") or find_hooks_directory(root):
        return []
    if any(not name.endswith(".sample") for name in list_names(f"{root}/.git/hooks")):
        return []
    text = read_text(f"{root}/package.json")
    return [
        f"{tool} cannot install its git hooks in the sandbox; see {LIMITS_DOC}"
        for tool in _HOOK_INSTALLERS
        if f'"{tool}"' in text
    ]


def _find_outside_dependencies(root: str, packages: Sequence[str]) -> Iterator[str]:
    """npm would link to such a package, write an incomplete lock file, and report success."""
    for file in packages:
        directory, document = os.path.dirname(file), read_json(file)
        tables = [table for key in _DEPENDENCIES if isinstance(table := get_nested(document, key), dict)]
        for value in (value for table in tables for value in table.values() if isinstance(value, str)):
            if found := _LOCAL_PATH.fullmatch(value):
                path = os.path.realpath(os.path.join(directory, os.path.expanduser(found[1] or found[2])))
                is_outside = os.path.exists(path) and not is_within(path, root)
                if is_outside and (directory == root or has_member(root, directory, NODE)):
                    yield f"--sandbox cannot install {value} from {os.path.relpath(file)}: it is outside the project"


def _find_outside_environments(root: str, environment: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield each tool that would ignore ``.venv`` after the sandbox has ended, and how to change that."""
    if environment.get("VIRTUAL_ENV"):  # both use that one, inside and outside
        return
    variables = {"poetry": "POETRY_VIRTUALENVS_IN_PROJECT", "pipenv": "PIPENV_VENV_IN_PROJECT"}
    for tool, name in variables.items():
        if environment.get(name, "").lower() in _OFF:
            yield tool, f"set {name}=1 for this project, or activate a virtual environment"
    if variables["poetry"] not in environment:
        poetry_config = os.path.realpath(f"{expand_path('$XDG_CONFIG_HOME/pypoetry', 'POETRY_CONFIG_DIR')}/config.toml")
        values = (
            get_nested(read_toml(path), "virtualenvs", "in-project") for path in (f"{root}/poetry.toml", poetry_config)
        )
        if next((value for value in values if value is not None), None) is False:
            yield "poetry", "run `poetry config --local virtualenvs.in-project true`, or activate a virtual environment"
