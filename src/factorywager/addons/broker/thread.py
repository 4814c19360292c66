"""`BrokerThread`: the broker as a thread of `run`, on Windows, where `run` waits for its command anyway."""

import asyncio
import socket
import sys
import threading
from collections.abc import Mapping
from concurrent.futures import Future, InvalidStateError
from contextlib import ExitStack, closing, suppress
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import PlatformError
from factorywager.system.libc import LISTEN_BACKLOG
from factorywager.system.supervision import windows_folder

from .endpoint import BrokerEndpoint
from .process import BrokerConnectionInfo

assert sys.platform == "win32" or not TYPE_CHECKING  # mypy skips the rest for other systems

# Seconds to wait for the last records. A DNS lookup or a store that hangs is abandoned after that.
_SHUTDOWN_TIMEOUT: Final = 10.0


class BrokerThread:
    """It listens from now on, and serves once it has the credentials.

    Args:
        debug: whether its own failures are shown on standard error.

    Raises:
        FactoryWagerError: see `BrokerEndpoint`.
        PlatformError: it cannot listen.
    """

    def __init__(self, *, debug: bool = False) -> None:
        self._debug = debug
        self._thread: threading.Thread | None = None
        self._over: Future[None] = Future()
        with ExitStack() as opened:
            listener = opened.enter_context(_listen())
            folder = opened.enter_context(closing(windows_folder.WindowsFolder()))  # no secret goes there
            self._opening = BrokerEndpoint(folder, listener)
            from .session import BrokerSession  # noqa: PLC0415 - the `broker` extra

            self._session = BrokerSession(self._opening)
            self._opened = opened.pop_all()

    def hand_over(self, document: Mapping[str, Any]) -> BrokerConnectionInfo:
        """Give the broker its credentials, or updated ones.

        Raises:
            FactoryWagerError: it cannot use them.
        """
        self._session.receive(document)
        if self._thread is None:
            self._thread = threading.Thread(target=self._serve, name="factorywager-broker", daemon=True)
            self._thread.start()
        return BrokerConnectionInfo(**self._opening.answer)

    def detach(self) -> None:
        """Do nothing: a thread cannot outlive this process."""

    def close(self) -> None:
        """End its connections, write its last records, and remove its file."""
        with self._opened:
            if self._thread is not None:
                with suppress(InvalidStateError):  # the broker has failed, and no longer waits
                    self._over.set_result(None)
                self._thread.join(_SHUTDOWN_TIMEOUT)
                self._thread = None

    def _serve(self) -> None:
        async def wait_for_close() -> None:
            if not self._debug:  # standard error is the command's, and asyncio logs each client that resets
                asyncio.get_running_loop().set_exception_handler(lambda loop, context: None)
            await asyncio.wrap_future(self._over)

        with self._opening.listener:  # if the broker fails, its clients get an error instead of waiting
            self._session.serve(wait_for_close)


def _listen() -> socket.socket:
    """A port on loopback that no other program can take over with ``SO_REUSEADDR``."""
    try:
        with ExitStack() as opened:
            listener = opened.enter_context(socket.socket())
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_EXCLUSIVEADDRUSE, 1)
            listener.bind(("127.0.0.1", 0))
            listener.listen(LISTEN_BACKLOG)
            opened.pop_all()
            return listener
    except OSError as error:
        raise PlatformError(
            f"the broker cannot listen on 127.0.0.1: {error.strerror}", hint="check whether a firewall blocks Python"
        ) from None
