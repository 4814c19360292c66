"""`SyncPlace`: where a remote's entries are, and whether that is where they were at the last sync."""

import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.stores.fields import is_field_revision

if TYPE_CHECKING:
    from .merging import SyncedState
    from .side import SideState

# Stores whose revisions have a random part or an exact time. In any other, two accounts may have equal ones: Doppler's
# depend on the value, and Azure's are whole seconds.
_STORES_WITH_UNIQUE_REVISIONS: Final = frozenset(
    {"aws", "gcp", "infisical", "k8s", "onepassword", "openbao", "ssm", "team"}
)
# Each AWS session has a new key ID. Its eight characters after the prefix depend only on the account.
_AWS_KEY_ID: Final = re.compile(r"\b(?:AKIA|ASIA)([Q-Z2-7][A-Z2-7]{7})[A-Z2-7]{8}\b")


class SyncPlace(NamedTuple):
    """Where the entries of a remote are.

    Attributes:
        settings: the store and its address, as the user has configured them. The login may lead elsewhere.
        locations: see `stores.remote.Locates`; empty if unknown, as in the records of versions up to 1.8.2.
        is_vague: whether the settings lack an address, so that only the login selects the place. It is not recorded.
    """

    settings: str
    locations: Sequence[str] = ()
    is_vague: bool = False

    @classmethod
    def parse(cls, text: str) -> SyncPlace:
        settings, *locations = text.split("\n")
        return cls(settings, locations)

    def format(self) -> str:
        """Return the text for the records. Earlier versions only compare it with their own."""
        return "\n".join((self.settings, *self.locations))

    def matches(self, other: SyncPlace) -> bool:
        """Whether both are the same place: by what the servers report, or else by their settings."""
        if self.locations and other.locations:
            return not {*self.locations}.isdisjoint(other.locations)
        return _AWS_KEY_ID.sub(r"\1", self.settings) == _AWS_KEY_ID.sub(r"\1", other.settings)

    def is_certain_match(self, other: SyncPlace) -> bool:
        """Like `matches`, but vague settings do not count, because two logins may lead to different accounts."""
        return self.matches(other) and (bool(self.locations and other.locations) or not self.is_vague)


def is_same_remote(
    store: str, place: SyncPlace, recorded: SyncPlace, known: Mapping[str, SyncedState], states: Mapping[str, SideState]
) -> bool:
    """Whether the remote is the one of the last sync, so that its differences from ``known`` are changes."""
    if has_synced_write(store, known, states):
        return True
    # Up to 1.8.2, the record had only the settings, which change with a profile's name or a proxy's address.
    if place.locations and not recorded.locations and _is_as_left(known, states):
        return True
    if not place.matches(recorded):
        return False
    if place.is_certain_match(recorded):
        return True

    # Neither says which account it was. A synced value with another revision is probably a copy in another one.
    return not any(
        states[name].fingerprint == synced.fingerprint and states[name].revision != synced.there
        for name, synced in known.items()
        if name in states
    )


def _is_as_left(known: Mapping[str, SyncedState], states: Mapping[str, SideState]) -> bool:
    """Whether the remote has exactly what the last sync left there. Two accounts may well share their only value."""
    revisions = {name: state.revision for name, state in states.items()}
    return len(known) > 1 and revisions == {name: synced.there for name, synced in known.items()}


def has_synced_write(store: str, known: Mapping[str, SyncedState], states: Mapping[str, SideState]) -> bool:
    """Whether the remote still has a write that was synced, which shows that it is the same, under any address."""
    if store not in _STORES_WITH_UNIQUE_REVISIONS:
        return False
    for name, synced in known.items():
        # An equal value shows nothing: development and production often have some in common.
        depends_on_value = synced.there == synced.fingerprint or is_field_revision(synced.there)
        if not depends_on_value and name in states and states[name].revision == synced.there:
            return True
    return False
