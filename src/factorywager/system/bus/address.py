"""`session_bus_addresses`: the addresses of the session bus.

Grammar: D-Bus Specification, "Server Addresses".  A value's bytes may be percent-encoded; they are a file's name, which
need not be UTF-8.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from typing import Final
lazy from binascii import unhexlify

from factorywager.errors import UnavailableError
from factorywager.model.home import vault_directory_without_env
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.settings import Settings

from .connection import NO_BUS_HINT, make_unreachable_error

_RUNTIME: Final = "/run/user"  # pam_systemd(8) makes a directory there for each user who is logged in
# A file in `vault_directory_without_env`. It says that this HOME's keyring is on the bus in that directory.
USER_BUS_MARK: Final = "user-bus"


class BusAddress(NamedTuple):
    """The address of a bus.

    Attributes:
        path: the socket's path; an abstract socket's begins with NUL.
        guid: the server's GUID; empty if the address has none.
    """

    path: str
    guid: str = ""


def session_bus_addresses() -> list[BusAddress]:
    """The sockets to try, in order.

    ``DBUS_SESSION_BUS_ADDRESS``, else systemd's ``$XDG_RUNTIME_DIR/bus`` (sd_bus_open_user(3)), else the one in
    `find_user_runtime_dir`.

    Raises:
        UnavailableError: there is no such socket.
        AccessDeniedError: this user may not look into the runtime directory, which is another user's.
    """
    address = os.environ.get("DBUS_SESSION_BUS_ADDRESS")
    if address:
        paths = list(_parse_addresses(address))
        if paths:
            return paths
        raise UnavailableError(
            "unsupported D-Bus session bus address",
            hint="set DBUS_SESSION_BUS_ADDRESS to an address that starts with unix:path= or unix:abstract=",
        )

    runtime = os.environ.get("XDG_RUNTIME_DIR") or find_user_runtime_dir()
    if runtime:
        path = os.path.join(runtime, "bus")
        try:
            os.stat(path)
        except FileNotFoundError:
            pass
        except (OSError, ValueError) as error:
            raise make_unreachable_error(error if isinstance(error, OSError) else OSError(str(error))) from None
        else:
            return [BusAddress(path)]

    raise UnavailableError("no D-Bus session bus found", hint=NO_BUS_HINT)


def find_user_runtime_dir() -> str | None:
    """Return ``/run/user/UID`` if it has a bus and no variable names one, as in a cron job or an MCP server.

    A process that was given another home directory, such as a test, must not get the user's real keyring this way.
    """
    if sys.platform == "win32" or os.environ.get("DBUS_SESSION_BUS_ADDRESS") or os.environ.get("XDG_RUNTIME_DIR"):
        return None
    directory = f"{_RUNTIME}/{os.getuid()}"
    with suppress(UnavailableError):
        if os.path.exists(f"{directory}/bus") and (
            _has_own_home() or os.path.exists(f"{vault_directory_without_env()}/{USER_BUS_MARK}")
        ):
            return directory
    return None


def needs_user_bus_mark() -> bool:
    """Return whether the session bus is the one in ``/run/user/UID``, although HOME is not the account's."""
    if sys.platform == "win32":
        return False
    try:
        return not _has_own_home() and os.path.samefile(
            session_bus_addresses()[0].path, f"{_RUNTIME}/{os.getuid()}/bus"
        )
    except OSError, ValueError:
        return False


def _has_own_home() -> bool:
    if sys.platform == "win32":
        return True
    import pwd  # noqa: PLC0415 - not on Windows

    home = os.environ.get("HOME") or Settings.current().home
    try:
        return home is None or os.path.samefile(home, pwd.getpwuid(os.getuid()).pw_dir)
    except OSError, KeyError:
        return False


def _parse_addresses(address: str) -> Iterator[BusAddress]:
    """The sockets of an address list, without those of other transports and those that are malformed."""
    for server_address in address.split(";"):
        transport, _, rest = server_address.partition(":")
        if transport != "unix":
            continue
        values = dict(pair.partition("=")[::2] for pair in rest.split(","))
        for key, prefix in (("abstract", "\0"), ("path", "")):
            path = _percent_decode(values.get(key, ""))
            if path and "\0" not in path:
                yield BusAddress(prefix + path, values.get("guid", "").lower())
                break


def _percent_decode(value: str) -> str:
    """A value without its percent-encoding, as a file's name; empty if it is malformed."""
    if "%" not in value:
        return value
    first, *rest = os.fsencode(value).split(b"%")
    try:
        return os.fsdecode(first + b"".join(unhexlify(part[:2]) + part[2:] for part in rest))
    except ValueError:
        return ""
