"""Serve requests on a listening socket, on one thread. No client can make another one wait."""

import selectors
import socket
from collections.abc import Callable
from typing import Final

from factorywager.flow import Deadline
from factorywager.stores.forwarded.protocol import MAX_REQUEST, encode_message

_MAX_CLIENTS: Final = 128  # beyond that, the oldest connection is closed
_TIMEOUT: Final = 30.0  # seconds for a request and its response


class _Client:
    def __init__(self) -> None:
        self.deadline = Deadline(_TIMEOUT)
        self.request = bytearray()
        self.response: memoryview | None = None


class ForwardingServer:
    """A single-threaded server that answers one request per connection.

    Args:
        answer: returns the response to a request.
    """

    def __init__(self, listener: socket.socket, answer: Callable[[bytes], bytes]) -> None:
        self._listener = listener
        self._answer = answer
        self._clients: dict[socket.socket, _Client] = {}  # oldest first
        self._selector = selectors.DefaultSelector()

    def serve_until(self, stop: socket.socket) -> None:
        """Serve until ``stop`` becomes readable."""
        self._listener.setblocking(False)
        self._selector.register(self._listener, selectors.EVENT_READ)
        self._selector.register(stop, selectors.EVENT_READ)

        try:
            while True:
                oldest = next(iter(self._clients.values()), None)
                timeout = None if oldest is None else oldest.deadline.remaining()
                ready = {key.fileobj for key, _ in self._selector.select(timeout)}
                if stop in ready:
                    return

                for connection, client in list(self._clients.items()):
                    if client.deadline.passed or (connection in ready and not self._advance(connection, client)):
                        self._drop(connection)
                if self._listener in ready:
                    self._accept()
        finally:
            for connection in list(self._clients):
                self._drop(connection)
            self._selector.close()

    def _accept(self) -> None:
        if len(self._clients) >= _MAX_CLIENTS:
            self._drop(next(iter(self._clients)))
        try:
            connection, _ = self._listener.accept()
        except OSError:  # the client has gone already
            return
        connection.setblocking(False)
        self._clients[connection] = _Client()
        self._selector.register(connection, selectors.EVENT_READ)

    def _advance(self, connection: socket.socket, client: _Client) -> bool:
        """Read or write what is possible without waiting. Returns whether the connection stays open."""
        try:
            if client.response is not None:
                client.response = client.response[connection.send(client.response) :]
                return bool(client.response)
            data = connection.recv(1 << 16)
        except BlockingIOError:
            return True
        except OSError:
            return False

        part, newline, _ = data.partition(b"\n")
        client.request += part
        if len(client.request) >= MAX_REQUEST:
            client.response = memoryview(encode_message({"error": "the request is too long"}))
        elif newline:
            client.response = memoryview(self._answer(bytes(client.request)))
        else:
            return bool(data)

        self._selector.modify(connection, selectors.EVENT_WRITE)
        return True

    def _drop(self, connection: socket.socket) -> None:
        self._selector.unregister(connection)
        del self._clients[connection]
        connection.close()
