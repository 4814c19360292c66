"""Find the entries that Turborepo's configuration needs, once the secrets have left the dotenv files.

A task that hashes such a file no longer notices a new value, so it has to hash `DIGEST_VARIABLE` too. Before
version 2.9, strict mode also drops the variables of the references, unless `PASSED_PATTERN` is listed.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import identify_path
from factorywager.project.location import is_within

from .files import get_table, join_paths, list_parents, read_json
from .packages import read_package
from .scripts.workspaces import list_packages

CONFIG_NAMES: Final = ("turbo.json", "turbo.jsonc")
DIGEST_VARIABLE: Final = "TURBO_FW_VALUES"
PASSED_PATTERN: Final = "TURBO_FW_*"

_FIRST_PASSING_VERSION: Final = (2, 9)  # it passes TURBO_* on by itself
_INHERITED: Final = "$TURBO_EXTENDS$"
_GLOB_PART: Final = r"\*\*/?|\[[^]]+\]|\{[^{}]*\}|."


class TurboEntry(NamedTuple):
    """A string that a list in a configuration lacks.

    Attributes:
        keys: those that lead to the list, which may not exist yet.
    """

    path: str
    keys: tuple[str, ...]
    text: str


class TurboConfig(NamedTuple):
    """One turbo.json. Its ``document`` is empty if the file is damaged."""

    path: str
    document: Mapping[str, Any]

    @property
    def folder(self) -> str:
        return os.path.dirname(self.path)

    @property
    def tasks_key(self) -> str:
        """Version 1 calls the tasks a ``pipeline``."""
        return "pipeline" if "pipeline" in self.document else "tasks"

    def get(self, *keys: str) -> Any:
        """Return the value that these keys lead to, if there is one."""
        return get_table(self.document, *keys[:-1]).get(keys[-1])

    def list_strings(self, *keys: str) -> list[str]:
        value = self.get(*keys)
        return [element for element in value if isinstance(element, str)] if isinstance(value, list) else []

    def list_tasks(self) -> list[str]:
        tasks = get_table(self.document, self.tasks_key)
        return [name for name in tasks if isinstance(tasks[name], dict)]

    def locate_global(self, key: str, nested_key: str) -> tuple[str, ...]:
        """Return the keys of a global setting, which a future flag moves into the object ``global``."""
        return ("global", nested_key) if isinstance(self.get("global"), dict) else (key,)

    def lists(self, name: str, *keys: str) -> bool:
        """Whether a list of variables has a name, also through a wildcard."""
        return any(fnmatchcase(name, pattern) for pattern in self.list_strings(*keys))


def read_config(folder: str) -> TurboConfig | None:
    """Return a folder's configuration, if it has one."""
    for path in join_paths(folder, CONFIG_NAMES):
        if os.path.isfile(path):
            return TurboConfig(path, get_table(read_json(identify_path(path))))
    return None


def find_root_config(directory: str, top: str) -> TurboConfig | None:
    """Return the configuration of a folder's workspace, up to ``top``. A package's file only extends that."""
    damaged = None
    for config in filter(None, map(read_config, list_parents(directory, top))):
        if not config.document:
            damaged = config  # it may be a package's
        elif "extends" not in config.document:
            return config
    return damaged


# --- the digest ---------------------------------------------------------------------------------


def list_digest_places(root: TurboConfig, dotenv_paths: Collection[str]) -> dict[TurboEntry, bool]:
    """Return each list that needs the digest for one of these files, and whether it has it already.

    The digest goes to the level at which the file is hashed, so that other tasks go on sharing their cache.
    """
    global_keys = root.locate_global("globalEnv", "env")
    is_global = root.lists(DIGEST_VARIABLE, *global_keys)
    globs = [
        *root.list_strings(*root.locate_global("globalDependencies", "inputs")),
        *root.list_strings("globalDotEnv"),
    ]
    if _matches_any(globs, root.folder, root.folder, dotenv_paths):
        return {TurboEntry(root.path, global_keys, DIGEST_VARIABLE): is_global}

    places = {}
    for package in (root.folder, *list_packages(root.folder)):
        own = read_config(package) if package != root.folder else None
        for definitions in _list_task_definitions(root, own, package):
            if _matches_any(_list_inputs(definitions), package, root.folder, dotenv_paths):
                config, keys = _locate_env(definitions)
                env_lists = _list_in_effect(definitions, "env")
                is_listed = any(owner.lists(DIGEST_VARIABLE, *env_keys) for owner, env_keys in env_lists)
                places[TurboEntry(config.path, keys, DIGEST_VARIABLE)] = is_global or is_listed
    return places


def may_replay(root: TurboConfig, missing: Collection[TurboEntry], command: str) -> bool:
    """Whether a command may start a cached task that lacks one of these entries, which `turbo dev` often does not."""
    configs = [root, *filter(None, map(read_config, list_packages(root.folder)))]
    tasks = [(config, (config.tasks_key, key)) for config in configs for key in config.list_tasks()]

    def list_names(words: Iterable[str]) -> set[str]:
        return {word.lstrip("^").rpartition("#")[2] for word in words}

    known = list_names(keys[1] for _, keys in tasks)
    names = list_names(command.split()) & known or known
    while True:
        started = [(config, keys) for config, keys in tasks if list_names(keys[1:]) <= names]
        needed = [word for config, keys in started for word in config.list_strings(*keys, "dependsOn")]
        if list_names(needed) <= names:
            break
        names |= list_names(needed)

    if any(len(entry.keys) < 3 for entry in missing):  # a global list
        return any(config.get(*keys, "cache") is not False for config, keys in started)
    return not names.isdisjoint(list_names(entry.keys[1] for entry in missing))


_Definition = tuple[TurboConfig, tuple[str, ...]]  # a file, and the keys of a task or of one of its lists in it


def _list_task_definitions(root: TurboConfig, own: TurboConfig | None, package: str) -> Iterator[list[_Definition]]:
    """Yield the definitions of each cached task of a package: that in its own file first, then the root's."""
    is_root = package == root.folder
    prefix = "//#" if is_root else f"{read_package(package).name}#"
    root_tasks = root.list_tasks()
    # The root runs only the tasks such as `//#lint`, unless the repository has no other package.
    has_plain_tasks = not is_root or not list_packages(package)
    key_by_task = {name: name for name in root_tasks if "#" not in name and has_plain_tasks}
    key_by_task |= {name.removeprefix(prefix): name for name in root_tasks if name.startswith(prefix)}

    own_tasks = [] if own is None else own.list_tasks()
    for task in dict.fromkeys([*key_by_task, *own_tasks]):
        definitions: list[_Definition] = []
        if own is not None and task in own_tasks:
            definitions.append((own, (own.tasks_key, task)))
        if task in key_by_task:
            definitions.append((root, (root.tasks_key, key_by_task[task])))
        if not any(config.get(*keys) is False for config, keys in _list_in_effect(definitions, "cache")):
            yield definitions


def _list_in_effect(definitions: Sequence[_Definition], key: str) -> Iterator[_Definition]:
    """Yield where a task gets a setting from. A package's list replaces the root's, unless it asks to extend it."""
    for config, keys in definitions:
        if config.get(*keys, key) is not None:
            yield config, (*keys, key)
            if _INHERITED not in config.list_strings(*keys, key):
                return


def _list_inputs(definitions: Sequence[_Definition]) -> list[str]:
    settings = [*_list_in_effect(definitions, "inputs"), *_list_in_effect(definitions, "dotEnv")]
    return [glob for config, keys in settings for glob in config.list_strings(*keys)]


def _locate_env(definitions: Sequence[_Definition]) -> _Definition:
    """Return the ``env`` that is in effect, which a new one would replace. Without any, it goes beside ``inputs``."""
    if existing := next(_list_in_effect(definitions, "env"), None):
        return existing
    config, keys = next(iter([*_list_in_effect(definitions, "inputs"), *_list_in_effect(definitions, "dotEnv")]))
    return config, (*keys[:-1], "env")


def _matches_any(globs: Sequence[str], folder: str, root: str, paths: Collection[str]) -> bool:
    """Whether these globs, which start at a folder, select one of the paths. One with ``!`` excludes files."""
    included: set[str] = set()
    excluded: set[str] = set()
    for glob in globs:
        pattern = glob.removeprefix("!")
        start = root if pattern.startswith("$TURBO_ROOT$/") else folder
        pattern = pattern.removeprefix("$TURBO_ROOT$/").removeprefix("./")
        while pattern.startswith("../"):
            start, pattern = os.path.dirname(start), pattern[3:]

        expression = _translate_glob(pattern) + "(?:/.*)?"  # a folder stands for its files
        for path in paths:
            relative = path.removeprefix(start + os.sep).replace(os.sep, "/")
            if is_within(path, start) and re.fullmatch(expression, relative):
                (excluded if glob.startswith("!") else included).add(path)
    return bool(included - excluded)


def _translate_glob(glob: str) -> str:
    """Return the regular expression for a glob. In Turborepo, ``*`` matches a leading dot too."""
    wildcards = {"**/": "(?:.*/)?", "**": ".*", "*": "[^/]*", "?": "[^/]"}
    parts = []
    for token in re.findall(_GLOB_PART, glob):
        if token.startswith("{") and len(token) > 1:
            parts.append(f"(?:{'|'.join(map(_translate_glob, token[1:-1].split(',')))})")
        elif token.startswith("[") and len(token) > 1:
            parts.append("[^/]")  # a wrong yes only adds the digest
        else:
            parts.append(wildcards.get(token) or re.escape(token))
    return "".join(parts)


# --- strict mode --------------------------------------------------------------------------------


def list_missing_passes(root: TurboConfig) -> list[TurboEntry]:
    """Return the entries without which a version before 2.9 drops the variables of references in strict mode."""
    passed_keys = root.locate_global("globalPassThroughEnv", "passThroughEnv")
    hashed_keys = root.locate_global("globalEnv", "env")
    if root.lists(PASSED_PATTERN, *passed_keys) or root.lists(PASSED_PATTERN, *hashed_keys):
        return []

    tasks = [(root.tasks_key, task) for task in root.list_tasks()]
    unserved = [
        task for task in tasks if not any(root.lists(PASSED_PATTERN, *task, key) for key in ("env", "passThroughEnv"))
    ]
    # In version 1, such a list is what turns strict mode on, so none must be added.
    if root.tasks_key == "pipeline" and root.get(*passed_keys) is None:
        lists = [(*task, "passThroughEnv") for task in unserved]
        return [TurboEntry(root.path, keys, PASSED_PATTERN) for keys in lists if root.get(*keys) is not None]
    return [TurboEntry(root.path, passed_keys, PASSED_PATTERN)] if unserved else []


def drops_references(root_folder: str) -> bool | None:
    """Whether the workspace's Turborepo is older than 2.9; ``None`` if it is not installed, and may be either."""
    wanted = read_package(root_folder).dependencies.get("turbo", "")
    installed = read_package(os.path.join(root_folder, "node_modules", "turbo")).version

    version = re.match(r"([~^]|>=)?(\d+)\.(\d+)", installed or wanted)
    if version is None:
        return None
    if (int(version[2]), int(version[3])) >= _FIRST_PASSING_VERSION:
        return False
    return None if version[1] in ("^", ">=") and version[2] != "1" else True
