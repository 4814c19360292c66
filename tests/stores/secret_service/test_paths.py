"""`KnownPaths`, given changes in orders that are hard to meet with a real daemon."""

import pytest
from jeepney.low_level import HeaderFields, Message
from jeepney.wrappers import DBusAddress, new_signal

from factorywager.model import Ref
from factorywager.stores.secret_service.paths import KnownPaths
from factorywager.stores.secret_service.states import ITEM_TRANSITIONS, ItemEvent, ItemState
from factorywager.system.bus.wire.conversation import Router

OWNER = ":1.1"
A, B = Ref("com.example", "a"), Ref("com.example", "b")
P, Q = "/org/freedesktop/secrets/collection/login/1", "/org/freedesktop/secrets/collection/login/2"


class Daemon:
    """Sends signals into a router; what it says of changes is all that the memory ever hears."""

    def __init__(self) -> None:
        self.router = Router()
        self.paths = KnownPaths(self.router, OWNER)
        self._serial = 0

    def tell(self, member: str, path: str, *, sender: str = OWNER) -> None:
        address = DBusAddress(
            "/org/freedesktop/secrets/collection/login", interface="org.freedesktop.Secret.Collection"
        )
        self._send(new_signal(address, member, "o", (path,)), sender)

    def _send(self, message: Message, sender: str) -> None:
        message.header.fields[HeaderFields.sender] = sender
        self._serial += 1
        self.router.receive(message.serialise(self._serial))

    def remember(self, ref: Ref, path: str) -> None:
        self.paths.remember(ref, path, self.paths.position)


@pytest.fixture
def daemon() -> Daemon:
    return Daemon()


@pytest.mark.parametrize("member", ["ItemCreated", "ItemChanged", "ItemDeleted"])
def test_any_item_signal_invalidates_the_cached_path(daemon: Daemon, member: str) -> None:
    daemon.remember(A, P)
    daemon.remember(B, Q)
    before = daemon.paths.position
    daemon.tell(member, P)
    assert daemon.paths.find(A) is None
    assert daemon.paths.ref(P) is None
    assert daemon.paths.find(B) == Q
    assert daemon.paths.has_changed(P, before)
    assert not daemon.paths.has_changed(Q, before)
    assert not daemon.paths.has_changed(P, daemon.paths.position)
    assert daemon.paths.unidentified == (set() if member == "ItemDeleted" else {P})


def test_signals_from_other_senders_are_ignored(daemon: Daemon) -> None:
    daemon.remember(A, P)
    daemon.tell("ItemDeleted", P, sender=":1.2")
    assert daemon.paths.find(A) == P


def test_dbus_path_is_not_cached_if_an_item_changed_during_the_lookup(daemon: Daemon) -> None:
    epoch = daemon.paths.position
    daemon.tell("ItemChanged", Q)
    daemon.paths.remember(A, P, epoch)
    assert daemon.paths.find(A) is None


def test_caching_a_new_path_for_an_entry_drops_the_old_path(daemon: Daemon) -> None:
    """No signal reports the items of a deleted collection, and a new item may get the same path."""
    daemon.remember(A, P)
    daemon.remember(A, Q)
    assert daemon.paths.ref(P) is None
    daemon.tell("ItemCreated", P)
    assert daemon.paths.find(A) == Q


def test_new_item_for_a_cached_entry_invalidates_its_path(daemon: Daemon) -> None:
    daemon.remember(A, P)
    daemon.tell("ItemCreated", Q)
    daemon.paths.identify([Q], [A], daemon.paths.position)
    assert daemon.paths.find(A) is None
    assert not daemon.paths.unidentified


def test_new_item_for_another_entry_keeps_the_cached_path(daemon: Daemon) -> None:
    daemon.remember(A, P)
    daemon.tell("ItemCreated", Q)
    daemon.paths.identify([Q], [B], daemon.paths.position)
    assert daemon.paths.find(A) == P
    assert not daemon.paths.unidentified


def test_item_that_changes_during_identification_stays_unidentified(daemon: Daemon) -> None:
    daemon.tell("ItemCreated", Q)
    asked = daemon.paths.position
    daemon.tell("ItemChanged", Q)
    daemon.paths.identify([Q], [B], asked)
    assert daemon.paths.unidentified == {Q}


@pytest.mark.long
def test_too_many_unidentified_items_clear_the_path_cache(daemon: Daemon) -> None:
    daemon.remember(A, P)
    before = daemon.paths.position
    for number in range(10_000):
        daemon.tell("ItemCreated", f"{Q}{number}")
    assert daemon.paths.find(A) is None
    assert len(daemon.paths.unidentified) < 100
    assert daemon.paths.has_changed(P, before)  # that it was not is no longer known
    assert len(daemon.paths._changes) < 10_000


STEPS = {
    "found": lambda daemon: daemon.remember(A, P),
    "signaled": lambda daemon: daemon.tell("ItemChanged", P),
    "deleted": lambda daemon: daemon.tell("ItemDeleted", P),
    "missed": lambda daemon: daemon.paths.forget(A),
    "identified": lambda daemon: daemon.paths.identify([P], [A], daemon.paths.position),
    "doubled": lambda daemon: daemon.paths.identify([Q], [A], daemon.paths.position),
    "flooded": lambda daemon: [daemon.tell("ItemCreated", f"{Q}{number}") for number in range(17)],
}
ROUTES = {"unknown": [], "known": ["found"], "unidentified": ["signaled"]}


@pytest.mark.parametrize(
    ("item", "change"), [(item, change) for item, row in ITEM_TRANSITIONS.items() for change in row]
)
def test_item_states_follow_the_transition_table(daemon: Daemon, item: ItemState, change: ItemEvent) -> None:
    for step in [*ROUTES[item], change]:
        STEPS[step](daemon)
    assert daemon.paths.state(P) == ITEM_TRANSITIONS[item][change]


def test_changed_only_is_false_if_an_unlisted_item_changed_since_the_given_position(daemon: Daemon) -> None:
    daemon.tell("ItemChanged", Q)
    since = daemon.paths.position
    daemon.tell("ItemCreated", P)
    assert daemon.paths.changed_only({P}, since)
    assert not daemon.paths.changed_only({P}, since - 1)
    written = daemon.paths.position
    daemon.paths.remember(A, P, written)
    assert daemon.paths.find(A) == P
    assert daemon.paths.state(P) == "known"
    daemon.tell("ItemChanged", Q)
    assert not daemon.paths.changed_only({P}, since)
    daemon.paths.remember(A, Q, written)
    assert daemon.paths.find(A) == P
