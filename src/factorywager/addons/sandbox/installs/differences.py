"""Finds projects whose install would succeed in the sandbox, but with another result than outside."""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from factorywager.addons.sandbox.installations import expand_path
from factorywager.addons.sandbox.untrusted import list_names
from factorywager.errors import ArgumentValueError
from factorywager.project.location import is_within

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
_PROJECT_FILES: Final = {"poetry": "poetry.lock", "pipenv": "Pipfile"}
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
    errors = []
    warnings = []

    if NODE in ecosystems:
        # `npm install` certainly installs packages. `npm test` or `make install` only may.
        is_install = not installation.is_generic and _is_node_install(installer, words)
        for text in _find_outside_dependencies(root, packages):
            if is_install:
                errors.append(ArgumentValueError(text, hint=OUTSIDE_SOURCE_HINT))
            else:
                warnings.append(f"{text}; {OUTSIDE_SOURCE_HINT}")

    if PYTHON in ecosystems:
        for tool, hint in _find_outside_environments(root, environment):
            text = f"{tool} is set not to use the project's .venv, but --sandbox installs there"
            if installer == tool:
                errors.append(ArgumentValueError(text, hint=hint))
            elif os.path.exists(f"{root}/{_PROJECT_FILES[tool]}"):
                # The project uses the tool, so a command such as `make` may start it.
                warnings.append(f"{text}; {hint}")

    if errors:
        raise errors[0]
    return warnings


def _is_node_install(installer: str, words: Sequence[str]) -> bool:
    operands = [word for word in words if not word.startswith("-")]
    # `yarn` alone means `yarn install`.
    if not operands:
        return installer == "yarn"
    return not _INSTALL_COMMANDS.isdisjoint(operands[:2])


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
    """Yield a message for each dependency, such as ``file:../lib``, that is outside the project.

    npm would link to such a package, write an incomplete lock file, and report success.
    """
    for file in packages:
        directory = os.path.dirname(file)
        for specifier, path in _find_local_dependencies(file):
            if not os.path.exists(path) or is_within(path, root):
                continue
            # Only the root package and its workspace's members are installed, and no other package.json below it.
            if directory == root or has_member(root, directory, NODE):
                yield f"--sandbox cannot install {specifier} from {os.path.relpath(file)}: it is outside the project"


def _find_local_dependencies(file: str) -> Iterator[tuple[str, str]]:
    """Yield each dependency of a ``package.json`` that is a path: as it is written, and its real path."""
    document = read_json(file)
    for key in _DEPENDENCIES:
        table = get_nested(document, key)
        if not isinstance(table, dict):
            continue
        for specifier in table.values():
            if isinstance(specifier, str) and (match := _LOCAL_PATH.fullmatch(specifier)):
                path = os.path.expanduser(match[1] or match[2])
                yield specifier, os.path.realpath(os.path.join(os.path.dirname(file), path))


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
