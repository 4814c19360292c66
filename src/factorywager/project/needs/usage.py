"""Find the variables that the programs of a directory read, and compare them with its manifest."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final

from ...errors import CorruptError, FactoryWagerError
from ...flow.progress import OnProgress, Progress, ignore
from ...formats.yaml_tree import decode_yaml
from ...model.named_tuple import NamedTuple
from ...model.settings import PREFIX
from ...scan.exclusions import GITS, OURS, ScanRules
from ...scan.finding import Findings
from ...transports.files.descriptor import is_link
from ...transports.files.reading import read_found
from ..location import LOCAL, NAME, PYPROJECT
from ..manifest.compiled import Manifest
from ..manifest.composing import inputs
from .env_reads import compose
from .env_reads.languages import is_compose, reader
from .env_reads.use import Use, is_surrounding

_LARGEST: Final = 1 << 20  # bytes of a file; what is longer was not written by hand

# Directories that tools make, or that hold other projects' programs.
_NOT_OURS: Final = frozenset(
    {
        "node_modules",
        "bower_components",
        "vendor",
        "site-packages",
        "__pycache__",
        "dist",
        "build",
        "target",
        "coverage",
    }
)


class Used(NamedTuple):
    """One read of a variable.

    Attributes:
        file: its path from the directory that was asked about.
        project: the directory below it with a manifest of its own to which the file belongs; empty if none.
    """

    file: str
    use: Use
    project: str = ""

    @property
    def place(self) -> str:
        return f"{self.file}:{self.use.line}"


def used(
    directory: str, skip: Callable[[str, FactoryWagerError], None], progress: OnProgress = ignore
) -> Iterator[Used]:
    """Every read in the files below a directory, in their order, without hidden directories and git's ignored files.

    Args:
        skip: is called with each file that cannot be parsed, as a path from the directory, and the reason.
    """
    count = 0
    skipped: set[str] = set()  # several Compose files may include the same one
    rules = ScanRules((), (GITS, OURS), Findings())
    rules.starts(directory)
    waiting = [(directory, "")]
    while waiting:
        here, project = waiting.pop()
        try:
            with os.scandir(here) as listing:
                entries = sorted(listing, key=lambda entry: entry.name)
        except OSError:
            continue
        names = {entry.name for entry in entries}
        if here != directory and _is_not_ours(here, names):
            continue
        rules.enters(here, names)
        if here != directory and has_manifest(here, names):
            project = os.path.relpath(here, directory)
        below = []
        for entry in entries:
            if is_link(entry):
                continue
            if entry.is_dir():
                if not entry.name.startswith(".") and not rules.leave_out(entry.path, True):
                    below.append((entry.path, project))
            elif entry.is_file() and not rules.leave_out(entry.path, False):
                count += 1
                progress(Progress("scanning source code", count))
                for path in [entry.path, *(_included(entry.path) if is_compose(entry.name) else ())]:
                    shown = os.path.relpath(path, directory)
                    try:
                        yield from (Used(shown, use, project) for use in uses_in(path, is_included=path != entry.path))
                    except CorruptError as error:
                        if path not in skipped:
                            skip(shown, error)
                        skipped.add(path)
        waiting += reversed(below)


def _included(path: str) -> Iterator[str]:
    """The files that a compose file names, except those whose own name shows that they are compose files."""
    with suppress(OSError, CorruptError):  # `uses_in` reports invalid YAML
        for each in compose.included(decode_yaml(read_found(path, _LARGEST)), path):
            other = os.path.normpath(os.path.join(os.path.dirname(path), each))
            if os.path.isfile(other) and not is_compose(os.path.basename(other)):
                yield other


def uses_in(path: str, *, is_included: bool = False) -> Iterator[Use]:
    """Every read in one file; none in a file without a reader.

    Args:
        is_included: whether a Compose file includes it, which makes it one whatever its name.

    Raises:
        CorruptError: it is a Compose file with invalid YAML.
    """
    name = os.path.basename(path)
    try:
        raw = read_found(path, _LARGEST + 1)
    except OSError:
        return
    if is_included or is_compose(name):
        if len(raw) > _LARGEST:
            raise CorruptError(f"{name} is larger than {_LARGEST:,} bytes")
        yield from compose.uses(decode_yaml(raw), name)
        return
    if len(raw) > _LARGEST or b"\0" in raw[:1024]:
        return
    text = raw.decode("utf-8", "replace").replace("\r\n", "\n").removeprefix("\ufeff")
    read = reader(name, text[:200])
    if read is not None:
        yield from read(text)


def has_manifest(directory: str, names: set[str]) -> bool:
    """Whether a directory with files of these names has a manifest."""
    if NAME in names or LOCAL in names:
        return True
    if PYPROJECT not in names:
        return False
    try:
        return (
            re.search(rb"(?m)^\[tool\.factorywager[\].]", read_found(f"{directory}/{PYPROJECT}", _LARGEST)) is not None
        )
    except OSError:
        return False


def _is_not_ours(directory: str, names: set[str]) -> bool:
    return os.path.basename(directory) in _NOT_OURS or "pyvenv.cfg" in names


class Undeclared(NamedTuple):
    """A variable that programs read and no manifest declares.

    Attributes:
        uses: the reads, in the order of the files.
    """

    name: str
    uses: Sequence[Used]


class Comparison(NamedTuple):
    """The differences between a manifest's declarations and the variables that programs read.

    Attributes:
        unused: the variables that this directory's own manifests declare and no program below reads, with their places.
        skipped: the files that could not be parsed, with the reasons.
    """

    undeclared: Sequence[Undeclared]
    unused: Mapping[str, str]
    skipped: Mapping[str, FactoryWagerError]


def compared(manifest: Manifest, directory: str, progress: OnProgress = ignore) -> Comparison:
    """Compare a project's declarations with the variables that the programs below a directory read.

    Args:
        directory: of the nearest manifest, absolute.  Programs below another manifest belong to that one: they count as
            readers here, but need no declarations.
    """
    by_name: dict[str, list[Used]] = {}
    skipped: dict[str, FactoryWagerError] = {}
    for each in used(directory, skipped.__setitem__, progress):
        by_name.setdefault(each.use.name, []).append(each)
    known = _known(manifest)
    undeclared = [
        Undeclared(name, own)
        for name, uses in sorted(by_name.items())
        if name not in known and not is_surrounding(name) and not name.startswith(PREFIX)
        if (own := [each for each in uses if not each.project])
    ]
    composed = {name for each in manifest.declarations.values() for name in inputs(each.compose or "")}
    unused = {
        name: place
        for name in manifest.declarations
        if name not in by_name and name not in composed and not is_surrounding(name)
        if not _is_used_otherwise(manifest, name, by_name)
        if (place := _own_place(manifest.declared_at(name), directory)) is not None
    }
    return Comparison(undeclared, unused, skipped)


def _known(manifest: Manifest) -> set[str]:
    """Every variable that the manifests mention: those declared, and those that hold the paths of files."""
    known = set(manifest.declarations)
    return known | {each.file.variable for each in manifest.declarations.values() if each.file is not None}


def _is_used_otherwise(manifest: Manifest, name: str, read: Iterable[str]) -> bool:
    """Whether a variable is used without being read in source code."""
    declaration = manifest.declarations[name]
    return declaration.delivery == "never" or (declaration.file is not None and declaration.file.variable in read)


def _own_place(places: Sequence[str], directory: str) -> str | None:
    """The place in a manifest of this directory; ``None`` if only manifests elsewhere mention it."""
    for place in places:
        file = place.rsplit(":", 2)[0]
        if os.path.dirname(os.path.abspath(file)) == directory:  # links must stay
            return place
    return None
