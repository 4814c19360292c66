"""YAML files: every string and number, keyed by its path.

Only PyYAML's event stream is used, because events have positions. No tree is built and aliases are not expanded, so a
small file cannot grow exponentially.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

import yaml

from factorywager.formats.document import (
    MAX_DEPTH,
    Document,
    KeyPath,
    check_value_limits,
    describe_duplicates,
    drop_unsafe_slots,
    group_by_key,
    join_key_path,
)
from factorywager.formats.found import FoundValue, ValueOrigin
from factorywager.formats.nested import UNLABELLED_FIELD, find_field_labels, make_assignment_writer, split_assignment
from factorywager.formats.password_managers.json_items import name_export_items
from factorywager.formats.password_managers.nested_exports import find_export_secrets, mark_export_secret

from . import kube_manifests

name = "yaml"

_PROPERTIES: Final = re.compile(r"(?:[&!]\S*\s+)*")
# types that YAML 1.1 gives a plain scalar; dates and all others stay as they are written
_NON_STRING_TAGS: Final = ("tag:yaml.org,2002:null", "tag:yaml.org,2002:bool", "tag:yaml.org,2002:merge")
_TEXT: Final = "tag:yaml.org,2002:str"
_TRUE: Final = ("true", "yes", "on")

_HINT: Final = "fix this line or the one above it"
# PyYAML's and libyaml's words for a mistake, each with an explanation for its author
_CAUSES: Final = {
    "mapping values are not allowed": "wrong indentation, or an unquoted string containing a colon and a space",
    "cannot start any token": "a string that starts with @, ` or % must be quoted",
    "expected <block end>": "wrong indentation or unclosed quote",
    "did not find expected": "wrong indentation or unclosed quote",
    "could not find expected ':'": "missing colon or unclosed quote",
    "unexpected end of stream": "unclosed quote",
    "alias": "undefined alias",
    "escape character": "unescaped backslash in double quotes",
}


def recognizes(file: str) -> bool:
    """``.yaml`` and ``.yml``."""
    return file.lower().endswith((".yaml", ".yml"))


class YamlLeaf(NamedTuple):
    """A scalar that is not a key: its path, its value, and its span."""

    path: KeyPath
    value: str
    begin: int
    end: int
    is_text: bool
    alias_of: str | None
    name: str | None = None  # of `- NAME=value`, where only the value is the leaf's value
    tag: str | None = None  # a tag that makes something else of the value: `!secret`, `!Sub`


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every text and number, dates as they are written; in a file with several documents under ``[0]``, ``[1]`` ….

    Raises:
        CorruptError: the file is not YAML, has a name that is not text, or is nested deeper or larger than any file of
            credentials.
    """
    document = Document(raw, file)
    found_values = kube_manifests.read(make_found_values(document, *parse_leaves(document)))
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return kube_manifests.read_values(index_values(read_leaves(Document(raw, file))))


def index_values(leaves: list[YamlLeaf]) -> dict[str, str]:
    """The values by key."""
    return {join_key_path(leaf.path): leaf.value for leaf in leaves}


def make_found_values(
    document: Document, leaves: list[YamlLeaf], true_paths: Sequence[KeyPath] = ()
) -> list[FoundValue]:
    """The values of the file, each with its places.

    Args:
        true_paths: the paths of ``true``.
    """
    leaves_by_key = group_by_key(leaves, lambda leaf: join_key_path(leaf.path))
    texts = {leaf.path: leaf.value for leaf in leaves}
    fields = find_field_labels(texts, true_paths)
    exported = find_export_secrets(texts, fields)
    item_names = name_export_items(texts, exported)

    found_values = []
    for key, occurrences in leaves_by_key.items():
        path = occurrences[-1].path
        found_value, field = _make_found(document, key, occurrences), fields.get(path, UNLABELLED_FIELD)
        found_value = found_value._replace(
            label=found_value.label or field.name, secret=field.secret, item=item_names.get(path)
        )
        found_values.append(mark_export_secret(found_value, path) if path in exported else found_value)
    return found_values


def _make_found(document: Document, key: str, occurrences: list[YamlLeaf]) -> FoundValue:
    last = occurrences[-1]
    lines = (document.line_number_at(leaf.begin) for leaf in occurrences)
    alike = all(leaf.value == last.value for leaf in occurrences)
    remarks = [
        *describe_duplicates(lines, "the last one is used, and some tools reject duplicate keys", same_value=alike)
    ]

    origin = None if last.tag is None else ValueOrigin("has a YAML tag, so it is not a literal value", is_external=True)
    found_value = FoundValue(
        key,
        last.value,
        document.line_number_at(last.begin),
        label=last.name,
        origin=origin,
        overridden_values=tuple(leaf.value for leaf in occurrences if leaf.value != last.value),
    )

    if last.alias_of is not None:
        remarks.append("the value is a YAML alias and changes with its anchor")
        return found_value._replace(remarks=tuple(remarks))

    if not last.is_text:
        remarks.append("the value is not a string, but a replacement will be written as one")
    places = tuple(
        document.make_slot(leaf.begin, leaf.end, make_assignment_writer(leaf.name, _write))
        for leaf in occurrences
        if leaf.value == last.value and leaf.alias_of is None
    )
    return found_value._replace(slots=places, remarks=tuple(remarks))


def _write(text: str) -> bytes:
    written: str = yaml.dump(text, Dumper=yaml.SafeDumper, default_style='"', allow_unicode=True, width=float("inf"))
    return written.rstrip("\n").encode()


def read_leaves(document: Document) -> list[YamlLeaf]:
    """Every scalar that is not a key, in the order of the file.  See `parse_leaves` for its errors."""
    return parse_leaves(document)[0]


def parse_leaves(document: Document) -> tuple[list[YamlLeaf], list[KeyPath]]:
    """Like `read_leaves`, but also return the paths of ``true`` values.

    Raises:
        CorruptError: see `read`.
    """
    walk = _LeafCollector(document)
    for event in parse_events(document):
        walk.take(event)
    if walk.documents > 1:
        return walk.leaves, walk.true_paths
    return [leaf._replace(path=leaf.path[1:]) for leaf in walk.leaves], [path[1:] for path in walk.true_paths]


def parse_events(document: Document) -> Iterator[Any]:
    """PyYAML's events for a file.

    Raises:
        CorruptError: the file is invalid YAML.  The message has the line number and quotes nothing.
    """
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)  # libyaml, if PyYAML has it, is twenty times faster
    try:
        yield from yaml.parse(document.text, Loader=loader)
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark or error.context_mark
        # at the file's end the parser names the line after it
        line = min(mark.line, len(document.text.rstrip().splitlines()) - 1) if mark is not None else 0
        document.reject_syntax(line + 1, _describe_error(document, line, error.problem or ""), _HINT)
    except yaml.YAMLError as error:  # ReaderError: a character that YAML does not allow
        offset = min(getattr(error, "position", 0), len(document.text))
        document.reject(offset, "invalid YAML: unexpected control character", "remove the character")


def _describe_error(document: Document, line: int, problem: str) -> str:
    """The mistake in a line, counted from 0.  PyYAML's words may quote the file, so they are not repeated."""
    lines = document.text.splitlines()
    near = "".join(lines[max(line - 1, 0) : line + 1][-1:]) if lines else ""
    if "\t" in near[: len(near) - len(near.lstrip())]:
        return "invalid YAML: indentation must use spaces, not tabs"
    what = next((what for words, what in _CAUSES.items() if words in problem), None)
    return "invalid YAML" + (f": {what}" if what else "")


class _Collection:
    """A list or a mapping that is open: its path, and the key of its next child."""

    def __init__(self, path: KeyPath, tag: str | None, *, is_list: bool) -> None:
        self.path = path
        self.tag = tag
        self.is_list = is_list
        self.count = 0
        self.key: str | None = None


class _LeafCollector:
    """Consumes parser events, and collects the scalars that are not mapping keys."""

    def __init__(self, document: Document) -> None:
        self._document = document
        self._resolver = yaml.resolver.Resolver()
        self._anchored: dict[str, YamlLeaf] = {}
        self._open: list[_Collection] = []
        self.leaves: list[YamlLeaf] = []
        self.true_paths: list[KeyPath] = []
        self.documents = 0

    def take(self, event: Any) -> None:
        """Take the next event; raise a `CorruptError` if a name is not text, or the file exceeds a limit."""
        if isinstance(event, yaml.DocumentStartEvent):
            self._anchored.clear()
            self.documents += 1
        elif isinstance(event, (yaml.MappingEndEvent, yaml.SequenceEndEvent)):
            self._open.pop()
        elif isinstance(event, yaml.NodeEvent):
            path = self._path(event)
            if path is None:
                return
            if isinstance(event, yaml.ScalarEvent):
                self._scalar(event, path)
            elif isinstance(event, yaml.AliasEvent):
                self._alias(event, path)
            elif len(path) > MAX_DEPTH:
                self._document.reject(event.start_mark.index, "values are nested too deeply")
            else:
                outer = self._open[-1].tag if self._open else None
                custom_tag = event.tag if event.tag and not event.tag.startswith("tag:yaml.org,2002:") else None
                self._open.append(
                    _Collection(path, custom_tag or outer, is_list=isinstance(event, yaml.SequenceStartEvent))
                )

    def _path(self, event: Any) -> KeyPath | None:
        """The node's path; ``None`` if it is the name of the next node."""
        if not self._open:
            return (self.documents - 1,)
        parent = self._open[-1]
        if parent.is_list:
            parent.count += 1
            return (*parent.path, parent.count - 1)
        if parent.key is None:
            if not isinstance(event, yaml.ScalarEvent):
                self._document.reject(event.start_mark.index, "keys must be strings")
            parent.key = event.value
            return None
        path = (*parent.path, parent.key)
        parent.key = None
        return path

    def _scalar(self, event: Any, path: KeyPath) -> None:
        tag = event.tag or self._resolver.resolve(yaml.ScalarNode, event.value, event.implicit)
        if tag in _NON_STRING_TAGS:
            if event.value.lower() in _TRUE:
                self.true_paths.append(path)
            return

        text = self._document.text
        begin, end = event.start_mark.index, event.end_mark.index
        properties = _PROPERTIES.match(text, begin, end)
        begin = properties.end() if properties else begin
        end = begin + len(text[begin:end].rstrip())  # a block's end mark is after the empty lines that follow it

        name, value = split_assignment(path, event.value) or (None, event.value)
        custom_tag = None if tag.startswith("tag:yaml.org,2002:") else tag
        leaf = YamlLeaf(
            path,
            value,
            begin=begin,
            end=end,
            is_text=tag == _TEXT,
            alias_of=None,
            name=name,
            tag=custom_tag or (self._open[-1].tag if self._open else None),
        )

        if event.anchor is not None:
            self._anchored[event.anchor] = leaf
        self._keep(leaf)

    def _alias(self, event: Any, path: KeyPath) -> None:
        """Keep an alias for a scalar.  The values of an alias for a collection are listed at its anchor only."""
        known = self._anchored.get(event.anchor)
        if known is not None:
            self._keep(known._replace(path=path, begin=event.start_mark.index, alias_of=event.anchor))

    def _keep(self, leaf: YamlLeaf) -> None:
        check_value_limits(leaf.path, len(self.leaves), self._document)
        self.leaves.append(leaf)
