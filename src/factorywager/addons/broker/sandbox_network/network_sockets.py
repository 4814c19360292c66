"""`NetworkSockets`: the sockets through which a private network is served from outside."""

import os
import socket
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Final

from factorywager.system.libc import LISTEN_BACKLOG, create_memory_file

from .redirection import redirect_traffic

MAX_PORTS: Final = 16  # that can be forwarded; only a process inside the network can create the sockets for them
MAX_DESCRIPTORS: Final = 2 * MAX_PORTS + 8


class NetworkSockets:
    """The sockets through which a process outside a private network serves the programs inside it.

    Attributes:
        report: a file in memory, which the serving process writes and the network's owner reads.
        proxy: accepts clients that use the proxy variables.
        direct: accepts connections to any address outside 127.0.0.0/8, if the kernel can redirect them.
        names: receives DNS queries, under the same condition.
    """

    def __init__(self, descriptors: Sequence[int]) -> None:
        for descriptor in descriptors:
            os.set_inheritable(descriptor, False)
        self.report = descriptors[0]
        self._all = [socket.socket(fileno=descriptor) for descriptor in descriptors[1:]]
        self.proxy, self.direct, self.names, *self._spare = self._all

    @classmethod
    def create(cls) -> NetworkSockets:
        """Create them in this process's network namespace, which must be a new one."""
        if sys.platform != "linux":
            raise NotImplementedError
        proxy, direct = (socket.create_server(("127.0.0.1", 0), backlog=LISTEN_BACKLOG) for _ in range(2))
        names = socket.socket(type=socket.SOCK_DGRAM)
        names.bind(("127.0.0.1", 0))
        try:
            redirect_traffic(direct.getsockname()[1], names.getsockname()[1])
        except OSError:
            direct.close()
            direct = socket.socket()  # see `is_redirected`
        spare = [socket.socket() for _ in range(MAX_PORTS)]
        with suppress(OSError):  # a kernel without IPv6
            spare += [socket.socket(socket.AF_INET6) for _ in range(MAX_PORTS)]
        return cls([create_memory_file("report"), *(sock.detach() for sock in (proxy, direct, names, *spare))])

    @classmethod
    def receive(cls, channel: socket.socket) -> NetworkSockets:
        """Take them from `PrivateNetwork.link`, and close that."""
        if sys.platform == "win32":
            raise NotImplementedError
        with channel:
            return cls(socket.recv_fds(channel, 1, MAX_DESCRIPTORS)[1])

    @property
    def is_redirected(self) -> bool:
        """Whether `direct` and `names` get any traffic."""
        return bool(self.direct.getsockname()[1])

    def list_descriptors(self) -> list[int]:
        return [self.report, *(sock.fileno() for sock in self._all)]

    def open_ports(self, wanted: Iterable[tuple[str, int]]) -> list[int]:
        """Listen on these loopback addresses and ports too.  Returns the ports for which that failed."""
        failed = []
        for address, port in wanted:
            if any(spare.getsockname()[:2] == (address, port) for spare in self._spare):
                continue
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            try:
                free = next(spare for spare in self._spare if spare.family == family and not spare.getsockname()[1])
                free.bind((address, port))
                free.listen(LISTEN_BACKLOG)
            except StopIteration, OSError:
                if family == socket.AF_INET:  # IPv6 may be turned off
                    failed.append(port)
        return failed

    def list_open(self) -> list[socket.socket]:
        """The listeners of `open_ports`, whichever process called it."""
        return [spare for spare in self._spare if spare.fileno() >= 0 and spare.getsockname()[1]]

    def close(self) -> None:
        if self._all:
            os.close(self.report)
        while self._all:
            self._all.pop().close()
