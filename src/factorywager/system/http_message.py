"""Encode HTTP/1.1 request heads and parse responses incrementally (RFC 9112).

The grammar of responses is that of h11, which the tests compare it with.
"""

import re
import time
from collections.abc import ItemsView, Mapping
from typing import Final, Protocol
lazy from email.utils import parsedate_to_datetime

from factorywager.model import __version__

_BUFFER_SIZE: Final = 1 << 16  # bytes at a time
_MAX_LINE: Final = 1 << 16  # bytes; this limit and the next are those of `http.client`
_MAX_FIELDS: Final = 100
_STATUS: Final = re.compile(rb"HTTP/([0-9]\.[0-9]) ([1-9][0-9]{2})(?: [^\x00\n-\r]*)?")
_FIELD: Final = re.compile(r"([-!#$%&'*+.^_`|~0-9A-Za-z]+):([^\x00\n-\r]*)")
_LENGTH: Final = re.compile(r"[0-9]{1,20}")
_SIZE: Final = re.compile(rb"([0-9A-Fa-f]{1,20})(?:;.*|[ \t]*)\r\n")  # of a chunk, and extensions
_TARGET: Final = re.compile(r"[!-~]+")
_UNSENDABLE: Final = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
_METHODS_WITH_BODY: Final = ("PATCH", "POST", "PUT")
_STATUSES_WITHOUT_BODY: Final = (204, 304)


class NotHttpError(Exception):
    """The server sent something that is not valid HTTP."""


class EndedEarlyError(OSError):
    """The connection was closed before the response was complete."""


class TooLargeError(Exception):
    """A response body exceeds the size limit."""


class Headers:
    """A response's headers, by case-insensitive name. Repeated fields are combined (RFC 9110 §5.3)."""

    __slots__ = ("_fields",)

    def __init__(self, fields: Mapping[str, str]) -> None:
        self._fields = fields  # by lower-case name

    def __getitem__(self, name: str) -> str:
        return self._fields[name.lower()]

    def get(self, name: str, default: str = "") -> str:
        return self._fields.get(name.lower(), default)

    @property
    def server_time(self) -> float:
        """The time at the server when it answered, in seconds since 1970; this machine's time if it did not tell."""
        try:
            return parsedate_to_datetime(self.get("Date")).timestamp()
        except TypeError, ValueError:
            return time.time()

    def items(self) -> ItemsView[str, str]:
        return self._fields.items()


class ReadableSocket(Protocol):
    """The part of a socket that `ReceiveBuffer` uses."""

    def recv_into(self, buffer: bytearray, /) -> int: ...


class ReceiveBuffer:
    """Buffers the bytes read from a socket. They may be secret, so they are zeroed once consumed."""

    __slots__ = ("_buffer", "_data", "_sock")

    def __init__(self, sock: ReadableSocket) -> None:
        self._sock = sock
        self._buffer = bytearray(_BUFFER_SIZE)
        self._data = bytearray()

    @property
    def empty(self) -> bool:
        """Whether all received bytes have been consumed."""
        return not self._data

    def _receive(self) -> bool:
        """Wait for more bytes; returns ``False`` at the end."""
        size = self._sock.recv_into(self._buffer)
        self._data += memoryview(self._buffer)[:size]
        self._buffer[:size] = bytes(size)
        return size > 0

    def line(self) -> bytearray:
        """The next line, without its terminator, which is CRLF or a bare LF (RFC 9112 §2.2)."""
        return self.whole_line()[:-1].removesuffix(b"\r")

    def whole_line(self) -> bytearray:
        """The next line, with its terminator."""
        searched = 0
        while (end := self._data.find(b"\n", searched)) < 0:
            searched = len(self._data)
            if searched > _MAX_LINE:
                raise NotHttpError
            if not self._receive():
                raise EndedEarlyError
        return self.take(end + 1)

    def take(self, size: int) -> bytearray:
        """Read exactly ``size`` bytes."""
        while len(self._data) < size:
            if not self._receive():
                raise EndedEarlyError
        taken = self._data[:size]
        self._data[:size] = bytes(size)
        del self._data[:size]
        return taken

    def rest(self, max_size: int) -> bytearray:
        """Everything until the connection ends."""
        while self._receive():
            if len(self._data) > max_size:
                raise TooLargeError
        return self.take(len(self._data))


class ResponseHead:
    """A response's status and headers.

    Attributes:
        status: the final status; interim responses (RFC 9110 §15.2) are skipped.
        closes_connection: whether the server ends the connection after this reply.
    """

    __slots__ = ("closes_connection", "headers", "status")

    def __init__(self, incoming: ReceiveBuffer) -> None:
        while True:
            status_line = _STATUS.fullmatch(incoming.line())
            if status_line is None:
                raise NotHttpError
            fields = _fields(incoming)
            self.status = int(status_line[2])
            if self.status == 101:  # no request asks to switch protocols
                raise NotHttpError
            if self.status >= 200:
                break
        self.headers = Headers(fields)
        self.closes_connection = status_line[1] != b"1.1" or "close" in fields.get("connection", "").lower()

    def body(self, incoming: ReceiveBuffer, max_size: int) -> bytearray:
        """Read the body (RFC 9112 §6.3).  This client never sends HEAD requests."""
        if self.status in _STATUSES_WITHOUT_BODY:
            return bytearray()
        coding, length = self.headers.get("transfer-encoding"), self.headers.get("content-length")
        if coding:
            self.closes_connection |= bool(length)  # an intermediary may have believed the length (RFC 9112 §6.1)
            return _chunks(incoming, max_size)
        if not length:
            self.closes_connection = True
            return incoming.rest(max_size)
        if int(length) > max_size:
            raise TooLargeError
        return incoming.take(int(length))


def encode_request_head(method: str, target: str, host: str, headers: Mapping[str, str], size: int | None) -> bytes:
    """The head of a request.

    Args:
        headers: replace those that every request has.
        size: of the body; ``None`` if there is none.

    Raises:
        ValueError: it has characters that cannot be sent.
    """
    fields = {
        "host": f"Host: {host}",
        "user-agent": f"User-Agent: factorywager/{__version__}",  # web application firewalls require one
        "accept-encoding": "Accept-Encoding: identity",
    }
    if size is not None or method in _METHODS_WITH_BODY:
        fields["content-length"] = f"Content-Length: {size or 0}"
    for name, value in headers.items():
        fields[name.lower()] = f"{name}: {value}"
    if not _TARGET.fullmatch(target) or any(map(_UNSENDABLE.search, fields.values())):
        raise ValueError
    return "\r\n".join([f"{method} {target} HTTP/1.1", *fields.values(), "\r\n"]).encode("latin-1")


def _fields(incoming: ReceiveBuffer) -> dict[str, str]:
    """Read header or trailer fields, keyed by lower-case name."""
    fields: dict[str, str] = {}
    for line in _read_field_lines(incoming):
        match = _FIELD.fullmatch(line)
        if match is None:
            raise NotHttpError
        name, value = match[1].lower(), match[2].strip(" \t")
        fields[name] = f"{fields[name]}, {value}" if name in fields else value

    if fields.get("transfer-encoding", "chunked").lower() != "chunked":
        raise NotHttpError
    if "content-length" in fields:  # it may be repeated, with the same value (RFC 9110 §8.6)
        length, *others = {part.strip(" \t") for part in fields["content-length"].split(",")}
        if others or not _LENGTH.fullmatch(length):
            raise NotHttpError
        fields["content-length"] = length
    return fields


def _read_field_lines(incoming: ReceiveBuffer) -> list[str]:
    """The lines up to the next empty one, with continuation lines joined (RFC 9112 §5.2)."""
    lines: list[str] = []
    for _ in range(_MAX_FIELDS + 1):
        line = incoming.line().decode("latin-1")
        if not line:
            return lines
        if line[0] in " \t" and lines:
            lines[-1] += " " + line.lstrip(" \t")
        else:
            lines.append(line)
    raise NotHttpError


def _chunks(incoming: ReceiveBuffer, max_size: int) -> bytearray:
    """A body in pieces, each with its size before it (RFC 9112 §7.1)."""
    body = bytearray()
    while True:
        size_line = _SIZE.fullmatch(incoming.whole_line())
        if size_line is None:
            raise NotHttpError
        size = int(size_line[1], 16)
        if size == 0:
            _fields(incoming)
            return body
        if len(body) + size > max_size:
            raise TooLargeError
        body += incoming.take(size)
        if incoming.take(2) != b"\r\n":
            raise NotHttpError
