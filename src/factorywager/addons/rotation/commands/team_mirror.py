"""`TeamMirror`: keeps the team file and the user's own copies in sync during a rotation."""

from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, cast

from factorywager.addons.rotation.record import list_unfinished
from factorywager.cli.changes.remaining_values import make_reported_entries
from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_project
from factorywager.cli.terminal.progress import track_steps
from factorywager.errors import CanceledError, ConflictError, FactoryWagerError
from factorywager.model import Ref, Secret
from factorywager.model.operation import Verb
from factorywager.model.settings import Settings
from factorywager.project.team.copies import EntryPair, TeamCopies, read_entries, wipe_entries
from factorywager.project.team.file import TeamFileIndex, list_team_entries
from factorywager.stores.team.file import STORE

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from factorywager.cli.session import Session
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.project import Project
    from factorywager.stores.store import Store, Terms
    from factorywager.stores.team.store import TeamStore


class TeamStores:
    """The team file and the user's own store, one of which is the command's. Get it with `Session.get_cached`.

    Attributes:
        is_team_selected: whether the command's store is the team file.
        own: ``None`` if the command's store is a team file, and no project keeps copies of it.
        own_store: its name for ``--store``; ``None`` for the default one.
    """

    def __init__(self, session: Session) -> None:
        self._session = session
        self._copies: dict[str, TeamCopies | None] = {}
        self._opened: Operations | None = None
        self.is_team_selected = is_team_selected(session)
        self.has_copies = get_team_copy_updater(session) is not None
        if not self.is_team_selected:
            self._opened = session.open_store(STORE)
        elif self.has_copies:
            self._opened = session.open_store(Settings.current().store)
        self.own_store = (Settings.current() if self.is_team_selected else session.settings).named_store
        self.own = self._opened if self.is_team_selected else session.operations
        self.team = session.operations if self.is_team_selected else cast("Operations", self._opened)

    def close(self) -> None:
        if self._opened is not None:
            self._opened.close()

    @cached_property
    def index(self) -> TeamFileIndex:
        """Read once for all apps, so it is only good for the names of the files."""
        return TeamFileIndex("")

    def view_team(self) -> Session:
        """Return the command's session, with the team file as its store."""
        return self._session if self.is_team_selected else self._session.switch_store(STORE, self.team)

    def find_project(self, ref: Ref) -> Project | None:
        """Return the app and the profile that an entry belongs to, anywhere in the repository."""
        entry_name = get_hint_builder(self._session).find_name(ref, STORE)
        return (entry_name and entry_name.project) or find_project(self._session, ref.service)

    def find_copies(self, ref: Ref) -> TeamCopies | None:
        """Return the `TeamCopies` that compares the two stores for an entry's project."""
        if self.own is None or not self.has_copies or self._session.is_foreign(ref.service, self.own.name):
            return None
        if ref.service not in self._copies:
            project = self.find_project(ref)
            self._copies[ref.service] = project and TeamCopies(project.manifest, self.own, self.team, self.own_store)
        return self._copies[ref.service]


class TeamMirror:
    """The `Mirror` of a rotation in a team project.

    Args:
        in_team: whether the rotation changes the team file, so that the user's store has the copies.
        is_exposed: whether it replaces an exposed value, so that any exposed value of the user's counts as a copy.
    """

    def __init__(self, session: Session, *, in_team: bool, is_exposed: bool = False) -> None:
        self._session = session
        self._stores = session.get_cached(TeamStores)
        self._in_team = in_team
        self._is_exposed = is_exposed

    def prepare(self, refs: Sequence[Ref]) -> Flow[dict[Ref, Secret]]:
        tracked = track_steps(self._session.output, "comparing with the team file", refs)
        pairs = [located for located in map(self._find_pair, tracked) if located is not None]
        yield from self._check_team_file(refs if self._in_team else [pair.team for _, pair in pairs])
        unwritten: dict[Ref, Secret] = {}
        yield from self._check_no_other_rotation(pairs)
        for copies, pair in pairs:
            if not self._in_team:
                unwritten |= yield from self._refresh_copy(copies, pair, may_create=pair.own != refs[0])
            elif not self._session.dry_run:
                yield from self._identify_copy(copies, pair)
        return unwritten

    def update(self, ref: Ref, replaced: Sequence[Secret], value: Secret) -> Flow[None]:
        if (located := self._find_pair(ref)) is None:
            return
        copies, pair = located

        operations = copies.own if self._in_team else copies.team
        other = pair.own if self._in_team else pair.team
        try:
            stored = yield from read_entries(operations, [other])
        except FactoryWagerError:  # the user is no member, or has no store; `Session.finish_changes` names the copy
            return
        is_current = stored.get(other) == value
        is_copy = stored.get(other) in replaced
        wipe_entries(stored)
        if other not in stored or is_current:
            return

        if not is_copy and self._in_team:  # it is protected, or was outdated before
            is_copy = (yield from copies.find_changes([pair]))[pair] == "team"
        if not is_copy and self._is_exposed:
            is_copy = bool((yield from copies.find_exposed([pair])))  # an earlier value of the team's
            if not is_copy:
                yield from self._warn_of_own_value(copies, pair)
        if not is_copy:
            return

        yield from operations.set(other, Secret(value.bytes))
        yield from self._record_copy(copies, pair)
        if not self._in_team:
            label = label_secret(self._session, ref)
            file = self._stores.index.name_file(pair.team.service)
            self._session.output.note(f"Also updated {label} in {file}; commit it.")

    def _warn_of_own_value(self, copies: TeamCopies, pair: EntryPair) -> Flow[None]:
        """Say that the user's value hides the new one. `Session.finish_changes` covers only the selected profile."""
        reported = self._session.get_cached(make_reported_entries)
        if (copies.own.name, pair.own) in reported:
            return
        reported.add((copies.own.name, pair.own))
        is_protected = pair in (yield from copies.find_protected([pair]))
        pull = copies.advice.format_copy_command(pair, to_team=False, is_protected=is_protected)
        self._session.output.warning(
            f"your own value of {copies.advice.describe_own(pair)} was not replaced, "
            f"so your app and your hosts still get it; to use the team's new value, run {pull}"
        )

    def _find_pair(self, ref: Ref) -> tuple[TeamCopies, EntryPair] | None:
        copies = self._stores.find_copies(ref)
        pair = None if copies is None else copies.find_pair(ref, in_team=self._in_team)
        return None if copies is None or pair is None else (copies, pair)

    def _check_team_file(self, refs: Collection[Ref]) -> Flow[None]:
        """Reject a rotation whose value could not reach the team, or that starts from a replaced value."""

        def check(store: Store, terms: Terms) -> Flow[None]:
            team = cast("TeamStore", store)
            for ref, advice in (yield from team.checkout.find_older_entries(refs, terms)).items():
                label = label_secret(self._session, ref)
                raise ConflictError(f"{label} was not rotated: {advice.message}", hint=advice.hint)
            shared = set(refs) if self._in_team else set(refs).intersection(list_team_entries())
            for service in {ref.service for ref in shared}:
                yield from team.check_writable(service, {}, terms)

        try:
            if refs:
                yield from self._stores.team.internally("checked before a rotation").administer(Verb.STATUS, check)
        except FactoryWagerError as error:  # somebody who cannot read the team file rotates their own value
            if self._in_team or isinstance(error, ConflictError | CanceledError):
                raise

    def _check_no_other_rotation(self, pairs: Sequence[tuple[TeamCopies, EntryPair]]) -> Flow[None]:
        """Each store has its own journals, and two rotations of one secret would revoke each other's values."""
        if not pairs:
            return
        copies = pairs[0][0]
        others = {pair.own if self._in_team else pair.team for _, pair in pairs}
        for rotated in (yield from list_unfinished(copies.own if self._in_team else copies.team)):
            if not others.isdisjoint(rotated.refs):
                raise rotated.make_unfinished_error()

    def _refresh_copy(self, copies: TeamCopies, pair: EntryPair, *, may_create: bool) -> Flow[dict[Ref, Secret]]:
        """Update an outdated copy, because the team's value is the one to replace. A dry run returns that instead.

        Args:
            may_create: whether to copy a value that only the team has, such as that of a teammate's app.
        """
        try:
            is_needed = may_create
            if (yield from copies.own.exists(pair.own)):
                is_needed = (yield from copies.find_changes([pair]))[pair] == "team"
            value = (yield from read_entries(copies.team, [pair.team])).get(pair.team) if is_needed else None
        except FactoryWagerError:
            return {}
        if value is None:
            return {}
        if self._session.dry_run:
            return {pair.own: value}
        yield from copies.own.set(pair.own, value)
        yield from self._record_copy(copies, pair)
        return {}

    def _identify_copy(self, copies: TeamCopies, pair: EntryPair) -> Flow[None]:
        """Unlock a protected entry if only its value can tell whether it is a copy of the team's."""
        own = self._stores.own
        with suppress(FactoryWagerError):
            is_known = (yield from copies.find_changes([pair]))[pair] in ("neither", "team")
            if own is not None and not is_known and self._session.can_prompt_at_terminal:
                wipe_entries((yield from read_entries(own, [pair.own])))

    def _record_copy(self, copies: TeamCopies, pair: EntryPair) -> Flow[None]:
        """Record that both entries are equal, which `Session.finish_changes` cannot see if one is protected."""
        yield from copies.record_copies([pair])
        self._session.get_cached(make_reported_entries).update({(copies.own.name, pair.own), (STORE, pair.team)})


def is_team_selected(session: Session) -> bool:
    """Whether the command's store is a team file."""
    return session.settings.store.partition("://")[0] == STORE
