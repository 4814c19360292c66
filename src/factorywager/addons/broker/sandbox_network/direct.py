"""`DirectConnections`: accepts the sandbox's clients that ignore the proxy variables."""

import asyncio
import socket
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Final

from factorywager.addons.broker.hosts import LOOPBACK_NAMES, HostPolicy, list_loopback_ports
from factorywager.addons.broker.streams import Stream, accept_clients

from .name_server import NameServer
from .network_sockets import NetworkSockets
from .redirection import find_destination

_POLL_INTERVAL: Final = 0.2  # seconds; a connection to a closed loopback port never reaches the broker


class DirectConnections:
    """Serves DNS and direct connections in the sandbox, and works out which host each connection is for.

    Args:
        accepted: is called with each connection, and the host and port that its client asked for.
    """

    def __init__(self, sockets: NetworkSockets, accepted: Callable[[Stream, str, int], None]) -> None:
        self._sockets = sockets
        self._accepted = accepted
        self._names = NameServer()

    async def serve(self, policy: HostPolicy, refresh: Callable[[], Awaitable[None]]) -> None:
        """Serve until this is cancelled.

        Args:
            refresh: brings the policy up to date.
        """
        sockets, loop = self._sockets, asyncio.get_running_loop()
        served: set[socket.socket] = set()
        hosts: Sequence[str] | None = None

        try:
            async with asyncio.TaskGroup() as group:
                if sockets.is_redirected:
                    sockets.names.setblocking(False)
                    loop.add_reader(sockets.names, self._names.answer_next, sockets.names)
                    group.create_task(accept_clients(sockets.direct, partial(self._accept, is_redirected=True)))

                while True:
                    if hosts != policy.list_hosts():
                        hosts = policy.list_hosts()
                        policy.report_closed_ports(sockets.open_ports(list_loopback_ports(hosts)))
                        for listener in {*sockets.list_open()} - served:
                            served.add(listener)
                            group.create_task(accept_clients(listener, self._accept))
                    await asyncio.sleep(_POLL_INTERVAL)
                    await refresh()
        finally:
            loop.remove_reader(sockets.names)

    def _accept(self, stream: Stream, *, is_redirected: bool = False) -> None:
        try:
            address, port = find_destination(stream.socket) if is_redirected else stream.socket.getsockname()[:2]
        except OSError:  # the client has gone
            stream.close()
        else:
            # The server outside may listen on either of the two loopback addresses.
            self._accepted(stream, "localhost" if address in LOOPBACK_NAMES else self._names.find_name(address), port)
