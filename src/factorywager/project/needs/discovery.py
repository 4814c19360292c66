"""Find the variables that a project needs: in files of values, in other tools' manifests, and in its programs."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from ...errors import FactoryWagerError
from ...flow import Deadline, Flow
from ...flow.progress import OnProgress, ignore
from ...formats import dotenv, shell
from .. import value_files
from ..dotenv.file_names import is_copy, is_example
from ..location import NAME
from . import foreign_manifests, varlock, wrangler
from .declaration_drafts import Drafts
from .env_reads.languages import is_compose, reader
from .usage import used, uses_in


class _Peer(NamedTuple):
    """The functions that read another tool's manifest, and the files that it includes."""

    read: Callable[[bytes, str], Iterator[foreign_manifests.ForeignDeclaration]]
    includes: Callable[[bytes, str], Sequence[foreign_manifests.Included]]


_DIRENV: Final = ".envrc"
# direnv-stdlib(1): a file of variables, or another script or its directory
_LOADS: Final = re.compile(
    rb"(?m)^[ \t]*(?:dotenv|source_env)(?P<maybe>_if_exists)?[ \t]+(?P<mark>[\"']?)(?P<path>[^\s\"'$`;#]+)(?P=mark)"
)
_PEERS: Final = {
    foreign_manifests.SECRETSPEC: _Peer(foreign_manifests.secretspec, foreign_manifests.extended),
    foreign_manifests.FNOX: _Peer(foreign_manifests.fnox, foreign_manifests.imported),
    varlock.VARLOCK: _Peer(varlock.varlock, varlock.imports),
    **dict.fromkeys(wrangler.FILES, _Peer(wrangler.wrangler, wrangler.includes)),
}


def collect(
    directory: str,
    files: Sequence[str],
    deadline: Deadline,
    passed_over: Callable[[str, FactoryWagerError], None],
    progress: OnProgress = ignore,
) -> Flow[Drafts]:
    """Collect the variables of a project, with their properties.

    Args:
        directory: absolute; everything below it is looked at unless there are ``files``.
        files: these only, as the user names them.
        on_skip: is called with each file that cannot be read, unless the user named it.

    Raises:
        NotFoundError, AccessDeniedError, CorruptError, ArgumentValueError: a file that the user named cannot be read.
    """
    drafts = Drafts(directory)
    for path in files or _at_hand(directory):
        try:
            yield from _file(drafts, path, deadline, passed_over)
        except FactoryWagerError as error:
            if files:
                raise
            passed_over(path, error)
    if not files:
        for each in used(directory, passed_over, progress):
            if not each.project:
                drafts.use(each.place, each.use)
    return drafts


def _at_hand(directory: str) -> Iterator[str]:
    """The manifests and the files of values, the most informative first."""
    there = sorted(each.name for each in Path(directory).iterdir() if each.is_file() and not each.is_symlink())
    yield from (_shown(directory, name) for name in _PEERS if name in there)
    values = [name for name in there if dotenv.recognizes(name) and name not in _PEERS and not is_copy(name)]
    yield from (_shown(directory, name) for name in sorted(values, key=lambda name: not is_example(name)))
    yield from (_shown(directory, name) for name in there if name == _DIRENV)


def _shown(directory: str, name: str) -> str:
    return name if directory == os.path.realpath(os.curdir) else str(Path(directory, name))


def _file(
    drafts: Drafts, path: str, deadline: Deadline, passed_over: Callable[[str, FactoryWagerError], None]
) -> Flow[None]:
    name = Path(path).name
    if name in _PEERS:
        yield from _peer(drafts, name, path, deadline, passed_over)
    elif name == _DIRENV:
        yield from _script(drafts, path, deadline, passed_over)
    elif is_compose(name) or (not dotenv.recognizes(name) and name != NAME and reader(name, "") is not None):
        yield from value_files.raw(path, deadline)  # reports what cannot be read
        for use in uses_in(path):
            drafts.use(f"{path}:{use.line}", use)
    else:
        drafts.read((yield from value_files.read(path, None, deadline)), example=is_example(name))


def _script(
    drafts: Drafts, path: str, deadline: Deadline, passed_over: Callable[[str, FactoryWagerError], None]
) -> Flow[None]:
    """Take the variables that direnv's script sets and reads, then those of the files that it loads."""
    waiting, seen = [path], set()
    while waiting:
        file = waiting.pop(0)
        if (real := os.path.realpath(file)) in seen:
            continue
        seen.add(real)
        try:
            source = yield from value_files.read(file, None, deadline)
        except FactoryWagerError as error:
            if file == path:
                raise
            passed_over(file, error)
            continue
        drafts.read(source, example=False)
        if source.format is not None and source.format.name == shell.name:
            for use in uses_in(file):
                drafts.use(f"{file}:{use.line}", use)
            for found in _LOADS.finditer(source.raw):
                other = os.path.normpath(os.path.join(os.path.dirname(file), os.fsdecode(found["path"])))
                other = os.path.join(other, _DIRENV) if os.path.isdir(other) else other
                if os.path.exists(other) or not found["maybe"]:
                    waiting.append(other)


def _peer(
    drafts: Drafts, name: str, path: str, deadline: Deadline, passed_over: Callable[[str, FactoryWagerError], None]
) -> Flow[None]:
    """Take the variables of a tool's manifest, then those of the manifests that it includes, which count less."""
    peer, waiting, seen = _PEERS[name], [foreign_manifests.Included(path)], set()
    while waiting:
        included = waiting.pop(0)
        file = os.path.join(included.path, name) if os.path.isdir(included.path) else included.path
        if (real := os.path.realpath(file)) in seen:
            continue
        seen.add(real)
        try:
            raw = yield from value_files.raw(file, deadline)
            for said in peer.read(raw, file):
                if not included.only or said.variable in included.only:
                    drafts.said(file, said)
            folder = os.path.dirname(file)
            for each in peer.includes(raw, file):
                waiting.append(each._replace(path=os.path.normpath(os.path.join(folder, each.path))))
        except FactoryWagerError as error:
            if file == path:
                raise
            passed_over(file, error)
