"""Choose the files that a folder's ``[dotenv]`` table lists after an import. `planning` defines the terms."""

import os
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.model.paths import make_relative_path
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.dotenv.syntax.file_names import is_example
from factorywager.project.dotenv.values import collect_dependencies
from factorywager.project.location import is_within
from factorywager.project.survey.defaults import find_files_with_defaults
from factorywager.project.survey.readers import is_optional_file
from factorywager.project.survey.recorded_loaders import record_loaders
from factorywager.project.survey.scripts.modes import is_test_path

from .choosing import ImportCandidate
from .file_profiles import format_listed_path
from .reading import DOCKER_LOADER, ImportFile

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import DotenvTable

    from .planning import ImportContext, SecretMove
    from .targets import ImportTarget


def draft_table(context: ImportContext, target: ImportTarget, files: Sequence[ImportFile]) -> DotenvTable:
    """Return the folder's table with these files, their loaders, and every file below that may set the same variables.

    `plan_folder` then removes the files that turn out not to matter.
    """
    old_table = target.dotenv_table
    folder = target.folder

    paths = list(old_table.files)
    profiles = dict(old_table.profiles)
    loaders: list[str] = []
    names = set(old_table.variables)
    for file in files:
        paths.append(format_listed_path(file.path, folder))
        if file.profile is not None:
            profiles[paths[-1]] = file.profile
        loaders += [reader.loader for reader in file.readers if reader.loader != DOCKER_LOADER]
        names.update(value.key for value in file.source.values)

    other_paths = _list_other_dotenvs(context, folder, files)
    other_paths += context.survey.find_foreign_files(folder)
    other_paths += find_files_with_defaults(folder, names, [file.path for file in files], context.survey)

    others = [make_relative_path(path, folder) for path in other_paths]
    kept = [name for name in old_table.loaders if name not in context.removed_loaders]
    table = old_table._replace(files=list(dict.fromkeys(paths)), loaders=kept, profiles=profiles, others=others)
    return record_loaders(table, loaders)


def _list_other_dotenvs(context: ImportContext, folder: str, files: Sequence[ImportFile]) -> list[str]:
    """Return the dotenv files below a folder that may count as loaded."""
    own_folders = {os.path.dirname(file.path) for file in files}

    # No loader chooses a file such as .env.prod.db by its mode, so it is listed if something names it.
    assigned = {file.path: file for file in files if file.profile is not None and file.mode is not None}
    other_paths = [path for path, file in assigned.items() if file.readers]

    for path in context.dotenv_files:
        if not path.startswith(folder + os.sep):
            continue
        if path in assigned:
            continue

        # Listing a mode's file beside the imported ones would tell `run` that the project loads it.
        is_own_mode_file = os.path.dirname(path) in own_folders and is_optional_file(path)
        if is_own_mode_file and path not in context.loaded_mode_files:
            continue
        other_paths.append(path)
    return other_paths


def choose_listed_files(
    layout: DotenvLayout,
    table: DotenvTable,
    old_table: DotenvTable,
    top: str,
    moves: Sequence[SecretMove],
    waiting: Sequence[ImportCandidate],
) -> list[str]:
    """Return the table's ``files``: those of earlier imports, and those with a moved or a waiting secret."""
    used_paths = {candidate.file.path for candidate in waiting}
    for move in moves:
        # The manifest is shared, so it lists a file outside of the repository only if a reference needs that.
        if move.is_reference or is_within(move.file.path, top):
            used_paths.add(move.file.path)

    listed_files = []
    for path in table.files:
        was_listed = path in old_table.files
        if was_listed or layout.resolve_path(path) in used_paths:
            listed_files.append(path)
    return listed_files


def list_hard_to_find_files(layout: DotenvLayout, folder: str, variables: Sequence[str]) -> list[str]:
    """Return the dotenv files that set these variables or their parts, and that `run` does not find by itself.

    `run` searches the folder, those above it and one level below it, and skips example files.
    """
    names = collect_dependencies(layout, variables)
    if not layout.loaders:
        # `run` passes the settings on then, so the other files that set them matter too.
        for file in layout.imported:
            names.update(file.lines)

    paths = []
    unimported_files = layout.files[len(layout.imported) :]
    for file in unimported_files:
        if names.isdisjoint(file.lines):
            continue
        path = make_relative_path(file.path, folder)
        if path.startswith(os.pardir):
            continue
        if path.count(os.sep) > 1 or is_example(path):
            paths.append(path)
    return paths


def list_nested_default_files(
    layout: DotenvLayout, table: DotenvTable, folder: str, top: str, secrets: Collection[str]
) -> list[str]:
    """Return the code and configuration files that give a variable a default, and that `run` does not find."""
    layout_without_others = DotenvLayout(table._replace(others=[]), top)
    names = {name for file in layout.imported for name in file.lines}
    paths = set()
    for name in names:
        for path in layout.nearby.find_default_setters(name):
            # Tests get no settings from `run`, so only their defaults for secrets matter.
            is_relevant = name in secrets or not is_test_path(path, folder)
            if is_relevant and path not in layout_without_others.nearby.find_default_setters(name):
                paths.add(path)
    for name in filter(names.__contains__, secrets) if layout.loaders else ():
        paths |= {*layout.nearby.find_test_setups(name)} - {*layout_without_others.nearby.find_test_setups(name)}
    return sorted(make_relative_path(path, folder) for path in paths)


def list_missed_mode_files(
    layout: DotenvLayout, table: DotenvTable, folder: str, top: str, contents: Mapping[str, bytes]
) -> list[str]:
    """Return the files such as ``.env.production`` that the project loads, although `run` would not notice."""
    layout_without_others = DotenvLayout(table._replace(others=[]), top, contents=contents)
    paths = []
    for file in layout.files:
        is_loaded = not layout.is_unread(file)
        if is_loaded and layout_without_others.is_unread(file):
            paths.append(make_relative_path(file.path, folder))
    return paths
