"""The client's half of a D-Bus conversation: it matches replies with calls, and signals with subscriptions.

Nothing here touches a socket: `Router.send` returns bytes to write, `Router.receive` takes bytes that were read, and
`Exchange.on_settled` is called when a caller can go on.
Source: D-Bus Specification 0.43, "Message Format" and "Message Bus Messages".
"""

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any, Final

from factorywager.errors import PlatformError, StoreError, UnavailableError, again

from .message import (
    ERROR,
    ERROR_NAME,
    INTERFACE,
    MEMBER,
    METHOD_RETURN,
    PATH,
    REPLY_SERIAL,
    SENDER,
    SIGNAL,
    SIGNATURE,
    MethodCall,
)
from .received import MAX_HEADER_SIZE, IncomingMessage, MessageFramer

BUS_NAME: Final = "org.freedesktop.DBus"
PROPERTIES: Final = "org.freedesktop.DBus.Properties"

# A bus rejects the 129th unanswered call of a connection by default (dbus-daemon(1), max_replies_per_connection).
# Calls beyond half of that wait on our side.
MAX_PENDING_CALLS: Final = 64

# Queue limits of one subscription, so that a flood of signals cannot exhaust memory.  Our choice.
MAX_QUEUED_SIGNALS: Final = 50_000
MAX_QUEUED_BYTES: Final = 16 * 1024 * 1024


def make_bus_call(method: str, *texts: str) -> MethodCall:
    """A call of the bus itself."""
    return MethodCall(
        path="/org/freedesktop/DBus",
        name=BUS_NAME,
        interface=BUS_NAME,
        method=method,
        signature="s" * len(texts),
        arguments=texts,
    )


def hello() -> MethodCall:
    """The first call on every connection."""
    return make_bus_call("Hello")


def ping() -> MethodCall:
    """A call that asks for nothing but a reply."""
    return make_bus_call("GetId")


def name_owner(name: str) -> MethodCall:
    """Asks the bus which connection owns a name."""
    return make_bus_call("GetNameOwner", name)


def is_owner_change(message: IncomingMessage, name: str) -> bool:
    """Whether the bus reports that a name has another owner; others can send such a signal, but not as the bus."""
    fields = message.fields
    return (
        fields.get(MEMBER) == "NameOwnerChanged"
        and fields.get(SENDER) == BUS_NAME
        and signature(message) == "sss"
        and message.body[0] == name
    )


def add_match(rule: str) -> MethodCall:
    return make_bus_call("AddMatch", rule)


def remove_match(rule: str) -> MethodCall:
    return make_bus_call("RemoveMatch", rule)


def error_name(message: IncomingMessage) -> str | None:
    """The name of an error reply; ``None`` for a result."""
    if message.kind != ERROR:
        return None
    return str(message.fields.get(ERROR_NAME) or "org.freedesktop.DBus.Error.Failed")


def error_text(message: IncomingMessage) -> str:
    """The text of an error reply; empty if it has none."""
    return str(message.body[0]) if message.body and isinstance(message.body[0], str) else ""


def sender(message: IncomingMessage) -> str | None:
    return message.fields.get(SENDER)


def path(message: IncomingMessage) -> str | None:
    return message.fields.get(PATH)


def interface(message: IncomingMessage) -> str | None:
    return message.fields.get(INTERFACE)


def member(message: IncomingMessage) -> str | None:
    return message.fields.get(MEMBER)


def signature(message: IncomingMessage) -> str:
    """The types of the body; empty if it has none."""
    return message.fields.get(SIGNATURE) or ""


def body(message: IncomingMessage, types: str) -> tuple[Any, ...]:
    """A reply's values, checked to have these types.

    Raises:
        PlatformError: it has another signature; the peer does not implement the interface that it claims.
    """
    check_signature(message, types)
    return message.body


def check_signature(message: IncomingMessage, types: str) -> None:
    """Raise `PlatformError` if a reply's values have other types than these."""
    if message.fields.get(SIGNATURE, "") != types:
        raise PlatformError(
            f"unexpected reply from the keyring service: expected the D-Bus signature {types!r}, got "
            f"{signature(message)!r}"
        )


class Exchange:
    """Calls that were sent together, and their replies as they arrive.

    Attributes:
        replies: one for each call, in the order of the calls; ``None`` until it arrives.
        error: why no more replies will arrive, if that is certain.
        settled: whether the last reply has arrived, or the exchange has failed.
        on_settled: called once, when ``settled`` becomes true.
    """

    __slots__ = ("_missing", "error", "on_settled", "replies", "serials", "settled")

    def __init__(self, serials: range) -> None:
        self.serials = serials
        self.replies: list[IncomingMessage | None] = [None] * len(serials)
        self._missing = len(serials)
        self.error: StoreError | None = None
        self.settled = False
        self.on_settled: Callable[[], None] | None = None

    def result(self) -> list[IncomingMessage]:
        """The replies of a settled exchange, or its error."""
        if self.error is not None:
            raise again(self.error)
        return self.replies  # type: ignore[return-value]  # none is missing

    def _arrive(self, message: IncomingMessage, serial: int) -> None:
        self.replies[serial - self.serials.start] = message
        self._missing -= 1
        if self._missing == 0:
            self._settle()

    def _fail(self, error: StoreError) -> None:
        self.error = error
        self._settle()

    def _settle(self) -> None:
        self.settled = True
        if self.on_settled is not None:
            self.on_settled()
            self.on_settled = None


class Subscription:
    """A queue of the signals that match a filter, in order of arrival."""

    __slots__ = ("_size", "accepts", "closes_on_overflow", "error", "messages", "on_message")

    def __init__(self, accepts: Callable[[IncomingMessage], bool], closes_on_overflow: bool) -> None:
        self.accepts = accepts
        self.closes_on_overflow = closes_on_overflow
        self.messages: deque[IncomingMessage] = deque()
        self._size = 0  # total bytes of the queued messages
        self.error: StoreError | None = None
        self.on_message: Callable[[], None] | None = None

    @property
    def ready(self) -> bool:
        return bool(self.messages) or self.error is not None

    def take(self) -> IncomingMessage:
        """The oldest signal; raises the error that ended the connection if there is none."""
        if self.messages:
            message = self.messages.popleft()
            self._size -= len(message.raw)
            return message
        assert self.error is not None
        raise again(self.error)

    def _add(self, message: IncomingMessage) -> None:
        self._size += len(message.raw)
        if len(self.messages) >= MAX_QUEUED_SIGNALS or self._size > MAX_QUEUED_BYTES:
            raise PlatformError("too many unprocessed signals from the session bus")
        self.messages.append(message)
        self._notify()

    def _notify(self) -> None:
        if self.on_message is not None:
            self.on_message()


class Router:
    """Dispatches a connection's incoming messages to the callers that wait for them.

    A reply counts only if the bus itself sent it, or a connection that owns the name in question or has owned it:
    dbus-daemon's policy for session buses passes on unrequested replies (session.conf, ``eavesdrop="true"``), and their
    serials can be guessed.  Other replies are dropped, and the true one is still awaited.

    Attributes:
        position: how many messages have arrived.
    """

    def __init__(self) -> None:
        self.position = 0
        self._name = ""  # the bus name whose owners are trusted
        self._owner_query: MethodCall | None = None  # who owns it
        self._owner_query_serial = 0  # the serial of `_owner_query`, once it is sent
        self._trusted_senders = {BUS_NAME}
        self._held: list[IncomingMessage] = []  # replies that came before the owner was known, if the bus reorders them
        self._frames = MessageFramer()
        self._serial = 0  # the latest call's
        self._pending: dict[int, Exchange] = {}
        self._subscriptions: list[Subscription] = []

    def send(self, calls: Sequence[MethodCall]) -> tuple[bytes, Exchange]:
        """Bytes to write for ``calls``, and the exchange that their replies will settle.  One thread at a time."""
        serials = range(self._serial + 1, self._serial + 1 + len(calls))
        self._serial = serials[-1]
        exchange = Exchange(serials)
        data = b"".join(map(MethodCall.serialise, calls, serials))
        for serial in serials:
            self._pending[serial] = exchange
        if self._owner_query is not None:
            for call, serial in zip(calls, serials, strict=True):
                if call is self._owner_query:
                    self._owner_query, self._owner_query_serial = None, serial
        return data, exchange

    def trust_name_owner(self, name: str) -> MethodCall:
        """Accept the replies of a name's owner; returns the call to be sent that asks for the owner.

        The caller subscribes to the name's ``NameOwnerChanged`` before.  So the owner is known before anything that it
        sends, for the bus keeps the order.
        """
        self._name = name
        self._owner_query = name_owner(name)
        return self._owner_query

    def trust_sender(self, owner: str) -> None:
        """Accept the replies of one more connection, by its unique name."""
        if owner:
            self._trusted_senders.add(owner)

    @property
    def has_partial_message(self) -> bool:
        """Whether only part of the latest message has arrived."""
        return self._frames.has_partial_message

    def has_room(self, calls: int) -> bool:
        """Whether this many more calls may be sent now."""
        return len(self._pending) + calls <= MAX_PENDING_CALLS

    def forget(self, exchange: Exchange) -> None:
        """Stop waiting for an exchange's replies. Those that still arrive are dropped."""
        for serial in exchange.serials:
            self._pending.pop(serial, None)

    def subscribe(self, accepts: Callable[[IncomingMessage], bool], *, closes_on_overflow: bool = True) -> Subscription:
        """Keep the signals of a kind until they are taken.

        Args:
            closes_on_overflow: whether the connection ends if there are more than can be kept; else the subscription
                does.
        """
        subscription = Subscription(accepts, closes_on_overflow)
        self._subscriptions.append(subscription)
        return subscription

    def unsubscribe(self, subscription: Subscription) -> None:
        if subscription in self._subscriptions:
            self._subscriptions.remove(subscription)

    def end_subscription(self, subscription: Subscription, error: StoreError | None = None) -> None:
        """Unsubscribe; a caller that waits for a signal, or has taken all that are here, gets an error."""
        self.unsubscribe(subscription)
        subscription.error = error or UnavailableError.for_now("the watch was closed")
        subscription._notify()

    def receive(self, data: bytes) -> None:
        """Process what was read: settle exchanges and fill subscriptions.

        Raises:
            PlatformError: this is not D-Bus, or a message or the untaken signals exceed a limit.  The connection
                cannot be used further.
        """
        for message in self._frames.add(data):
            self.position += 1
            message.position = self.position
            self._dispatch(message)

    def fail(self, error: StoreError) -> None:
        """The connection has ended: every waiting caller gets ``error``."""
        pending, self._pending = self._pending, {}
        for exchange in dict.fromkeys(pending.values()):
            exchange._fail(error)
        for subscription in self._subscriptions:
            subscription.error = error
            subscription._notify()

    def _dispatch(self, message: IncomingMessage) -> None:
        kind = message.kind
        if kind == SIGNAL:
            if message.fields.get(MEMBER) == "NameOwnerChanged" and is_owner_change(message, self._name):
                self.trust_sender(message.body[2])  # an earlier owner may still answer what it was asked
            for subscription in list(self._subscriptions):
                if subscription.accepts(message):
                    try:
                        subscription._add(message)
                    except PlatformError as error:
                        if subscription.closes_on_overflow:
                            raise
                        self.end_subscription(subscription, error)
        elif kind in (METHOD_RETURN, ERROR):
            fields = message.fields
            # A bus names the sender of what it passes on.  Flatpak's proxy names none when it rejects a call itself.
            sender = fields.get(SENDER, BUS_NAME)
            if sender not in self._trusted_senders:
                if (
                    self._owner_query_serial
                    and len(self._held) < MAX_PENDING_CALLS
                    and len(message.raw) <= MAX_HEADER_SIZE
                ):
                    self._held.append(message)
                return

            serial = fields.get(REPLY_SERIAL)
            if serial == self._owner_query_serial and sender == BUS_NAME and signature(message) == "s":
                self._owner_query_serial = 0
                self.trust_sender(message.body[0] if kind == METHOD_RETURN else "")
                held, self._held = self._held, []
                for early in held:
                    self._dispatch(early)

            if isinstance(serial, int) and (exchange := self._pending.pop(serial, None)) is not None:
                exchange._arrive(message, serial)
