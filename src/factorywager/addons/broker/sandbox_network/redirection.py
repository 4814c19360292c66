"""Redirect a network namespace's outgoing TCP connections and DNS queries to sockets on its loopback device.

This is ``ip route add default dev lo`` and two nftables ``redirect`` rules, sent through netlink so that neither
program is needed.  The numbers are those of linux/rtnetlink.h and linux/netfilter/nf_tables.h.
"""

import socket
import struct
from typing import Final

from .netlink import CREATE, LOOPBACK, REQUEST, ROUTE, pack_attribute, send_messages

NAME_SERVER: Final = "198.18.0.1"  # any address would do; this range is reserved for tests (RFC 2544)

_NETFILTER: Final = 12
_BEGIN, _END, _NEW_TABLE, _NEW_CHAIN, _NEW_RULE, _NEW_ROUTE = 0x10, 0x11, 0xA00, 0xA03, 0xA06, 24
_IP_HEADER, _TRANSPORT_HEADER = 1, 2
_OUTPUT_HOOK, _NAT_PRIORITY = 3, -100
_REGISTER: Final = 1
_NESTED: Final = 0x8000
_ORIGINAL_DESTINATION: Final = 80  # SO_ORIGINAL_DST
_NAME: Final = b"factorywager\0"


def redirect_traffic(tcp_port: int, dns_port: int) -> None:
    """Redirect what is not addressed to 127.0.0.0/8.  Call this only in a namespace of your own.

    Raises:
        OSError: the kernel has no nftables, or does not let this user configure it.
    """
    batch, family = struct.pack(">BBH", 0, 0, _NEW_TABLE >> 8), struct.pack(">BBH", socket.AF_INET, 0, 0)
    table = family + pack_attribute(1, _NAME)
    hook = _nest(4, _pack_numbers(_OUTPUT_HOOK, _NAT_PRIORITY))

    not_loopback = _match_bytes(_IP_HEADER, 16, b"\x7f", negated=True)
    tcp = _match_bytes(_IP_HEADER, 9, b"\x06")
    dns = _match_bytes(_IP_HEADER, 9, b"\x11") + _match_bytes(_TRANSPORT_HEADER, 2, struct.pack(">H", 53))
    rules = [not_loopback + tcp + _redirect_to(tcp_port), not_loopback + dns + _redirect_to(dns_port)]

    send_messages(
        _NETFILTER,
        [
            (_BEGIN, REQUEST, batch),
            (_NEW_TABLE, CREATE, table),
            (_NEW_CHAIN, CREATE, table + pack_attribute(3, _NAME) + hook + pack_attribute(7, b"nat\0")),
            *((_NEW_RULE, CREATE, table + pack_attribute(2, _NAME) + _nest(4, rule)) for rule in rules),
            (_END, REQUEST, batch),
        ],
    )

    default = struct.pack("8BI", socket.AF_INET, 0, 0, 0, 254, 3, 253, 1, 0)  # main table, link scope, unicast
    device, source = pack_attribute(4, struct.pack("I", LOOPBACK)), pack_attribute(7, socket.inet_aton("127.0.0.1"))
    send_messages(ROUTE, [(_NEW_ROUTE, CREATE, default + device + source)])


def find_destination(connection: socket.socket) -> tuple[str, int]:
    """The address and port that the client of a redirected connection asked for."""
    port, address = struct.unpack_from(">2xH4s", connection.getsockopt(socket.IPPROTO_IP, _ORIGINAL_DESTINATION, 16))
    return socket.inet_ntoa(address), port


def _match_bytes(header: int, offset: int, value: bytes, *, negated: bool = False) -> bytes:
    load = _pack_expression(b"payload", _pack_numbers(_REGISTER, header, offset, len(value)))
    return load + _pack_expression(b"cmp", _pack_numbers(_REGISTER, negated) + _nest(3, pack_attribute(1, value)))


def _redirect_to(port: int) -> bytes:
    value = _nest(2, pack_attribute(1, struct.pack(">H", port)))
    register = _pack_numbers(_REGISTER)
    return _pack_expression(b"immediate", register + value) + _pack_expression(b"redir", register)


def _pack_expression(name: bytes, attributes: bytes) -> bytes:
    return _nest(1, pack_attribute(1, name + b"\0") + _nest(2, attributes))


def _pack_numbers(*numbers: int) -> bytes:
    """Attributes 1, 2, 3 and so on."""
    return b"".join(pack_attribute(kind, struct.pack(">i", number)) for kind, number in enumerate(numbers, 1))


def _nest(kind: int, attributes: bytes) -> bytes:
    return pack_attribute(kind | _NESTED, attributes)
