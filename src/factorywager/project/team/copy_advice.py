"""`CopyAdvice`: the warnings about a secret's two copies, and the commands that make them equal again."""

from collections.abc import Collection
from functools import cached_property
from typing import TYPE_CHECKING

from factorywager.model import Ref
from factorywager.model.ref import describe_own_store
from factorywager.model.reference import format_reference
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.project.manifest.compiled import DEFAULT_PROFILE, Manifest
from factorywager.stores.team.file import STORE
from factorywager.stores.team.profiles import find_profile
lazy from factorywager.project.hints import HintBuilder

lazy from .file import TeamFileIndex

if TYPE_CHECKING:
    from .copies import EntryPair


class CopyAdvice:
    """Describes the pairs of a `TeamCopies`. It reads no value.

    Args:
        own: the user's store, of which only the name is used.
        own_store: see `TeamCopies`.
        unprotected: the user's entries that are known not to be protected. The caller may add to it.
    """

    def __init__(
        self, manifest: Manifest, own: Operations, own_store: str | None, unprotected: Collection[Ref]
    ) -> None:
        self._manifest = manifest
        self._own = own
        self._own_store = own_store
        self._unprotected = unprotected

    def describe_exposed(self, pair: EntryPair) -> str:
        """Return the warning for a pair of `TeamCopies.find_exposed` whose entries differ."""
        return (
            f"{self.describe_own(pair)} differs from {self.name_file(pair)}, and a removed member or an outsider "
            f"knows yours; {self.advise_pull(pair)}"
        )

    def describe_replaced(self, pair: EntryPair) -> str:
        """Return the warning for a pair of `TeamCopies.find_replaced`."""
        return f"{self.describe_own(pair)} has a value that the team has replaced; {self.advise_pull(pair)}"

    def describe_own(self, pair: EntryPair) -> str:
        """Return the words for the user's entry of a pair."""
        return f"{self.label_pair(pair)} in {describe_own_store(self._own.name)}"

    def label_pair(self, pair: EntryPair) -> str:
        """Return a pair's name with its profile, as a warning may be about another one than the command's."""
        profile = find_profile(pair.own.service)
        return f"{pair.name} ({profile})" if self._manifest.is_profile_service(pair.own.service) else pair.name

    def name_file(self, pair: EntryPair) -> str:
        """Return the name of the team file that has a pair's entry."""
        return self._index.name_file(pair.team.service)

    def advise_on_difference(self, pair: EntryPair, *, is_older: bool, is_ahead: bool, is_protected: bool) -> str:
        """Say how to resolve a difference. It never advises sharing the older value."""
        if is_older:
            return f"the team's is newer; {self.advise_pull(pair)}"
        push = self.format_copy_command(pair, to_team=True, is_ahead=is_ahead, is_protected=is_protected)
        return f"to share yours, run {push}; {self.advise_pull(pair)}"

    def advise_pull(self, pair: EntryPair) -> str:
        """Say how to replace the user's value with the team's."""
        return f"to use the team's value, run {self.format_copy_command(pair, to_team=False)}"

    def format_copy_command(
        self, pair: EntryPair, *, to_team: bool, is_ahead: bool = False, is_protected: bool = False
    ) -> str:
        """The commands that give one entry the value of the other; a team file takes no protected value.

        Args:
            is_ahead: see `TeamCopies.find_ahead`.
        """
        options = () if to_team and is_ahead else ("--force",)
        if transfer := self.format_transfer(pair, "team push" if to_team else "team pull", *options):
            return transfer
        if not to_team:
            return self._format_copy(pair.team, pair.own, STORE, self._own_store or self._own.name)
        copy = self._format_copy(pair.own, pair.team, None, STORE)
        if is_protected:
            return f"`{self.hints.format_entry_command('protect', pair.own, '--undo')}`, then {copy}"
        return copy

    def format_share_command(self, source: Ref, pair: EntryPair) -> str:
        """The command that gives the team's entry the value of another entry of the user's."""
        return self._format_copy(source, pair.team, None, STORE)

    def format_delete_command(self, pair: EntryPair, *, in_team: bool, is_exact: bool = False) -> str:
        """The command that deletes one of the entries, after the other one was deleted."""
        ref, store = (pair.team, STORE) if in_team else (pair.own, None)
        format_hint = self.hints.format_exact_command if is_exact else self.hints.format_entry_command
        return f"`{format_hint('delete', ref, store=store)}`"

    def format_transfer(self, pair: EntryPair, command: str, *options: str) -> str | None:
        """Return a push or pull; ``None`` if that might skip the secret, or mean another entry."""
        name = self.hints.find_name(pair.own) if pair.own in self._unprotected and pair.own == pair.team else None
        if name is None or name.project is None:
            return None
        return f"`{self.hints.format_command(command, name.name, *options, project=name.project)}`"

    def _format_copy(self, source: Ref, target: Ref, source_store: str | None, target_store: str) -> str:
        renamed = () if source == target else (format_reference(target),)
        arguments = (*renamed, "--to-store", target_store, "--yes")
        return f"`{self.hints.format_entry_command('secret copy', source, *arguments, store=source_store)}`"

    @cached_property
    def hints(self) -> HintBuilder:
        """Makes the commands, for the user's own store and the manifest's profiles."""
        profiles = ",".join(profile for profile in self._manifest.profiles if profile != DEFAULT_PROFILE)
        return HintBuilder(Settings.current(store=self._own_store or "auto", profile=profiles or DEFAULT_PROFILE))

    @cached_property
    def _index(self) -> TeamFileIndex:
        return TeamFileIndex("")
