"""Collect every value that a project's secrets have in this process, so that the one in use is among them."""

import os
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from factorywager.api.project import open_project
from factorywager.model.reference import is_reference
from factorywager.project.delivery import list_deliverable
from factorywager.project.outcome import reveal_and_wipe
lazy from factorywager.project.dotenv.settings import expand_settings, list_kept_secrets

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.resolver import Resolver


def read_secret_values() -> Flow[list[tuple[str, str]]]:
    """Return pairs of a name and a value: the stored ones, then those in dotenv files and in the environment."""
    opened = yield from open_project({}, bypass_broker=True)
    with opened as resolver:
        declared = resolver.manifest.declarations
        names = [name for name in list_deliverable(resolver.manifest, "get") if declared[name].secret]
        outcomes = yield from resolver.resolve_all(names, unlock=False)
        stored = reveal_and_wipe(outcomes)
        others = [(name, text) for name in names for text in _list_other_values(resolver, name, stored)]
        if resolver.manifest.dotenvs:
            others += list_kept_secrets(resolver.dotenv.layouts, declared)
    return [*stored.items(), *((name, text) for name, text in others if text and not is_reference(text))]


def _list_other_values(resolver: Resolver, name: str, stored: Mapping[str, str]) -> Iterator[str | None]:
    is_path = resolver.manifest.declarations[name].file is not None and name in stored
    if not is_path:
        yield os.environ.get(name)
    layout = resolver.dotenv.layout_by_variable.get(name) if resolver.manifest.dotenvs else None
    if layout is None:
        return
    if resolver.dotenv.find_overriding_file(name) is not None:
        yield expand_settings({name: layout}, resolver.environment, stored, is_final=True).get(name)
    for file in layout.imported:
        line = file.lines.get(name)
        if line is not None and line.form == "reference":  # the program's loader has yet to expand it
            yield os.environ.get(line.text)
