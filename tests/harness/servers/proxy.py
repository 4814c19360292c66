"""`Proxy`: a company's way out: it answers CONNECT, and leads every name to one server on loopback."""

import contextlib
import socket
import threading

from .web_server import WebServer


class Proxy(WebServer):
    """
    Args:
        target: the port to which all connections lead.

    Attributes:
        status: what CONNECT is answered with.
        asked: the servers that were asked for, with their ports.
    """

    def __init__(self, target: int) -> None:
        self.status = 200
        self.asked: list[str] = []

        def script(connection: socket.socket) -> None:
            self.asked.append(self.own.request.split(b" ")[1].decode())
            if self.status != 200:
                connection.sendall(f"HTTP/1.1 {self.status} X\r\nContent-Length: 0\r\n\r\n".encode())
                return
            with socket.create_connection(("127.0.0.1", target)) as server:
                connection.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
                back = threading.Thread(target=_pass, args=(server, connection))
                back.start()
                _pass(connection, server)
                back.join()

        super().__init__(script)

    @property
    def accounts(self) -> list[str]:
        import base64

        return [
            base64.b64decode(line.split(b" ")[-1]).decode()
            for request in self.requests
            for line in request.split(b"\r\n")
            if line.lower().startswith(b"proxy-authorization: basic ")
        ]


def _pass(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)
