"""Replace the placeholders (comments and references) in dotenv files with the stored values.  Needs no journal."""

from __future__ import annotations

import os
from collections.abc import Container, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple
from zlib import crc32

from ..errors import CorruptError, FactoryWagerError
from ..formats import dotenv
from ..model import Ref, Secret
from ..model.reference import SCHEME, parse
from ..project.dotenv.file_names import is_backup_copy, is_dotenv_name, is_example, parse_mode
from ..project.dotenv.header import remove_header
from ..project.dotenv.lines import DotenvLine, get_shadowed_entry_name, index_lines
from ..project.dotenv.loaders import LOADERS, DotenvLoader
from ..project.dotenv.values import has_1password_reference, list_used_variables, unquote_template
from ..project.trust import Trust
from . import drafts
from .checkout import Checkout, load_project
from .importing.value_syntax import parse_written_value
from .merging_edits import DotenvStatement, has_placeholders, join_statements, split_statements

if TYPE_CHECKING:
    from ..project.project import Project
    from ..system.files.exchange import FileDraft

_BY_SYNTAX: Final = {each.syntax: each for each in LOADERS.values()}


class StoredEntry(NamedTuple):
    """An entry, and its store if a reference names one."""

    store: str | None
    ref: Ref


class Placeholder(NamedTuple):
    """A placeholder: a comment or reference that a file has in place of a stored value.

    Attributes:
        statement_index: its index in `FileWithPlaceholders.statements`.
        entries: the entries that may have the value, the strongest first.
        is_foreign: whether the line names another project's service, which `run` would not read either.
        is_template: whether the stored text has ``${NAME}`` for the loader to expand.
        is_declared: whether `run` takes its value from the declaration, wherever the line points.
        is_shadowed: see `DotenvLine.is_shadowed`.
    """

    statement_index: int
    variable: str
    entries: Sequence[StoredEntry]
    is_foreign: bool = False
    is_template: bool = False
    is_declared: bool = False
    is_shadowed: bool = False


class FileWithPlaceholders(NamedTuple):
    """A dotenv or configuration file, with the placeholders that it has for stored values.

    Attributes:
        loaders: their names, as the manifest has them; ``None`` if it does not list the file.
        project: the project of its folder, in the profile of its mode.
    """

    path: str
    raw: bytes
    statements: Sequence[DotenvStatement]
    placeholders: Sequence[Placeholder]
    loaders: Sequence[str] | None
    project: Project | None = None

    def __repr__(self) -> str:
        return f"FileWithPlaceholders({self.path!r})"


class WriteBack(NamedTuple):
    """The new content of one file.

    Attributes:
        written: the variables that get their values.
        problems: by variable, why the others do not.
        shell_unsafe: those of `written` whose quoting suits the project's loaders, but not a shell.
    """

    file: FileWithPlaceholders
    after: bytes
    written: Sequence[str]
    problems: Mapping[str, str]
    shell_unsafe: Sequence[str] = ()

    def __repr__(self) -> str:
        return f"WriteBack({self.file.path!r})"

    def check_writable(self) -> None:
        """Raise the errors that `write` would raise, as far as they can be known."""
        drafts.check_rewrite(self._draft(), self.after)

    def write(self) -> None:
        """Change the file in one step, unless another program has changed it."""
        draft = self._draft()
        draft.remove()  # of a killed process
        draft.write(self.after)
        draft.swap(self.file.raw)

    def _draft(self) -> FileDraft:
        return drafts.make_draft(self.file.path, "0-0", crc32(os.fsencode(os.path.basename(self.file.path))), "old")


def read_dotenvs(
    checkout: Checkout, named: Sequence[str], contents: Mapping[str, bytes | None], known: Sequence[str] = ()
) -> list[FileWithPlaceholders]:
    """The dotenv files of a project and its apps.

    Args:
        named: the only files to read; empty for all.
        contents: by path, the bytes to assume instead of a file's own.
        known: more files of the project, absolute.
    """
    paths: dict[str, tuple[str, str, Sequence[str] | None]] = {}  # folder, name and loaders, by real path
    for folder in checkout.own_folders:
        for path, loaders in _list_files(folder, checkout.projects.get(folder)):
            paths.setdefault(os.path.realpath(path), (folder, os.path.basename(path), loaders))
    for path in map(os.path.realpath, (*named, *known)):
        paths.setdefault(path, (os.path.dirname(path), os.path.basename(path), None))
    files = []
    for path in dict.fromkeys(map(os.path.realpath, named)) or paths:
        folder, name, loaders = paths[path]
        raw = contents.get(path) or (drafts.read(path) if os.path.isfile(path) else None)
        if raw is not None:
            project = load_project(folder, [mode] if (mode := parse_mode(name)) else checkout.profiles)
            file = FileWithPlaceholders(path, raw, split_statements(raw), (), loaders, project)
            files.append(file._replace(placeholders=_find_placeholders(file, folder)))
    return files


def find_outdated_lines(
    file: FileWithPlaceholders,
    before: FileWithPlaceholders,
    delivered: Mapping[str, Secret | str],
    loaders: Sequence[DotenvLoader],
    changed: Container[Ref],
) -> list[Placeholder]:
    """Marks for the lines that undoing gives another value than the one that `run` delivers now.

    Args:
        file, before: the same file, after and before undoing.
        changed: the entries that no longer have the imported value.
    """
    lines = {
        candidate.line.name: (number, candidate)
        for number, candidate in enumerate(file.statements)
        if candidate.line and candidate.has_value
    }
    by_hand = {candidate.line.name for candidate in before.statements if candidate.line and candidate.has_value}

    def is_outdated(mark: Placeholder, statement: DotenvStatement) -> bool:
        is_built = not (mark.is_template or lines.keys().isdisjoint(list_used_variables(statement.text)))
        if is_built or has_1password_reference(statement.text):  # only `op` knows this line's value
            return any(place.ref in changed for place in mark.entries)
        return not _has_value(statement, delivered[mark.variable], loaders)

    return [
        mark._replace(statement_index=lines[name][0])
        for name, mark in {mark.variable: mark for mark in before.placeholders if mark.is_declared}.items()
        if name in lines and name in delivered and name not in by_hand and is_outdated(mark, lines[name][1])
    ]


def plan_write_back(
    file: FileWithPlaceholders,
    delivered: Mapping[str, Secret | str],
    referred: Mapping[StoredEntry, Secret],
    loaders: Sequence[DotenvLoader],
) -> WriteBack:
    """Plan to replace a file's placeholders with their values; the header comment goes once none is left."""
    statements, written, problems, unsourceable = list(file.statements), [], {}, []
    for mark in file.placeholders:
        value = delivered.get(mark.variable) if mark.is_declared else None
        if value is None and mark.is_foreign:
            value = describe_foreign_placeholder(mark)
        if value is None:
            missing = "not found in the store" if mark.entries else "the line does not match any known secret"
            value = next((referred[place] for place in mark.entries if place in referred), missing)
        if isinstance(value, str):
            problems[mark.variable] = value
        elif (text := _quote_value(value, loaders, is_template=mark.is_template)) is not None:
            statements[mark.statement_index] = _assign_value(statements[mark.statement_index], text)
            written.append(mark.variable)
            if not mark.is_template and not _suits_shell(text, value):
                unsourceable.append(mark.variable)
        else:
            titles = " and ".join(each.title for each in loaders)
            problems[mark.variable] = f"the value cannot be quoted so that {titles} will read it exactly"
    after = join_statements(statements, file.raw)
    if not has_placeholders(statements):
        after = remove_header(after)
    return WriteBack(file, after, [*dict.fromkeys(written)], problems, unsourceable)


def _has_value(statement: DotenvStatement, value: Secret | str, loaders: Sequence[DotenvLoader]) -> bool:
    """Whether a restored line has this value, or refers to a value that is kept elsewhere."""
    assert statement.line is not None  # it has a value
    name, written = statement.line.name, statement.line.text
    if SCHEME in written:
        return True
    readings = {unquote_template(written), *(parse_written_value(each, written) for each in loaders)}
    with suppress(FactoryWagerError):
        readings.add(dotenv.read_values(os.fsencode(statement.text), name, os.environ).get(name))
    return isinstance(value, Secret) and os.fsdecode(bytes(value.bytes)) in readings


def _list_files(folder: str, project: Project | None) -> Iterator[tuple[str, Sequence[str] | None]]:
    """The files that a folder's manifest lists, with their loaders; then those beside it, except for examples."""
    for table in () if project is None else project.manifest.dotenvs:
        if os.path.realpath(table.directory) == folder:
            yield from ((os.path.join(folder, name), table.loaders) for name in table.files)
    with suppress(OSError):
        for name in sorted(os.listdir(folder)):
            if is_dotenv_name(name) and not is_example(name) and not is_backup_copy(name):
                yield os.path.join(folder, name), None


def _find_placeholders(file: FileWithPlaceholders, folder: str) -> list[Placeholder]:
    lines = [(number, one.line) for number, one in enumerate(file.statements) if one.line is not None]
    assigned = {line.name for _, line in lines if line.form != "comment"}
    project, marks = file.project, []
    declared = {} if project is None else project.manifest.declarations
    is_foreign = cache(lambda service: is_foreign_service(project or load_project(folder), service))
    for number, line in lines:
        if line.form == "reference":
            mark = Placeholder(number, line.name, _list_declared(line, project))
        elif (line.name not in assigned or line.form == "value") and line.text.lstrip("'\"").startswith(SCHEME):
            places = list_referenced_entries(line.text.strip("'\""))
            mark = Placeholder(number, line.name, places, any(is_foreign(one.ref.service) for one in places))
        else:
            continue
        if project is not None and line.name in declared:
            is_own = file.loaders is not None or all(
                one.ref.service in project.manifest.services for one in mark.entries
            )
            is_template, is_declared = bool(declared[line.name].expand), is_own and line.form != "value"
            mark = mark._replace(is_template=is_template, is_declared=is_declared, is_shadowed=line.is_shadowed)
        marks.append(mark)
    return marks


def is_foreign_service(project: Project | None, service: str) -> bool:
    """Whether a file in this project, which may be a stranger's, has no right to a service's secrets."""
    if project is None:
        return False
    own_services = [*project.manifest.services, *(each.get("service") for each in project.manifest.sources.values())]
    return not (service in own_services or service.rpartition("/")[0] in own_services or Trust().is_allowed(project))


def describe_foreign_placeholder(mark: Placeholder) -> str:
    """Why a mark that `Placeholder.is_foreign` gets no value, and what to do."""
    return f"the secret belongs to another project (to use it anyway, add --service {mark.entries[0].ref.service})"


def list_referenced_entries(reference: str) -> list[StoredEntry]:
    """The entry that a reference names; none if it is malformed, or names a field or a version."""
    try:
        ref, store, field, version = parse(reference)
    except CorruptError:
        return []
    return [StoredEntry(store, ref)] if field is None and version is None else []


def _list_declared(line: DotenvLine, project: Project | None) -> list[StoredEntry]:
    declaration = None if project is None else project.manifest.declarations.get(line.name)
    if project is None or declaration is None:
        return []
    entry = get_shadowed_entry_name(declaration.entry) if line.is_shadowed else declaration.entry
    return [StoredEntry(None, Ref(service, entry)) for service in project.manifest.services_of(line.name)]


def _quote_value(value: Secret, loaders: Sequence[DotenvLoader], *, is_template: bool) -> str | None:
    """The text after ``NAME=`` from which each loader reads exactly this value; ``None`` if there is none.

    No search can tell who types ``source .env``, or which loader comes later.  So of several such texts, it is one
    that a shell reads alike, and then the one on which most other loaders agree.
    """
    try:
        text = bytes(value.bytes).decode()
    except (UnicodeDecodeError, FactoryWagerError):
        return None
    if is_template and "${" in text:
        return f'"{text}"' if unquote_template(f'"{text}"') == text and '"' not in text else None
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    one_line = escaped.replace("\n", "\\n").replace("\r", "\\r")
    inner = [text, one_line, escaped, text.replace("\n", "\\n"), escaped.replace("`", "\\`")]
    inner += [each.replace("$", dollar) for dollar in ("\\$", "$$") for each in inner]
    spellings = [text, f"'{text}'", *(f'"{each}"' for each in inner), f"`{text}`"]
    spellings += [text.replace("$", "\\$"), "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"]
    agreement = {}
    for written in dict.fromkeys(spellings):
        line = index_lines(f"A={written}").get("A")
        if (
            line is not None
            and line.text == written
            and all(parse_written_value(each, written) == text for each in loaders)
        ):
            readings = [parse_written_value(each, written) for each in _BY_SYNTAX.values()]
            agreement[written] = (_suits_shell(written, value), readings.count(text))
    return max(agreement, key=agreement.__getitem__, default=None)


def _suits_shell(written: str, value: Secret) -> bool:
    return parse_written_value(_BY_SYNTAX["shell"], written) == bytes(value.bytes).decode()


def _assign_value(statement: DotenvStatement, written: str) -> DotenvStatement:
    line, text = statement.line, statement.text
    assert line is not None  # it is a mark
    begin, end = line.span
    head = text[begin:end].removeprefix("#").lstrip(" \t")
    head = head[: len(head) - len(head.partition(line.name)[2].lstrip(" \t=:"))]
    return DotenvStatement(text[:begin] + head + written + text[end:], statement.end, None)
