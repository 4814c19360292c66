"""`read_documents`: YAML as lists and dictionaries, the way Docker Compose reads it, with the position of each string.

The tree is built from PyYAML's events.  PyYAML's own composer rejects an anchor that is defined twice, which Compose
allows, and has no limit on nesting or aliases.
"""

import re
from collections.abc import Iterator
from typing import Any, Final

lazy import yaml

from factorywager.formats.document import MAX_DEPTH, Document

lazy from .yaml import parse_events

_QUOTED: Final = r"\"(?:[^\"\\]|\\.)*\"|'(?:[^']|'')*'"
_COMMENT: Final = re.compile(rf"(?<=[\s\[{{,])(?:{_QUOTED})|(?:(?m:^)|(?<=[ \t]))#[^\n]*", re.DOTALL)
_BEFORE_TEXT: Final = re.compile(r"(?:[&!]\S*\s+)*[\"']?")  # anchor, tag and opening quote
_NULLS: Final = ("", "~", "null", "Null", "NULL")
_NULL_TAG: Final = "tag:yaml.org,2002:null"
_RESET: Final = sentinel("_RESET")  # a value tagged `!reset`, which Compose removes together with its key

# The size of a file with its aliases expanded, in values; Compose's parser allows about as many.
_MAX_EXPANDED: Final = 1_000_000
_CHARACTERS_PER_VALUE: Final = 64  # a long string counts as several values


class YamlText(str):
    """A scalar other than null.  Numbers and booleans stay as they are written.

    Attributes:
        at, end: its span in the text, starting after an opening quote.
    """

    __slots__ = ("at", "end")
    at: int
    end: int


def read_documents(text: str, file: str) -> list[Any]:
    """The documents of a file, made of lists, dictionaries, `YamlText` and ``None``.

    Merge keys are applied, and an alias is the same object as its anchor.

    Raises:
        CorruptError: the text is invalid YAML, is nested too deeply, or has aliases that expand too far.
    """
    return list(_Builder(Document(text.encode(), file)).build_documents())


def blank_yaml_comments(text: str) -> str:
    """The text with its comments replaced by spaces, for templates that are not valid YAML until they are rendered."""
    return _COMMENT.sub(lambda match: match[0] if match[0][0] in "\"'" else " " * len(match[0]), text)


class _Builder:
    """Consumes the events of one file."""

    def __init__(self, document: Document) -> None:
        self._yaml = yaml
        self._document = document
        self._events = parse_events(document)
        self._anchors: dict[str, tuple[Any, int]] = {}  # each with its expanded size
        self._size = 0

    def build_documents(self) -> Iterator[Any]:
        for event in self._events:
            if isinstance(event, self._yaml.NodeEvent) and (value := self._build_node(event, 0)) is not _RESET:
                yield value

    def _build_node(self, event: Any, depth: int) -> Any:
        if isinstance(event, self._yaml.AliasEvent):
            return self._follow_alias(event)
        if depth > MAX_DEPTH:
            self._document.reject(event.start_mark.index, "values are nested too deeply")

        self._anchors.pop(event.anchor, None)
        before = self._size
        self._size += 1

        value: Any
        if isinstance(event, self._yaml.ScalarEvent):
            self._size += len(event.value) // _CHARACTERS_PER_VALUE
            value = self._build_scalar(event)
        elif isinstance(event, self._yaml.SequenceStartEvent):
            items = (self._build_node(child, depth + 1) for child in self._take_children())
            value = [item for item in items if item is not _RESET]
        else:
            value = self._build_mapping(depth + 1)

        value = _RESET if event.tag == "!reset" else value
        if event.anchor is not None:
            self._anchors[event.anchor] = value, self._size - before
        return value

    def _take_children(self) -> Iterator[Any]:
        """The first event of each child of the open collection."""
        while not isinstance(event := next(self._events), self._yaml.CollectionEndEvent):
            yield event

    def _follow_alias(self, event: Any) -> Any:
        offset = event.start_mark.index
        if event.anchor not in self._anchors:
            self._document.reject(offset, "invalid YAML: undefined or recursive alias", "define its anchor above it")
        value, size = self._anchors[event.anchor]
        self._size += size
        if self._size > _MAX_EXPANDED:
            self._document.reject(offset, f"YAML aliases expand to more than {_MAX_EXPANDED:,} values")
        return value

    def _build_scalar(self, event: Any) -> YamlText | None:
        if event.tag == _NULL_TAG or (event.tag is None and not event.style and event.value in _NULLS):
            return None
        text = YamlText(event.value)
        text.at, text.end = event.start_mark.index, event.end_mark.index
        if before := _BEFORE_TEXT.match(self._document.text, text.at, text.end):
            text.at = before.end()
        return text

    def _build_mapping(self, depth: int) -> dict[str, Any]:
        explicit: dict[str, Any] = {}
        merged: dict[str, Any] = {}
        for event in self._take_children():
            offset = event.start_mark.index
            key = self._build_node(event, depth)
            if not isinstance(key, str):
                self._document.reject(offset, "invalid YAML: keys must be strings")
            if key in explicit:
                self._document.reject(offset, "invalid YAML: duplicate key", "remove one of the two")

            explicit[key] = value = self._build_node(next(self._events), depth)
            if key == "<<":
                explicit[key] = _RESET
                sources = value if isinstance(value, list) else [value]
                for source in reversed(sources):  # the first one wins
                    if not isinstance(source, dict):
                        self._document.reject(offset, "invalid YAML: `<<` needs a mapping or a list of mappings")
                    merged |= source

        inherited = {key: value for key, value in merged.items() if key not in explicit}
        return inherited | {key: value for key, value in explicit.items() if value is not _RESET}
