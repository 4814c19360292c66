"""`CloneResolver`: what a fresh clone gets with a profile's key.

It has the files that git tracks and the team's files as they are here, committed or not. Its store and its environment
are empty.
"""

import os
from typing import TYPE_CHECKING, Final, Self

from factorywager.errors import NotFoundError
from factorywager.flow import Deadline
from factorywager.model import __version__
from factorywager.model.paths import identify_path
from factorywager.project.location import LOCAL_MANIFEST_NAME, is_within
from factorywager.project.manifest.deployed_profiles import is_deployed_profile
from factorywager.project.project import open_manifest, parse_version
from factorywager.project.sources.source import AbsentSource, FailedSource
from factorywager.project.team.entries import list_team_refs
from factorywager.project.team.file import TeamFileIndex
from factorywager.stores.memory import MemoryStore
from factorywager.stores.provider import find_store_address, is_user_store
from factorywager.stores.team import storage
from factorywager.stores.team.file import STORE
from factorywager.system.git import read_git
from factorywager.system.repositories import find_worktree_root
lazy from factorywager.project.manifest.effective import compile_files
lazy from factorywager.project.manifest.profiles import collect_profiles
lazy from factorywager.project.manifest_search import ManifestSearch

from .preview_resolvers import NOT_ASKED, ListingResolver, PreviewResolver

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from factorywager.flow import Flow
    from factorywager.project.outcome import ValueOutcome
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver
    from factorywager.project.sources.search import ChainLookup
    from factorywager.project.sources.source import Source

_GIT_TIMEOUT: Final = 30  # seconds


class SharedFiles:
    """The files that a clone has. One object serves all folders and profiles of a repository.

    Attributes:
        top: the repository's root.
        untracked: the paths that a clone lacks, among those that `ask_git` has got.
    """

    def __init__(self, project: Project) -> None:
        self.top = find_worktree_root(project.root) or project.root
        self.untracked: set[str] = set()
        self._asked: set[str] = set()
        self._indexes: dict[str, TeamFileIndex] = {}

    def ask_git(self, paths: Iterable[str]) -> Flow[None]:
        """Update `untracked`. Without git, as in an unpacked release, every file counts as shared."""
        new = {path for path in paths if path not in self._asked and is_within(path, self.top)}
        if not new:
            return
        self._asked |= new
        arguments = ("--literal-pathspecs", "ls-files", "-z", "--", *sorted(new))
        output = yield from read_git(self.top, Deadline(_GIT_TIMEOUT), *arguments)
        if output is not None:
            tracked = {os.path.normpath(os.path.join(self.top, name)) for name in os.fsdecode(output).split("\0")}
            self.untracked |= new - tracked

    def open_team(self, resolver: Resolver) -> TeamFileIndex | None:
        """Return the team's files for a folder; ``None`` if it has none."""
        path = storage.find(find_store_address(STORE, resolver.settings) or resolver.project.locate_team_file())
        if path not in self._indexes and os.path.lexists(path):
            self._indexes[path] = TeamFileIndex(path)
        return self._indexes.get(path)


class CloneResolver(PreviewResolver):
    """Create it with `open_clone`."""

    files: SharedFiles
    team: TeamFileIndex

    @classmethod
    def open_clone(cls, resolver: Resolver, files: SharedFiles) -> Flow[Self | None]:
        """Return the clone for a resolver's folder and profiles; ``None`` if the project shares nothing with a team."""
        project = yield from _load_shared_project(resolver, files)
        team = files.open_team(resolver) if project and project.manifest.reads_team else None
        if project is None or team is None:
            return None

        # The user's store would also answer the `fw://` references in the team's values.
        operations = resolver.operations
        if is_user_store(operations.name):
            operations = operations.on(MemoryStore())
        clone = cls.derive(resolver, project, operations)
        clone.limit_environment({})
        clone.files = files
        clone.team = team
        yield from clone._hide_untracked_files(resolver)
        return clone

    def list_shared_variables(self) -> list[str]:
        """Return the variables that are meant to come from the team, or may be composed of such ones."""
        manifest = self.manifest
        return [
            name
            for name, declaration in manifest.declarations.items()
            if declaration.compose is not None or list_team_refs(manifest, declaration)
        ]

    def _hide_untracked_files(self, resolver: Resolver) -> Flow[None]:
        layouts = self.dotenv.layouts
        self.dotenv.reuse_files(resolver.dotenv)
        paths = [path for layout in layouts for file in layout.files for path in (file.path, file.real_path)]
        paths += filter(None, map(self.project.locate_source_file, self.manifest.sources))
        yield from self.files.ask_git(filter(os.path.lexists, paths))

        for layout in layouts:
            tracked = [file for file in layout.files if self.files.untracked.isdisjoint((file.path, file.real_path))]
            imported = [file for file in layout.imported if file in tracked]
            layout.reload()
            layout.files = tracked
            layout.imported = imported
            layout.is_set_up = any(map(layout.is_marked, imported))  # a clone has none of this user's records

    def _find_stand_in(self, name: str) -> Source | None:
        path = self.project.locate_source_file(name)
        store = self.name_store(name)
        if path in self.files.untracked or is_user_store(store) or store == MemoryStore.name:
            return AbsentSource(name, path or store)
        # A server may have its own file outside the repository, such as one in /run/secrets.
        if path is not None and not is_within(identify_path(path), self.files.top):
            return FailedSource(name, NOT_ASKED)
        return super()._find_stand_in(name)

    def _finish_lookups(self, lookups: Mapping[str, ChainLookup], *, mint: bool) -> Flow[dict[str, ValueOutcome]]:
        profile = self.manifest.profiles[-1]
        for lookup in lookups.values():
            # Such a variable is meant to come from the server's own store or environment.
            if lookup.source is None and not list_team_refs(self.manifest, lookup.declaration):
                lookup.failure = NOT_ASKED
            elif file := self._find_closed_file(lookup):
                lookup.failure = NotFoundError(f"it is only in {file}, which {profile}'s key cannot read", store=STORE)
                if lookup.value is not None:
                    lookup.value.wipe()
        return super()._finish_lookups(lookups, mint=mint)

    def _find_closed_file(self, lookup: ChainLookup) -> str | None:
        """Return the name of the team file in which a search has ended, if the profile's key does not open it."""
        profile = self.manifest.profiles[-1]
        if lookup.source is None or lookup.service is None or self.name_store(lookup.source.name) != STORE:
            return None
        if not is_deployed_profile(profile) or self.team.can_profile_read(profile, lookup.service):
            return None
        return self.team.name_file(lookup.service)


class ListingCloneResolver(ListingResolver, CloneResolver):
    """A clone that reads no stored value."""


def _load_shared_project(resolver: Resolver, files: SharedFiles) -> Flow[Project | None]:
    """Return the project without its untracked local manifests; ``None`` if the profile exists only with them."""
    project = resolver.project
    local_paths = {path for path in project.existing_paths if os.path.basename(path) == LOCAL_MANIFEST_NAME}
    yield from files.ask_git(local_paths)
    folders = set(map(os.path.dirname, local_paths & files.untracked))
    if not folders:
        return project
    *weaker, profile = project.manifest.profiles
    manifests = ManifestSearch(project.directory, os.environ).find_all(project.manifest.profiles)
    layers = [layer for layer in manifests.layers if layer.role != "local" or layer.directory not in folders]
    selected = [*(name for name in weaker if name in resolver.settings.profiles), profile]
    manifest, _ = compile_files(layers, selected, parse_version(__version__))
    if manifest is None or profile not in collect_profiles(layers):
        return None
    return project._replace(manifest=open_manifest(manifest.document, project.directory))
