"""Find the variables that the programs of a directory read, and compare them with its manifest."""

import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from factorywager.errors import CorruptError, FactoryWagerError
from factorywager.flow.progress import OnProgress, Progress, ignore_progress
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.model.settings import PREFIX
from factorywager.project.exclusions import FWIGNORE, GITIGNORE, ExclusionRules
from factorywager.project.location import LOCAL_MANIFEST_NAME, MANIFEST_NAME, PYPROJECT
from factorywager.project.manifest.compiled import Manifest
from factorywager.project.manifest.composing import list_inputs
from factorywager.system.files.reading import convert_to_utf8, decode_file_text, read_regular_file

from .compose import has_standard_name
from .env_reads import compose
from .env_reads.env_read import EnvRead, is_ambient_variable
from .env_reads.languages import find_reader
from .files import Folder, Limits, Survey, join_paths, read_text, should_search_folder

_MAX_BYTES: Final = 1 << 20  # bytes of a file; what is longer was not written by hand
# A skipped program would make its variables look unused, so there is no end, and submodules count too.
_LIMITS: Final = Limits(sys.maxsize, sys.maxsize, sys.maxsize, marks=("pyvenv.cfg",))


class LocatedRead(NamedTuple):
    """One read of a variable.

    Attributes:
        file: its path from the directory that was asked about.
        project: the directory below it with a manifest of its own to which the file belongs; empty if none.
    """

    file: str
    read: EnvRead
    project: str = ""

    @property
    def place(self) -> str:
        return f"{self.file}:{self.read.line}"


def find_env_reads(
    directory: str, skip: Callable[[str, FactoryWagerError], None], progress: OnProgress = ignore_progress
) -> Iterator[LocatedRead]:
    """Every read in the files below a directory, in their order, without hidden directories and git's ignored files.

    Args:
        skip: is called with each file that cannot be parsed, as a path from the directory, and the reason.
    """
    rules = ExclusionRules((), (GITIGNORE, FWIGNORE))
    rules.set_root(directory)
    survey = Survey(directory, _LIMITS, partial(_choose_folders, rules))

    projects = {directory: ""}
    for folder in list(survey.folders)[1:]:
        is_project = has_manifest(folder, set(survey.folders[folder]))
        projects[folder] = make_relative_path(folder, directory) if is_project else projects[os.path.dirname(folder)]

    paths = [path for path in survey.list_files() if not rules.check_excluded(path, False)]
    paths.sort(key=lambda path: os.path.dirname(path).split(os.sep))

    seen: set[tuple[str, str]] = set()  # several Compose files may include the same one
    for count, listed_path in enumerate(paths, 1):
        progress(Progress("scanning source code", count))
        project = projects[os.path.dirname(listed_path)]
        for path in (listed_path, *_list_included(listed_path)):
            if (path, project) in seen:
                continue
            if path != listed_path or has_standard_name(path):
                seen.add((path, project))

            relative = make_relative_path(path, directory)
            try:
                for read in find_reads_in_file(path, is_included=path != listed_path):
                    yield LocatedRead(relative, read, project)
            except CorruptError as error:
                skip(relative, error)


def _choose_folders(rules: ExclusionRules, folder: Folder) -> Iterator[str]:
    """Yield the folders that are not hidden or ignored."""
    rules.enter_directory(folder.path, set(folder.files))
    for name in folder.folders:
        if name.startswith((".", "bower_components")):
            continue
        path = os.path.join(folder.path, name)
        is_searched = should_search_folder(name) or name == "venv"  # a real environment has its mark
        if is_searched and not rules.check_excluded(path, True):
            yield path


def _list_included(path: str) -> Iterator[str]:
    """The files that a Compose file names, except those whose own name shows that they are Compose files."""
    if not has_standard_name(path):
        return
    with suppress(CorruptError):  # `find_reads_in_file` reports invalid YAML
        for other in join_paths(os.path.dirname(path), compose.list_included_files(read_text(path, _MAX_BYTES), path)):
            if not has_standard_name(other):
                yield other


def find_reads_in_file(path: str, *, is_included: bool = False) -> Iterator[EnvRead]:
    """Every read in one file; none in a file without a reader.

    Args:
        is_included: whether a Compose file includes it, which makes it one whatever its name.

    Raises:
        CorruptError: it is a Compose file with invalid YAML.
    """
    name = os.path.basename(path)
    try:
        raw = read_regular_file(path, _MAX_BYTES + 1)
    except OSError, ValueError:  # a path from a Compose file may hold a NUL
        return

    # A guess would fail `fw check --code` for the variables of CI files and other tools.
    if is_included or has_standard_name(path):
        if len(raw) > _MAX_BYTES:
            raise CorruptError(f"{name} is larger than {_MAX_BYTES:,} bytes")
        yield from compose.find_reads(decode_file_text(raw), name)
        return

    if len(raw) > _MAX_BYTES:
        return
    raw = convert_to_utf8(raw)
    if b"\0" in raw[:1024]:
        return

    text = decode_file_text(raw).replace("\r\n", "\n")
    read = find_reader(name, text[:200])
    if read is not None:
        yield from read(text)


def has_manifest(directory: str, names: set[str]) -> bool:
    """Whether a directory with files of these names has a manifest."""
    if MANIFEST_NAME in names or LOCAL_MANIFEST_NAME in names:
        return True
    text = read_text(os.path.join(directory, PYPROJECT), _MAX_BYTES) if PYPROJECT in names else ""
    return re.search(r"(?m)^\[tool\.factorywager[\].]", text) is not None


class UndeclaredUse(NamedTuple):
    """A variable that programs read and no manifest declares.

    Attributes:
        uses: the reads, in the order of the files.
    """

    name: str
    uses: Sequence[LocatedRead]


class UsageComparison(NamedTuple):
    """The differences between a manifest's declarations and the variables that programs read.

    Attributes:
        unused: the variables that this directory's own manifests declare and no program below reads, with their places.
        skipped: the files that could not be parsed, with the reasons.
    """

    undeclared: Sequence[UndeclaredUse]
    unused: Mapping[str, str]
    skipped: Mapping[str, FactoryWagerError]


def compare_with_code(manifest: Manifest, directory: str, progress: OnProgress = ignore_progress) -> UsageComparison:
    """Compare a project's declarations with the variables that the programs below a directory read.

    Args:
        directory: of the nearest manifest, absolute.  Programs below another manifest belong to that one: they count as
            readers here, but need no declarations.
    """
    reads_by_name: dict[str, list[LocatedRead]] = {}
    skipped: dict[str, FactoryWagerError] = {}
    for located in find_env_reads(directory, skipped.__setitem__, progress):
        reads_by_name.setdefault(located.read.name, []).append(located)

    undeclared = _list_undeclared(manifest, reads_by_name)
    unused = _find_unused(manifest, set(reads_by_name), directory)
    return UsageComparison(undeclared, unused, skipped)


def _list_undeclared(manifest: Manifest, reads_by_name: Mapping[str, Sequence[LocatedRead]]) -> list[UndeclaredUse]:
    known = _list_known_variables(manifest)
    undeclared = []
    for name, reads in sorted(reads_by_name.items()):
        if name in known:
            continue
        # The variables of the system and of `fw`, such as HOME and FACTORYWAGER_PROFILE, need no declaration.
        if is_ambient_variable(name) or name.startswith(PREFIX):
            continue
        # A program below another manifest belongs to that one.
        own_reads = [read for read in reads if not read.project]
        if own_reads:
            undeclared.append(UndeclaredUse(name, own_reads))
    return undeclared


def _find_unused(manifest: Manifest, read_names: set[str], directory: str) -> dict[str, str]:
    """Return the variables that this directory's manifests declare and nothing uses, with their places."""
    # DB_PASSWORD is in use if DATABASE_URL is composed from it, even though no program reads it.
    used = set(read_names)
    for declaration in manifest.declarations.values():
        used.update(list_inputs(declaration.compose or ""))

    unused = {}
    for name in manifest.declarations:
        if name in used or is_ambient_variable(name) or _is_used_otherwise(manifest, name, read_names):
            continue
        place = _find_own_place(manifest.declared_at(name), directory)
        if place is not None:
            unused[name] = place
    return unused


def _list_known_variables(manifest: Manifest) -> set[str]:
    """Every variable that the manifests mention: those declared, and those that hold the paths of files."""
    known = set(manifest.declarations)
    return known | {
        declaration.file.variable for declaration in manifest.declarations.values() if declaration.file is not None
    }


def _is_used_otherwise(manifest: Manifest, name: str, read: Iterable[str]) -> bool:
    """Whether a variable is used without being read in source code."""
    declaration = manifest.declarations[name]
    return declaration.delivery == "never" or (declaration.file is not None and declaration.file.variable in read)


def _find_own_place(places: Sequence[str], directory: str) -> str | None:
    """The place in a manifest of this directory; ``None`` if only manifests elsewhere mention it."""
    for place in places:
        file = place.rsplit(":", 2)[0]
        if identify_path(os.path.dirname(file) or os.curdir) == identify_path(directory):  # the file may be a link
            return place
    return None
