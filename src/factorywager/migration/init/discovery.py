"""Find the variables that a project needs: in files of values, in other tools' manifests, and in its programs."""

import os
import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline, Flow
from factorywager.flow.progress import OnProgress, ignore_progress
from factorywager.formats import dotenv, shell
from factorywager.model.paths import identify_path
from factorywager.project import value_files
from factorywager.project.dotenv.syntax.file_names import is_backup_copy, is_example
from factorywager.project.location import MANIFEST_NAME
from factorywager.project.survey.env_reads.languages import find_reader
from factorywager.project.survey.files import WHOLE, read_folder
from factorywager.project.survey.variable_usage import find_env_reads, find_reads_in_file

from . import foreign_manifests, varlock, wrangler
from .declaration_drafts import DeclarationDrafts


class _ForeignFormat(NamedTuple):
    """The functions that read another tool's manifest, the files that it includes, and its profiles."""

    read: Callable[[bytes, str], Iterator[foreign_manifests.ForeignDeclaration]]
    includes: Callable[[bytes, str], Sequence[foreign_manifests.IncludedFile]]
    profiles: Callable[[bytes, str], Sequence[str]] = lambda raw, file: ()


_DIRENV: Final = ".envrc"
# direnv-stdlib(1): a file of variables, or another script or its directory
_LOADS: Final = re.compile(
    rb"(?m)^[ \t]*(?:dotenv|source_env)(?P<maybe>_if_exists)?[ \t]+(?P<mark>[\"']?)(?P<path>[^\s\"'$`;#]+)(?P=mark)"
)
_FOREIGN_FORMATS: Final = {
    foreign_manifests.SECRETSPEC: _ForeignFormat(
        foreign_manifests.read_secretspec, foreign_manifests.list_secretspec_extends, foreign_manifests.list_profiles
    ),
    foreign_manifests.FNOX: _ForeignFormat(
        foreign_manifests.read_fnox, foreign_manifests.list_fnox_imports, foreign_manifests.list_profiles
    ),
    varlock.VARLOCK: _ForeignFormat(varlock.read_varlock, varlock.list_imports),
    **dict.fromkeys(wrangler.FILES, _ForeignFormat(wrangler.read_wrangler, wrangler.list_includes)),
}


def discover_variables(
    directory: str,
    files: Sequence[str],
    deadline: Deadline,
    on_skip: Callable[[str, FactoryWagerError], None],
    progress: OnProgress = ignore_progress,
) -> Flow[DeclarationDrafts]:
    """Collect the variables of a project, with their properties.

    Args:
        directory: absolute; everything below it is looked at unless there are ``files``.
        files: these only, as the user names them.
        on_skip: is called with each file that cannot be read, unless the user named it.

    Raises:
        NotFoundError, AccessDeniedError, CorruptError, ArgumentValueError: a file that the user named cannot be read.
    """
    drafts = DeclarationDrafts(directory)
    for path in files or _list_candidate_files(directory):
        try:
            yield from _add_file(drafts, path, deadline, on_skip)
        except FactoryWagerError as error:
            if files:
                raise
            on_skip(path, error)
    if not files:
        for located in find_env_reads(directory, on_skip, progress):
            if not located.project:
                drafts.add_code_read(located.place, located.read)
    return drafts


def _list_candidate_files(directory: str) -> Iterator[str]:
    """The manifests and the files of values, the most informative first."""
    paths = map(Path, read_folder(directory, WHOLE).list_files())
    present = [path.name for path in paths if path.is_file() and not path.is_symlink()]
    manifests = [name for name in _FOREIGN_FORMATS if name in present]

    examples = []
    value_files = []
    for name in present:
        # A name such as .env.schema looks like a dotenv file's, but is that of another tool's manifest.
        if not dotenv.recognizes(name) or name in manifests or is_backup_copy(name):
            continue
        if is_example(name):
            examples.append(name)
        else:
            value_files.append(name)

    for name in (*manifests, *examples, *value_files):
        yield _format_path(directory, name)
    if _DIRENV in present:
        yield _format_path(directory, _DIRENV)


def _format_path(directory: str, name: str) -> str:
    return name if directory == identify_path(os.curdir) else str(Path(directory, name))


def _add_file(
    drafts: DeclarationDrafts, path: str, deadline: Deadline, on_skip: Callable[[str, FactoryWagerError], None]
) -> Flow[None]:
    name = Path(path).name
    if name in _FOREIGN_FORMATS:
        yield from _add_foreign_manifest(drafts, name, path, deadline, on_skip)
    elif name == _DIRENV:
        yield from _add_direnv_script(drafts, path, deadline, on_skip)
    elif not dotenv.recognizes(name) and name != MANIFEST_NAME and find_reader(name, "") is not None:
        yield from value_files.read_raw(path, deadline)  # reports what cannot be read
        for use in find_reads_in_file(path):
            drafts.add_code_read(f"{path}:{use.line}", use)
    else:
        drafts.add_value_file((yield from value_files.read_value_file(path, None, deadline)), example=is_example(name))


def _add_direnv_script(
    drafts: DeclarationDrafts, path: str, deadline: Deadline, on_skip: Callable[[str, FactoryWagerError], None]
) -> Flow[None]:
    """Add the variables that direnv's script sets and reads, then those of the files that it loads."""
    pending, seen = [path], set()
    while pending:
        file = pending.pop(0)
        if (real := identify_path(file)) in seen:
            continue
        seen.add(real)

        try:
            source = yield from value_files.read_value_file(file, None, deadline)
        except FactoryWagerError as error:
            if file == path:
                raise
            on_skip(file, error)
            continue

        drafts.add_value_file(source, example=False)
        if source.format is not None and source.format.name == shell.name:
            for use in find_reads_in_file(file):
                drafts.add_code_read(f"{file}:{use.line}", use)
            for match in _LOADS.finditer(source.raw):
                other = os.path.normpath(os.path.join(os.path.dirname(file), os.fsdecode(match["path"])))
                other = os.path.join(other, _DIRENV) if os.path.isdir(other) else other
                if os.path.exists(other) or not match["maybe"]:
                    pending.append(other)


def _add_foreign_manifest(
    drafts: DeclarationDrafts,
    name: str,
    path: str,
    deadline: Deadline,
    on_skip: Callable[[str, FactoryWagerError], None],
) -> Flow[None]:
    """Add the variables of a tool's manifest, then those of the manifests that it includes, which have lower
    precedence.
    """
    foreign_format, pending, seen = _FOREIGN_FORMATS[name], [foreign_manifests.IncludedFile(path)], set()
    while pending:
        included = pending.pop(0)
        file = os.path.join(included.path, name) if os.path.isdir(included.path) else included.path
        if (real := identify_path(file)) in seen:
            continue
        seen.add(real)

        try:
            raw = yield from value_files.read_raw(file, deadline)
            for declaration in foreign_format.read(raw, file):
                if not included.only or declaration.variable in included.only:
                    drafts.add_foreign_declaration(file, declaration)
            drafts.foreign_profiles[file] = foreign_format.profiles(raw, file)
            folder = os.path.dirname(file)
            for include in foreign_format.includes(raw, file):
                pending.append(include._replace(path=os.path.normpath(os.path.join(folder, include.path))))
        except FactoryWagerError as error:
            if file == path:
                raise
            on_skip(file, error)
