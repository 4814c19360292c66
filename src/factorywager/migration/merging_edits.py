"""`revert_edit`: undo an import's changes to a dotenv file line by line, keeping what the user has changed since."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from ..project.dotenv.header import remove_header
from ..project.dotenv.lines import DotenvLine, index_lines, list_disabled

BOM: Final = "\ufeff"

_STATEMENT: Final = re.compile(
    r"(?!\Z)((?:[ \t]*(?:export[ \t]+)?[A-Za-z_][A-Za-z0-9_]*[ \t]*(?:=|:[ \t])[ \t]*"
    r"(?:'[^']*'|\"(?>\\.|[^\"\\])*+\"|`[^`]*`))?[^\r\n]*)(\r\n?|\n|\Z)",
    re.DOTALL,
)
_COMMENTED: Final = re.compile(r"#[ \t]+(?:export[ \t]+)?([A-Za-z_][A-Za-z0-9_]*)[ \t]*[=:]")
_SWITCHED_OFF: Final = re.compile(r"[ \t]*#[# \t]*(?:export[ \t]+)?([A-Za-z_][A-Za-z0-9_]*)[ \t]*[=:]")


class DotenvStatement(NamedTuple):
    """One line of a dotenv file, or all lines of a quoted value.

    Attributes:
        text: without its last newline.
        end: that newline; empty at the end of the file.
        line: the variable that it is about; the span counts from the start of ``text``.
    """

    text: str
    end: str
    line: DotenvLine | None

    def __repr__(self) -> str:
        return f"DotenvStatement({self.line!r})"

    @property
    def has_value(self) -> bool:
        return self.line is not None and self.line.form == "value"


def split_statements(raw: bytes) -> list[DotenvStatement]:
    """A file's statements, without a byte order mark."""
    text = raw.decode("utf-8", "surrogateescape").removeprefix(BOM)
    return [
        DotenvStatement(body, end, next(iter(index_lines(body).values()), None))
        for body, end in _STATEMENT.findall(text)
    ]


def join_statements(statements: Sequence[DotenvStatement], like: bytes) -> bytes:
    """The file of these statements, with the byte order mark and the newlines of ``like``."""
    newline = "\r\n" if b"\r\n" in like else "\n"
    parts = [BOM] if like.startswith(BOM.encode()) else []
    parts += [statement.text + (statement.end or newline) for statement in statements[:-1]]
    parts += [statement.text + statement.end for statement in statements[-1:]]
    return "".join(parts).encode("utf-8", "surrogateescape")


def has_placeholders(statements: Sequence[DotenvStatement]) -> bool:
    """Whether a variable's line is still a comment or reference for a stored value."""
    assigned = {_get_variable(statement) for statement in statements if statement.has_value}
    return any(statement.line is not None and statement.line.name not in assigned for statement in statements)


def list_commented(now: bytes, reverted: bytes) -> list[str]:
    """The variables whose values `revert_edit` has put back as comments."""
    added = _subtract(split_statements(reverted), split_statements(now))
    return [found[1] for statement in added if statement.line is None and (found := _COMMENTED.match(statement.text))]


def list_lost_settings(after: bytes, now: bytes) -> dict[str, DotenvStatement]:
    """The lines that an import left as they were, and whose variables the file no longer has, even in a comment."""
    current = split_statements(now)
    mentioned = {_get_variable(statement) for statement in current}
    mentioned |= {found[1] for statement in current if (found := _SWITCHED_OFF.match(statement.text))}
    return {
        statement.line.name: statement
        for statement in split_statements(after)
        if statement.line is not None and not statement.line.refers_to_store and statement.line.name not in mentioned
    }


def is_overwritten(after: bytes, now: bytes) -> bool:
    """Whether a file has none of the lines that an import left, as after ``> .env``. No ordinary edit does that."""
    texts = {statement.text for statement in split_statements(now) if statement.text.strip()}
    return texts.isdisjoint(statement.text for statement in split_statements(after))


def add_as_comments(raw: bytes, statements: Iterable[DotenvStatement]) -> bytes:
    """The file with these lines at its end, commented out."""
    return join_statements([*split_statements(raw), *map(_comment_out, statements)], raw)


def revert_edit(before: bytes, after: bytes, now: bytes, *, only: Container[str] | None = None) -> bytes:
    """The file's current bytes with each line that an import changed as it was before.

    No value is lost: a line that the user has deleted comes back.  If the user has assigned the variable again, that
    line still counts, and the old one comes back as a comment.  So does a line that the user has commented out.
    A setting that is gone comes back only if the file `is_overwritten`.

    Args:
        only: the variables to revert; no other line changes or comes back.
    """
    old, new, current = map(split_statements, (remove_header(before), remove_header(after), now))
    removed, added = _group_by_variable(_subtract(old, new)), _group_by_variable(_subtract(new, old))
    skipped = [name for name in removed if only is not None and name is not None and name not in only]
    still_commented = [_comment_out(statement) for name in skipped for statement in removed.pop(name)]
    names = removed.keys() - {None}
    if only is None and is_overwritten(after, now):
        removed |= {name: [statement] for name, statement in list_lost_settings(after, now).items()}
    untouched = {statement.text for statement in new if statement.has_value}
    assigned = {
        _get_variable(statement) for statement in current if statement.has_value and statement.text not in untouched
    }
    texts = {statement.text for statement in current}
    comments = (statement.text for statement in _subtract(current, new) if statement.line is None)
    disabled = {text: name for text in comments for name in list_disabled(text) if name in names}
    for name in (names & assigned) | (set(disabled.values()) - set(map(_get_variable, current))):
        removed[name] = [_comment_out(statement) for statement in removed[name] if statement.text not in texts]
    left = Counter(
        _get_variable(statement) for statement in current if statement.line is not None and not statement.has_value
    )
    kept = Counter(statement.text for statement in old if statement.line is not None and not statement.has_value)
    kept &= Counter(statement.text for statement in new)
    extra = Counter(statement.text for statement in added.get(None, ()))
    extra -= Counter(row for statement in still_commented for row in statement.text.splitlines())
    groups: list[list[DotenvStatement]] = [[]]
    places: dict[str | None, int] = {}
    for statement in current:
        name = _get_variable(statement)
        if extra[statement.text] > 0:
            extra[statement.text] -= 1
        elif statement.text in disabled:
            name = disabled[statement.text]
            groups.append([])
        elif name in names and not statement.has_value and (left[name] == 1 or not kept[statement.text]):
            count = len(removed[name]) if left[name] == 1 else 1
            restored, removed[name] = removed[name][:count], removed[name][count:]
            groups.append(
                [*restored[:-1], *(_replace_line(statement, last, added.get(name, ())) for last in restored[-1:])]
            )
        else:
            groups.append([statement])
        left[name] -= not statement.has_value
        places[name] = len(groups) - 1
    at = 0
    for statement in old:  # a line that is gone follows the variable that it followed before
        name = _get_variable(statement)
        if name is not None:
            at = places.get(name, at)
        if removed.get(name) and (name is not None or statement == removed[name][0]):
            groups[at].append(removed[name].pop(0))
    statements = [statement for group in groups for statement in group]
    reverted = join_statements(statements, now)
    return reverted if has_placeholders(statements) else remove_header(reverted)


def _get_variable(statement: DotenvStatement) -> str | None:
    return None if statement.line is None else statement.line.name


def _subtract(statements: Sequence[DotenvStatement], others: Sequence[DotenvStatement]) -> Iterator[DotenvStatement]:
    """The statements that are not among the others."""
    counts = Counter(statement.text for statement in others)
    for statement in statements:
        counts[statement.text] -= 1
        if counts[statement.text] < 0:
            yield statement


def _group_by_variable(statements: Iterator[DotenvStatement]) -> dict[str | None, list[DotenvStatement]]:
    groups: dict[str | None, list[DotenvStatement]] = {}
    for statement in statements:
        groups.setdefault(_get_variable(statement), []).append(statement)
    return groups


def _comment_out(statement: DotenvStatement) -> DotenvStatement:
    if statement.line is not None and statement.line.form == "comment":
        return statement
    return DotenvStatement(re.sub(r"\A|\r\n?|\n", r"\g<0># ", statement.text), statement.end, None)


def _replace_line(
    current: DotenvStatement, old: DotenvStatement, written: Sequence[DotenvStatement]
) -> DotenvStatement:
    """The old statement in place of the current one, with a comment that the user has added to that line."""
    if current.line is None or any(statement.text == current.text for statement in written):
        return old._replace(end=current.end)
    (begin, end), text = current.line.span, current.text
    inner = old.text if old.line is None else old.text[slice(*old.line.span)]
    return DotenvStatement(text[:begin] + inner + text[end:], current.end, old.line)
