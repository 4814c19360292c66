"""`NameServer`: DNS inside the sandbox.

Every name gets a synthetic address, so that the broker can tell which host a direct connection is for.  No query is
forwarded: the broker resolves a name only after it has allowed a connection to it.
"""

import re
import socket
import struct
from contextlib import suppress
from ipaddress import IPv4Address
from typing import Final

from .redirection import NAME_SERVER

_MAX_NAMES: Final = 1 << 16
_LABEL: Final = re.compile(rb"[\w-]{1,63}")
_MAX_NAME_BYTES: Final = 255  # bytes in a message (RFC 1035, 2.3.4)
_HEADER: Final = 12
_A_RECORD: Final = b"\0\1\0\1"  # type A, class IN
_SERVER_FAILURE, _NO_SUCH_NAME = 2, 3
_TTL: Final = 3600


class NameServer:
    """Answers DNS queries with synthetic addresses, and maps those back to names."""

    def __init__(self) -> None:
        self._addresses: dict[str, IPv4Address] = {}
        self._names: dict[str, str] = {}

    def find_name(self, address: str) -> str:
        """The name that an address stands for, or else the address."""
        return self._names.get(address, address)

    def answer_next(self, server: socket.socket) -> None:
        """Answer a query that waits at a non-blocking UDP socket."""
        with suppress(OSError):
            query, client = server.recvfrom(1 << 12)
            if answer := self.answer_query(query):
                server.sendto(answer, client)

    def answer_query(self, query: bytes) -> bytes:
        """The response (RFC 1035, 4.1), which has a record only for type A; empty if this is not a valid query."""
        labels, end = [], _HEADER
        while end < len(query) and (length := query[end]):
            labels.append(query[end + 1 : end + 1 + length])
            end += 1 + length
        if len(query) < end + 5 or query[2] & 0xF8 or query[4:6] != b"\0\1":
            return b""

        question, record, code = query[_HEADER : end + 5], b"", 0
        if not labels or end - _HEADER >= _MAX_NAME_BYTES or not all(map(_LABEL.fullmatch, labels)):
            code = _NO_SUCH_NAME
        elif question.endswith(_A_RECORD):
            if address := self._assign_address(b".".join(labels).decode().lower()):
                record = b"\xc0\x0c" + _A_RECORD + struct.pack(">IH", _TTL, 4) + address.packed
            else:
                code = _SERVER_FAILURE

        flags = 0x8480 | (query[2] & 1) << 8 | code  # an authoritative response, with recursion available
        return query[:2] + struct.pack(">5H", flags, 1, bool(record), 0, 0) + question + record

    def _assign_address(self, name: str) -> IPv4Address | None:
        if name.rpartition(".")[2] == "localhost":  # RFC 6761, 6.3
            return IPv4Address("127.0.0.1")
        if name not in self._addresses and len(self._addresses) < _MAX_NAMES:
            address = self._addresses[name] = IPv4Address(NAME_SERVER) + len(self._addresses) + 1
            self._names[str(address)] = name
        return self._addresses.get(name)
