"""The three-way merge: decide each entry's change from its local, remote and last synced states. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from datetime import datetime
from enum import StrEnum
from typing import Any, Final, NamedTuple

from ..errors import ArgumentValueError
from ..model.suggestions import suggest_name
from .pairing import Pairing
from .side import ABSENT, ProtectedState, SideState

PROTECTED: Final = "protected secrets are not synced"  # as `EntryChange.held`

_FEWEST: Final = 3  # deletions that a plan may always have
_SHARE: Final = 10  # percent of the entries that it may have beyond that
_NEVER: Final[Mapping[str, datetime]] = {}


class Action(StrEnum):
    """A change that brings an entry in sync."""

    NONE = "none"
    PULL = "pull"
    PUSH = "push"
    DELETE_HERE = "delete-here"
    DELETE_THERE = "delete-there"
    CONFLICT = "conflict"

    @property
    def deletes(self) -> bool:
        return self in (Action.DELETE_HERE, Action.DELETE_THERE)

    @property
    def goes_there(self) -> bool:
        """Whether it changes the other store."""
        return self in (Action.PUSH, Action.DELETE_THERE)


class LastInStep(NamedTuple):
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
    action: Action
    here: SideState
    there: SideState
    held: str | None = None
    renamed: str | None = None

    @property
    def goes(self) -> bool:
        return self.held is None and self.action not in (Action.NONE, Action.CONFLICT)

    @property
    def sides(self) -> tuple[SideState, SideState]:
        """The state on the side that is changed, and on the other one."""
        return (self.there, self.here) if self.action.goes_there else (self.here, self.there)


class Consent(NamedTuple):
    """The changes that the user allows beyond those that are always made.

    Attributes:
        prune: carry deletions over.
        deletions: exactly so many, however many there are.
        adopt: the names of entries that others maintain, and that this pairing maintains from now on.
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
    def said(self) -> dict[str, Any]:
        """The same as JSON values; two that allow the same are equal."""
        return {name: each if isinstance(each, int | None) else sorted(each) for name, each in self._asdict().items()}


def merge(
    here: Mapping[str, SideState], there: Mapping[str, SideState], base: Mapping[str, LastInStep]
) -> list[EntryChange]:
    """One change for every entry, by name."""
    names = sorted({*here, *there, *base})
    return [_merged(name, here.get(name, ABSENT), there.get(name, ABSENT), base.get(name)) for name in names]


def _merged(name: str, here: SideState, there: SideState, known: LastInStep | None) -> EntryChange:
    if isinstance(here, ProtectedState) or isinstance(there, ProtectedState):
        return EntryChange(name, Action.NONE, here, there, PROTECTED)
    if here.unreadable or there.unreadable:
        return EntryChange(name, Action.NONE, here, there, "the value is empty or unreadable")
    before = None if known is None else known.fingerprint
    if here.fingerprint == there.fingerprint:
        action = Action.NONE
    elif here.fingerprint == before:
        action = Action.DELETE_HERE if there.fingerprint is None else Action.PULL
    elif there.fingerprint == before:
        action = Action.DELETE_THERE if here.fingerprint is None else Action.PUSH
    else:
        action = Action.CONFLICT
    return EntryChange(name, action, here, there)


def decide(
    change: EntryChange, consent: Consent, here: Mapping[str, datetime] = _NEVER, there: Mapping[str, datetime] = _NEVER
) -> EntryChange:
    """A conflict as the user has decided it.

    Args:
        here, there: when the entries were written, as far as the sides know.
    """
    if change.action is not Action.CONFLICT:
        return change
    if change.name in consent.newer:
        ours, theirs = here.get(change.name), there.get(change.name)
        if ours is None or theirs is None or ours == theirs:
            return change._replace(held="cannot tell which side is newer; use --here or --there")
        return change._replace(action=Action.PUSH if ours > theirs else Action.PULL)
    if change.name in consent.here:
        return change._replace(action=Action.PUSH if change.here.fingerprint else Action.DELETE_THERE)
    if change.name in consent.there:
        return change._replace(action=Action.PULL if change.there.fingerprint else Action.DELETE_HERE)
    return change


def decide_all(
    changes: Sequence[EntryChange],
    consent: Consent,
    here: Mapping[str, datetime] = _NEVER,
    there: Mapping[str, datetime] = _NEVER,
) -> list[EntryChange]:
    """All changes, each decided as by `decide`.

    Raises:
        ArgumentValueError: the user has decided about an entry that does not exist, or in two ways.
    """
    known, seen = {change.name for change in changes}, set[str]()
    for name in (*{*consent.here}, *{*consent.there}, *{*consent.newer}):
        if name not in known:
            near = suggest_name(name, known)
            hint = f"did you mean `{near}`?" if near else "run `fw sync plan` to see the conflicts"
            raise ArgumentValueError(f"no secret named {name!r} in either store", hint=hint)
        if name in seen:
            raise ArgumentValueError(f"{name!r} was passed to more than one of --here, --there and --newer")
        seen.add(name)
    return [decide(change, consent, here, there) for change in changes]


def name_anew(changes: Sequence[EntryChange]) -> list[EntryChange]:
    """The same, each deletion with the new entry that has its value, if there is one: the entry was renamed."""
    new: dict[tuple[bool, str | None], str] = {}
    for change in changes:
        target, source = change.sides
        if change.action in (Action.PULL, Action.PUSH) and target == ABSENT:
            new.setdefault((change.action.goes_there, source.fingerprint), change.name)
    return [
        change._replace(renamed=new.pop((change.action.goes_there, change.sides[0].fingerprint), None))
        if change.action.deletes
        else change
        for change in changes
    ]


def hold(
    changes: Sequence[EntryChange],
    pairing: Pairing,
    consent: Consent,
    strangers: Collection[str],
    rotating: Collection[str],
    total: int,
) -> list[EntryChange]:
    """The same, each with the reason for which it is not made, if there is one.

    Args:
        strangers: entries there that others maintain.
        rotating: entries here whose rotation is not finished.
        total: how many entries were in step before.
    """
    deletions = [change for change in changes if change.action.deletes]
    limit = max(_FEWEST, total * _SHARE // 100)
    gone = {  # a side that has lost everything was emptied, or is not the same as before
        Action.DELETE_HERE: not any(change.there.revision for change in changes),
        Action.DELETE_THERE: not any(change.here.revision for change in changes),
    }

    def reason(change: EntryChange) -> str | None:  # noqa: PLR0911 - a table
        action = change.action
        if change.held is not None or action in (Action.NONE, Action.CONFLICT):
            return change.held
        if change.name in rotating:
            return "a rotation is in progress"
        if not (pairing.pushes if action.goes_there else pairing.pulls):
            return f"this remote is {'pull' if action.goes_there else 'push'}-only"
        if change.name in strangers and change.name not in consent.adopt:
            return "created on the remote outside this sync; use --adopt to allow changes"
        if action.deletes:
            if consent.deletions == len(deletions):
                return None
            if not (pairing.deletes or consent.prune):
                if change.renamed is not None:
                    return f"renamed to {change.renamed}; use --prune to delete the old name"
                return "deleted on one side; use --prune to delete it on the other"
            if gone[action]:
                return f"one side is empty and may be the wrong store; confirm with --deletions {len(deletions)}"
            if len(deletions) > limit:
                return f"bulk deletion of {len(deletions)} secrets; confirm with --deletions {len(deletions)}"
        return None

    return [change._replace(held=reason(change)) for change in changes]
