"""`KeyringConnection`: a D-Bus connection with an encrypted session, and `KeyringConnections`, their pool.

The pool has one connection for all threads and one for each asyncio loop. The state machine is in ``states.py``.
"""

from __future__ import annotations

import os
from _weakref import ref
from _weakrefset import WeakSet  # see `flow.forks`
from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar

from ...errors import PlatformError, UnavailableError
from ...flow import Deadline, Flow, Inside, Lock
from ...model import Ref
from ...transports.bus.connection import Bus
from ...transports.bus.opening import turns
from ...transports.bus.requests import WORLD, Call, Connect
from ...transports.bus.wire import conversation as dbus
from ...transports.bus.wire.message import MethodCall
from ...transports.bus.wire.received import Received
from . import messages as api
from .daemon import Daemon
from .paths import KnownPaths
from .reads import Reads
from .session import DoubtfulKeyError, Handshake, load_ciphers
from .states import MOST_CONNECTS, MOST_HANDSHAKES, Event, Life
from .translate import NO_DAEMON_HINT, NO_SUCH_OBJECT, STORE, StaleSessionError, VanishedError, checked

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop

    from .handover import PathHandover
    from .session_key import SessionKey

# Calls sent together; half of what may be unanswered, so that others can send as well.
_CALLS_AT_ONCE = dbus.MOST_UNANSWERED // 2


class SessionLink:
    """A connection to one daemon, made by `_connect` and used until it is lost.

    Attributes:
        session: object path of the session; it ends with the daemon or the connection.
        key: encrypts and decrypts what passes through the session.
        owner: the daemon's unique bus name; signals from others are ignored.
        daemon: which program it is.
        paths: which item is which entry, as far as it is known.
        reads: reads that wait to be sent together.
        handover: has the paths that earlier processes found; only the workers of our own daemon set it.
    """

    handover: ClassVar[PathHandover | None] = None

    def __init__(self, life: Life, bus: Bus, session: str, key: SessionKey, owner: str | None, daemon: Daemon) -> None:
        self.life = life
        self.bus = bus
        self.session = session
        self.key = key
        self.owner = owner
        self.paths = KnownPaths(bus.router, owner)
        self.reads = Reads(bus, session)
        self.daemon = daemon
        self._departures = bus.router.subscribe(api.is_owner_change)

    @property
    def usable(self) -> bool:
        """Whether the connection is still usable, according to the signals received so far."""
        if self.bus.closed:
            self.life.on("connection ended")
        elif self.bus.inherited:
            self.life.on("forked")
        elif self._departures.ready:
            self.life.on("daemon replaced")
        return self.life.state == "usable"

    def ask(self, call: MethodCall, deadline: Deadline) -> Flow[Received]:
        """One call and its result; errors as `checked` raises them."""
        (reply,) = yield Call(self.bus, [call], deadline)
        return checked(reply)

    def ask_all(
        self,
        calls: Sequence[MethodCall],
        deadline: Deadline,
        arrived: list[Received | None] | None = None,
    ) -> Flow[list[Received]]:
        """Many calls, sent together, and their replies unchecked: one that fails need not fail the others.

        Args:
            arrived: see `Call`.
        """
        replies: list[Received] = []
        for start in range(0, len(calls), _CALLS_AT_ONCE):
            replies += yield Call(self.bus, calls[start : start + _CALLS_AT_ONCE], deadline, arrived=arrived)
        return replies

    def remember(self, ref: Ref, path: str, since: int) -> None:
        """Remember an entry's only item, as it was at ``since``, if the daemon's signals are sure to end that."""
        if self.daemon.orders_signals:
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
        path = api.one_path((yield from self.ask(api.read_alias("default"), deadline)))
        if path != api.NO_PATH:
            return path
        if self.daemon.hides_default:
            return next(iter((yield from self.collections(deadline))), None)
        return None

    def collections(self, deadline: Deadline) -> Flow[list[str]]:
        """Paths of all collections."""
        paths: list[str] = api.property_value((yield from self.ask(api.collections(), deadline)), "ao")
        return paths


class SessionLinks:
    """The connections to one bus. All stores of a process share them, because a bus or daemon accepts only a few
    hundred.

    Attributes:
        reentrancy_guard: tracks the threads that are running an operation.
    """

    def __init__(self) -> None:
        self._users: WeakSet[object] = WeakSet()
        self._lock = Lock("the connection to the keyring")
        self._blocking: SessionLink | None = None
        self._by_loop: dict[AbstractEventLoop, SessionLink] = {}
        self.inside = Inside("the keyring")

    @classmethod
    def shared(cls, user: object) -> SessionLinks:
        """Return the pool for the current session bus. It lives as long as it has users.

        Args:
            user: an object that calls `leave` in the end, or is forgotten.
        """
        bus = (os.environ.get("DBUS_SESSION_BUS_ADDRESS"), os.environ.get("XDG_RUNTIME_DIR"))
        links = _SHARED[bus]() if bus in _SHARED else None
        if links is None:
            links = cls()  # of two threads that do this at once, each has its own
            _SHARED[bus] = ref(links)
        links._users.add(user)
        return links

    def leave(self, user: object) -> None:
        """Close the connections if they have no other user. A user that arrives at this moment reconnects."""
        self._users.discard(user)
        if not self._users:
            self.close()

    def obtain(self, deadline: Deadline) -> Flow[SessionLink]:
        """Return the connection for this flow's event loop, or the one that threads share. Connect if there is none."""
        world: AbstractEventLoop | None = yield WORLD
        return self.find(world) or (yield from self.connect(world, deadline))

    def find(self, world: AbstractEventLoop | None) -> SessionLink | None:
        """Return the usable connection of an event loop, or the one that threads share, if there is one."""
        link = self._blocking if world is None else self._by_loop.get(world)
        return link if link is not None and link.usable else None

    def connect(self, world: AbstractEventLoop | None, deadline: Deadline) -> Flow[SessionLink]:
        """Connect, unless another flow has done so in the meantime."""
        yield self._lock.acquire(deadline)
        try:
            link = self.find(world)
            if link is None:
                link = yield from _connected(deadline)
                self._keep(world, link)
        finally:
            self._lock.release()
        return link

    def drop(self, link: SessionLink, event: Event) -> None:
        """Mark a connection as lost. Its socket stays open while other callers are still waiting on it."""
        link.life.on(event)
        if self._blocking is link:
            self._blocking = None
        for loop in [loop for loop, kept in self._by_loop.items() if kept is link]:
            del self._by_loop[loop]

    def close(self) -> None:
        links = [*self._by_loop.values(), *([self._blocking] if self._blocking is not None else [])]
        for link in links:
            self.drop(link, "closed")
            link.bus.close()

    def _keep(self, world: AbstractEventLoop | None, link: SessionLink) -> None:
        if world is None:
            self._blocking = link
        else:
            # A loop does not report that it was closed; its connection ends when the next loop's begins.
            for loop, old in list(self._by_loop.items()):
                if loop.is_closed():
                    del self._by_loop[loop]
                    old.bus.close()
            self._by_loop[world] = link


_SHARED: dict[tuple[str | None, str | None], ref[SessionLinks]] = {}


def _connected(deadline: Deadline) -> Flow[SessionLink]:
    """Connect, and again if the daemon was just being replaced."""
    reason = ""
    for _ in range(MOST_CONNECTS):
        try:
            return (yield from _connect(deadline))
        except (StaleSessionError, VanishedError) as error:
            reason = str(error)
    unavailable = UnavailableError.for_now(
        "the keyring service stopped while the connection was being set up", hint=NO_DAEMON_HINT, store=STORE
    )
    unavailable.native = reason
    raise unavailable


def _connect(deadline: Deadline) -> Flow[SessionLink]:
    """From ABSENT to USABLE: a greeting with the bus handshake, then one round trip for everything else."""
    life = Life()
    try:
        bus: Bus = yield Connect(deadline)
    except BaseException:
        life.on("failed")
        raise
    life.on("connected")
    matches = [dbus.add_match(rule) for rule in (api.OWNER_CHANGED, api.SIGNALS)]
    handshake = Handshake()
    try:
        # While the daemon is busy this process computes its half of the key, and then imports the ciphers: 3 to 4 ms.
        owner_question = bus.router.hear_owner(api.BUS_NAME)
        first = [dbus.hello(), *matches, owner_question, api.greeting()]
        replies: list[Received] = []
        try:
            for calls in turns(first):
                replies += yield Call(bus, calls, deadline, meanwhile=lambda: handshake.public_key)
        except UnavailableError:
            raise bus.refusal() from None
        for call, reply in zip(first, replies, strict=True):
            # the name has no owner until the greeting starts the daemon, which may know no such alias
            if call is not owner_question and dbus.error_name(reply) != NO_SUCH_OBJECT:
                checked(reply)
        life.on("greeted")
        session, key, owner, daemon = yield from _opened(life, bus, handshake, deadline)
        link = SessionLink(life, bus, session, key, owner, daemon)
        life.on("session opened")
        return link
    except BaseException as error:
        life.on("failed")
        bus.close()
        if isinstance(error, ValueError):
            raise PlatformError(str(error), hint="run `fw doctor` to check the keyring", store=STORE) from None
        raise


def _opened(
    life: Life, bus: Bus, handshake: Handshake, deadline: Deadline
) -> Flow[tuple[str, SessionKey, str | None, Daemon]]:
    """Session, key, the daemon's bus name, and which daemon it is.

    Raises:
        ValueError: the daemon's public key is not one, or four handshakes ended with a doubtful key.
    """
    second = [api.open_session(handshake.public_key), api.owner_process()]
    opened, process = yield Call(bus, second, deadline, meanwhile=load_ciphers)
    handshakes = 1
    while True:
        session, public_key = api.opened(checked(opened))
        try:
            key = handshake.agree(public_key)
        except DoubtfulKeyError:
            if handshakes == MOST_HANDSHAKES:
                raise
        else:
            break
        life.on("doubtful key")
        handshakes += 1
        handshake = Handshake()
        (opened,) = yield Call(bus, [api.open_session(handshake.public_key)], deadline)
    daemon = Daemon.of(0 if dbus.error_name(process) is not None else dbus.body(process, "u")[0])
    if not daemon.product:
        (described,) = yield Call(bus, [api.description()], deadline)
        if dbus.error_name(described) is None:
            daemon = daemon.described(dbus.body(described, "s")[0])
    return session, key, dbus.sender(opened), daemon
