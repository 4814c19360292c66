"""What a package.json, or the list of dependencies of another language, declares. A damaged file declares nothing."""

import os
import re
from collections.abc import Mapping
from typing import Any, Final

from factorywager.model.named_tuple import NamedTuple

from .files import Survey, get_table, read_json

JSON_MANIFESTS: Final = {"package.json": "node", "composer.json": "php"}
# If two of these name a package, npm installs the version of the later one.
_DEPENDENCY_KEYS: Final = ("dependencies", "optionalDependencies", "devDependencies", "require", "require-dev")
_MAX_COMMAND_LENGTH: Final = 2000  # characters; longer commands are generated

_PYTHON_FILES: Final = ("pyproject.toml", "Pipfile", "setup.py", "setup.cfg")
_REQUIREMENTS: Final = r"[\w.-]*requirements[\w.-]*\.(?:txt|in)"
_DEPENDENCY_PATTERNS: Final[Mapping[str, tuple[str, str]]] = {
    "Gemfile": ("ruby", r"""(?m)^[ \t]*gem[ (]+["']([\w-]+)"""),
    "go.mod": ("go", r"(?m)^(?:require)?[ \t]+(\S+) v\S+$"),
    "Cargo.toml": ("rust", r"(?m)^(?:\[[\w.-]*dependencies\.)?([\w-]+)(?: *=|\.workspace|\])"),
}


class PackageManifest(NamedTuple):
    """One dependency manifest.

    Attributes:
        folder: the project that it describes.
        dependencies: the version of each dependency, where it matters; otherwise empty text.
        name: the name by which other packages of the repository depend on it.
        scripts: all the commands that it defines, also those for Prisma, nodemon and Jest.
        manager: the program in ``packageManager``, such as ``pnpm``.
    """

    path: str
    folder: str
    language: str
    dependencies: Mapping[str, str]
    name: str = ""
    scripts: tuple[str, ...] = ()
    version: str = ""
    manager: str = ""


def read_package(folder: str, name: str = "package.json") -> PackageManifest:
    """Return what a folder's package.json or composer.json declares."""
    path = os.path.join(folder, name)
    document = get_table(read_json(path))

    dependencies: dict[str, str] = {}
    for key in _DEPENDENCY_KEYS:
        dependencies |= _select_texts(get_table(document, key))

    fields = _select_texts(document)
    return PackageManifest(
        path=path,
        folder=folder,
        language=JSON_MANIFESTS[name],
        dependencies=dependencies,
        name=fields.get("name", ""),
        scripts=_list_commands(document),
        version=fields.get("version", ""),
        manager=fields.get("packageManager", "").partition("@")[0],
    )


def read_scripts(folder: str) -> dict[str, str]:
    """Return the scripts of a folder's package.json, by their names."""
    return _select_texts(get_table(read_json(os.path.join(folder, "package.json")), "scripts"))


def read_any_package(survey: Survey, folder: str, name: str) -> PackageManifest | None:
    """Return what a dependency manifest of any language declares; ``None`` if the file is something else."""
    if name in JSON_MANIFESTS:
        return read_package(folder, name)

    path = f"{folder}{os.sep}{name}"
    if name in _DEPENDENCY_PATTERNS:
        language, pattern = _DEPENDENCY_PATTERNS[name]
        return PackageManifest(path, folder, language, dict.fromkeys(re.findall(pattern, survey.read_text(path)), ""))

    if name.endswith(".txt") and os.path.basename(folder) == "requirements":
        folder = os.path.dirname(folder)
    elif name not in _PYTHON_FILES and not re.fullmatch(_REQUIREMENTS, name):
        return None
    text = re.sub(r"#.*", "", survey.read_text(path)).lower().replace("_", "-")
    names = re.findall(r"""(?m)(?:^[ \t]*|["'])([a-z][\w-]*)""", text)
    return PackageManifest(path, folder, "python", dict.fromkeys(names, ""))


def _select_texts(table: Mapping[str, Any]) -> dict[str, str]:
    return {key: value for key, value in table.items() if isinstance(value, str)}


def _list_commands(document: Mapping[str, Any]) -> tuple[str, ...]:
    commands = [
        *get_table(document, "scripts").values(),
        get_table(document, "prisma").get("seed"),
        get_table(document, "nodemonConfig").get("exec"),
    ]
    setup_files = get_table(document, "jest").get("setupFiles")
    if isinstance(setup_files, list):
        commands.append(" ".join(map(str, setup_files)))

    # A script of Composer may be a list of commands.
    lines: list[object] = []
    for command in commands:
        lines += command if isinstance(command, list) else [command]
    return tuple(line for line in lines if isinstance(line, str) and len(line) < _MAX_COMMAND_LENGTH)
