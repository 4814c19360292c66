"""Compose files: ``${NAME}`` in values, and variables passed through by name (Compose specification, 12 and 5)."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from ....formats.compose import list_definitions, list_values
from ....formats.yaml_tree import YamlText, read_documents
from .env_read import VARIABLE_NAME, EnvRead
from .quoting import LinePositions

_READ: Final = re.compile(  # ``$$`` is a dollar sign
    r"\$\$|\$(?:(?P<bare>[A-Za-z_][A-Za-z0-9_]*)|\{(?P<name>[A-Za-z_][A-Za-z0-9_]*)(?P<how>:?[-?+])?)"
)
_BY_NAME: Final = ("environment", "args")  # of a service, its hooks and its build


def find_reads(text: str, file: str = "compose.yaml") -> Iterator[EnvRead]:
    """Every variable that Compose takes from its own environment.

    Raises:
        CorruptError: the file is invalid YAML.
    """
    places, documents = LinePositions(text), read_documents(text, file)
    values = {each.at: each for each in _walk_values(documents) if isinstance(each, YamlText)}
    for offset, value in sorted(values.items()):
        search_from = offset
        for found in _READ.finditer(value):
            group = "bare" if found["bare"] is not None else "name"
            written = text.find(found[0], search_from, value.end)  # not there if it is written with escapes
            search_from = search_from if written < 0 else written + len(found[0])
            if found[group] is not None:
                place = places.line_and_column(offset if written < 0 else written + found.start(group) - found.start())
                yield EnvRead(found[group], *place, optional=(found["how"] or "").removeprefix(":") in ("-", "+"))
    passed_names = {
        name.at: name for name in _find_names(documents) if isinstance(name, YamlText) and VARIABLE_NAME.fullmatch(name)
    }
    for offset, name in sorted(passed_names.items()):
        yield EnvRead(str(name), *places.line_and_column(offset))


def list_included_files(text: str, file: str) -> Iterator[str]:
    """The other Compose files that this one lists under ``include``, and under ``extends`` of its services.

    Raises:
        CorruptError: the file is invalid YAML.
    """
    documents = [each for each in read_documents(text, file) if isinstance(each, dict)]
    entries = [each for document in documents for each in list_values(document, "include")]
    paths = [path for each in entries for path in (list_values(each, "path") if isinstance(each, dict) else [each])]
    extended = (service.get("extends") for _, service in list_definitions(documents, "services"))
    paths += [each.get("file") for each in extended if isinstance(each, dict)]
    return (str(path) for path in paths if isinstance(path, str))


def _find_names(documents: list[Any]) -> Iterator[Any]:
    """The entries that have a name and no value.  A secret's or a config's ``environment`` is itself a name."""
    for node in _walk_values([service for _, service in list_definitions(documents, "services")]):
        for entries in map(node.get, _BY_NAME) if isinstance(node, dict) else ():
            if isinstance(entries, dict):
                yield from (name for name, value in entries.items() if value is None)
            elif isinstance(entries, list):
                yield from entries
    for section in ("secrets", "configs"):
        yield from (each.get("environment") for _, each in list_definitions(documents, section))


def _walk_values(nodes: list[Any]) -> Iterator[Any]:
    """These nodes and all below them, each once however many aliases it has."""
    pending, seen = list(nodes), set()
    while pending:
        node = pending.pop()
        if id(node) not in seen:
            seen.add(id(node))
            yield node
            pending += node.values() if isinstance(node, dict) else node if isinstance(node, list) else ()
