"""`PathHandover`: passes the paths of keyring items from one short-lived process to the next.

Searching for an entry costs GNOME Keyring more than twice as much as reading it, so the daemon's workers
(docs/adr/0030-daemon.md) share what they have found.  They share names and object paths, never a value or session key.

The paths travel with a *listener*: a bus connection that subscribed to the keyring's signals before the paths were
found, and that nobody reads in between.  The next process calls the keyring over it.  The keyring sends the signals of
a change before any later reply (`KeyringDaemon.signals_before_reply`), so if the reply is the first message, nothing
has changed.  From then on, the process hears of changes on its own connection (`KnownPaths`).

GNOME Keyring reloads a replaced file without a signal, so the metadata of its files must be unchanged too.
"""

import marshal
import os
import socket
import sys
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import StoreError
from factorywager.flow import Deadline, Flow
from factorywager.model.home import data_home
from factorywager.model.named_tuple import NamedTuple
from factorywager.system.bus.blocking import BlockingBus
from factorywager.system.bus.opening import batch_first_calls
from factorywager.system.bus.requests import BusCall, ConnectBus
from factorywager.system.bus.wire import conversation as dbus

from . import messages as api

if sys.platform != "linux":
    raise ImportError("the daemon runs only on Linux")

if TYPE_CHECKING:
    from .connection import KeyringConnection

_MIN_ENTRIES: Final = 4  # entries; for fewer, a search is as fast as checking the listener
_MAX_MESSAGE_SIZE: Final = 1 << 17  # bytes of a message, about 2,000 entries; Linux's default buffer has 208 KiB


class _SharedPaths(NamedTuple):
    """The item paths that stay valid for as long as a listener receives no signal.

    Attributes:
        keyring: identifies the keyring's process and the state of its files.
        default: the default collection. Only its items are handed over: unlocking another collection sends no signal
            if PAM does it, and may reveal a duplicate, over which the default collection's item takes precedence.
        services: for each service, the paths by name. The most recently used service comes last.
    """

    keyring: tuple[Any, ...]
    default: str | None
    services: dict[str, dict[str, str]]


class PathHandover:
    """A queue, shared by forked processes, that holds the listener. Only the process that takes it out can use it."""

    def __init__(self) -> None:
        self._sending, self._receiving = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self._connection: KeyringConnection | None = None
        self._held: tuple[BlockingBus, _SharedPaths] | None = None

    def recall_paths(self, connection: KeyringConnection, service: str, count: int, deadline: Deadline) -> Flow[None]:
        """Give a connection the paths that earlier processes found for a service, if they are still valid.

        Args:
            count: how many entries the caller would search for.
        """
        if count < _MIN_ENTRIES or not connection.daemon.signals_before_reply:
            return
        if self._connection is None:
            self._connection = connection
            with suppress(StoreError, OSError):  # the caller searches, and reports what is wrong with the keyring
                self._held = yield from self._obtain_listener(connection, deadline)
        if self._held is not None and self._connection is connection:
            services = self._held[1].services
            services[service] = services.pop(service, {})
            connection.paths.adopt(service, services[service])

    def pass_to_next_process(self) -> None:
        """Leave the listener and all known paths for the next process."""
        held, self._held = self._held, None
        if held is None or self._connection is None or not self._connection.paths.is_unchanged(since=0):
            return
        listener, (keyring, default, services) = held
        for path, ref in self._connection.paths.list_known():
            if api.collection_of(path) == default:
                services.setdefault(ref.service, {})[ref.name] = path
        while len(message := marshal.dumps((keyring, default, services))) > _MAX_MESSAGE_SIZE and services:
            del services[next(iter(services))]
        with suppress(OSError):
            self._take_listener()  # of a process that ran at the same time: one is enough
            socket.send_fds(self._sending, [message], [listener.fileno()])

    def _obtain_listener(
        self, connection: KeyringConnection, deadline: Deadline
    ) -> Flow[tuple[BlockingBus, _SharedPaths] | None]:
        """Return the previous listener if it has heard nothing, or else a new one."""
        files = _describe_files()
        if not files or connection.owner is None:
            return None  # the keyring keeps its files elsewhere

        keyring = (os.environ.get("DBUS_SESSION_BUS_ADDRESS"), connection.owner, connection.daemon.pid, files)
        taken = self._take_listener()
        if (
            taken is not None
            and taken[1].keyring == keyring
            and (yield from _is_quiet(taken[0], connection.owner, deadline))
        ):
            return taken

        listener: BlockingBus = yield ConnectBus(deadline)
        for calls in batch_first_calls(
            [dbus.hello(), dbus.add_match(api.OWNER_CHANGED), dbus.add_match(api.ALL_SIGNALS)]
        ):
            if any(map(dbus.error_name, (yield BusCall(listener, calls, deadline)))):
                return None

        default = yield from connection.default_collection(deadline)
        return None if listener.router.has_partial_message else (listener, _SharedPaths(keyring, default, {}))

    def _take_listener(self) -> tuple[BlockingBus, _SharedPaths] | None:
        try:
            message, descriptors, _, _ = socket.recv_fds(self._receiving, _MAX_MESSAGE_SIZE, 1)
        except BlockingIOError:
            return None
        if not descriptors:  # this process has too many open files
            return None
        connection = socket.socket(fileno=descriptors[0])
        connection.setblocking(False)
        return BlockingBus(connection), _SharedPaths(*marshal.loads(message))  # noqa: S302 - written by `pass_to_next_process`


def _is_quiet(listener: BlockingBus, owner: str, deadline: Deadline) -> Flow[bool]:
    """Whether the keyring has sent no signal so far."""
    listener.router.trust_sender(owner)
    try:
        (reply,) = yield BusCall(listener, [api.greet_owner(owner)], deadline)
    except StoreError:
        return False
    return dbus.error_name(reply) is None and listener.router.position == 1 and not listener.router.has_partial_message


def _describe_files() -> list[tuple[str, int, int, int]]:
    """Return the metadata that changes with GNOME Keyring's directory and files; nothing if there are no files."""
    directory = f"{data_home(os.environ)}/keyrings"
    names = sorted(os.listdir(directory))
    stats = {name: os.stat(f"{directory}/{name}") for name in (".", *names)} if names else {}
    return [(name, stat.st_ino, stat.st_size, stat.st_ctime_ns) for name, stat in stats.items()]
