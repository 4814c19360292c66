"""`free_ports`: ports for servers that must be told theirs before they start."""

import atexit
import random
import socket
from typing import Final

# Below those that Linux gives to whoever connects (net.ipv4.ip_local_port_range): nobody takes one from a server that
# has yet to start, or that starts again.
_RANGE: Final = range(10_000, 32_000)


def free_ports(count: int) -> list[int]:
    """Ports that nobody has, and that no other process of the tests gets while this one lives."""
    ports: list[int] = []
    while len(ports) < count:
        port = random.SystemRandom().choice(_RANGE)
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0factorywager-tests-{port}")
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            claim.close()
            continue
        atexit.register(claim.close)
        ports.append(port)
    return ports
