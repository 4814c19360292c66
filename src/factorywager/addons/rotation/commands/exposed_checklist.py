"""What is left to do for the values that a removed member or an outsider knows.

There is no record of its own. The team file tells which values are still to replace, the held rotations of the team
file which old ones are still valid, and the push records which hosts still have them.
"""

from contextlib import suppress
from typing import TYPE_CHECKING, Literal, NamedTuple

from factorywager.addons.rotation.copies import read_text_values
from factorywager.addons.rotation.exposure import describe_lost_access
from factorywager.addons.rotation.record import list_unfinished
from factorywager.addons.rotation.stray_values import StrayValues
from factorywager.cli.entries.hints import format_entry_command, get_hint_builder
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.team.team import TeamOperations
from factorywager.errors import ConflictError, FactoryWagerError
from factorywager.matching.logins import contains_secret, list_contained_secrets
from factorywager.model import Ref, Secret
from factorywager.model.ref import describe_own_store
from factorywager.model.settings import Settings
from factorywager.project.team.copies import find_exposed_in_store
from factorywager.records.journal import Stage

from .exposed_hosts import OldCopy, RecordedHosts
from .team_mirror import TeamStores

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from factorywager.addons.rotation.record import RotationRecord
    from factorywager.addons.rotation.rotations import Rotations
    from factorywager.cli.session import Session
    from factorywager.records.journal import Journal
    from factorywager.stores.team.admin import TeamStatus

type ExposedStep = Literal["replace", "deploy", "revoke", "done"]


class ExposedItem(NamedTuple):
    """One secret of the checklist.

    Attributes:
        journal: of its rotation, if that has started.
        obstacle: why its step cannot be taken now, with the next step; empty if it can.
    """

    step: ExposedStep
    journal: Journal[RotationRecord] | None = None
    obstacle: str = ""


class ExposedState(NamedTuple):
    """The checklist at one moment.

    Attributes:
        old_copies: the hosts that may have the old value of a replaced entry.
        problems: what else keeps it from being finished, as clauses; each with the profile that it is about, if known.
    """

    items: Mapping[Ref, ExposedItem]
    old_copies: list[OldCopy]
    problems: list[tuple[str | None, str]]


class ExposedChecklist:
    """Reads the state of the checklist. Close it after use."""

    def __init__(self, session: Session, rotations: Rotations) -> None:
        self._session = session
        self._rotations = rotations
        self._stores = stores = session.get_cached(TeamStores)
        self._read_status()
        held = [journal.items[0].ref for journal in self._list_held()]
        self._entries = {Ref(info.service, info.name) for info in session.run(stores.team.list())}
        self.hosts = RecordedHosts(session, stores, sorted({*self._entries, *held}))
        own = stores.own if stores.has_copies else None
        own_store = Settings.current().store if stores.is_team_selected else None
        self._strays = StrayValues(stores.team, own, self.hosts.resolvers, get_hint_builder(session), own_store)

    def close(self) -> None:
        self.hosts.close()

    def read_state(self) -> ExposedState:
        """Return what is left to do now."""
        status = self._read_status()
        items = dict.fromkeys(status.exposed, ExposedItem("replace"))

        held = self._list_held()
        old_values = self.read_old_values(held)
        replaced = self._find_replaced(held, old_values)
        old_copies = self._check_hosts(status, replaced, old_values)
        for journal in held:
            item = _build_held_item(journal, status, replaced, old_copies)
            items |= dict.fromkeys(journal.items[0].refs, item)

        items |= self._find_values_in_use(items, old_values)

        # An entry with a held rotation keeps that rotation's step, even if it also has an exposed value elsewhere.
        strays = self._session.run(self._strays.find(status, old_values))
        stray_items = {ref: ExposedItem("deploy", obstacle=advice) for ref, advice in strays.deployed.items()}
        stray_items |= {ref: ExposedItem("replace", obstacle=advice) for ref, advice in strays.stored.items()}
        items |= {ref: item for ref, item in stray_items.items() if ref not in old_values}

        # No step can be taken until a merge conflict is resolved.
        for ref, writers in status.conflicts:
            if ref in items:
                items[ref] = items[ref]._replace(obstacle=self._advise_resolving(ref, writers))

        # The checklist pushes only the values that it has replaced. Other outdated hosts are reported as problems.
        copies_to_push = [copy for copy in old_copies if not replaced.isdisjoint(copy.refs)]
        other_copies = [copy for copy in old_copies if replaced.isdisjoint(copy.refs)]
        problems = [
            *self._list_problems(status, items),
            *strays.unchecked,
            *self._list_other_rotations(),
            *self._list_other_hosts(other_copies),
        ]
        return ExposedState(dict(sorted(items.items())), copies_to_push, problems)

    def read_old_values(self, journals: Collection[Journal[RotationRecord]]) -> dict[Ref, Secret]:
        """Return the values that these rotations replace."""
        old_values: dict[Ref, Secret] = {}
        for journal in journals:
            old_values |= self._session.run(self._rotations.read_old_values(journal))
        return old_values

    def read_team_texts(self) -> dict[Ref, str]:
        """Return the values of all entries of the team that the user can read."""
        services = {ref.service for ref in self._entries}
        team = self._stores.team.internally("searched for exposed values")
        texts: dict[Ref, str] = {}
        for service in services:
            texts |= self._session.run(read_text_values(team, service, everywhere=False))
        return texts

    def _read_status(self) -> TeamStatus:
        """Raise in an older checkout, which lacks removals, values or both."""
        status = self._session.run(TeamOperations(self._stores.team).status())
        if status.older is not None:
            raise ConflictError(status.older.message, hint=status.older.hint)
        return status

    def _list_held(self) -> list[Journal[RotationRecord]]:
        journals = self._session.run(self._rotations.journals())
        return [journal for journal in journals if journal.is_unfinished and journal.items[0].is_held]

    def _find_replaced(self, held: Collection[Journal[RotationRecord]], old_values: Mapping[Ref, Secret]) -> set[Ref]:
        """Return the entries that have got their new values, and have not been set back."""
        stored = [journal for journal in held if journal.stage is Stage.ACTING and journal.items[0].is_stored]
        texts = self.read_team_texts() if stored else {}
        refs = (ref for journal in stored for ref in journal.items[0].refs)
        return {ref for ref in refs if texts.get(ref) != reveal_text(old_values[ref])}

    def _check_hosts(self, status: TeamStatus, replaced: set[Ref], old_values: Mapping[Ref, Secret]) -> list[OldCopy]:
        """Read the push records again, and return the hosts that may still have an exposed value."""
        replaced_values = {ref: old_values[ref] for ref in replaced}
        has_outsiders = bool(status.former or status.profiles)
        if has_outsiders:
            # A teammate may have rotated any other entry, and the user's hosts would still have its exposed value.
            others = self._entries - set(status.exposed) - old_values.keys()
            return self.hosts.find_old_copies(replaced | others, replaced_values)

        # A replaced value must reach its hosts even if the removed member is back.
        old_copies = self.hosts.find_old_copies(replaced, replaced_values)
        # If nothing was replaced either, even a host that could not be checked is no problem.
        return old_copies if replaced else []

    def _find_values_in_use(
        self, items: Mapping[Ref, ExposedItem], old_values: Mapping[Ref, Secret]
    ) -> dict[Ref, ExposedItem]:
        """Return the items whose old value must stay valid, because another secret or its host still has it."""
        ready = {ref: item for ref, item in items.items() if item.step == "revoke" and needs_revoking(item)}
        if not ready:
            return {}

        label = self._label
        texts = self.read_team_texts()
        holders = [(text, f"{label(ref)} has the old value too; replace it first") for ref, text in texts.items()]
        holders += [
            (reveal_text(old_values[ref]), f"{label(ref)} had the same value, and is not deployed yet")
            for ref, item in items.items()
            if item.step == "deploy"
        ]
        holders += self._list_own_values()

        blocked: dict[Ref, ExposedItem] = {}
        for ref, item in ready.items():
            assert item.journal is not None
            secrets = list_contained_secrets(reveal_text(old_values[ref]))
            if obstacles := [advice for text, advice in holders if text and contains_secret(text, secrets)]:
                blocked |= dict.fromkeys(item.journal.items[0].refs, item._replace(obstacle=obstacles[0]))
        return blocked

    def _list_own_values(self) -> Iterator[tuple[str, str]]:
        """Yield the user's own values in the team's services, each with the advice for the case that it is old."""
        own = self._stores.own
        if own is None or not self._stores.has_copies:
            return
        own = own.internally("searched for exposed values")
        for service in {ref.service for ref in self._entries}:
            texts: dict[Ref, str] = {}
            with suppress(FactoryWagerError):  # a CI job has no store of its own
                texts = self._session.run(read_text_values(own, service, everywhere=False))
            for ref, text in texts.items():
                copy = f"{self._label(ref)} in {describe_own_store(own.name)}"
                yield text, f"{copy} has the old value; change or delete it first"

    def _list_problems(self, status: TeamStatus, items: Collection[Ref]) -> Iterator[tuple[str | None, str]]:
        hints = get_hint_builder(self._session)
        for ref, writers in status.conflicts:
            if ref not in items:
                yield None, f"{self._label(ref)} has {self._advise_resolving(ref, writers)}"
        yield from ((None, text) for text in status.key_holders)
        for damage in status.damaged:
            yield None, f"{damage}; run `{hints.format_store_command('team repair')}`"

        for profile in status.profiles:
            members = ", ".join(profile.members)
            for name in profile.leavers:
                remove = hints.format_store_command("team remove", name)
                advice = f"its members must run `{remove}`"
                if name in profile.dropped:
                    advice += f", or `{hints.format_store_command('team add', *profile.dropped[name])}` to keep that"
                yield profile.name, f"{name} can still read the profile {profile.name}; {advice}"
            if not profile.is_member:
                command = hints.format_store_command("rotate", "--exposed")
                problem = f"you are not a member of the profile {profile.name}, so it was not checked"
                yield profile.name, f"{problem}; one of its members ({members}) must run `{command}`"
            elif profile.problem:
                yield profile.name, f"the profile {profile.name} was not checked: {profile.problem}"

    def _list_other_rotations(self) -> Iterator[tuple[str | None, str]]:
        """A plain rotation takes a secret off the list before its old value is revoked."""
        stores = self._stores
        for operations in filter(None, (stores.team, stores.own if stores.has_copies else None)):
            for rotated in self._session.run(list_unfinished(operations)):
                is_foreign = self._session.is_foreign(rotated.service, operations.name)
                if not (rotated.is_held or is_foreign) and rotated.ref in self._entries:
                    resume = format_entry_command(self._session, "rotate", rotated.ref, "--resume")
                    yield None, f"the rotation of {self._label(rotated.ref)} is not finished; run `{resume}`"

    def _list_other_hosts(self, copies: Collection[OldCopy]) -> list[tuple[str | None, str]]:
        """Name the hosts that lack a teammate's rotation, also if the user's own copy hides it."""
        own = self._stores.own
        exposed: set[Ref] = set()
        if own is not None and self._stores.has_copies:
            with suppress(FactoryWagerError):  # a CI job has no store of its own
                refs = {ref for copy in copies if copy.variable is None for ref in copy.refs}
                exposed = self._session.run(find_exposed_in_store(self._stores.team, own.unprompted(), refs))
        open_copies = (copy for copy in copies if copy.variable or copy.is_unchecked or exposed & {*copy.refs})
        return [(None, copy.advice) for copy in open_copies]

    def _advise_resolving(self, ref: Ref, writers: Collection[str]) -> str:
        resolve = format_entry_command(self._session, "team resolve", ref, "MEMBER")
        return f"a merge conflict (changed by {' and '.join(writers)}); run `{resolve}`"

    def _label(self, ref: Ref) -> str:
        return label_secret(self._session, ref)


def _build_held_item(
    journal: Journal[RotationRecord], status: TeamStatus, replaced: set[Ref], old_copies: Collection[OldCopy]
) -> ExposedItem:
    """Return the next step of a rotation that has started. All of its entries take each step together."""
    refs = journal.items[0].refs
    lost_access = describe_lost_access(status, refs[0])
    if not replaced.issuperset(refs):
        return ExposedItem("replace", journal, obstacle=lost_access)

    # The old value must stay valid while a host may use it.
    for copy in old_copies:
        if not set(refs).isdisjoint(copy.refs):
            return ExposedItem("deploy", journal, obstacle=lost_access or copy.advice)
    return ExposedItem("revoke", journal, obstacle=lost_access)


def needs_revoking(item: ExposedItem) -> bool:
    """A generated value has no target: it stops working when the new one is deployed."""
    return item.journal is not None and item.journal.items[0].driver != "generated"


def reveal_text(value: Secret) -> str:
    """Return a value's text without wiping it; bytes that are not valid UTF-8 are replaced."""
    with value.bytes as view:
        return str(view, "utf-8", "replace")
