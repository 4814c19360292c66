"""`BrokerSession`: the broker for one run, in its own process, once `run` has its answer."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import socket
from collections.abc import Mapping
from typing import Any, Final

from ..errors import FactoryWagerError
from ..transports.http_network import named_proxy
from .opening import Opening, send
from .project_credentials import ProjectCredentials
from .proxy import Broker

_BETWEEN_RECORDS: Final = 60.0  # seconds
_HTTPS: Final = 443


def _server(name: str) -> tuple[str, int]:
    host, _, port = name.partition(":")
    return host, int(port or _HTTPS)


class BrokerSession:
    """
    Args:
        channel: the socket to `run`.
        places: see `opening.main`.
    """

    def __init__(self, channel: socket.socket, opening: Opening, places: Mapping[str, int] | None) -> None:
        self._channel = channel
        self._lines = channel.makefile(encoding="ascii")
        self._opening = opening
        self._credentials = ProjectCredentials()
        proxy, spared = named_proxy(os.environ)
        self._broker = Broker(
            self._credentials,
            password=opening.password,
            authority=opening.authority,
            places=None if places is None else {_server(name): port for name, port in places.items()},
            trusted=opening.trusted or None,
            proxy=proxy,
            no_proxy=spared,
            passes=self._credentials.passes,
        )

    def serve(self, alive: int) -> None:
        """Serve until the other end of a pipe is closed, or SIGTERM.

        Args:
            alive: this end of the pipe.
        """
        if not (line := self._lines.readline()):
            return  # `run` has found no command to start
        self._take(json.loads(line))
        try:
            asyncio.run(self._serve(alive))
        finally:
            self._credentials.close()

    async def _serve(self, alive: int) -> None:
        loop, over = asyncio.get_running_loop(), asyncio.Event()

        def hear() -> None:
            line = self._lines.readline()
            if line:
                send(self._channel, self._replied(json.loads(line)))
            else:
                loop.remove_reader(self._channel)  # `run` has become the command

        def end() -> None:
            loop.remove_reader(alive)
            over.set()

        loop.add_reader(self._channel, hear)
        loop.add_reader(alive, end)
        loop.add_signal_handler(signal.SIGTERM, over.set)
        serving = asyncio.create_task(self._broker.serve(self._opening.listener))
        ending = asyncio.create_task(over.wait())
        while not (await asyncio.wait({serving, ending}, timeout=_BETWEEN_RECORDS, return_when="FIRST_COMPLETED"))[0]:
            await asyncio.to_thread(self._credentials.record)
        serving.cancel()
        await asyncio.gather(serving, return_exceptions=True)

    def _take(self, handed: Mapping[str, Any]) -> None:
        self._credentials.take(handed)
        self._broker.environment.clear()
        self._broker.environment.update(handed["tls_variables"])

    def _replied(self, handed: Mapping[str, Any]) -> Mapping[str, Any]:
        """Take other values, such as those of a new lease."""
        try:
            self._take(handed)
        except FactoryWagerError as error:
            return {"error": error.message, "hint": error.hint}
        return self._opening.answer
