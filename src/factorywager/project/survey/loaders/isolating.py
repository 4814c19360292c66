"""Find the files that Nx and Parcel load. Both expand a file without the environment, where a reference is empty.

Parcel always does. Nx does before a task, to unset each variable of the root's files that still has the file's value.
A variable that it cannot match wins over a project's own ``.env`` and ``.env.test``.
"""

import os
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from typing import Final

from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.project.dotenv.syntax.loaders import LOADERS
from factorywager.project.location import is_within
from factorywager.project.survey.files import Survey, join_paths
from factorywager.project.survey.packages import PackageManifest

from .code import MODE_FILES, STANDARD_FILES
from .tools import NX, PARCEL
from .uses import LoaderUse

_NX_CONFIG: Final = LOADERS["nx"].listed_file
_NX_FILES: Final = (*MODE_FILES, ".*.env")
_NX_ROOT_FILES: Final = (".env", ".env.local", ".local.env")
_NX_PROJECT_FILES: Final = frozenset({"project.json", "package.json"})

_LOCK_FILES: Final = frozenset({"yarn.lock", "package-lock.json", "pnpm-lock.yaml"})


def find_nx_uses(survey: Survey, packages: Iterable[PackageManifest]) -> Iterator[LoaderUse]:
    """Yield a use for the root of each workspace, and for each of its projects."""
    configs = list(survey.list_files(lambda name: name == _NX_CONFIG))
    for evidence in configs or [package.path for package in packages if "nx" in package.dependencies]:
        root = os.path.dirname(evidence)
        root_patterns = join_paths(root, _NX_FILES)

        project_patterns: list[str] = []
        for folder, names in survey.folders.items():
            if folder != root and is_within(folder, root) and not _NX_PROJECT_FILES.isdisjoint(names):
                project_patterns += join_paths(folder, _NX_FILES)
                yield _make_project_use(survey, folder, evidence)

        first_files = join_paths(root, _NX_ROOT_FILES)
        task_files = set(survey.list_matching([*root_patterns, *project_patterns])).difference(first_files)
        overridden = _read_names(survey, first_files) & _read_names(survey, task_files)
        yield LoaderUse("nx", evidence, root_patterns, needed_lines=overridden, tool=NX)


def _make_project_use(survey: Survey, folder: str, evidence: str) -> LoaderUse:
    """A project's own loader serves Nx too, unless a line has ``\\$``, from which only Nx removes the backslash."""
    patterns = join_paths(folder, _NX_FILES)
    has_escape = any("\\$" in survey.read_text(path) for path in survey.list_matching(patterns))
    return LoaderUse("dotenv-expand-modes", evidence, patterns, is_guess=not has_escape, tool=NX)


def find_parcel_uses(survey: Survey, packages: Iterable[PackageManifest]) -> Iterator[LoaderUse]:
    """Yield a use for each package with Parcel, and for its root: the folder with a lock file, or the repository."""
    for package in packages:
        if "parcel" not in package.dependencies:
            continue
        parents = survey.list_parents(package.folder)
        locked = (folder for folder in parents if not _LOCK_FILES.isdisjoint(survey.folders.get(folder, ())))
        root = next(locked, survey.top)
        for folder in dict.fromkeys((package.folder, root)):
            paths = join_paths(folder, STANDARD_FILES)
            counts = Counter(name for path in paths for name in _read_names(survey, [path]))
            overridden = frozenset(name for name, count in counts.items() if count > 1)
            yield LoaderUse("parcel", package.path, paths, needed_lines=overridden, tool=PARCEL)


def _read_names(survey: Survey, paths: Collection[str]) -> frozenset[str]:
    return frozenset(name for path in paths for name in index_lines(survey.read_text(path)))
