"""KWallet's own interface, for what the Secret Service cannot do: know whether a wallet is open, and write its file.

Source: KDE/kwallet 5.103 (``kwalletd.cpp``) and 6.14 to 6.29 (``ksecretd.cpp``).  From 6.29 on, ksecretd does not have
this interface.
"""

import math
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Final
from weakref import WeakKeyDictionary

from factorywager.errors import AccessDeniedError, DeadlineError, PlatformError, UnavailableError
from factorywager.flow import Deadline, Flow, Pause
from factorywager.flow.progress import OnProgress, Progress
from factorywager.flow.request import pause_deadlines
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.message import MethodCall

from . import messages as api
from .connection import KeyringConnection
from .translate import STORE, StaleSessionError, VanishedError, check_reply

_PATHS: Final = ("/modules/kwalletd5", "/modules/kwalletd6", "/ksecretd")
# The one that has answered. Asking only that one saves about 7% of the instructions of a write.
_ANSWERING_PATHS: Final[WeakKeyDictionary[KeyringConnection, str]] = WeakKeyDictionary()
# The name of the program under which the Secret Service itself uses a wallet (``FDO_APPID``), also for our changes.
_SECRET_SERVICE: Final = ""
# Seconds.  KWallet writes its file five after the last change (``_syncTime``), and Qt's timers may be 5 % late.
_AUTOSAVE_DELAY: Final = 5.5


def is_open(connection: KeyringConnection, collection: str, deadline: Deadline) -> Flow[bool]:
    """Whether a collection's wallet is open; false if KWallet's interface is unavailable."""
    wallet = yield from _read_wallet_name(connection, collection, deadline)
    result = yield from _query_wallet(connection, wallet, "isOpen", "b", deadline)
    return result is not None and bool(result[1])


def save(connection: KeyringConnection, changed: Iterable[str], deadline: Deadline) -> Flow[None]:
    """Have KWallet write the files of these collections, or of these items, now.

    By the time when it would, the only other copy of a value may have been removed.

    Raises:
        StaleSessionError: the daemon was replaced, and the change may have ended with it.
    """
    for collection in set(map(api.collection_of, changed)):
        wallet = yield from _read_wallet_name(connection, collection, deadline)
        result = yield from _query_wallet(connection, wallet, "users", "as", deadline)
        # To open it for one of its users shows no dialog.  If it has none, it was closed, which writes the file.
        if result is not None and _SECRET_SERVICE in result[1]:
            yield from _sync(connection, result[0], wallet, deadline)
        if not connection.usable:
            raise StaleSessionError("the keyring service was restarted")


def needs_autosave(connection: KeyringConnection, deadline: Deadline) -> Flow[bool]:
    """Whether this is a KWallet that `save` cannot tell to write its file."""
    if not connection.daemon.delays_writes:
        return False
    answer = yield from _query_wallet(connection, "", "isOpen", "b", deadline)
    return answer is None


def wait_for_autosave(connection: KeyringConnection, deadline: Deadline, progress: OnProgress) -> Flow[None]:
    """Wait until KWallet has written its file by itself. That time does not count towards any deadline.

    Raises:
        PlatformError: the daemon has ended meanwhile.
    """
    steps = math.ceil(_AUTOSAVE_DELAY)
    with pause_deadlines():
        for step in range(steps):
            progress(Progress("waiting for KWallet to save the values (seconds)", step, steps))
            yield Pause(_AUTOSAVE_DELAY / steps)
    with suppress(StaleSessionError, VanishedError, UnavailableError):
        yield from connection.collections(deadline)
        if connection.usable:
            return
    raise PlatformError(
        "KWallet stopped before it had saved the change, so the original was kept",
        hint="run the same command again",
        store=STORE,
    )


def _sync(connection: KeyringConnection, path: str, wallet: str, deadline: Deadline) -> Flow[None]:
    remaining = deadline.remaining()
    open_deadline = deadline if remaining is not None and remaining <= _AUTOSAVE_DELAY else Deadline(_AUTOSAVE_DELAY)
    try:
        opened = yield from connection.request(_call(path, "open", "sxs", wallet, 0, _SECRET_SERVICE), open_deadline)
    except DeadlineError:
        if open_deadline is deadline or connection.bus.router.has_partial_message:
            raise
        # The call waits behind a dialog for another program.  A daemon that still answers has written the file by now.
        yield from connection.request(_call(path, "isOpen", "s", wallet), deadline)
        return

    (handle,) = dbus.body(opened, "i")
    if handle >= 0:
        calls = [
            _call(path, "sync", "is", handle, _SECRET_SERVICE),
            _call(path, "close", "ibs", handle, False, _SECRET_SERVICE),  # ends our use only
        ]
        for reply in (yield from connection.request_all(calls, deadline)):
            check_reply(reply)


def _read_wallet_name(connection: KeyringConnection, collection: str, deadline: Deadline) -> Flow[str]:
    label: str = api.parse_property((yield from connection.request(api.collection_label(collection), deadline)), "s")
    return label


def _query_wallet(
    connection: KeyringConnection, wallet: str, method: str, types: str, deadline: Deadline
) -> Flow[tuple[str, Any] | None]:
    """Return the path that has KWallet's interface, and the method's result; ``None`` if no path has it."""
    known = _ANSWERING_PATHS.get(connection)
    paths = (known,) if known in _PATHS else _PATHS
    replies = yield from connection.request_all([_call(path, method, "s", wallet) for path in paths], deadline)
    for path, reply in zip(paths, replies, strict=True):
        try:
            result = dbus.body(check_reply(reply), types)[0]
        except VanishedError, AccessDeniedError:  # the latter: a sandbox lets only the Secret Service's calls pass
            continue
        _ANSWERING_PATHS[connection] = path
        return path, result
    return None


def _call(path: str, method: str, signature: str, *arguments: object) -> MethodCall:
    return MethodCall(
        path=path,
        name=api.BUS_NAME,
        interface="org.kde.KWallet",
        method=method,
        signature=signature,
        arguments=arguments,
    )
