"""`EarlyConnection`: a worker of our daemon opens its session with the keyring while it waits for its caller.

The key exchange is most of the time of a read. The session is this worker's alone, and ends with it.
"""

import os
import select
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Final, cast

from factorywager.errors import StoreError
from factorywager.flow import Deadline, blocking
from factorywager.system.libc import disable_core_dumps

from .connection import BUS_VARIABLES, KeyringConnection, KeyringConnections

if TYPE_CHECKING:
    from factorywager.system.bus.blocking import BlockingBus

_TIMEOUT: Final = 0.2  # seconds; a caller may arrive meanwhile


class EarlyConnection:
    """Keeps a connection in the pool, where a command finds it if its variables name the same bus."""

    def __init__(self) -> None:
        self._pool: KeyringConnections | None = None

    def open(self, variables: Mapping[str, str]) -> None:
        """Connect to the bus of a result of `select_bus_variables`. No entry is looked up, and no value is read."""
        disable_core_dumps()  # before there is a session key
        os.environ.update(variables)  # until the caller's replace them
        self._pool = KeyringConnections.shared(self)
        with suppress(StoreError):  # the command connects by itself, and reports what is wrong
            # A keyring that the bus starts is locked, and keeps the user from starting an unlocked one.
            blocking.run(self._pool.connect(None, Deadline(_TIMEOUT), may_start=False))
        daemon = KeyringConnection.last_daemon
        if daemon is not None and not daemon.signals_before_reply:  # another keyring has taken GNOME's place
            self._pool.close()
        KeyringConnection.last_daemon = None  # it is to tell whether the command has connected

    def close_if_outdated(self) -> None:
        """Start afresh if anything has happened meanwhile: an item has changed, or the keyring or the bus has ended."""
        connection = self._pool.find(None) if self._pool else None
        if self._pool and connection and select.select([cast("BlockingBus", connection.bus)], [], [], 0)[0]:
            self._pool.close()


def select_bus_variables() -> dict[str, str] | None:
    """Return the variables for the next `EarlyConnection.open`; ``None`` if this process has opened no session.

    There are none for KWallet and KeePassXC, which show their clients to the user, and are searched each time anyway.
    """
    daemon = KeyringConnection.last_daemon
    if daemon is None:
        return None
    return {name: os.environ[name] for name in BUS_VARIABLES if name in os.environ and daemon.signals_before_reply}
