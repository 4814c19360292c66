"""`HttpConnection`: one HTTP/1.1 connection, direct or through a proxy, with a deadline on all I/O."""

import selectors
import socket
import ssl
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from factorywager.errors import FactoryWagerError, PlatformError, UnavailableError
from factorywager.flow import Deadline

from .http_message import ReceiveBuffer, ResponseHead, encode_request_head
from .http_network import Proxy
from .sockets import Socket, dial, dial_unix, encode_hostname

# Enough for one descriptor; epoll would need a descriptor of its own.
_Selector: Final = getattr(selectors, "PollSelector", selectors.SelectSelector)


class Endpoint(NamedTuple):
    """A connection's target. Connections are only reused for the same endpoint."""

    secure: bool
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class RefusedByProxyError(OSError):
    """A proxy rejected CONNECT with this HTTP status."""

    def __init__(self, status: int) -> None:
        super().__init__()
        self.status = status

    def translate(self, host: str, hint: str | None) -> FactoryWagerError:
        """The error to raise in its place."""
        message = f"cannot connect to {host}: the proxy returned HTTP {self.status}"
        if self.status >= 500:
            return UnavailableError.for_now(message, hint=hint)
        if self.status == 407:
            hint = "the proxy requires credentials: set HTTPS_PROXY=http://USER:PASSWORD@HOST:PORT"
        return PlatformError(message, hint=hint)


class HttpConnection:
    """An HTTP connection that connects on its first request.

    Args:
        context: the TLS context, whose `sslsocket_class` must be `TLSSocket`.
        proxy: the proxy to tunnel through.
        name: the host name to verify the certificate against; by default, the endpoint's.
        unix_socket: the path to connect to, instead of the host and port.
    """

    def __init__(
        self,
        origin: Endpoint,
        context: ssl.SSLContext | None,
        proxy: Proxy | None,
        name: str | None = None,
        unix_socket: str | None = None,
    ) -> None:
        self.proxy = proxy
        self.origin = origin
        self._unix_socket = unix_socket
        self._name = name or origin.host
        self._host = origin.host if origin.host.isascii() else origin.host.encode("idna").decode()
        if ":" in self._host:
            self._host = f"[{self._host.partition('%')[0]}]"  # without the interface of a link-local address
        self._context = context
        self._deadline = Deadline(None)
        self._sock: Any = None
        self._incoming: ReceiveBuffer

    def set_deadline(self, deadline: Deadline) -> None:
        """Put everything from now on under this deadline."""
        self._deadline = deadline
        if self._sock is not None:
            self._sock.deadline = deadline

    def close(self) -> None:
        if self._sock is not None:
            self._sock.close()

    def send(self, method: str, target: str, headers: Mapping[str, str], body: bytes | bytearray | None) -> None:
        """Send a request.

        Raises:
            ValueError: it has characters that cannot be sent.
        """
        secure, _, port = self.origin
        host = self._host if port == (443 if secure else 80) else f"{self._host}:{port}"
        head = encode_request_head(method, target, host, headers, None if body is None else len(body))
        if self._sock is None:
            self._connect()
        self._sock.sendall(head + body if body else head)

    def receive(self, max_size: int) -> tuple[ResponseHead, bytearray]:
        """The reply to it, whose body has at most so many bytes."""
        head = ResponseHead(self._incoming)
        return head, head.body(self._incoming, max_size)

    def _connect(self) -> None:
        if self._unix_socket is not None:
            sock = self._sock = dial_unix(self._unix_socket, self._deadline)
        else:
            host, port = (self.proxy or self.origin[1:])[:2]
            sock = self._sock = dial(host, port, self._deadline)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.proxy is not None:
            self._open_tunnel(self.proxy, sock)
        if self._context is not None:
            sock.apply_deadline()  # a handshake may take as long as the timeout of the socket that it begins on
            self._sock = self._context.wrap_socket(sock, server_hostname=encode_hostname(self._name))
            self._sock.deadline = self._deadline
        self._incoming = ReceiveBuffer(self._sock)

    def _open_tunnel(self, proxy: Proxy, sock: Socket) -> None:
        """Have the proxy connect us (RFC 9110 §9.3.6)."""
        target = f"{self._host}:{self.origin.port}"
        login = {} if proxy.authorization is None else {"Proxy-Authorization": proxy.authorization}
        sock.sendall(encode_request_head("CONNECT", target, target, login, None))
        status = ResponseHead(ReceiveBuffer(sock)).status
        if not 200 <= status < 300:
            raise RefusedByProxyError(status)

    @property
    def reusable(self) -> bool:
        """Whether it is open and silent: its end, and unrequested bytes, make it readable."""
        with _Selector() as selector:
            selector.register(self._sock, selectors.EVENT_READ)
            return self._incoming.empty and not selector.select(0)
