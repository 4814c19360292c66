"""Walks the tables of ``stores/secret_service/states.py`` over the fake: every row, and none that is not in a table."""

import os
import time
from collections.abc import Callable, Iterator

import pytest

from factorywager.errors import CanceledError, DeadlineError, FactoryWagerError, StoreError
from factorywager.flow import Deadline, blocking
from factorywager.model import Ref
from factorywager.stores.secret_service import messages as api
from factorywager.stores.secret_service import states
from factorywager.stores.secret_service.prompts import DaemonPrompts
from factorywager.stores.secret_service.states import (
    CONNECTION_TRANSITIONS,
    PROMPT_TRANSITIONS,
    RETRIES,
    ConnectionEvent,
    ConnectionState,
    FailureKind,
    PromptEvent,
    PromptState,
)
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Terms
from factorywager.testing import FakeSecretService, Fault, User
from harness.forks import fork, status_of
from harness.timing import RETRY_DEADLINE

from .operations import NAME, SERVICE

pytestmark = [pytest.mark.external, pytest.mark.parametrize("daemon", ["gnome-keyring"], indirect=True)]

REF = Ref(SERVICE, NAME)
AMPLE, SHORT = 60.0, 0.3  # seconds


class Walk:
    """A store on the fake, and the rows that its links have gone through."""

    def __init__(self, fake: FakeSecretService, store: SecretServiceStore) -> None:
        self.fake = fake
        self.store = store
        self.rows: list[tuple[ConnectionState, ConnectionEvent]] = []

    def get(self, seconds: float = AMPLE) -> None:
        value = blocking.run(self.store.get(REF, Terms(Deadline(seconds), interactive=True)))
        assert value is not None

    def fails(self, seconds: float = AMPLE) -> None:
        with pytest.raises(FactoryWagerError):
            self.get(seconds)

    @property
    def link(self):
        link = self.store._connections._blocking
        assert link is not None
        return link


@pytest.fixture
def walk(fake: FakeSecretService, monkeypatch: pytest.MonkeyPatch) -> Iterator[Walk]:
    store = SecretServiceStore()
    walk = Walk(fake, store)
    on = states.ConnectionLifecycle.transition

    def noting(life: states.ConnectionLifecycle, event: ConnectionEvent) -> None:
        if life.state != "lost":
            walk.rows.append((life.state, event))
        on(life, event)

    monkeypatch.setattr(states.ConnectionLifecycle, "transition", noting)
    yield walk
    store.close()


def no_bus(walk: Walk) -> None:
    address, os.environ["DBUS_SESSION_BUS_ADDRESS"] = os.environ["DBUS_SESSION_BUS_ADDRESS"], "unix:path=/nonexistent"
    walk.fails()
    os.environ["DBUS_SESSION_BUS_ADDRESS"] = address


def no_greeting(walk: Walk) -> None:
    walk.fake.kill()
    walk.fails()
    walk.fake.restart()


def no_session(walk: Walk) -> None:
    walk.fake.arm(Fault.WRONG_SIGNATURE, "OpenSession", times=1)
    walk.fails()


def a_doubtful_key(walk: Walk) -> None:
    walk.fake.arm(Fault.LEADING_ZERO_SHARED_KEY, times=1)
    walk.get()


def a_lost_session(walk: Walk) -> None:
    walk.get()
    walk.fake.arm(Fault.STALE_SESSION, times=1)
    walk.get()


def another_daemon(walk: Walk) -> None:
    walk.get()
    link = walk.link
    walk.fake.restart()
    blocking.run(link.request_all([api.owner_process()], Deadline(AMPLE)))  # hears the signal, which came before
    walk.get()


def the_end_of_the_connection(walk: Walk) -> None:
    walk.get()
    walk.fake.arm(Fault.DISCONNECTS, times=1)
    walk.get()


def a_torn_message(walk: Walk) -> None:
    for seconds in (SHORT, RETRY_DEADLINE):
        walk.get()
        link = walk.link
        walk.fake.arm(Fault.TRUNCATED, times=1)
        walk.fails(seconds)
        if link.lifecycle.state == "lost":
            return
        # The deadline came before the truncated reply.
        walk.fake.disarm()
        walk.store.close()


def a_fork(walk: Walk) -> None:
    walk.get()

    def child() -> None:
        assert not walk.link.usable
        assert walk.rows[-1] == ("usable", "forked")

    assert status_of(fork(child)) == 0
    assert walk.link.usable
    walk.rows.append(("usable", "forked"))  # noted in the child


def closing(walk: Walk) -> None:
    walk.get()
    walk.store.close()


ROUTES: dict[Callable[[Walk], None], tuple[ConnectionState, ConnectionEvent]] = {
    no_bus: ("absent", "failed"),
    no_greeting: ("connected", "failed"),
    no_session: ("greeted", "failed"),
    a_doubtful_key: ("greeted", "doubtful key"),
    a_lost_session: ("usable", "session lost"),
    another_daemon: ("usable", "daemon replaced"),
    the_end_of_the_connection: ("usable", "connection ended"),
    a_torn_message: ("usable", "message torn"),
    a_fork: ("usable", "forked"),
    closing: ("usable", "closed"),
}
THE_WAY_UP = [("absent", "connected"), ("connected", "greeted"), ("greeted", "session opened")]


@pytest.mark.parametrize("route", ROUTES, ids=lambda route: route.__name__)
def test_store_recovers_after_each_connection_transition(walk: Walk, route: Callable[[Walk], None]) -> None:
    """The transition is reached, and afterwards the store works again over a new connection."""
    route(walk)
    assert ROUTES[route] in walk.rows
    walk.fake.disarm()
    walk.get()
    assert [row for row in walk.rows if row in THE_WAY_UP][-3:] == THE_WAY_UP
    assert walk.link.lifecycle.state == "usable"


def test_scenarios_of_this_file_cover_every_connection_state_transition(daemon: str) -> None:
    rows = {(state, event) for state, row in CONNECTION_TRANSITIONS.items() for event in row}
    assert rows == {*ROUTES.values(), *THE_WAY_UP}


def test_client_calls_read_alias_before_open_session_on_a_new_connection(walk: Walk) -> None:
    """As a first call OpenSession can end GNOME Keyring for everybody."""
    walk.get()
    assert walk.fake.calls()[:2] == ["ReadAlias", "OpenSession"]
    assert walk.rows[:3] == THE_WAY_UP


# --- what is tried again ------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("failure", "fault"),
    [("session lost", Fault.STALE_SESSION), ("connection ended", Fault.DISCONNECTS)],
    ids=str,
)
def test_operation_is_retried_up_to_max_retries(walk: Walk, failure: FailureKind, fault: Fault) -> None:
    again = RETRIES[failure].max_retries
    assert again is not None
    walk.get()
    walk.fake.arm(fault, times=again)
    walk.get()
    walk.fake.arm(fault, times=again)
    if fault is Fault.STALE_SESSION:
        walk.fake.arm(fault, times=again)  # of the next call that names a session
    else:
        walk.fake.arm(fault, "SearchItems", times=again)  # with a new link the entry is searched for
    walk.fails()


def test_get_retries_with_pauses_until_the_deadline_if_the_keyring_item_keeps_vanishing(
    walk: Walk, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`OBJECT_VANISHED` has no limit but the deadline, and pauses, so the daemon is not asked without end."""
    from factorywager.stores.secret_service import store as module
    from factorywager.stores.secret_service.translate import VanishedError

    attempts = 0

    def vanishing(*_):
        nonlocal attempts
        attempts += 1
        raise VanishedError("gone")
        yield

    monkeypatch.setattr(module, "read_by_cached_path", vanishing)
    retry = RETRIES["object vanished"]
    for seconds in (SHORT, RETRY_DEADLINE):
        attempts = 0
        with pytest.raises(DeadlineError):
            walk.get(seconds)
        if attempts > retry.immediate_retries:
            break
    assert retry.immediate_retries < attempts <= retry.immediate_retries + seconds / retry.pause + 2


# --- prompts ------------------------------------------------------------------------------------------


def test_prompt_transitions_follow_the_transition_table(walk: Walk, monkeypatch: pytest.MonkeyPatch) -> None:
    rows: list[tuple[PromptState, PromptEvent]] = []
    on = DaemonPrompts._transition

    def noting(prompts: DaemonPrompts, answer: PromptEvent) -> None:
        rows.append((prompts._dialog, answer))
        on(prompts, answer)

    monkeypatch.setattr(DaemonPrompts, "_transition", noting)
    walk.store._prompts = DaemonPrompts(cool_down=AMPLE)
    fake = walk.fake
    walk.get()

    def ends(user: User, expected: type[StoreError] | None, seconds: float = AMPLE) -> None:
        fake.lock()
        fake.user = user
        if expected is None:
            walk.get(seconds)
        else:
            with pytest.raises(expected):
                walk.get(seconds)

    ends(User.AGREES, None)
    assert rows[-1] == ("shown", "completed")
    ends(User.IS_AWAY, DeadlineError, SHORT)
    if rows[-1] == ("shown", "completed"):  # the deadline came before the prompt
        ends(User.IS_AWAY, DeadlineError, RETRY_DEADLINE)
    assert rows[-1] == ("shown", "unanswered")
    ends(User.DISMISSES, CanceledError)
    assert rows[-1] == ("shown", "dismissed")
    shown = len(fake.dialogs)
    ends(User.AGREES, CanceledError)  # within the cool-down
    assert len(fake.dialogs) == shown
    walk.store._prompts._dismissed_at = time.monotonic() - AMPLE
    ends(User.AGREES, None)
    assert rows[-3] == ("cooling", "cooled")
    covered = {(dialog, answer) for dialog, row in PROMPT_TRANSITIONS.items() for answer in row}
    # The daemon that is replaced while it prompts: tests/stores/secret_service/test_locked.py, with a real one.
    assert set(rows) == covered - {("shown", "daemon replaced")}
