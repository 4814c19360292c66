"""Translates the Secret Service's D-Bus errors to ours.

Source: Secret Service API draft, "Errors"; D-Bus Specification, "Error names"; GNOME Keyring 42 and KWallet 5.103 when
run.
"""

from typing import Final

from factorywager.errors import (
    AccessDeniedError,
    DeadlineError,
    FactoryWagerError,
    LockedError,
    PlatformError,
    StorageFullError,
    UnavailableError,
)
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.received import IncomingMessage

STORE: Final = "secret-service"

_START_HINT: Final = "run `journalctl --user` to see why, or use the vault (FACTORYWAGER_STORE=vault)"
NO_DAEMON_HINT = "install and start GNOME Keyring, KWallet or KeePassXC, or use the vault (FACTORYWAGER_STORE=vault)"


class StaleSessionError(Exception):
    """The daemon does not know our session (it was restarted), or has another key; see `states.RETRIES`."""


class VanishedError(Exception):
    """The D-Bus object that was called no longer exists."""


_STALE_SESSION_ERRORS = frozenset(
    {
        "org.freedesktop.Secret.Error.NoSession",
        # The daemon ended between receiving the call and answering it; it may or may not have acted.
        "org.freedesktop.DBus.Error.NoReply",
        # KWallet, of a write: "Can't find session"; also if it derived a different key.
        "org.qtproject.QtDBus.Error.InvalidObjectPath",
    }
)
# KWallet reports a lost session with the error name of an object that is gone.
_LOST_SESSION = "Can't find session"
NO_SUCH_OBJECT: Final = "org.freedesktop.Secret.Error.NoSuchObject"
_VANISHED = frozenset(
    {
        NO_SUCH_OBJECT,
        "org.freedesktop.DBus.Error.UnknownObject",
        # KeePassXC, of an item that it is deleting: "interface … was not found in object"
        "org.freedesktop.DBus.Error.UnknownInterface",
        # GNOME Keyring: "Object does not exist at path"
        "org.freedesktop.DBus.Error.UnknownMethod",
    }
)
_NO_DAEMON_ERRORS = frozenset(
    {
        "org.freedesktop.DBus.Error.ServiceUnknown",
        "org.freedesktop.DBus.Error.NameHasNoOwner",
        # the bus knows of a daemon that is not installed (any more)
        "org.freedesktop.DBus.Error.Spawn.ServiceNotFound",
        "org.freedesktop.DBus.Error.Spawn.ExecFailed",
    }
)
_DISCONNECTED_ERRORS = frozenset({"org.freedesktop.DBus.Error.Disconnected", "org.freedesktop.DBus.Error.NoServer"})
_TIMEOUT_ERRORS = frozenset({"org.freedesktop.DBus.Error.Timeout", "org.freedesktop.DBus.Error.TimedOut"})


def check_reply(reply: IncomingMessage) -> IncomingMessage:
    """The reply, if it is a result.

    Raises:
        StaleSessionError, VanishedError: for callers in this package to act on.
        StoreError: any other D-Bus error.
    """
    name = dbus.error_name(reply)
    if name is None:
        return reply
    if name in _STALE_SESSION_ERRORS or (name in _VANISHED and dbus.error_text(reply).startswith(_LOST_SESSION)):
        raise StaleSessionError(name)
    if name in _VANISHED:
        raise VanishedError(name)
    raise translate(name, dbus.error_text(reply))


def translate(name: str, text: str) -> FactoryWagerError:
    """The error for a D-Bus error name.

    Args:
        text: the daemon's own message, which contains no secret.
    """
    if name == "org.freedesktop.Secret.Error.IsLocked":
        return LockedError(
            "the keyring is locked",
            hint="unlock it in your keyring app (Passwords and Keys, KWalletManager or KeePassXC) and try again",
            store=STORE,
        )

    if name in _NO_DAEMON_ERRORS:
        return UnavailableError("no keyring service is running", hint=NO_DAEMON_HINT, store=STORE)
    if name in _DISCONNECTED_ERRORS:
        return UnavailableError.for_now(
            "lost the connection to the D-Bus session bus", hint=NO_DAEMON_HINT, store=STORE
        )
    if name.startswith("org.freedesktop.DBus.Error.Spawn."):
        # It is installed, and may hold the user's entries: a reason to repair it, not to write elsewhere.
        return UnavailableError.for_now("the keyring service failed to start", hint=_START_HINT, store=STORE)
    if name in _TIMEOUT_ERRORS:
        return DeadlineError(
            "the keyring service did not respond", hint="run `fw doctor` to check whether it is stuck", store=STORE
        )

    if name in ("org.freedesktop.DBus.Error.AccessDenied", "org.freedesktop.DBus.Error.AuthFailed"):
        return AccessDeniedError(
            "D-Bus denied access to the keyring service",
            hint="in a Flatpak or Snap, grant access to org.freedesktop.secrets",
            store=STORE,
        )
    if name == "org.freedesktop.DBus.Error.NoMemory":
        return StorageFullError("the keyring service is out of memory", hint="restart the keyring service", store=STORE)
    return PlatformError(
        (text[:1].lower() + text[1:]) or "the keyring service reported an error",
        hint="run `fw doctor` to check the keyring",
        store=STORE,
        native=name,
    )


class BadCiphertextError(ValueError):
    """The ciphertext was not made with this session's key; the message never quotes it."""
