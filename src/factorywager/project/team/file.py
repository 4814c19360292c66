"""Connect a project to the team file beside it, and find variables in that file."""

import os
from collections.abc import Container, Iterable
from typing import TYPE_CHECKING, Final

from factorywager.errors import ConflictError, FactoryWagerError
from factorywager.formats.structured.toml_editing import UneditableTomlError
from factorywager.formats.structured.toml_writing import format_toml_value
from factorywager.model import Ref
from factorywager.model.ref import variable_to_entry_name
from factorywager.project.manifest.compiled import Manifest
from factorywager.project.manifest.team_source import TEAM_CHAIN, TEAM_SOURCE, add_team_source
from factorywager.project.manifest_file import find_manifest_in
from factorywager.stores.team import storage
from factorywager.stores.team.file import STORE, TEAM_FILE_NAME, TeamFileContents, decode_team_file
from factorywager.stores.team.profiles import MAIN, find_profile, is_entry, list_team_files

if TYPE_CHECKING:
    from factorywager.project.project import Project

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
    except (UneditableTomlError, ValueError) as error:
        raise ConflictError(f"{file.display_path}: {error}", hint=MANUAL_SETUP_HINT) from None
    file.plan_change(text).write(dry_run=dry_run)
    return file.display_path


class TeamFileIndex:
    """The names in a team's files, which are not encrypted.

    Args:
        place: see `storage.find`.
    """

    def __init__(self, place: str) -> None:
        self._paths = list_team_files(storage.find(place))
        self._files = {profile: _read_contents(path) for profile, path in self._paths.items()}

    def may_have(self, ref: Ref) -> bool:
        """Whether the team has an entry, or its files cannot tell."""
        files = [self._files[profile] for profile in (MAIN, find_profile(ref.service)) if profile in self._files]
        return any(file is None or file.damaged or file.current_lines(ref, "") for file in files)

    def name_file(self, service: str) -> str:
        """Return the name of the file that has a service's entries."""
        return os.path.basename(self._paths.get(find_profile(service), self._paths[MAIN]))

    def has_profile(self, profile: str) -> bool:
        """Whether a profile is restricted, or has an entry."""
        return profile in self._files or any(find_profile(ref.service) == profile for ref in self.list_entries())

    def can_profile_read(self, profile: str, service: str) -> bool:
        """Whether the key of a profile's server opens the file that has a service's entries."""
        other = find_profile(service)
        if profile not in self._files or other == profile:
            return True
        if other == MAIN or other not in self._files:
            return False
        # A restricted parent is open to the keys that were added to it too.
        return self._list_members(profile) - self._list_members(MAIN) <= self._list_members(other)

    def _list_members(self, profile: str) -> set[tuple[str, ...]]:
        file = self._files[profile]
        if file is None:
            return set()
        return {names for names in file.lines if len(names) == 1 and file.current_lines(names, "")}

    def list_entries(self) -> list[Ref]:
        """Return the entries of the files that can be read; `team list` reports the others."""
        files = [file for file in self._files.values() if file is not None]
        entries = (names for file in files for names in file.lines if is_entry(names) and file.current_lines(names, ""))
        return [Ref(*names) for names in dict.fromkeys(entries)]

    def list_deleted(self, services: Container[str] | None = None) -> set[Ref]:
        """Return the entries that the team once had, and has no longer; by default, in all services."""
        files = [file for file in self._files.values() if file is not None]
        wanted = (names for file in files for names in file.lines if services is None or names[0] in services)
        refs = {Ref(*names) for names in wanted if is_entry(names)}
        return {ref for ref in refs if not any(file.current_lines(ref, "") for file in files)}


def _read_contents(path: str) -> TeamFileContents | None:
    try:
        return decode_team_file(storage.read(path))
    except FactoryWagerError:
        return None


def list_team_entries() -> list[Ref]:
    """The entries of the nearest team's files, including those of restricted profiles."""
    return TeamFileIndex("").list_entries() if os.path.lexists(storage.find("")) else []


def find_in_team_file(manifest: Manifest, names: Iterable[str]) -> list[str]:
    """The variables among these that the nearest team file has."""
    entries = set(list_team_entries())
    declared = manifest.declarations
    return [
        name
        for name in names
        if any((service, declared[name].entry) in entries for service in manifest.services_of(name))
    ]


def select_retired(project: Project, names: Iterable[str]) -> list[str]:
    """Return those of the variables that the team has renamed or deleted, unlike one that only another branch has."""
    manifest = project.manifest
    undeclared = [name for name in names if name not in manifest.declarations]
    if not undeclared or not manifest.reads_team:
        return []
    deleted = {ref.name for ref in list_deleted_entries(project)}
    return [name for name in undeclared if name in deleted or variable_to_entry_name(name) in deleted]


def list_deleted_entries(project: Project) -> list[Ref]:
    """Return the entries that the team has renamed or deleted, in any profile of a project."""
    bases = project.manifest.document["services"]
    services = {*bases, *(f"{base}/{profile}" for base in bases for profile in project.profiles)}
    return list(TeamFileIndex(project.locate_team_file()).list_deleted(services))
