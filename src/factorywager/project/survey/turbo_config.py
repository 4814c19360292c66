"""Find the entries that Turborepo's configuration needs, once the secrets have left the dotenv files.

A task that hashes such a file no longer notices a new value, so it has to hash `DIGEST_VARIABLE` too. Before
version 2.9, strict mode also drops the variables of the references, unless `PASSED_PATTERN` is listed.
"""

import os
import re
from collections.abc import Collection, Mapping
from fnmatch import fnmatchcase
from typing import Any, Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import identify_path

from .files import get_table, join_paths, list_parents, read_json
from .packages import read_package
from .scripts.workspaces import list_packages

CONFIG_NAMES: Final = ("turbo.json", "turbo.jsonc")
DIGEST_VARIABLE: Final = "TURBO_FW_VALUES"
PASSED_PATTERN: Final = "TURBO_FW_*"

_FIRST_PASSING_VERSION: Final = (2, 9)  # it passes TURBO_* on by itself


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

    def list_tasks(self) -> list[str]:
        tasks = get_table(self.document, self.tasks_key)
        return [name for name in tasks if isinstance(tasks[name], dict)]

    def locate_global(self, key: str, nested_key: str) -> tuple[str, ...]:
        """Return the keys of a global setting, which a future flag moves into the object ``global``."""
        return ("global", nested_key) if isinstance(self.get("global"), dict) else (key,)

    def lists(self, name: str, *keys: str) -> bool:
        """Whether a list of variables has a name, also through a wildcard."""
        return _matches(name, self.get(*keys))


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


def list_missing_digest(root: TurboConfig, dotenv_paths: Collection[str]) -> list[TurboEntry]:
    """Return `locate_digest`, if a task may hash one of these files without the digest.

    Which task inherits which input is Turborepo's affair, so any input in the workspace counts.
    """
    if has_global_digest(root):
        return []
    if _may_select(_list_global_inputs(root), root, dotenv_paths):
        return [locate_digest(root)]

    for definitions in _group_definitions(root).values():
        hashing = [task for task in definitions if _may_select(_list_inputs(task), root, dotenv_paths)]
        # Up to 2.0.0, the import wrote the digest into a task's `env`, which any other `env` may replace.
        deciding = [*hashing, *(task for task in definitions if "env" in task)]
        if hashing and not all(_matches(DIGEST_VARIABLE, task.get("env")) for task in deciding):
            return [locate_digest(root)]
    return []


def locate_digest(root: TurboConfig) -> TurboEntry:
    """Return the digest's entry. No package can replace the global list, and an addition to it hides no other."""
    return TurboEntry(root.path, root.locate_global("globalEnv", "env"), DIGEST_VARIABLE)


def has_global_digest(root: TurboConfig) -> bool:
    """Whether every task hashes the digest."""
    return root.lists(DIGEST_VARIABLE, *locate_digest(root).keys)


def may_hash_dotenv(root: TurboConfig, dotenv_paths: Collection[str]) -> bool:
    """Whether any task of the workspace may hash one of these files, or the digest in its place."""
    if has_global_digest(root):
        return True
    tasks = [task for definitions in _group_definitions(root).values() for task in definitions]
    return _may_select([*_list_global_inputs(root), *map(_list_inputs, tasks)], root, dotenv_paths)


def caches_by_file(root: TurboConfig, task: str, file_name: str) -> bool:
    """Whether the root says that a task is cached, and has a package's file of this name among its inputs."""
    definition = get_table(root.document, root.tasks_key, task)
    if any(other.get("cache") is False for other in _group_definitions(root).get(task, ())):
        return False
    return any(fnmatchcase(file_name, glob.removeprefix("**/")) for glob in _list_globs(_list_inputs(definition)))


def names_only_uncached_tasks(root: TurboConfig, words: Collection[str]) -> bool:
    """Whether a command is one such as `turbo dev`, which has no use for the cache."""
    tasks = [task for name, definitions in _group_definitions(root).items() if name in words for task in definitions]
    return bool(tasks) and all(task.get("cache") is False and not task.get("dependsOn") for task in tasks)


def _group_definitions(root: TurboConfig) -> dict[str, list[Mapping[str, Any]]]:
    """Return the definitions of each task in all of a workspace's files. ``web#build`` is one of ``build``."""
    definitions: dict[str, list[Mapping[str, Any]]] = {}
    for config in (root, *filter(None, map(read_config, list_packages(root.folder)))):
        for name in config.list_tasks():
            definitions.setdefault(name.rpartition("#")[2], []).append(config.get(config.tasks_key, name))
    return definitions


def _list_global_inputs(root: TurboConfig) -> list[Any]:
    return [root.get(*root.locate_global("globalDependencies", "inputs")), root.get("globalDotEnv")]


def _list_inputs(task: Mapping[str, Any]) -> list[Any]:
    return [task.get("inputs"), task.get("dotEnv")]


def _list_globs(inputs: Any) -> list[str]:
    """Return the strings that add files, also from an input that is an object. One with ``!`` only removes some."""
    if isinstance(inputs, str):
        return [] if inputs.startswith("!") else [inputs]
    if isinstance(inputs, dict):
        return _list_globs([*inputs.values()])
    return [glob for part in inputs for glob in _list_globs(part)] if isinstance(inputs, list) else []


def _may_select(inputs: Any, root: TurboConfig, paths: Collection[str]) -> bool:
    """Whether inputs mention ``.env``, or have a glob for these files or their folders. A wrong yes costs little."""
    names = {name for path in paths for name in path.removeprefix(root.folder).split(os.sep) if name}
    for glob in _list_globs(inputs):
        if ".env" in re.sub("[{}]", "", glob).replace(",", "."):
            return True
        # `src/**` stands for a folder, and `**` for every file.
        *folders, last = glob.removesuffix("/**").removesuffix("/**/*").rstrip("/").split("/")
        if not last.strip("*") and folders and folders[-1].strip("*."):
            last = folders[-1]
        if any(fnmatchcase(name, last) for name in names):
            return True
    return False


def _matches(name: str, patterns: Any) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in _list_globs(patterns))


# --- strict mode --------------------------------------------------------------------------------


def list_missing_passes(root: TurboConfig) -> list[TurboEntry]:
    """Return the entries without which a version before 2.9 drops the variables of references in strict mode."""
    passed_keys = root.locate_global("globalPassThroughEnv", "passThroughEnv")
    hashed_keys = root.locate_global("globalEnv", "env")
    if root.lists(PASSED_PATTERN, *passed_keys) or root.lists(PASSED_PATTERN, *hashed_keys):
        return []

    tasks = [(root.tasks_key, task) for task in root.list_tasks()]
    unserved = [task for task in tasks if not _lists_references(root, task)]

    # In version 1, such a list is what turns strict mode on, so none must be added.
    if root.tasks_key == "pipeline" and root.get(*passed_keys) is None:
        lists = [(*task, "passThroughEnv") for task in unserved]
        return [TurboEntry(root.path, keys, PASSED_PATTERN) for keys in lists if root.get(*keys) is not None]
    return [TurboEntry(root.path, passed_keys, PASSED_PATTERN)] if unserved else []


def _lists_references(root: TurboConfig, task: tuple[str, str]) -> bool:
    """Whether the task with these keys has the variables of references in a list of its own."""
    return root.lists(PASSED_PATTERN, *task, "env") or root.lists(PASSED_PATTERN, *task, "passThroughEnv")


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
