"""Tell the addresses of public servers from those of this machine and its local networks."""

import asyncio
import re
import socket
from collections.abc import Collection
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from typing import Final

from .sandbox_network.netlink import list_device_addresses

# `ipaddress.is_global` accepts multicast, and Azure's host agent.
_LOCAL: Final = tuple(
    ip_network(cidr)
    for cidr in (
        "0.0.0.0/8",
        "10.0.0.0/8",
        "100.64.0.0/10",  # carrier-grade NAT, Tailscale
        "127.0.0.0/8",
        "168.63.129.16/32",  # Azure's host agent
        "169.254.0.0/16",
        "172.16.0.0/12",
        "192.0.0.0/24",
        "192.168.0.0/16",
        "198.18.0.0/15",
        "224.0.0.0/3",  # multicast, reserved, broadcast
        "2001::/32",  # Teredo
    )
)
_GLOBAL_UNICAST: Final = ip_network("2000::/3")
_NAT64: Final = ip_network("64:ff9b::/96")
_PUBLIC_NAME: Final = re.compile(r".+\.(?!(?:localhost|localdomain|local|internal|lan|home|corp|arpa)$)[a-z][^.]*")


def is_public(text: str, local_addresses: Collection[bytes] = ()) -> bool:
    """Whether an IP address is that of a public server.  One that embeds an IPv4 address is judged by that.

    Args:
        local_addresses: this machine's addresses, packed.
    """
    address = ip_address(text)
    if address.packed in local_addresses:
        return False
    if isinstance(address, IPv6Address):
        embedded = IPv4Address(address.packed[-4:]) if address in _NAT64 else address.ipv4_mapped or address.sixtofour
        if embedded is not None:
            return is_public(str(embedded), local_addresses)
        if address not in _GLOBAL_UNICAST:
            return False
    return not any(address in network for network in _LOCAL)


async def resolve_public(host: str, port: int, *, has_proxy: bool) -> list[str] | None:
    """The addresses of a host; ``None`` if any of them is not public.

    Args:
        has_proxy: a company's proxy makes the connection.  Often only that can resolve public names, so a name that
            does not resolve here is judged by its form, and has no addresses.

    Raises:
        OSError: the name does not resolve.
    """
    try:
        address_infos = await asyncio.get_running_loop().getaddrinfo(host, port, type=socket.SOCK_STREAM)
    except socket.gaierror:
        if not has_proxy:
            raise
        return [] if _PUBLIC_NAME.fullmatch(host.rstrip(".")) else None
    addresses = [*dict.fromkeys(str(info[4][0]) for info in address_infos)]
    local_addresses = list_device_addresses()
    return addresses if all(is_public(address, local_addresses) for address in addresses) else None
