"""Connect a project to the team file beside it, and find variables in that file."""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import Final

from ..errors import ConflictError, FactoryWagerError
from ..model import Ref
from ..stores.team import place
from ..stores.team.file import FILE, STORE, decode
from .manifest.compiled import Manifest
from .manifest.team_source import CHAIN, SOURCE, with_team
from .manifest.writing import UnwritableError, value
from .manifest_file import manifest_in

BY_HAND: Final = (
    f'add [sources.{SOURCE}] with `kind = "{STORE}"` to the manifest, and set `chain = {value(CHAIN)}` under [defaults]'
)


def connect(directory: str, *, rehearse: bool = False) -> str:
    """Make a directory's manifest read the team file there, and return the changed file's name.

    Raises:
        ConflictError: the directory has no manifest, or one to which nothing can be added.
        AccessDeniedError, StorageFullError, PlatformError: it cannot be written.
    """
    file = manifest_in(directory)
    if file is None:
        raise ConflictError(f"no manifest found in the directory of {FILE}", hint=BY_HAND)
    try:
        text = with_team(file.text, file.below)
    except (UnwritableError, ValueError) as error:
        raise ConflictError(f"{file.shown}: {error}", hint=BY_HAND) from None
    file.changed(text).write(rehearse=rehearse)
    return file.shown


def list_team_entries() -> list[Ref]:
    """The entries of the nearest team file, by their names, which are not encrypted."""
    path = place.find("")
    if not os.path.lexists(path):
        return []
    try:
        lines = decode(place.read(path)).lines
    except FactoryWagerError:
        return []  # `team list` reports it
    return [Ref(*names) for names, each in lines.items() if len(names) == 2 and not all(line.gone for line in each)]


def in_team_file(manifest: Manifest, names: Iterable[str]) -> list[str]:
    """The variables among these that the nearest team file has."""
    there = set(list_team_entries())
    declared = manifest.declarations
    return [
        name
        for name in names
        if any((service, declared[name].entry) in there for service in manifest.services_of(name))
    ]
