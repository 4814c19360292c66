"""`gather_input`: read the files to import, find their loaders, and group the files by manifest."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from ...errors import FactoryWagerError
from ...model.paths import format_path, identify_path
from ...project import value_files
from ...project.dotenv.committed_examples import CommittedExamples, read_committed_examples
from ...project.location import COMMON_DOTENV_NAMES, is_within
from ...system.git import read_committed_file, read_staged_file
from ...system.repositories import find_worktree_root
from .finding import (
    can_manifest_cover,
    find_app_folder,
    find_files,
    find_repository_root,
    is_active_dotenv,
    is_app,
    locate_file,
)
from .kept import find_kept_variables
from .readers import RepositorySurvey
from .reading import ImportFile
from .targets import ImportTarget, ServiceDefaults, choose_manifest_folder, find_project, find_target

if TYPE_CHECKING:
    from ...flow import Deadline, Flow
    from ...project.value_files import ValueFile


class ImportInput(NamedTuple):
    """The input of an import.

    Attributes:
        root: the folder that lists the others as its members, or the only one.
    """

    root: ImportTarget
    folders: Sequence[tuple[ImportTarget, Sequence[ImportFile]]]
    survey: RepositorySurvey

    @property
    def files(self) -> list[ImportFile]:
        """The files whose secrets are to move."""
        return [file for _, files in self.folders for file in files if file.is_selected]


def gather_input(
    named: Sequence[ValueFile], services: ServiceDefaults, deadline: Deadline, start: str = os.curdir
) -> Flow[ImportInput]:
    """Gather the named files, or without any, the usual ones, for an import that runs in the folder ``start``.

    Raises:
        NotFoundError, CorruptError, AccessDeniedError: there is no file, or one cannot be read.
        ArgumentValueError: a manifest is not valid.
    """
    base_folder = identify_path(start)
    project = find_project(base_folder)
    survey = RepositorySurvey(find_repository_root(base_folder) or (base_folder if project is None else project.root))
    sources = {locate_file(source.given_path or ""): source for source in named}
    if not named:
        has_own = any(
            is_within(path, base_folder) and os.path.basename(path) in COMMON_DOTENV_NAMES for path in survey.files
        )
        if project is not None and not has_own and (project.manifest.dotenvs or project.manifest.members):
            base_folder = project.directory
        tables = [] if project is None else [each for each in project.manifest.dotenvs if each.directory == base_folder]
        known = [os.path.normpath(os.path.join(base_folder, file)) for table in tables for file in table.files]
        for path in (yield from find_files(base_folder, survey, known, deadline)):
            sources[path] = yield from value_files.read_value_file(format_path(path), "dotenv", deadline)
    owned: dict[str, dict[str, ValueFile]] = {}
    for path, source in {source.path: (path, source) for path, source in sources.items()}.values():
        owned.setdefault(find_app_folder(path, base_folder), {})[path] = source
    grouped: dict[str, dict[str, ValueFile]] = {}
    for folder, folder_sources in owned.items():
        grouped.setdefault(choose_manifest_folder(folder, list(folder_sources.values())), {}).update(folder_sources)
    root_folder = _find_root(base_folder, list(grouped))
    targets: dict[str, ImportTarget] = {}
    for folder in dict.fromkeys([root_folder, *grouped]):
        taken = [each.service for each in targets.values()]
        targets[folder] = find_target(folder, list(grouped.get(folder, {}).values()), services, taken)
    folders = []
    examples: dict[str, CommittedExamples] = {}
    for folder, folder_sources in grouped.items():
        top = find_worktree_root(folder) or folder
        if top not in examples:
            examples[top] = yield from read_committed_examples(top, deadline)
        files = yield from _read_files(targets[folder], folder_sources, survey, examples[top], deadline)
        folders.append((targets[folder], files))
    return ImportInput(targets[root_folder], folders, survey)


def find_other_files(gathered: ImportInput, deadline: Deadline) -> Flow[list[str]]:
    """The dotenv files beside and below the imported ones that have secrets too, as the user would name them."""
    from ..selection import find_secret_reason

    taken = {file.source.path for file in gathered.files}
    examples = gathered.files[0].examples
    kept = {
        os.path.normpath(os.path.join(target.folder, file)): find_kept_variables(target.project, target.dotenv_table)
        for target, _ in gathered.folders
        for file in target.dotenv_table.files
    }
    found = []
    for path in gathered.survey.files:
        is_other = is_within(path, gathered.root.folder) and is_active_dotenv(path) and identify_path(path) not in taken
        if not is_other or not os.path.isfile(path):
            continue
        try:
            source = yield from value_files.read_value_file(format_path(path), "dotenv", deadline)
        except FactoryWagerError:
            continue  # importing it says what is wrong
        own_values = [each for each in source.values if examples.find_example(each.key, each.value, path) is None]
        if (
            any(find_secret_reason(source, each) for each in own_values if each.key not in kept.get(path, ()))
            and (yield from read_committed_file(path, deadline)) is None
        ):
            found.append(source.given_path or "")
    return found


def _find_root(base_folder: str, folders: Sequence[str]) -> str:
    """The folder that gets the apps among these as members."""
    first = folders[0]
    parent_project = find_project(os.path.dirname(first)) if len(folders) == 1 else None
    if parent_project is not None and (parent_project.manifest.members or parent_project.manifest.dotenvs):
        return (
            parent_project.directory if is_app(first) and can_manifest_cover(parent_project.directory, first) else first
        )
    is_below = any(can_manifest_cover(base_folder, folder) for folder in folders)
    return (
        base_folder
        if is_below
        and (base_folder in folders or is_app(base_folder) or find_repository_root(base_folder) or len(folders) > 1)
        else first
    )


def _read_files(
    target: ImportTarget,
    folder_sources: dict[str, ValueFile],
    survey: RepositorySurvey,
    examples: CommittedExamples,
    deadline: Deadline,
) -> Flow[list[ImportFile]]:
    """The files to import, and those whose lines or loaders matter for them."""
    earlier = [os.path.normpath(os.path.join(target.folder, file)) for file in target.dotenv_table.files]
    weaker = [path.removesuffix(".local") for path in folder_sources]
    sources = dict(folder_sources)
    for path in (*earlier, *weaker):
        if os.path.isfile(path) and identify_path(path) not in {source.path for source in sources.values()}:
            sources[path] = yield from value_files.read_value_file(format_path(path), "dotenv", deadline)
    files = []
    for path, source in sorted(sources.items()):
        committed = yield from read_committed_file(path, deadline)
        staged = yield from read_staged_file(path, deadline)
        readers = survey.find_readers(path)
        is_selected = path in folder_sources
        files.append(ImportFile(path, source, readers, committed, examples, is_selected, staged))
    return files
