"""`PostgresDouble`: asks everybody for a password, as PostgreSQL's protocol 3 has it, and lets nobody in."""

import socket
import struct
from collections.abc import Callable
from threading import Thread

_ASKS = b"R" + struct.pack(">ii", 8, 3)  # AuthenticationCleartextPassword
_REFUSES = b"SFATAL\0C28P01\0Mmade up\0\0"


class PostgresDouble:
    """A server on the loopback.

    Attributes:
        sent: the passwords that arrived.
    """

    def __init__(self, listener: socket.socket | None = None) -> None:
        self.sent: list[str] = []
        self._listener = listener or socket.create_server(("127.0.0.1", 0))
        self.port: int = self._listener.getsockname()[1]
        Thread(target=self._serve, daemon=True).start()

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _serve(self) -> None:
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:
                return
            with connection, connection.makefile("rb") as stream:
                self._ask(connection, stream.read)

    def _ask(self, connection: socket.socket, read: Callable[[int], bytes]) -> None:
        (size,) = struct.unpack(">i", read(4))
        read(size - 4)  # who, and which database
        connection.sendall(_ASKS)
        if read(1) != b"p":
            return  # it has no password
        (size,) = struct.unpack(">i", read(4))
        self.sent.append(read(size - 4).removesuffix(b"\0").decode())
        connection.sendall(b"E" + struct.pack(">i", len(_REFUSES) + 4) + _REFUSES)
