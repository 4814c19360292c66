"""`ItemWatch`: turns the keyring daemon's D-Bus signals into `Change` events."""

from factorywager.errors import UnavailableError
from factorywager.flow import Deadline, Flow
from factorywager.model import Change, ChangeKind, Ref
from factorywager.stores.abilities import Watch
from factorywager.system.bus.requests import WaitForSignal
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.conversation import Subscription
from factorywager.system.bus.wire.received import IncomingMessage

from . import messages as api
from .connection import KeyringConnection
from .conversation import Conversation
from .items import describe_items, search
from .translate import STORE, StaleSessionError

_DESCRIBE_TIMEOUT = 10.0  # our choice: a third of an operation's default timeout

_KINDS: dict[str | None, ChangeKind] = {
    "ItemCreated": ChangeKind.CREATED,
    "ItemChanged": ChangeKind.CHANGED,
    "ItemDeleted": ChangeKind.DELETED,
}


class ItemWatch:
    """Reports changes from its start until the daemon or the bus goes away, which raises `UnavailableError`.

    A deleted item has no attributes any more, so the watch remembers the entry of every path it has seen.
    """

    def __init__(self, connection: KeyringConnection, service: str | None, subscription: Subscription) -> None:
        self._connection = connection
        self._service = service
        self._subscription = subscription
        self._known: dict[str, Ref] = {}

    @classmethod
    def start(cls, conversation: Conversation, service: str | None) -> Flow[Watch]:
        """Subscribe to the daemon's signals, and record the entries that exist now."""
        connection = conversation.connection
        # Signals of earlier changes may still be on their way; they arrive before the reply to any call.
        yield from conversation.request(api.read_alias("default"))
        subscription = connection.bus.router.subscribe(
            lambda signal: (
                (api.is_item_signal(signal) and dbus.sender(signal) == connection.owner) or api.is_owner_change(signal)
            ),
            closes_on_overflow=False,  # an unread watch must not end the others' connection
        )

        watch = cls(connection, service, subscription)
        try:
            matches = yield from search(conversation, api.service_attributes(service))
            yield from watch._learn(matches.unlocked, conversation.deadline)
        except BaseException:
            watch.close()
            raise
        return watch

    def next(self) -> Flow[Change]:
        while True:
            signal: IncomingMessage = yield WaitForSignal(self._connection.bus, self._subscription, Deadline(None))
            if api.is_owner_change(signal):
                raise _make_stopped_error()

            kind = _KINDS[dbus.member(signal)]
            (path,) = dbus.body(signal, "o")
            if path == api.NO_PATH:  # KeePassXC: the item has no path yet, or no longer has one
                continue

            if kind is not ChangeKind.DELETED:
                # GNOME Keyring signals ItemCreated for a replaced item too; KWallet signals ItemChanged and then
                # ItemCreated for every new one.
                kind = ChangeKind.CHANGED if path in self._known else ChangeKind.CREATED
            if kind is not ChangeKind.DELETED:
                try:
                    yield from self._learn([path], Deadline(_DESCRIBE_TIMEOUT))
                except StaleSessionError:
                    raise _make_stopped_error() from None

            ref = self._known.pop(path, None) if kind is ChangeKind.DELETED else self._known.get(path)
            if ref is not None and self._service in (None, ref.service):
                return Change(kind, ref.service, ref.name, STORE)

    def close(self) -> None:
        self._connection.bus.end_subscription(self._subscription)

    def _learn(self, paths: list[str], deadline: Deadline) -> Flow[None]:
        for item in (yield from describe_items(self._connection, paths, deadline)):
            if item.ref is not None:
                self._known[item.path] = item.ref


def _make_stopped_error() -> UnavailableError:
    return UnavailableError("the keyring service stopped", hint="start watching again once it is running", store=STORE)
