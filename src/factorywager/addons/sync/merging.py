"""The three-way merge: decide each entry's change from its local, remote and last synced states. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from datetime import datetime
from enum import StrEnum
from typing import Any, Final, NamedTuple

from factorywager.errors import ArgumentValueError
from factorywager.model.clock import find_latest_plausible_date
from factorywager.model.plurals import format_count
from factorywager.model.suggestions import suggest_name

from .remote import SyncRemote
from .side import ABSENT, ProtectedState, SideState

PROTECTED: Final = "protected secrets are not synced"  # as `EntryChange.held`

_MIN_DELETION_LIMIT: Final = 3  # deletions that a plan may always have
_DELETION_PERCENT: Final = 10  # percent of the entries that it may have beyond that
_NEVER: Final[Mapping[str, datetime]] = {}


class SyncAction(StrEnum):
    """A change that brings an entry in sync."""

    NONE = "none"
    PULL = "pull"
    PUSH = "push"
    DELETE_HERE = "delete-here"
    DELETE_THERE = "delete-there"
    CONFLICT = "conflict"

    @property
    def deletes(self) -> bool:
        return self in (SyncAction.DELETE_HERE, SyncAction.DELETE_THERE)

    @property
    def changes_remote(self) -> bool:
        """Whether it changes the other store."""
        return self in (SyncAction.PUSH, SyncAction.DELETE_THERE)


class SyncedState(NamedTuple):
    """The state of an entry when it was last in sync.

    Attributes:
        fingerprint: of the value.
        here, there: the revisions on both sides.
    """

    fingerprint: str
    here: str
    there: str


class EntryChange(NamedTuple):
    """The change for one entry.

    Attributes:
        here, there: the states on both sides.
        held: why it is not made; ``None`` if it is.
        renamed: of a deletion, the new entry that has the value now.
    """

    name: str
    action: SyncAction
    here: SideState
    there: SideState
    held: str | None = None
    renamed: str | None = None

    @property
    def will_apply(self) -> bool:
        return self.held is None and self.action not in (SyncAction.NONE, SyncAction.CONFLICT)

    @property
    def sides(self) -> tuple[SideState, SideState]:
        """The state on the side that is changed, and on the other one."""
        return (self.there, self.here) if self.action.changes_remote else (self.here, self.there)


class SyncConsent(NamedTuple):
    """The changes that the user allows beyond those that are always made.

    Attributes:
        prune: carry deletions over.
        deletions: exactly so many, however many there are.
        adopt: the names of entries that others maintain, and that this remote maintains from now on.
        here, there: the names of entries whose conflict this side wins.
        newer: the names of entries whose conflict the side wins that has written last, by its own clock.
    """

    prune: bool = False
    deletions: int | None = None
    adopt: Collection[str] = ()
    here: Collection[str] = ()
    there: Collection[str] = ()
    newer: Collection[str] = ()

    @property
    def as_json(self) -> dict[str, Any]:
        """The consent as JSON values. Two that allow the same are equal."""
        return {
            name: value if isinstance(value, int | None) else sorted(value) for name, value in self._asdict().items()
        }


def merge(
    here: Mapping[str, SideState], there: Mapping[str, SideState], base: Mapping[str, SyncedState]
) -> list[EntryChange]:
    """One change for every entry, by name."""
    names = sorted({*here, *there, *base})
    return [_merge_entry(name, here.get(name, ABSENT), there.get(name, ABSENT), base.get(name)) for name in names]


def _merge_entry(name: str, here: SideState, there: SideState, known: SyncedState | None) -> EntryChange:
    if isinstance(here, ProtectedState) or isinstance(there, ProtectedState):
        return EntryChange(name, SyncAction.NONE, here, there, PROTECTED)
    if here.unreadable or there.unreadable:
        return EntryChange(name, SyncAction.NONE, here, there, "the value is empty or unreadable")
    before = None if known is None else known.fingerprint
    if here.fingerprint == there.fingerprint:
        action = SyncAction.NONE
    elif here.fingerprint == before:
        action = SyncAction.DELETE_HERE if there.fingerprint is None else SyncAction.PULL
    elif there.fingerprint == before:
        action = SyncAction.DELETE_THERE if here.fingerprint is None else SyncAction.PUSH
    else:
        action = SyncAction.CONFLICT
    return EntryChange(name, action, here, there)


def resolve_conflict(
    change: EntryChange,
    consent: SyncConsent,
    here: Mapping[str, datetime] = _NEVER,
    there: Mapping[str, datetime] = _NEVER,
) -> EntryChange:
    """A conflict as the user has decided it.

    Args:
        here, there: when the entries were written, as far as the sides know.
    """
    if change.action is not SyncAction.CONFLICT:
        return change
    if change.name in consent.newer:
        ours, theirs = here.get(change.name), there.get(change.name)
        if ours is None or theirs is None or ours == theirs:
            return change._replace(held="cannot tell which side is newer; use --here or --there")
        if max(ours, theirs) > find_latest_plausible_date():
            return change._replace(held="one side is dated in the future; use --here or --there")
        return change._replace(action=SyncAction.PUSH if ours > theirs else SyncAction.PULL)
    if change.name in consent.here:
        return change._replace(action=SyncAction.PUSH if change.here.fingerprint else SyncAction.DELETE_THERE)
    if change.name in consent.there:
        return change._replace(action=SyncAction.PULL if change.there.fingerprint else SyncAction.DELETE_HERE)
    return change


def resolve_conflicts(
    changes: Sequence[EntryChange],
    consent: SyncConsent,
    here: Mapping[str, datetime] = _NEVER,
    there: Mapping[str, datetime] = _NEVER,
) -> list[EntryChange]:
    """All changes, each decided as by `resolve_conflict`.

    Raises:
        ArgumentValueError: the user has decided about an entry that does not exist, or in two ways.
    """
    known, seen = {change.name for change in changes}, set[str]()
    for name in (*{*consent.here}, *{*consent.there}, *{*consent.newer}):
        if name not in known:
            near = suggest_name(name, known)
            hint = f"did you mean `{near}`?" if near else "run `fw store sync --dry-run` to see the conflicts"
            raise ArgumentValueError(f"no secret named {name!r} in either store", hint=hint)
        if name in seen:
            raise ArgumentValueError(f"{name!r} was passed to more than one of --here, --there and --newer")
        seen.add(name)
    return [resolve_conflict(change, consent, here, there) for change in changes]


def apply_choices(changes: Sequence[EntryChange], chosen: Mapping[str, EntryChange]) -> list[EntryChange]:
    """Keep only the changes that were chosen from an earlier plan, and the entries that need none.

    A chosen change is withheld if either side has changed since that plan.
    """
    kept = []
    for change in changes:
        choice = chosen.get(change.name)
        if choice is not None and (choice.here, choice.there) == (change.here, change.there):
            kept.append(change._replace(action=choice.action))
        elif choice is not None:
            kept.append(change._replace(held="it was changed by another process; run the command again"))
        elif change.action is SyncAction.NONE:
            kept.append(change)
    return kept


def detect_renames(changes: Sequence[EntryChange]) -> list[EntryChange]:
    """Pair each deletion with the new entry that has its value, if any, as a rename."""
    new: dict[tuple[bool, str | None], str] = {}
    for change in changes:
        target, source = change.sides
        if change.action in (SyncAction.PULL, SyncAction.PUSH) and target == ABSENT:
            new.setdefault((change.action.changes_remote, source.fingerprint), change.name)
    return [
        change._replace(renamed=new.pop((change.action.changes_remote, change.sides[0].fingerprint), None))
        if change.action.deletes
        else change
        for change in changes
    ]


def hold_back(
    changes: Sequence[EntryChange],
    remote: SyncRemote,
    consent: SyncConsent,
    foreign: Collection[str],
    rotating: Collection[str],
    total: int,
) -> list[EntryChange]:
    """Return the changes, each marked with the reason to withhold it, if any.

    Args:
        foreign: entries there that others maintain.
        rotating: entries here whose rotation is not finished.
        total: how many entries were in sync before.
    """
    deletions = sum(change.action.deletes for change in changes)
    limit = max(_MIN_DELETION_LIMIT, total * _DELETION_PERCENT // 100)
    is_source_empty = {
        SyncAction.DELETE_HERE: not any(change.there.revision for change in changes),
        SyncAction.DELETE_THERE: not any(change.here.revision for change in changes),
    }

    def find_reason(change: EntryChange) -> str | None:
        action = change.action
        if not change.will_apply:
            return change.held
        # The new value of an unfinished rotation may not be valid yet.
        if change.name in rotating:
            return "a rotation is in progress"
        if action.changes_remote and not remote.pushes:
            return "this remote is pull-only"
        if not action.changes_remote and not remote.pulls:
            return "this remote is push-only"
        if change.name in foreign and change.name not in consent.adopt:
            return "created on the remote outside this sync; use --adopt to allow changes"
        if not action.deletes:
            return None

        # `--deletions 4` allows exactly four deletions, even without --prune.
        if consent.deletions == deletions:
            return None
        if not (remote.deletes or consent.prune):
            if change.renamed is not None:
                return f"renamed to {change.renamed}; use --prune to delete the old name"
            return "deleted on one side; use --prune to delete it on the other"
        # A store that was emptied or replaced must not empty the other one, however few entries that has.
        if is_source_empty[action]:
            return f"one side is empty and may be the wrong store; confirm with --deletions {deletions}"
        if deletions > limit:
            return f"bulk deletion of {format_count(deletions, 'secret')}; confirm with --deletions {deletions}"
        return None

    return [change._replace(held=find_reason(change)) for change in changes]
