"""Whether the team has the user's values, for a folder and the apps below it."""

from typing import TYPE_CHECKING, Literal

from factorywager.stores.team.file import STORE

from .copies import EntryPair, TeamCopies
from .file import TeamFileIndex
from .sharing import find_withheld

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from factorywager.flow import Flow
    from factorywager.model import Ref
    from factorywager.operations import Operations
    from factorywager.project.inventory import Inventory, ValueLocation

type ShareState = Literal["shared", "changed", "not shared", "personal", "outdated"]


class ShareStates:
    """Compares the user's entries in the selected profiles with the team file.

    Args:
        own_store: see `TeamCopies`.
    """

    def __init__(self, inventory: Inventory, own: Operations, team: Operations, own_store: str | None) -> None:
        self._groups = {
            resolver: (TeamCopies(resolver.manifest, own, team, own_store), places)
            for resolver, places in inventory.group_selected().items()
            if resolver.manifest.reads_team
        }

    def find_all(self) -> Flow[dict[Ref, ShareState]]:
        """Return the state of each entry that either side has, and whose team entry the user can look up.

        Raises:
            FactoryWagerError: a store cannot be read.
        """
        states = yield from self.find_absent()
        for copies, places in self._groups.values():
            shared = [place for place in places if place.ref and _is_in(place, STORE)]
            states |= {place.ref: "shared" for place in shared if place.ref}
            for difference in (yield from copies.find_differences(place.declaration for place in shared)):
                if difference.is_outdated:
                    states[difference.pair.own] = "outdated"
                else:
                    states[difference.pair.own] = "personal" if difference.is_harmless else "changed"
        return states

    def find_absent(self) -> Flow[dict[Ref, ShareState]]:
        """Return the state of each of the user's entries that the team lacks. No value is read."""
        deleted = TeamFileIndex("").list_deleted()
        states: dict[Ref, ShareState] = {}
        for resolver, (copies, places) in self._groups.items():
            absent = _judge_absent(copies, places, deleted)
            states |= absent
            if unshared := [ref for ref, state in absent.items() if state == "not shared"]:
                withheld = yield from find_withheld(resolver.manifest, copies.own, unshared, to_team=True)
                states |= {ref: "personal" for ref, why in withheld.items() if why.kind != "inherited"}
        return states


def _judge_absent(
    copies: TeamCopies, places: Sequence[ValueLocation], deleted: Collection[Ref]
) -> dict[Ref, ShareState]:
    # Without an entry, a place is one that could not be read, as by somebody outside a restricted profile.
    unknown = {place.variable for place in places if place.error is not None}
    shared = {(place.variable, place.ref.service) for place in places if place.ref and _is_in(place, STORE)}

    states: dict[Ref, ShareState] = {}
    for ref, place in _index_used(places, copies.own.name).items():
        pair = copies.find_pair(ref, in_team=False)
        if place.variable in unknown:
            continue
        if pair is not None and (place.variable, pair.team.service) in shared:
            continue
        states[ref] = _judge_entry(place, pair, deleted)
    return states


def _index_used(places: Sequence[ValueLocation], store: str) -> dict[Ref, ValueLocation]:
    """Return the places of the entries in a store that the project uses, by entry."""
    return {place.ref: place for place in places if place.ref and place.is_used and _is_in(place, store)}


def _judge_entry(place: ValueLocation, pair: EntryPair | None, deleted: Collection[Ref]) -> ShareState:
    """Return the state of one of the user's entries that the team lacks."""
    # Without a pair, the entry is not the project's, or its variable is not shared.
    if pair is None or place.is_protected:
        return "personal"
    return "outdated" if pair.team in deleted else "not shared"


def _is_in(place: ValueLocation, store: str) -> bool:
    return place.operations is not None and place.operations.name == store
