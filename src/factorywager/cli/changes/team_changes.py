"""Keep a secret in sync between the user's store and the team file, or warn that the copies differ.

A rotation updates every copy of the old value (`addons/rotation`). Any other change may be meant for one
machine, so it leaves the other copy as it is, and prints the command that changes it.
"""

import copy
import os
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, cast

from factorywager.cli.entries.naming import find_named_declaration, find_project
from factorywager.cli.project import current
from factorywager.errors import ConflictError, FactoryWagerError, UnavailableError, join_hint
from factorywager.model import Ref, Secret
from factorywager.model.ref import describe_own_store
from factorywager.model.settings import Settings
from factorywager.project.team.chosen_versions import record_current_version
from factorywager.project.team.copies import EntryPair, TeamCopies, read_entries, wipe_entries
from factorywager.project.team.file import TeamFileIndex
from factorywager.project.team.known_copies import forget_copy, mark_written
from factorywager.project.team.overrides import forget_choice, has_choice
from factorywager.stores.team import storage
from factorywager.stores.team.file import STORE, TEAM_FILE_NAME
from factorywager.stores.team.profiles import OutsiderError
lazy from factorywager.cli.entries.hints import may_change_meaning
lazy from factorywager.project.inventory import take_inventory

from .remaining_values import make_reported_entries

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.manifest.compiled import Manifest
    from factorywager.stores.team.store import TeamStore


class TeamCopyUpdater:
    """Updates or reports the copies in the other store: the team file, or with ``--store team`` the user's.

    Attributes:
        in_team: whether the command works on the team file.
        operations: the other store, for comparisons.
        writer: the other store, for a change that the user has asked for.
        personal: the user's entries that this command gives a value which they want to keep to themselves.
    """

    def __init__(self, session: Session, manifest: Manifest) -> None:
        self._session = session
        self.in_team = session.settings.store == STORE
        settings = Settings.current() if self.in_team else session.settings
        self._own_store = settings.named_store
        self.writer = session.open_store(settings.store if self.in_team else STORE)
        self.personal: set[Ref] = set()
        self.use_manifest(manifest)

    def use_manifest(self, manifest: Manifest) -> None:
        """Pair the entries by this manifest, which may have a declaration that the command adds."""
        selected = self._session.operations
        own, team = (self.writer, selected) if self.in_team else (selected, self.writer)
        self.manifest = manifest
        self.copies = copies = TeamCopies(manifest, own, team, self._own_store)
        self.operations = copies.own if self.in_team else copies.team

    def close(self) -> None:
        self.writer.close()

    def name_other_place(self, ref: Ref) -> str:
        """Where the other store has an entry, for messages."""
        return self._describe(self.operations) if self.in_team else TeamFileIndex("").name_file(ref.service)

    def find_copy(self, ref: Ref) -> Ref | None:
        """The entry of the other store that belongs to one of the command's store, whether or not it exists."""
        pair = self.copies.find_pair(ref, in_team=self.in_team)
        return None if pair is None else self._split(pair)[1]

    def find_obstacles(self, pairs: Collection[EntryPair]) -> Flow[dict[EntryPair, str]]:
        """Why these secrets must not be copied or deleted here. That replaces the advice to do so."""
        team = self.copies.team
        terms = team.terms()
        store = cast("TeamStore", (yield from team.serving(terms)))
        older = yield from self.copies.find_older(pairs)
        rejected: dict[str, str] = {}
        for service in {pair.team.service for pair in pairs if pair not in older}:
            try:
                yield from store.check_writable(service, {}, terms)
            except (ConflictError, OutsiderError) as error:
                rejected[service] = join_hint(error)
        obstacles = {pair: older.get(pair) or rejected.get(pair.team.service) for pair in pairs}
        return {pair: obstacle for pair, obstacle in obstacles.items() if obstacle}

    def warn_if_stale(self, ref: Ref, *, deleted: bool = False) -> None:
        """Warn if the other store keeps a value that this entry no longer has."""
        if (pair := self.copies.find_pair(ref, in_team=self.in_team)) is not None:
            self._compare({pair: deleted}, in_team=self.in_team)

    def warn_of_changes(self, changes: Mapping[tuple[str, Ref], bool]) -> None:
        """Warn of each copy that keeps a value that its changed entry no longer has.

        Args:
            changes: see `ChangeLog.entries`.
        """
        session = self._session
        own: dict[EntryPair, bool] = {}  # each with whether the entry was deleted
        team: dict[EntryPair, bool] = {}
        written_elsewhere: dict[str, list[Ref]] = {}  # by service, such as another profile's
        for (store, ref), is_deleted in changes.items():
            pair = self._find_pair(store, ref)
            if pair is None:
                if store == self.copies.own.name and not is_deleted and ref.service not in self.manifest.services:
                    written_elsewhere.setdefault(ref.service, []).append(ref)
            elif store == STORE:
                team[pair] = is_deleted
            else:
                own[pair] = is_deleted

        # A secret that has changed in both stores is compared only once.
        for pair in own:
            team.pop(pair, None)

        if not session.dry_run:
            mark_written(self.copies.own.name, (pair.own for pair in own))
            self._record_choices(own)
            for service, refs in written_elsewhere.items():
                self._record_elsewhere(service, refs)
            if session.intent.runs("keep_imported"):
                self._keep_imported([ref for store, ref in changes if store == self.copies.own.name])

        if not session.intent.runs("team_deletions"):
            own = _omit_deleted(own)
            team = _omit_deleted(team)

        self._compare(own, in_team=False)
        self._compare(team, in_team=True)

        if not session.dry_run:
            for ref in [ref for store, ref in changes if store == self.copies.own.name]:
                session.run(record_current_version(self.copies.own, ref))

    def find_copies(self, service: str) -> TeamCopies | None:
        """Return what compares the two stores for a service of any profile or app; ``None`` if it is not one."""
        project = find_project(self._session, service)
        if project is None:
            return None
        return TeamCopies(project.manifest, self.copies.own, self.copies.team, self._own_store)

    def find_outdated(self, service: str) -> set[Ref]:
        """The user's entries in a service of any profile or app that `run` skips, because the team's are newer."""
        copies = self.find_copies(service)
        if copies is None:
            return set()
        differences = self._session.run(copies.find_differences(copies.manifest.declarations.values()))
        return {difference.pair.own for difference in differences if difference.is_outdated}

    def keep_personal(self, ref: Ref) -> None:
        """Record that the user wants a new entry of any profile or app in place of the team's value."""
        self.personal.add(ref)
        copies = self.find_copies(ref.service)
        pair = None if copies is None else copies.find_pair(ref, in_team=False)
        if pair is not None:
            mark_written(self.copies.own.name, [ref])
            self._session.run(self.copies.record_overrides([pair]))
            self._session.run(self.copies.record_overrides([pair], "choice"))
            self._session.run(record_current_version(self.copies.own, ref))

    def _record_choices(self, changed: Collection[EntryPair]) -> None:
        """A value that has come in any other way than by the answer ``mine`` may be a forgotten push."""
        for pair in changed:
            if pair.own in self.personal:
                self._session.run(self.copies.record_overrides([pair], "choice"))
            elif self._session.intent.runs("forget_choices"):
                forget_choice(self.copies.own.name, pair.own)
            elif has_choice(self.copies.own.name, pair.own):
                self.personal.add(pair.own)

    def _keep_imported(self, refs: Collection[Ref]) -> None:
        """Record imported values that differ from the team's as personal. Warn now, and not at every start."""
        session = self._session
        for copies in filter(None, map(self.find_copies, {ref.service for ref in refs})):
            with suppress(FactoryWagerError):  # such as for an outsider of the profile
                differences = session.run(copies.find_differences(copies.manifest.declarations.values()))
                pairs = [change.pair for change in differences if change.may_keep and change.pair.own in refs]
                session.run(copies.record_overrides(pairs, "choice"))
                obstacles = session.run(self.find_obstacles(pairs))
                ahead = session.run(copies.find_ahead(pairs))
                for pair in pairs:
                    self.personal.add(pair.own)
                    push = copies.advice.format_copy_command(pair, to_team=True, is_ahead=pair in ahead)
                    advice = obstacles.get(pair) or f"to share it, run {push}"
                    session.output.warning(f"{copies.advice.label_pair(pair)} was imported for you only; {advice}")

    def _record_elsewhere(self, service: str, refs: Iterable[Ref]) -> None:
        """Record the copies that a command has written in another profile or app, so that they can become outdated."""
        with suppress(FactoryWagerError):  # such as for an outsider of the profile
            copies = self.find_copies(service)
            if copies is not None:
                pairs = [pair for ref in refs if (pair := copies.find_pair(ref, in_team=False)) is not None]
                for pair in self._session.run(copies.record_equal(pairs)):
                    forget_choice(copies.own.name, pair.own)

    def _find_pair(self, store: str, ref: Ref) -> EntryPair | None:
        session, copies = self._session, self.copies
        if store == STORE:
            return copies.find_pair(ref, in_team=True)
        if store != copies.own.name:
            return None
        if session.intent.prefers_shared_service and session.in_project and ref.service == session.shared_service:
            pair = copies.find_pair(Ref(session.service, ref.name), in_team=False)
            return pair and pair._replace(own=ref)
        return copies.find_pair(ref, in_team=False)

    def _compare(self, pairs: Mapping[EntryPair, bool], *, in_team: bool) -> None:
        """Compare the entries that changed in one store, each with whether it was deleted, with their copies."""
        session, copies = self._session, self.copies
        other_store = copies.own if in_team else copies.team
        try:
            same, stale, errors = self._find_same_and_stale(pairs, in_team=in_team)
        except FactoryWagerError as error:
            if in_team and isinstance(error, UnavailableError):  # a CI job has no store of its own
                return
            names = ", ".join(pair.name for pair in pairs)
            session.output.warning(
                f"{self._describe(other_store)} may still have the old value of {names}: {error.message}"
            )
            return

        # A value that equals the team's is a copy, and no longer a personal choice.
        session.run(copies.record_copies(same))
        for pair in same:
            forget_choice(copies.own.name, pair.own)
            session.run(record_current_version(copies.own, pair.own))

        if session.intent.overrides_team and not in_team and not session.dry_run:
            written = list(_omit_deleted(stale))
            session.run(copies.record_overrides(written))

        unreported = self._select_unreported(stale, other_store.name, in_team=in_team)
        if in_team:
            self._warn_of_own_values(unreported)
        else:
            self._warn_of_team_values(unreported, errors)

    def _find_same_and_stale(
        self, pairs: Mapping[EntryPair, bool], *, in_team: bool
    ) -> tuple[set[EntryPair], dict[EntryPair, bool], dict[Ref, FactoryWagerError]]:
        """Split the pairs by whether the copy equals the changed entry. A pair without a copy is in neither part.

        The third result has the error of each copy that cannot be read.
        """
        session, copies = self._session, self.copies
        changed_store, other_store = (copies.team, copies.own) if in_team else (copies.own, copies.team)
        refs = {pair: _order_entries(pair, team_first=in_team) for pair in pairs}
        errors: dict[Ref, FactoryWagerError] = {}
        other_values: dict[Ref, Secret | None] = {}
        new_values: dict[Ref, Secret | None] = {}
        try:
            other_values = session.run(read_entries(other_store, (other for _, other in refs.values()), errors))
            if not session.dry_run:
                with_copy = (changed for changed, other in refs.values() if other in other_values)
                new_values = session.run(read_entries(changed_store, with_copy))

            same, stale = set(), {}
            for pair, (changed, other) in refs.items():
                if changed in new_values and (new_values[changed] == other_values[other] or self._was_copied(pair)):
                    same.add(pair)
                elif other in other_values:
                    stale[pair] = pairs[pair]
            return same, stale, errors
        finally:
            wipe_entries(other_values)
            wipe_entries(new_values)

    def _was_copied(self, pair: EntryPair) -> bool:
        """Whether `copy` has reported both entries. They count as equal, because a protected target cannot be read."""
        # A rename reports both entries too, but moves a personal value beside the team's.
        if pair.own in self.personal:
            return False
        reported = self._session.get_cached(make_reported_entries)
        return {(self.copies.own.name, pair.own), (STORE, pair.team)} <= reported

    def _select_unreported(
        self, stale: Mapping[EntryPair, bool], other_store: str, *, in_team: bool
    ) -> dict[EntryPair, bool]:
        """Leave out the copies that the user knows of: the command has named them, or the user chose to differ."""
        declined = {(STORE, pair.team) for pair in stale if pair.own in self.personal}
        known = self._session.get_cached(make_reported_entries) | declined

        unreported = {}
        for pair, is_deleted in stale.items():
            _, other = _order_entries(pair, team_first=in_team)
            if (other_store, other) not in known:
                unreported[pair] = is_deleted
        return unreported

    def _warn_of_own_values(self, pairs: Mapping[EntryPair, bool]) -> None:
        """Warn of the user's differing entries that `run` still uses. It skips a copy that is only outdated."""
        changed_side = self._session.run(self.copies.find_changes(pairs))
        used = {pair: is_deleted for pair, is_deleted in pairs.items() if is_deleted or changed_side[pair] != "team"}
        self._warn_of_copies(used, {}, in_team=True)

    def _warn_of_team_values(self, pairs: Mapping[EntryPair, bool], errors: Mapping[Ref, FactoryWagerError]) -> None:
        """Warn of the team's entries that `_compare` has found to differ. Some of the user's must not be shared."""
        session, copies = self._session, self.copies
        written = () if session.dry_run else pairs
        problems = {}
        session.run(copies.find_protected(written))  # for the advice
        if session.intent.runs("team_replaced"):
            for pair in session.run(copies.find_replaced(written)):
                forget_copy(copies.own.name, pair.own)  # it is no change of the user's, but an outdated copy
                problems[pair] = copies.advice.describe_replaced(pair)
        if not session.intent.runs("team_values"):
            return

        problems |= {pair: copies.advice.describe_exposed(pair) for pair in session.run(copies.find_exposed(written))}
        team_errors = {pair: errors[pair.team] for pair in pairs if pair.team in errors}
        problems |= session.run(copies.describe_unreadable(team_errors))
        self._warn_of_copies(pairs, problems, in_team=False)

    def _format_delete_command(self, pair: EntryPair, *, in_team: bool) -> str:
        return self.copies.advice.format_delete_command(
            pair, in_team=in_team, is_exact=may_change_meaning(self._session)
        )

    def _warn_of_copies(
        self, pairs: Mapping[EntryPair, bool], problems: Mapping[EntryPair, str], *, in_team: bool
    ) -> None:
        """Warn of each copy that differs.

        Args:
            problems: warnings that replace the advice to change the copy too.
        """
        if not pairs:
            return

        session, copies = self._session, self.copies
        protected = session.run(copies.find_protected(pairs))
        obstacles = session.run(self.find_obstacles(pairs))
        ahead = session.run(copies.find_ahead(pairs))

        has = "would keep" if session.dry_run else "still has"
        for pair, is_deleted in pairs.items():
            place = describe_own_store(copies.own.name) if in_team else copies.advice.name_file(pair)
            if pair in obstacles:
                text = f"{place} keeps its value of {pair.name}: {obstacles[pair]}"
            elif pair in problems:
                text = problems[pair]
            elif is_deleted:
                command = self._format_delete_command(pair, in_team=not in_team)
                text = f"{place} {has} {pair.name}, so `fw run` will still use it; to delete it there, run {command}"
            else:
                command = copies.advice.format_copy_command(
                    pair, to_team=not in_team, is_ahead=pair in ahead, is_protected=pair in protected
                )
                text = f"{place} {has} a different value of {pair.name}; to replace it, run {command}"
            session.output.warning(text)

    def _describe(self, operations: Operations) -> str:
        return TEAM_FILE_NAME if operations.name == STORE else describe_own_store(operations.name)

    def _split(self, pair: EntryPair) -> tuple[Ref, Ref]:
        """The entry in the command's store, and the other one."""
        return _order_entries(pair, team_first=self.in_team)


def _omit_deleted(pairs: Mapping[EntryPair, bool]) -> dict[EntryPair, bool]:
    return {pair: is_deleted for pair, is_deleted in pairs.items() if not is_deleted}


def _order_entries(pair: EntryPair, *, team_first: bool) -> tuple[Ref, Ref]:
    return (pair.team, pair.own) if team_first else (pair.own, pair.team)


def get_team_copy_updater(session: Session) -> TeamCopyUpdater | None:
    """Return the updater, or ``None`` unless the project uses both a team file and a store of the user's own."""
    return session.get_cached(_open_team_copy_updater)


def _open_team_copy_updater(session: Session) -> TeamCopyUpdater | None:
    manifest = current.team_manifest(session) if session.may_have_copies else None
    if manifest is None or not os.path.lexists(storage.find("")):
        return None
    own_store = (Settings.current() if session.settings.store == STORE else session.settings).store
    return None if own_store.partition("://")[0] == STORE else TeamCopyUpdater(session, manifest)


def find_push_obstacle(session: Session, ref: Ref, *, in_team: bool = False) -> str | None:
    """See `TeamCopyUpdater.find_obstacles`; ``None`` also if the team file cannot be read.

    Args:
        in_team: whether ``ref`` is the team's entry, and not the user's.
    """
    with suppress(FactoryWagerError):
        updater = get_team_copy_updater(session)
        if updater is not None and (pair := updater.copies.find_pair(ref, in_team=in_team)) is not None:
            return session.run(updater.find_obstacles([pair])).get(pair)
    return None


def find_outdated_copies(session: Session, refs: Iterable[Ref]) -> set[Ref]:
    """See `TeamCopyUpdater.find_outdated`, for the services of these entries; none if the team file cannot be read."""
    outdated: set[Ref] = set()
    for service in {ref.service for ref in refs}:
        with suppress(FactoryWagerError):
            updater = get_team_copy_updater(session)
            if updater is not None and not updater.in_team:
                outdated |= updater.find_outdated(service)
    return outdated


def choose_session(session: Session, name: str) -> Session:
    """Switch to the team file if only it has the variable and no store was specified; else return ``session``."""
    declaration = find_named_declaration(session, name)
    if declaration is None or session.options.store is not None or get_team_copy_updater(session) is None:
        return session
    resolver = current.resolver(session)
    places = session.run(
        take_inventory(resolver, [declaration.variable], everywhere=False, follows_main="never")
    ).places
    manifest = resolver.manifest

    # With `--profile production`, the values that production only inherits count only if it has none of its own.
    stored = [place for place in places if place.kind == "store"]
    in_profile = [
        place
        for place in stored
        if place.ref is None or manifest.select_service(place.ref.service) == place.ref.service
    ]
    deciding = in_profile or stored

    source_kinds = {manifest.sources[place.source.name]["kind"] for place in deciding if place.source is not None}
    is_only_in_team_file = STORE in source_kinds and "store" not in source_kinds
    if not is_only_in_team_file:
        return session

    file = TeamFileIndex("").name_file(manifest.services[0])
    if in_profile:
        session.output.note(f"{declaration.variable} is stored in {file}. Commit that file after it changes.")
    elif session.intent.overrides_team:
        session.output.note(f"This profile's own {declaration.variable} goes to {file}. Commit that file afterwards.")
    return get_team_session(session)


def get_team_session(session: Session) -> Session:
    """The same command with ``--store team``; it is closed with ``session``."""
    return session.get_cached(_open_team_session)


def _open_team_session(session: Session) -> Session:
    options = copy.copy(session.options)
    options.store = STORE
    return type(session)(session.command, options, session.output, ends_process=session.ends_process)
