"""`KeyringConnection`: a D-Bus connection with an encrypted session, and `KeyringConnections`, their pool.

The pool has one connection for all threads and one for each asyncio loop. The state machine is in ``states.py``.
"""

import os
from _weakref import ref
from _weakrefset import WeakSet  # see `flow.forks`
from collections.abc import Callable, Sequence
from itertools import batched
from typing import TYPE_CHECKING, ClassVar

from factorywager.errors import PlatformError, UnavailableError
from factorywager.flow import Deadline, Flow, Lock, ReentryGuard
from factorywager.model import Ref
from factorywager.system.bus.connection import Bus
from factorywager.system.bus.opening import batch_first_calls
from factorywager.system.bus.requests import CURRENT_LOOP, BusCall, ConnectBus
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.message import MethodCall
from factorywager.system.bus.wire.received import IncomingMessage

from . import messages as api
from .daemon import KeyringDaemon
from .paths import KnownPaths
from .reads import ReadBatcher
from .session import AmbiguousKeyError, Handshake, load_ciphers
from .states import MAX_CONNECT_ATTEMPTS, MAX_HANDSHAKES, ConnectionEvent, ConnectionLifecycle
from .translate import NO_DAEMON_HINT, NO_SUCH_OBJECT, STORE, StaleSessionError, VanishedError, check_reply

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop

    from .handover import PathHandover
    from .session_key import SessionKey

# Calls sent together; half of what may be unanswered, so that others can send as well.
_CALLS_AT_ONCE = dbus.MAX_PENDING_CALLS // 2

BUS_VARIABLES = ("DBUS_SESSION_BUS_ADDRESS", "XDG_RUNTIME_DIR")


class KeyringConnection:
    """A connection to one daemon, made by `_connect` and used until it is lost.

    Attributes:
        session: object path of the session; it ends with the daemon or the connection.
        key: encrypts and decrypts what passes through the session.
        owner: the daemon's unique bus name; signals from others are ignored.
        daemon: which program it is.
        paths: which item is which entry, as far as it is known.
        reads: reads that wait to be sent together.
        handover: has the paths that earlier processes found; only the workers of our own daemon set it.
        last_daemon: that of this process's latest connection.
    """

    handover: ClassVar[PathHandover | None] = None
    last_daemon: ClassVar[KeyringDaemon | None] = None

    def __init__(
        self,
        lifecycle: ConnectionLifecycle,
        bus: Bus,
        session: str,
        key: SessionKey,
        owner: str | None,
        daemon: KeyringDaemon,
    ) -> None:
        self.lifecycle = lifecycle
        self.bus = bus
        self.session = session
        self.key = key
        self.owner = owner
        self.paths = KnownPaths(bus.router, owner)
        self.reads = ReadBatcher(bus, session)
        self.daemon = KeyringConnection.last_daemon = daemon
        self._owner_changes = bus.router.subscribe(api.is_owner_change)

    @property
    def usable(self) -> bool:
        """Whether the connection is still usable, according to the signals received so far."""
        if self.bus.closed:
            self.lifecycle.transition("connection ended")
        elif self.bus.is_inherited:
            self.lifecycle.transition("forked")
        elif self._owner_changes.ready:
            self.lifecycle.transition("daemon replaced")
        return self.lifecycle.state == "usable"

    def request(self, call: MethodCall, deadline: Deadline) -> Flow[IncomingMessage]:
        """One call and its result; errors as `check_reply` raises them."""
        (reply,) = yield BusCall(self.bus, [call], deadline)
        return check_reply(reply)

    def request_all(
        self,
        calls: Sequence[MethodCall],
        deadline: Deadline,
        arrived: list[IncomingMessage | None] | None = None,
    ) -> Flow[list[IncomingMessage]]:
        """Many calls, sent together, and their replies unchecked: one that fails need not fail the others.

        Args:
            arrived: see `BusCall`.
        """
        replies: list[IncomingMessage] = []
        for batch in batched(calls, _CALLS_AT_ONCE, strict=False):
            replies += yield BusCall(self.bus, batch, deadline, arrived=arrived)
        return replies

    def cache_path(self, ref: Ref, path: str, since: int) -> None:
        """Cache the path of an entry's only item as of ``since``, if the daemon's signals reliably invalidate it."""
        if self.daemon.signals_before_reply:
            self.paths.remember(ref, path, since)

    def recall_paths(self, service: str, count: int, deadline: Deadline) -> Flow[None]:
        """Before looking up ``count`` entries of a service, learn their paths from earlier processes."""
        if self.handover is not None:
            yield from self.handover.recall_paths(self, service, count, deadline)

    def default_collection(self, deadline: Deadline) -> Flow[str | None]:
        """Path of the collection that new entries go to; ``None`` if the daemon has none.

        It is asked for each time: no signal reports that the user has made another one the default.  KeePassXC's
        default is the database in front, and it has none if that database is hidden from other programs.
        """
        path = api.parse_path((yield from self.request(api.read_alias("default"), deadline)))
        if path != api.NO_PATH:
            return path
        if self.daemon.hides_default:
            return next(iter((yield from self.collections(deadline))), None)
        return None

    def collections(self, deadline: Deadline) -> Flow[list[str]]:
        """Paths of all collections."""
        paths: list[str] = api.parse_property((yield from self.request(api.collections(), deadline)), "ao")
        return paths


class KeyringConnections:
    """The connections to one bus. All stores of a process share them, because a bus or daemon accepts only a few
    hundred.

    Attributes:
        reentrancy_guard: tracks the threads that are running an operation.
    """

    def __init__(self) -> None:
        self._users: WeakSet[object] = WeakSet()
        self._lock = Lock("the connection to the keyring")
        self._blocking: KeyringConnection | None = None
        self._by_loop: dict[AbstractEventLoop, KeyringConnection] = {}
        self.reentrancy_guard = ReentryGuard("the keyring")

    @classmethod
    def shared(cls, user: object) -> KeyringConnections:
        """Return the pool for the current session bus. It lives as long as it has users.

        Args:
            user: an object that calls `release` in the end, or is forgotten.
        """
        bus = tuple(map(os.environ.get, BUS_VARIABLES))
        connections = _SHARED[bus]() if bus in _SHARED else None
        if connections is None:
            connections = cls()  # of two threads that do this at once, each has its own
            _SHARED[bus] = ref(connections)
        connections._users.add(user)
        return connections

    def release(self, user: object) -> None:
        """Close the connections if they have no other user. A user that arrives at this moment reconnects."""
        self._users.discard(user)
        if not self._users:
            self.close()

    def obtain(self, deadline: Deadline) -> Flow[KeyringConnection]:
        """Return the connection for this flow's event loop, or the one that threads share. Connect if there is none."""
        event_loop: AbstractEventLoop | None = yield CURRENT_LOOP
        return self.find(event_loop) or (yield from self.connect(event_loop, deadline))

    def find(self, event_loop: AbstractEventLoop | None) -> KeyringConnection | None:
        """Return the usable connection of an event loop, or the one that threads share, if there is one."""
        connection = self._blocking if event_loop is None else self._by_loop.get(event_loop)
        return connection if connection is not None and connection.usable else None

    def connect(
        self, event_loop: AbstractEventLoop | None, deadline: Deadline, *, may_start: bool = True
    ) -> Flow[KeyringConnection]:
        """Connect, unless another flow has done so in the meantime.

        Args:
            may_start: whether the bus may start a keyring that is not running.
        """
        yield self._lock.acquire(deadline)
        try:
            connection = self.find(event_loop)
            if connection is None:
                connection = yield from _connect_with_retries(deadline, may_start=may_start)
                self._keep(event_loop, connection)
        finally:
            self._lock.release()
        return connection

    def drop(self, connection: KeyringConnection, event: ConnectionEvent) -> None:
        """Mark a connection as lost. Its socket stays open while other callers are still waiting on it."""
        connection.lifecycle.transition(event)
        if self._blocking is connection:
            self._blocking = None
        for loop in [loop for loop, kept in self._by_loop.items() if kept is connection]:
            del self._by_loop[loop]

    def close(self) -> None:
        connections = [*self._by_loop.values(), *([self._blocking] if self._blocking is not None else [])]
        for connection in connections:
            self.drop(connection, "closed")
            connection.bus.close()

    def _keep(self, event_loop: AbstractEventLoop | None, connection: KeyringConnection) -> None:
        if event_loop is None:
            self._blocking = connection
        else:
            # A loop does not report that it was closed; its connection ends when the next loop's begins.
            for loop, old in list(self._by_loop.items()):
                if loop.is_closed():
                    del self._by_loop[loop]
                    old.bus.close()
            self._by_loop[event_loop] = connection


_SHARED: dict[tuple[str | None, ...], ref[KeyringConnections]] = {}


def _connect_with_retries(deadline: Deadline, *, may_start: bool) -> Flow[KeyringConnection]:
    """Connect, and again if the daemon was just being replaced."""
    reason = ""
    for _ in range(MAX_CONNECT_ATTEMPTS):
        try:
            return (yield from _connect(deadline, may_start=may_start))
        except (StaleSessionError, VanishedError) as error:
            reason = str(error)
    unavailable = UnavailableError.for_now(
        "the keyring service stopped while the connection was being set up", hint=NO_DAEMON_HINT, store=STORE
    )
    unavailable.native = reason
    raise unavailable


def _connect(deadline: Deadline, *, may_start: bool) -> Flow[KeyringConnection]:
    """From ABSENT to USABLE: a greeting with the bus handshake, then one round trip for everything else."""
    lifecycle = ConnectionLifecycle()
    try:
        bus: Bus = yield ConnectBus(deadline)
    except BaseException:
        lifecycle.transition("failed")
        raise
    lifecycle.transition("connected")

    def prepare(call: MethodCall) -> MethodCall:
        return call if may_start else call.without_auto_start()

    matches = [dbus.add_match(rule) for rule in (api.OWNER_CHANGED, api.ITEM_SIGNALS)]
    handshake = Handshake()
    try:
        # While the daemon is busy this process computes its half of the key, and then imports the ciphers: 3 to 4 ms.
        owner_query = bus.router.trust_name_owner(api.BUS_NAME)
        first = [dbus.hello(), *matches, owner_query, prepare(api.greeting())]
        replies: list[IncomingMessage] = []
        try:
            for calls in batch_first_calls(first):
                replies += yield BusCall(bus, calls, deadline, while_waiting=lambda: handshake.public_key)
        except UnavailableError:
            raise bus.make_rejection_error() from None

        for call, reply in zip(first, replies, strict=True):
            # the name has no owner until the greeting starts the daemon, which may know no such alias
            if call is not owner_query and dbus.error_name(reply) != NO_SUCH_OBJECT:
                check_reply(reply)
        lifecycle.transition("greeted")

        session, key, owner, daemon = yield from _open_session(lifecycle, bus, handshake, prepare, deadline)
        connection = KeyringConnection(lifecycle, bus, session, key, owner, daemon)
        lifecycle.transition("session opened")
        return connection
    except BaseException as error:
        lifecycle.transition("failed")
        bus.close()
        if isinstance(error, ValueError):
            raise PlatformError(str(error), hint="run `fw doctor` to check the keyring", store=STORE) from None
        raise


def _open_session(
    lifecycle: ConnectionLifecycle,
    bus: Bus,
    handshake: Handshake,
    prepare: Callable[[MethodCall], MethodCall],
    deadline: Deadline,
) -> Flow[tuple[str, SessionKey, str | None, KeyringDaemon]]:
    """Session, key, the daemon's bus name, and which daemon it is.

    Args:
        prepare: gets each call to the daemon before it is sent.

    Raises:
        ValueError: the daemon's public key is not one, or four handshakes ended with a doubtful key.
    """
    second = [prepare(api.open_session(handshake.public_key)), api.owner_process()]
    opened, process = yield BusCall(bus, second, deadline, while_waiting=load_ciphers)

    handshakes = 1
    while True:
        session, public_key = api.parse_open_session(check_reply(opened))
        try:
            key = handshake.agree(public_key)
        except AmbiguousKeyError:
            if handshakes == MAX_HANDSHAKES:
                raise
        else:
            break

        lifecycle.transition("doubtful key")
        handshakes += 1
        handshake = Handshake()
        (opened,) = yield BusCall(bus, [prepare(api.open_session(handshake.public_key))], deadline)

    daemon = KeyringDaemon.from_pid(0 if dbus.error_name(process) is not None else dbus.body(process, "u")[0])
    if not daemon.product:
        (described,) = yield BusCall(bus, [prepare(api.introspect())], deadline)
        if dbus.error_name(described) is None:
            daemon = daemon.identify_by_interface(dbus.body(described, "s")[0])
    return session, key, dbus.sender(opened), daemon
