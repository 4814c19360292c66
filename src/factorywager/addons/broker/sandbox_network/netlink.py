"""Requests to the Linux kernel's network configuration; see netlink(7) and rtnetlink(7)."""

import os
import socket
import struct
import sys
from collections.abc import Iterator, Sequence
from typing import Final

ROUTE: Final = 0  # NETLINK_ROUTE
REQUEST: Final = 0x1
CREATE: Final = REQUEST | 0x4 | 0x400  # with NLM_F_ACK and NLM_F_CREATE
LOOPBACK: Final = 1  # the index of the loopback device, in every network namespace

_HEADER: Final = struct.Struct("IHHII")
_DUMP: Final = REQUEST | 0x300
_ERROR, _DONE = 2, 3
_GET_ADDRESS: Final = 22
_ADDRESS, _LOCAL = 1, 2  # IFA_ADDRESS is the peer's on a point-to-point link, which then has IFA_LOCAL
_TIMEOUT: Final = 5  # seconds; the kernel answers before `send` returns


def pack_attribute(kind: int, data: bytes) -> bytes:
    return struct.pack("HH", len(data) + 4, kind) + data + bytes(-len(data) % 4)


def send_messages(protocol: int, messages: Sequence[tuple[int, int, bytes]]) -> list[bytes]:
    """Send messages (type, flags, payload) at once, and return the payloads of the replies.

    Raises:
        OSError: the kernel rejected one of them.
    """
    if sys.platform != "linux":
        raise NotImplementedError

    replies = []
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, protocol) as connection:
        connection.settimeout(_TIMEOUT)
        connection.send(
            b"".join(_HEADER.pack(16 + len(data), kind, flags, 0, 0) + data for kind, flags, data in messages)
        )

        pending = sum(flags != REQUEST for _, flags, _ in messages)
        while pending > 0:
            for kind, data in _split_records(connection.recv(1 << 16), _HEADER):
                if kind not in (_ERROR, _DONE):
                    replies.append(data)
                elif error := -struct.unpack_from("i", data)[0]:
                    raise OSError(error, os.strerror(error))
                else:
                    pending -= 1
    return replies


def list_device_addresses() -> list[bytes]:
    """Return the binary IP addresses of this machine's network devices, except loopback."""
    addresses = []
    for reply in send_messages(ROUTE, [(_GET_ADDRESS, _DUMP, bytes(8))]):
        attributes = dict(_split_records(reply[8:], struct.Struct("HH")))
        address = attributes.get(_LOCAL) or attributes.get(_ADDRESS)
        if address and struct.unpack_from("4xI", reply)[0] != LOOPBACK:
            addresses.append(address)
    return addresses


def _split_records(data: bytes, header: struct.Struct) -> Iterator[tuple[int, bytes]]:
    """The type and payload of each message or attribute."""
    while data:
        length, kind, *_ = header.unpack_from(data)
        yield kind, data[header.size : length]
        data = data[length + -length % 4 :]
