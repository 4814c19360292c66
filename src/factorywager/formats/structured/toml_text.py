"""Locate the keys and values of a TOML document, because `tomllib` reports no offsets."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple
lazy import tomllib

type TomlPath = tuple[str | int, ...]  # into nested values: names and numbers

_SPACE: Final = re.compile(r"(?:[ \t\r\n\ufeff]+|#[^\n]*)*")
_STRING: Final = re.compile(r'"""(?:[^\\]|\\.)*?"{3,5}|\'\'\'.*?\'{3,5}|"(?:[^"\\]|\\.)*"|\'[^\']*\'', re.DOTALL)
_BARE: Final = re.compile(r"[A-Za-z0-9_-]+")
_DATE_TIME: Final = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9]{2}:[^\s,\]}#]*")
_OTHER: Final = re.compile(r"[^\s,\]}#]+")


class TomlLeaf(NamedTuple):
    """A value that is neither a list nor a table.

    Attributes:
        path: its keys and its positions in lists.
        begin, end: the span of the value in the text.
        is_text: whether it is a string.
    """

    path: TomlPath
    begin: int
    end: int
    is_text: bool


class TomlStatement(NamedTuple):
    """A header, or a key with its value.

    Attributes:
        begin, end: its span in the text.
        table: the table that a header opens, or the one from which a key counts: the header's, or an inline table.
        path: the key's whole path; for a header, the same as ``table``.
    """

    begin: int
    end: int
    table: TomlPath
    path: TomlPath


def describe_toml_error(message: str) -> str:
    """Rewrite a `tomllib` error message to start in lower case and to quote nothing from the file.

    Only quoted punctuation is kept, because anything longer may be a secret.
    """
    what = message.partition(" (at ")[0]
    if what == r"Illegal character '\n'":
        return "unclosed quote"
    what = re.sub(r"\('.*'\s*,?\)", "this table", what, flags=re.DOTALL)
    return re.sub(r" '(?!\W{1,3}').*?'", "", what[:1].lower() + what[1:], flags=re.DOTALL)


class TomlWalk:
    """Scans a document that `tomllib` has accepted, and records the offsets of its keys and values.

    Its attributes are complete after `leaves`.

    Attributes:
        key_offsets: the first position of each key, table and element.
        spans: the start and end of each value, including arrays and inline tables.
        statements: in the order in which they end.
    """

    def __init__(self, text: str) -> None:
        self.key_offsets: dict[TomlPath, int] = {}
        self.spans: dict[TomlPath, tuple[int, int]] = {}
        self.statements: list[TomlStatement] = []
        self._text = text
        self._token_end = 0  # of the last bracket or value, before the space that follows it
        self._at = 0
        self._lists: dict[TomlPath, int] = {}  # the number of [[path]] so far, minus one

    def leaves(self) -> Iterator[TomlLeaf]:
        """Every value that is neither a list nor a table."""
        table: TomlPath = ()
        while not self._at_end():
            begin = self._at
            if self._consume("[["):
                table = self._begin_element()
                self._consume("]]")
                self.statements.append(TomlStatement(begin, self._token_end, table, table))
            elif self._consume("["):
                table = self._record_key(self._key())
                self._consume("]")
                self.statements.append(TomlStatement(begin, self._token_end, table, table))
            else:
                yield from self._pair(table)

    def _begin_element(self) -> TomlPath:
        begin = self._at
        key = self._key()
        path = (*self._resolve_path([part for part, _ in key[:-1]]), key[-1][0])
        self._lists[path] = self._lists.get(path, -1) + 1
        element = (*path, self._lists[path])
        self.key_offsets.setdefault(path, begin)
        self.key_offsets[element] = begin
        return element

    def _record_key(self, key: list[tuple[str, int]], table: TomlPath | None = None) -> TomlPath:
        """The path of a key, after noting where each part of it stands; in a table's head, of a table."""
        path: TomlPath = table or ()
        for part, begin in key:
            path = (*path, part)
            self.key_offsets.setdefault(path, begin)
            if table is None and path in self._lists:  # a list of tables within it stands for its last table
                path = (*path, self._lists[path])
        return path

    def _resolve_path(self, parts: list[str]) -> TomlPath:
        path: TomlPath = ()
        for part in parts:
            path = (*path, part)
            if path in self._lists:
                path = (*path, self._lists[path])
        return path

    def _pair(self, table: TomlPath) -> Iterator[TomlLeaf]:
        begin = self._at
        path = self._record_key(self._key(), table)
        self._consume("=")
        yield from self._value(path)
        self.statements.append(TomlStatement(begin, self._token_end, table, path))

    def _value(self, path: TomlPath) -> Iterator[TomlLeaf]:
        begin = self._at
        if self._consume("["):
            count = 0
            while not self._consume("]"):
                self.key_offsets[*path, count] = self._at
                yield from self._value((*path, count))
                self._consume(",")
                count += 1
        elif self._consume("{"):
            while not self._consume("}"):
                yield from self._pair(path)
                self._consume(",")
        else:
            string = _STRING.match(self._text, begin)
            other = string or _DATE_TIME.match(self._text, begin) or _OTHER.match(self._text, begin)
            self._at = self._token_end = other.end() if other else len(self._text)
            yield TomlLeaf(path, begin, self._at, string is not None)
        self.spans[path] = begin, self._token_end

    def _key(self) -> list[tuple[str, int]]:
        """The parts of a key, and where each begins."""
        parts = []
        while True:
            self._space()
            string = _STRING.match(self._text, self._at)
            part = string or _BARE.match(self._text, self._at)
            if part is None:
                raise AssertionError("tomllib accepted this text")
            self._at = part.end()
            parts.append((str(tomllib.loads(f"k={part[0]}")["k"]) if string else part[0], part.start()))
            if not self._consume("."):
                return parts

    def _space(self) -> None:
        space = _SPACE.match(self._text, self._at)
        self._at = space.end() if space else self._at

    def _consume(self, token: str) -> bool:
        """Whether the token is next; if so, skip it and the space after it.  The space before it is skipped anyway."""
        self._space()
        if not self._text.startswith(token, self._at):
            return False
        self._at = self._token_end = self._at + len(token)
        self._space()
        return True

    def _at_end(self) -> bool:
        self._space()
        return self._at >= len(self._text)


def walk_document(text: str) -> TomlWalk:
    """Return a walk that has reached the end of the document."""
    walk = TomlWalk(text)
    for _ in walk.leaves():
        pass
    return walk
