"""Connect a project to the team file beside it, and find variables in that file."""

from __future__ import annotations

import os
from collections.abc import Iterable
from functools import cached_property
from typing import Final

from ..errors import ConflictError, FactoryWagerError
from ..formats.toml_writing import format_toml_value
from ..model import Ref
from ..stores.team import storage
from ..stores.team.file import STORE, TEAM_FILE_NAME, TeamFileContents, decode_team_file
from .manifest.compiled import Manifest
from .manifest.team_source import TEAM_CHAIN, TEAM_SOURCE, add_team_source
from .manifest.writing import UneditableManifestError
from .manifest_file import find_manifest_in

MANUAL_SETUP_HINT: Final = (
    f'add [sources.{TEAM_SOURCE}] with `kind = "{STORE}"` to the manifest, '
    f"and set `chain = {format_toml_value(TEAM_CHAIN)}` under [defaults]"
)


def connect_team_file(directory: str, *, dry_run: bool = False) -> str:
    """Make a directory's manifest read the team file there, and return the changed file's name.

    Raises:
        ConflictError: the directory has no manifest, or one to which nothing can be added.
        AccessDeniedError, StorageFullError, PlatformError: it cannot be written.
    """
    file = find_manifest_in(directory)
    if file is None:
        raise ConflictError(f"no manifest found in the directory of {TEAM_FILE_NAME}", hint=MANUAL_SETUP_HINT)
    try:
        text = add_team_source(file.text, file.parent_tables)
    except (UneditableManifestError, ValueError) as error:
        raise ConflictError(f"{file.display_path}: {error}", hint=MANUAL_SETUP_HINT) from None
    file.plan_change(text).write(dry_run=dry_run)
    return file.display_path


class TeamFileIndex:
    """The names in a team's files, which are not encrypted.

    Args:
        place: see `storage.find`.
    """

    def __init__(self, place: str) -> None:
        self._path = storage.find(place)

    def may_have(self, ref: Ref) -> bool:
        """Whether the team has an entry, or its file cannot tell."""
        contents = self._contents
        return contents is None or bool(contents.damaged) or bool(contents.current_lines(ref, ""))

    @cached_property
    def _contents(self) -> TeamFileContents | None:
        try:
            return decode_team_file(storage.read(self._path))
        except FactoryWagerError:
            return None


def list_team_entries() -> list[Ref]:
    """The entries of the nearest team file, by their names, which are not encrypted."""
    path = storage.find("")
    if not os.path.lexists(path):
        return []
    try:
        lines = decode_team_file(storage.read(path)).lines
    except FactoryWagerError:
        return []  # `team list` reports it
    return [Ref(*names) for names, each in lines.items() if len(names) == 2 and not all(line.gone for line in each)]


def find_in_team_file(manifest: Manifest, names: Iterable[str]) -> list[str]:
    """The variables among these that the nearest team file has."""
    entries = set(list_team_entries())
    declared = manifest.declarations
    return [
        name
        for name in names
        if any((service, declared[name].entry) in entries for service in manifest.services_of(name))
    ]
