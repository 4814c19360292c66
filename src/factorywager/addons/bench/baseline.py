"""Measures the Secret Service daemon alone: raw D-Bus round trips, without parsing the replies.

It opens its own connection, because the library's connections do not expose their socket.
"""

import socket
import time
from collections.abc import Sequence

from factorywager.errors import StoreError
from factorywager.flow import Deadline, blocking
from factorywager.model import Ref
from factorywager.stores.secret_service import messages as api
from factorywager.stores.secret_service.session import Handshake
from factorywager.system.bus.connection import release_socket
from factorywager.system.bus.opening import open_bus_socket
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.message import ERROR, METHOD_RETURN, MethodCall
from factorywager.system.bus.wire.received import IncomingMessage, MessageFramer

from .library import GROUP_ONE
from .measure import Case, CaseError

_TIMEOUT = 30.0  # seconds for any reply; the library's default timeout
_CHUNK = 1 << 20  # bytes; more than the reply for five hundred entries

PING_KEY = "daemon.ping"


class DBusBaseline:
    """A separate connection to the session bus, with an encrypted session.

    Raises:
        CaseError: there is no daemon, or it does not have the entries.
    """

    def __init__(self) -> None:
        try:
            self._socket: socket.socket = blocking.run(open_bus_socket(Deadline(_TIMEOUT)))
        except StoreError as error:
            raise CaseError(f"cannot connect to the session bus ({type(error).__name__})") from None
        self._socket.settimeout(_TIMEOUT)
        self._frames = MessageFramer()
        self._serial = 0
        self._call(dbus.hello())
        self._call(api.greeting())
        self._session, _ = api.parse_open_session(self._call(api.open_session(Handshake().public_key)))

    def close(self) -> None:
        release_socket(self._socket)

    def ping(self) -> Case:
        """The shortest round trip to the daemon."""
        call = MethodCall(api.ROOT, api.BUS_NAME, "org.freedesktop.DBus.Peer", "Ping")
        return self._make_case(PING_KEY, GROUP_ONE, "the daemon's Ping", call)

    def get_secret(self, service: str, name: str) -> Case:
        """The daemon's work for a read with a known path: find, encrypt and send."""
        call = api.get_secret(self._find_paths(service, [name])[0], self._session)
        return self._make_case("daemon.get_secret", GROUP_ONE, "the daemon's GetSecret", call)

    def get_secrets(self, service: str, wanted: Sequence[str]) -> Case:
        """The same for several entries in one call."""
        call = api.get_secrets(self._find_paths(service, wanted), self._session)
        count = len(wanted)
        return self._make_case(
            f"daemon.get_secrets_{count}", f"{count} secrets", "the daemon's GetSecrets", call, count
        )

    def _find_paths(self, service: str, wanted: Sequence[str]) -> list[str]:
        searches = [api.search(api.attributes(Ref(service, name))) for name in wanted]
        matches = [api.parse_search_result(self._call(search))[0] for search in searches]
        if not all(matches):
            raise CaseError("the Secret Service item is missing or locked")
        return [paths[0] for paths in matches]

    def _call(self, call: MethodCall) -> IncomingMessage:
        """The reply to a call."""
        self._serial += 1
        try:
            self._socket.sendall(call.serialise(self._serial))
            while data := self._socket.recv(_CHUNK):
                for message in self._frames.add(data):
                    if message.kind == ERROR:
                        raise CaseError("the Secret Service returned an error")
                    if message.kind == METHOD_RETURN:
                        return message
        except (OSError, StoreError) as error:  # includes timeouts
            raise CaseError(f"no reply from the Secret Service ({type(error).__name__})") from None
        raise CaseError("the bus closed the connection")

    def _make_case(self, key: str, group: str, who: str, call: MethodCall, secrets: int = 1) -> Case:
        # All replies to one call have the same length, so the end of one is known without parsing it.
        length = len(self._call(call).raw)
        return Case(key, group, who, lambda count: [self._round_trip(call, length) for _ in range(count)], secrets)

    def _round_trip(self, call: MethodCall, length: int) -> float:
        self._serial += 1
        data = call.serialise(self._serial)
        left = length
        began = time.perf_counter_ns()
        self._socket.sendall(data)
        while left > 0:
            received = len(self._socket.recv(_CHUNK))
            if not received:
                raise CaseError("the bus closed the connection")
            left -= received
        return time.perf_counter_ns() - began
