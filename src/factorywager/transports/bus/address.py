"""`session_bus_addresses`: the addresses of the session bus.

Grammar: D-Bus Specification, "Server Addresses".  A value's bytes may be percent-encoded; they are a file's name, which
need not be UTF-8.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import Final

from ...errors import UnavailableError
from ...model.named_tuple import NamedTuple
from .connection import NO_BUS_HINT, unreachable

_RUNTIME: Final = "/run/user"  # pam_systemd(8) makes a directory there for each user who is logged in


class Address(NamedTuple):
    """The address of a bus.

    Attributes:
        path: of its socket; an abstract one begins with NUL.
        guid: of the server that this address is of; empty if the address has none.
    """

    path: str
    guid: str = ""


def session_bus_addresses() -> list[Address]:
    """The sockets to try, in order.

    ``DBUS_SESSION_BUS_ADDRESS``, else systemd's ``$XDG_RUNTIME_DIR/bus`` (sd_bus_open_user(3)).

    Raises:
        UnavailableError: neither names a socket.
        AccessDeniedError: this user may not look into the runtime directory, which is another user's.
    """
    address = os.environ.get("DBUS_SESSION_BUS_ADDRESS")
    if address:
        paths = list(_sockets(address))
        if paths:
            return paths
        raise UnavailableError(
            "unsupported D-Bus session bus address",
            hint="set DBUS_SESSION_BUS_ADDRESS to an address that starts with unix:path= or unix:abstract=",
        )
    runtime = os.environ.get("XDG_RUNTIME_DIR")
    if runtime:
        path = os.path.join(runtime, "bus")
        try:
            os.stat(path)
        except FileNotFoundError:
            pass
        except (OSError, ValueError) as error:
            raise unreachable(error if isinstance(error, OSError) else OSError(str(error))) from None
        else:
            return [Address(path)]
    own = f"{_RUNTIME}/{os.getuid()}" if hasattr(os, "getuid") else ""  # not on Windows
    if own and not runtime and os.path.exists(f"{own}/bus"):  # as in a job of cron's, or after `su`
        raise UnavailableError(
            f"no D-Bus session bus found: XDG_RUNTIME_DIR is not set, although a bus exists in {own}",
            hint=f"set XDG_RUNTIME_DIR={own}, or use the vault instead of the keyring (FACTORYWAGER_STORE=vault)",
        )
    raise UnavailableError("no D-Bus session bus found", hint=NO_BUS_HINT)


def _sockets(address: str) -> Iterator[Address]:
    """The sockets of an address list, without those of other transports and those that are malformed."""
    for each in address.split(";"):
        transport, _, rest = each.partition(":")
        if transport != "unix":
            continue
        values = dict(pair.partition("=")[::2] for pair in rest.split(","))
        for key, prefix in (("abstract", "\0"), ("path", "")):
            path = _decoded(values.get(key, ""))
            if path and "\0" not in path:
                yield Address(prefix + path, values.get("guid", "").lower())
                break


def _decoded(value: str) -> str:
    """A value without its percent-encoding, as a file's name; empty if it is malformed."""
    if "%" not in value:
        return value
    from binascii import unhexlify

    first, *rest = os.fsencode(value).split(b"%")
    try:
        return os.fsdecode(first + b"".join(unhexlify(part[:2]) + part[2:] for part in rest))
    except ValueError:
        return ""
