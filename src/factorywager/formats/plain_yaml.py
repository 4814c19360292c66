"""`read`: the part of YAML in which people write compose files, with the place of each text.

Most users have no PyYAML.  So this reads blocks, lists and mappings on one line or several, quotes, anchors, aliases
and merges.

.. versionadded:: 1.4
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

_QUOTED: Final = r"\"(?:[^\"\\]|\\.)*\"|'(?:[^']|'')*'"
_COMMENT: Final = re.compile(rf"(?<=[\s\[{{,])(?:{_QUOTED})|(?:(?m:^)|(?<=[ \t]))#[^\n]*", re.DOTALL)
_LINE: Final = re.compile(r"(?m)^(?P<indent> *)(?P<text>[^ \r\n].*?)[ \t\r]*$")
_MARK: Final = re.compile(r"(?:---|\.\.\.)(?=\s|\Z)|%")
_DASH: Final = re.compile(r"-(?:[ \t]+|\Z)")
_PLAIN: Final = r"(?:[^\s\-?:,\[\]{}#&*!|>'\"%@`]|[-?:](?=\S))"
_BEGIN: Final = re.compile(_PLAIN)
_KEY: Final = re.compile(rf"(?P<key>{_QUOTED}|{_PLAIN}(?:[^:\n]|:(?=\S))*?)[ \t]*:(?=[ \t]|\Z)[ \t]*", re.DOTALL)
_PROPERTY: Final = re.compile(r"(?:&(?P<anchor>[^\s,\[\]{}]+)|![^\s,\[\]{}]*)\s*")
_BLOCK: Final = re.compile(r"[|>][0-9+-]*\Z")
_TEXT: Final = re.compile(_QUOTED, re.DOTALL)
_IN_FLOW: Final = re.compile(
    rf"{_QUOTED}|(?:[^\s,\[\]{{}}:]|:(?=[^\s,\[\]{{}}]))(?:[^,\[\]{{}}:\n]|:(?=[^\s,\[\]{{}}]))*", re.DOTALL
)
_SPACE: Final = re.compile(r"\s*")
_NOTHING: Final = ("", "~", "null", "Null", "NULL")


class YamlText(str):
    """A text or a name of the document.

    Attributes:
        at: the position there of its first character, without its quotes.
    """

    __slots__ = ("at",)
    at: int

    @classmethod
    def written(cls, text: str, at: int) -> YamlText:
        """A text as it is written, perhaps in quotes."""
        mark = text[:1] if text[:1] in ("'", '"') else ""
        inner = text[len(mark) : len(text) - len(mark)]
        made = cls(inner.replace("''", "'") if mark == "'" else re.sub(r"\\(.)", r"\1", inner) if mark else inner)
        made.at = at + len(mark)
        return made


def read(text: str) -> list[Any]:
    """The documents of a text: lists, dictionaries, `YamlText`, and ``None`` for nothing.

    Raises:
        ValueError, RecursionError: it is not YAML, or uses other parts of it.
    """
    return list(_Reader(text).documents())


def without_comments(text: str) -> str:
    """The text with spaces in the place of its comments."""
    return _COMMENT.sub(lambda found: found[0] if found[0][0] in "\"'" else " " * len(found[0]), text)


class _Reader:
    """Reads documents from their lines, by their indentation."""

    def __init__(self, text: str) -> None:
        self._text = without_comments(text)
        self._lines = [(len(line["indent"]), *line.span("text")) for line in _LINE.finditer(self._text)]
        self._lines = [line for line in self._lines if self._text[slice(*line[1:])].strip("\t\ufeff")]
        self._number = 0
        self._anchored: dict[str, Any] = {}

    def documents(self) -> Iterator[Any]:
        while self._number < len(self._lines):
            _, begin, _ = self._lines[self._number]
            if _MARK.match(self._text, begin):
                self._number += 1
                continue
            yield self._block(0)
            if self._number < len(self._lines) and not _MARK.match(self._text, self._lines[self._number][1]):
                raise ValueError("unexpected line after the end of the document")

    def _next(self) -> tuple[int, int, int]:
        """The indentation of the next line, and the span of its text."""
        if self._number == len(self._lines) or (
            not self._lines[self._number][0] and _MARK.match(self._text, self._lines[self._number][1])
        ):
            return -1, len(self._text), len(self._text)
        return self._lines[self._number]

    def _block(self, least: int) -> Any:
        """The block that begins at this line; ``None`` if it is indented less."""
        indent, begin, end = self._next()
        if indent < least:
            return None
        if _DASH.match(self._text, begin, end):
            return self._list(indent)
        if _KEY.match(self._text, begin, end):
            return self._mapping(indent)
        self._number += 1
        return self._value(begin, end, least - 1)

    def _list(self, indent: int) -> list[Any]:
        items = []
        while (line := self._next())[0] == indent and (dash := _DASH.match(self._text, *line[1:])):
            if dash.end() < line[2]:  # what follows the dash is a line of its own
                self._lines[self._number] = indent + len(dash[0]), dash.end(), line[2]
            else:
                self._number += 1
            items.append(self._block(indent + 1))
        return items

    def _mapping(self, indent: int) -> dict[str, Any]:
        merged: dict[str, Any] = {}
        own: dict[str, Any] = {}
        while (line := self._next())[0] == indent and (key := _KEY.match(self._text, *line[1:])):
            self._number += 1
            value = self._value(key.end(), line[2], indent)
            if key["key"] != "<<":
                own[YamlText.written(key["key"], key.start())] = value
                continue
            for each in value if isinstance(value, list) else [value]:
                merged = {**each, **merged} if isinstance(each, Mapping) else merged
        if self._next()[0] > indent:
            raise ValueError("inconsistent indentation")
        return {**{name: value for name, value in merged.items() if name not in own}, **own}

    def _value(self, begin: int, end: int, indent: int) -> Any:
        """The value behind a key or a dash, or in the block below it."""
        anchors = []
        while (found := _PROPERTY.match(self._text, begin, end)) is not None:
            anchors.append(found["anchor"])
            begin = found.end()
        value: Any
        if begin == end:
            is_list = _DASH.match(self._text, *self._next()[1:]) is not None
            value = self._block(indent if is_list else indent + 1)
        elif _BLOCK.match(self._text, begin, end):
            while self._next()[0] > indent:
                self._number += 1
            value = YamlText.written("", end)
        elif self._text[begin] == "*":
            value = self._anchored.get(self._text[begin + 1 : end])
        elif self._text[begin] in "[{\"'":
            value, after = self._flow(begin)
            while self._next()[0] > -1 and self._next()[1] < after:
                self._number += 1
        elif _BEGIN.match(self._text, begin, end) is None:
            raise ValueError("unsupported YAML syntax")
        else:
            text = self._text[begin:end]
            while self._next()[0] > indent:  # it goes on there
                text += f" {self._text[slice(*self._next()[1:])]}"
                self._number += 1
            value = None if text in _NOTHING else YamlText.written(text, begin)
        self._anchored.update((anchor, value) for anchor in anchors if anchor)
        return value

    def _flow(self, at: int) -> tuple[Any, int]:
        """The value that begins here within brackets, or in quotes, and its end."""
        while (found := _PROPERTY.match(self._text, at)) is not None:
            at = found.end()
        mark = self._text[at : at + 1]
        if mark not in ("[", "{"):
            text = _IN_FLOW.match(self._text, at)
            if text is None:
                raise ValueError("unclosed bracket")
            if mark == "*":
                return self._anchored.get(text[0][1:].rstrip()), text.end()
            written = text[0].rstrip()
            return None if written in _NOTHING else YamlText.written(written, at), text.end()
        end = "]" if mark == "[" else "}"
        items: list[Any] = []
        pairs: dict[str, Any] = {}
        at = self._after_space(at + 1)
        while not self._text.startswith(end, at):
            item, at = self._flow(at)
            at = self._after_space(at)
            if isinstance(item, dict | list) and (mark == "{" or self._text.startswith(":", at)):
                raise ValueError("keys must be strings")  # a template's {{name}}
            if self._text.startswith(":", at):
                at = self._after_space(at + 1)
                value = None
                if self._text[at : at + 1] not in (",", end):
                    value, at = self._flow(at)
                    at = self._after_space(at)
                item = {item: value}
            elif mark == "{":
                item = {item: None}
            if mark == "{":
                pairs |= item
            items.append(item)
            if self._text.startswith(",", at):
                at = self._after_space(at + 1)
            elif not self._text.startswith(end, at):
                raise ValueError("missing comma")
        return (items if mark == "[" else pairs), at + 1

    def _after_space(self, at: int) -> int:
        found = _SPACE.match(self._text, at)
        return at if found is None else found.end()
