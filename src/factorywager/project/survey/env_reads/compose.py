"""Compose files: ``${NAME}`` in values, and variables passed through by name (Compose specification, 12 and 5)."""

import re
from collections.abc import Iterator
from typing import Any, Final

from factorywager.formats.compose import list_definitions, list_values
from factorywager.formats.structured.yaml_tree import YamlText, read_documents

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
    places = LinePositions(text)
    documents = read_documents(text, file)

    values = {node.at: node for node in _walk_values(documents) if isinstance(node, YamlText)}
    for _, value in sorted(values.items()):
        yield from _find_interpolations(value, text, places)

    # `environment: [API_KEY]` passes a variable through by its name.
    passed_names = {
        name.at: name for name in _find_names(documents) if isinstance(name, YamlText) and VARIABLE_NAME.fullmatch(name)
    }
    for offset, name in sorted(passed_names.items()):
        yield EnvRead(str(name), *places.line_and_column(offset))


def _find_interpolations(value: YamlText, text: str, places: LinePositions) -> Iterator[EnvRead]:
    """Yield each ``$NAME`` and ``${NAME}`` of a value, with its place in the file's text."""
    search_from = value.at
    for match in _READ.finditer(value):
        group = "bare" if match["bare"] is not None else "name"
        written_at = text.find(match[0], search_from, value.end)
        if written_at < 0:
            # The file spells it with escapes, so the start of the value is the nearest known place.
            offset = value.at
        else:
            offset = written_at + match.start(group) - match.start()
            search_from = written_at + len(match[0])

        if match[0] == "$$":  # a literal dollar sign
            continue
        # ${PORT:-80} and ${DEBUG:+-v} work without the variable.
        is_optional = match["how"] in ("-", ":-", "+", ":+")
        yield EnvRead(match[group], *places.line_and_column(offset), optional=is_optional)


def list_included_files(text: str, file: str) -> Iterator[str]:
    """The other Compose files that this one lists under ``include``, and under ``extends`` of its services.

    Raises:
        CorruptError: the file is invalid YAML.
    """
    documents = [document for document in read_documents(text, file) if isinstance(document, dict)]
    paths: list[Any] = []

    # An entry of `include` is a path, or a mapping such as {path: [base.yaml, override.yaml]}.
    for document in documents:
        for entry in list_values(document, "include"):
            if isinstance(entry, dict):
                paths += list_values(entry, "path")
            else:
                paths.append(entry)

    # `extends` names a file only as a mapping, such as {file: base.yaml, service: web}.
    for _, service in list_definitions(documents, "services"):
        extends = service.get("extends")
        if isinstance(extends, dict):
            paths.append(extends.get("file"))
    return (str(path) for path in paths if isinstance(path, str))


def _find_names(documents: list[Any]) -> Iterator[Any]:
    """The entries that have a name and no value.  A secret's or a config's ``environment`` is itself a name."""
    for node in _walk_values([service for _, service in list_definitions(documents, "services")]):
        if not isinstance(node, dict):
            continue
        for entries in map(node.get, _BY_NAME):
            if isinstance(entries, dict):
                yield from (name for name, value in entries.items() if value is None)
            elif isinstance(entries, list):
                yield from entries
    for section in ("secrets", "configs"):
        yield from (definition.get("environment") for _, definition in list_definitions(documents, section))


def _walk_values(nodes: list[Any]) -> Iterator[Any]:
    """These nodes and all below them, each once however many aliases it has."""
    pending, seen = list(nodes), set()
    while pending:
        node = pending.pop()
        if id(node) not in seen:
            seen.add(id(node))
            yield node
            pending += node.values() if isinstance(node, dict) else node if isinstance(node, list) else ()
