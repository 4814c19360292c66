"""Read the structure of a Compose file, skipping parts that have the wrong type."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any


def list_definitions(documents: Iterable[Any], section: str) -> list[tuple[str, dict[str, Any]]]:
    """Return the names and definitions under a top-level key such as ``services``, from all YAML documents."""
    sections = (document.get(section) for document in documents if isinstance(document, dict))
    pairs = (pair for found in sections if isinstance(found, dict) for pair in found.items())
    return [(str(name), definition) for name, definition in pairs if isinstance(definition, dict)]


def list_values(definition: Mapping[str, Any], key: str) -> list[Any]:
    """Return the values of a key that takes either one value or a list."""
    value = definition.get(key)
    return value if isinstance(value, list) else [] if value is None else [value]
