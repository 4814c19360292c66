"""Read the structure of a Compose file, skipping parts that have the wrong type."""

from __future__ import annotations

import os
import re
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


def list_env_files(service: Mapping[str, Any]) -> list[str]:
    """Return the paths under a service's ``env_file``, as they are written."""
    return [str(entry.get("path") if isinstance(entry, dict) else entry) for entry in list_values(service, "env_file")]


def list_variables(service: Mapping[str, Any]) -> list[str]:
    """Return the names under a service's ``environment``."""
    environment = service.get("environment")
    entries = environment if isinstance(environment, (dict, list)) else ()
    return [str(entry).partition("=")[0] for entry in entries]


def list_mounts(service: Mapping[str, Any]) -> list[str]:
    """Return the relative host paths under a service's ``volumes``, in the short or the long syntax."""
    volumes = list_values(service, "volumes")
    sources = (expand_defaults(each.get("source") if isinstance(each, dict) else each) for each in volumes)
    return [source.partition(":")[0] for source in sources if source.startswith(".")]


def expand_defaults(word: object) -> str:
    """A value as Compose reads it if no variable is set; empty if it is not text."""
    text = word if isinstance(word, str) else ""
    return re.sub(r"\$\{\w+:?-([^{}]*)\}", r"\1", re.sub(r"\$\{?PWD\}?", ".", text))


def is_default_file(path: str) -> bool:
    """Whether Compose reads a file without being given its name."""
    return re.fullmatch(r"(?:docker-)?compose(?:\.override)?\.ya?ml", os.path.basename(path)) is not None
