"""The cache on the vault: whatever another process does, nothing old is given afterwards, not once."""

import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.flow import Deadline, blocking
from factorywager.stores.store import Terms
from factorywager.stores.vault.store import VaultStore
from harness.caller import Caller
from harness.child import start_python
from harness.process import WAIT_TIMEOUT, Process

from .conftest import SERVICE

pytestmark = pytest.mark.external


@pytest.fixture
def home(tmp_path: Path) -> Path:
    return tmp_path / "vault"


class Other:
    """Another process at the same vault; each line is a statement, acknowledged when it is done."""

    def __init__(self, home: Path) -> None:
        self.process: Process = start_python(
            f"""
            import sys
            from factorywager import Secrets
            from factorywager.flow import Deadline, blocking
            from factorywager.stores.store import Terms
            from factorywager.stores.vault.admin import VaultAdmin
            from factorywager.stores.vault.store import VaultStore
            store = VaultStore({str(home)!r})
            secrets = Secrets(store, service={SERVICE!r})
            def rekey(): blocking.run(VaultAdmin(store.access).rekey(None, Terms(Deadline(20), False)))
            for number, line in enumerate(sys.stdin):
                exec(line)
                print("DONE", number, flush=True)
            """,
            {"PATH": os.environ["PATH"], "HOME": str(home.parent)},
        )
        self._number = 0

    def do(self, statement: str) -> None:
        self.process.write(statement.encode() + b"\n")
        self.process.wait_for_line(f"DONE {self._number}", within=WAIT_TIMEOUT)
        self._number += 1


@pytest.fixture
def other(home: Path) -> Iterator[Other]:
    other = Other(home)
    other.do("secrets.set('token', 'one')")
    yield other
    other.process.stop()


@pytest.fixture
def store(home: Path) -> Iterator[VaultStore]:
    store = VaultStore(home)
    yield store
    store.close()


@pytest.fixture
def cached(store: VaultStore, other: Other, open_secrets: Callable[..., Caller]) -> Caller:
    return open_secrets(store, timeout=60, cache=60)


def _look(secrets: Caller) -> str | None:
    return secrets.wrapped.operations.cache.lookup((SERVICE, "token"))


def _look_without_waiting(secrets: Caller) -> str | None:
    with patch("factorywager.stores.vault.engine.time") as clock:
        value = _look(secrets)
    assert clock.sleep.call_count == 0
    return value


def _gives(secrets: Caller, value: str | None) -> None:
    for _ in range(2):
        assert secrets.get(SERVICE, "token") == value
        assert secrets.get_many(SERVICE, ["token"]) == ({} if value is None else {"token": value})
    assert _look(secrets) == value


def test_cache_sees_another_process_write_and_delete(cached: Caller, other: Other) -> None:
    _gives(cached, "one")
    for turn in range(20):
        other.do(f"secrets.set('token', 'turn {turn}')")
        _gives(cached, f"turn {turn}")
    other.do("secrets.delete('token')")
    _gives(cached, None)


def test_cache_sees_writes_after_a_rekey_by_another_process(cached: Caller, other: Other) -> None:
    _gives(cached, "one")
    for turn in range(3):
        other.do(f"rekey(); secrets.set('token', 'turn {turn}')")
        _gives(cached, f"turn {turn}")


def test_cache_is_invalidated_if_another_read_notices_the_rekey_first(
    cached: Caller, other: Other, open_secrets, store: VaultStore
) -> None:
    """The connection to the new database must not be taken for the old one's."""
    plain = open_secrets(store)
    _gives(cached, "one")
    other.do("rekey(); secrets.set('token', 'two')")
    assert plain.get(SERVICE, "another") is None
    _gives(cached, "two")


def test_cache_is_invalidated_if_another_client_reopens_the_vault(
    cached: Caller, other: Other, open_secrets, store: VaultStore
) -> None:
    plain = open_secrets(store)
    _gives(cached, "one")
    store.close()
    other.do("secrets.set('token', 'two')")
    assert plain.get(SERVICE, "another") is None
    _gives(cached, "two")


def test_cache_sees_writes_of_all_clients_in_the_process(cached: Caller, open_secrets, store: VaultStore) -> None:
    plain = open_secrets(store)
    for turn in range(10):
        cached.set(SERVICE, "token", f"turn {turn}")
        _gives(cached, f"turn {turn}")
        plain.set(SERVICE, "token", f"again {turn}")
        _gives(cached, f"again {turn}")
        plain.delete(SERVICE, "token")
        _gives(cached, None)


def test_cache_sees_a_vault_created_after_the_first_read(home: Path, open_secrets: Callable[..., Caller]) -> None:
    store = VaultStore(home)
    secrets = open_secrets(store, cache=60)
    _gives(secrets, None)
    open_secrets(VaultStore(home)).set(SERVICE, "token", "one")
    _gives(secrets, "one")


def test_a_cache_lookup_does_not_wait_for_a_writer(cached: Caller, home: Path, open_secrets) -> None:
    """Another program may stop in the middle of its commit: a kept value is then none, at once, in either facade."""
    _gives(cached, "one")
    writer = VaultStore(home)
    blocking.run(writer.access.open(Terms(Deadline(60), False)))
    with writer.access.borrow(Deadline(60)) as opened:
        opened.engine.execute("begin exclusive")
        assert [_look_without_waiting(cached) for _ in range(20)] == [None] * 20
        opened.engine.execute("rollback")
    assert _look(cached) == "one"  # it was never wiped
    writer.close()


def test_a_busy_vault_does_not_evict_cached_values(cached: Caller, store: VaultStore) -> None:
    _gives(cached, "one")
    with store.access.borrow(Deadline(60)):
        assert _look(cached) is None
    assert _look(cached) == "one"


def test_cache_lookup_is_not_blocked_by_a_suspended_writer(cached: Caller, other: Other) -> None:
    """Lookups also run on the event loop's thread."""
    _gives(cached, "one")
    other.process.write(b"for turn in range(2000): secrets.set('busy', str(turn))\n")
    for _ in range(50):
        other.process.send(signal.SIGSTOP)
        _look_without_waiting(cached)
        other.process.send(signal.SIGCONT)
        cached.get(SERVICE, "token")
