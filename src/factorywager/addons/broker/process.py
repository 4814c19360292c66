"""Runs the broker as a separate process, next to the command that `fw run` executes.

It starts first, so that its imports take place while `run` reads the store.  Then `run` hands over the values by a
socket: no argument, variable or file has them.  The broker ends once the command and all its descendants have
ended, however they end (`lifetime.py`).

Each line on the socket is a JSON document; `run` sends one, and gets one back.  `process_main.py` is the other end.
"""

import json
import os
import socket
import sys
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from factorywager.errors import PlatformError
from factorywager.system.descendants import create_mark, set_mark
from factorywager.system.detached import CompanionProcess
from factorywager.system.processes import IMPORT_PATH, Command, python_argv

# Collecting garbage during the imports would take 5 % of the broker's instructions until it answers.
BOOTSTRAP_CODE: Final = (
    "import gc, sys; gc.set_threshold(50_000); sys.path.insert(0, sys.argv.pop())\n"
    "from factorywager.addons.broker.process_main import main; main()"
)
_START_TIMEOUT: Final = 60.0  # seconds for the broker to start on a busy machine


class BrokerConnectionInfo(NamedTuple):
    """What the command needs to reach the broker.

    Attributes:
        proxy: the URL, with the session's password.
        file: has the certificates of all authorities that the command is to trust.
        warnings: for the user, one line each.
        replaced: the files from which it has those of the caller.
    """

    proxy: str
    file: str
    warnings: list[str]
    replaced: list[str]

    def __repr__(self) -> str:
        return f"BrokerConnectionInfo({self.file})"


class BrokerProcess:
    """Starts the broker's process, and sends it the credentials.

    Args:
        debug: whether its own mistakes are shown on standard error.
        listener: `PrivateNetwork.link`, if its clients have a network of their own.

    Raises:
        PlatformError: it cannot be started.
    """

    def __init__(
        self, environment: Mapping[str, str], *, debug: bool = False, listener: socket.socket | None = None
    ) -> None:
        self._companion = CompanionProcess(
            Command(python_argv("-c", BOOTSTRAP_CODE, IMPORT_PATH), environment), inherit_stderr=debug
        )
        watched, self._held = os.pipe()
        self._companion.socket.settimeout(_START_TIMEOUT)
        inherited_fds = [watched] if listener is None else [watched, listener.fileno()]
        self._mark = create_mark()
        self._previous_mark: int | None = None
        if sys.platform != "win32":  # there, `BrokerThread` takes this class's place
            socket.send_fds(self._companion.socket, [b"\n"], inherited_fds)
        os.close(watched)
        self._lines = self._companion.socket.makefile(encoding="ascii")

    def hand_over(self, document: Mapping[str, Any]) -> BrokerConnectionInfo:
        """Send the broker its credentials, or updated ones.

        Raises:
            FactoryWagerError: it cannot work.
        """
        try:
            self._companion.socket.sendall(json.dumps({**document, "mark": self._mark}).encode() + b"\n")
            line = self._lines.readline()
        except OSError:
            line = ""
        if not line:
            raise PlatformError("the broker failed to start", hint="run again with FACTORYWAGER_DEBUG=1 to see why")
        self._companion.reap_launcher()
        answer = json.loads(line)
        if "error" in answer:
            raise PlatformError(answer["error"], hint=answer["hint"])
        return BrokerConnectionInfo(**answer)

    def detach(self) -> None:
        """Keep the broker running as long as the command and its descendants."""
        os.set_inheritable(self._held, True)
        if self._previous_mark is None:
            self._previous_mark = set_mark(self._mark)

    def close(self) -> None:
        """Stop the broker, unless a command still uses it."""
        if self._previous_mark is not None:
            set_mark(self._previous_mark)
        os.close(self._held)
        self._lines.close()
        self._companion.close()
