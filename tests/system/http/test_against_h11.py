"""The HTTP client reads the responses that h11 reads, and rejects those that h11 rejects."""

import io
import random

import pytest

from factorywager.system.http_message import (
    EndedEarlyError,
    NotHttpError,
    ReceiveBuffer,
    ResponseHead,
    TooLargeError,
)

h11 = pytest.importorskip("h11")
pytestmark = pytest.mark.external

Response = tuple[int, dict[str, str], bytes]

OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"
VALID = [
    OK + b"Content-Length: 2\r\nX-A: b c\r\n\r\nhi",
    OK + b"Content-Length: 2\r\nContent-Length: 2, 2\r\n\r\nhi",
    OK + b"X-A: b\r\n\tc\r\nX-A: \xa0d\x85\r\nX-B:\r\n\r\nuntil the end",
    OK + b"Content-Length: 00000000002\r\n\r\nhi",
    OK + b"Content-Length: 1\r\nTransfer-Encoding: Chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n",
    CHUNKED + b"2;a=b\r\nhi\r\nA \r\n0123456789\r\n0\r\nX-Trailer: 1\r\n\r\n",
    CHUNKED + b"00000000000000000002\r\nhi\r\n0\r\n\r\n",
    b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204\r\nContent-Length: 5\r\n\r\n",
    b"HTTP/1.0 404 Not Found\nContent-Length: 2\n\nhi",
]
INVALID = [
    OK + b"Transfer-Encoding: gzip\r\n\r\nhi",
    OK + b"Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
    OK + b"Transfer-Encoding:\r\n\r\nhi",
    OK + b"Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    OK + b"Content-Length : 1\r\n\r\nhi",
    OK + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\nhi",
    OK + b"Content-Length:\r\n\r\nhi",
    OK + b"Content-Length: +2\r\n\r\nhi",
    OK + b"Content-Length: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    OK + b"Content-Length: 3\r\n\r\nhi",
    OK + b" X-A: b\r\n\r\n",
    OK + b": b\r\n\r\n",
    OK + b"X-A: b\0\r\n\r\n",
    OK + b"X-A: b\rc\r\n\r\n",
    OK + b"X-A: b\r\r\n\r\n",
    b"HTTP/1.1 200 O\0K\r\n\r\n",
    b"HTTP/1.1 204 X\r\nContent-Length: x\r\n\r\n",
    b"HTTP/1.1 101 Switching Protocols\r\n\r\n",
    CHUNKED + b"2\nhi\r\n0\r\n\r\n",
    CHUNKED + b"2\r\nhi\n0\r\n\r\n",
    CHUNKED + b"2 ;a\r\nhi\r\n0\r\n\r\n",
    CHUNKED + b"0x2\r\nhi\r\n0\r\n\r\n",
    CHUNKED + b"2\r\nhi\r\n0\r\nX-A : b\r\n\r\n",
    CHUNKED + b"2\r\nhi\r\n",
]
INSERTED = [
    *(bytes([byte]) for byte in b"\r\n \t\0\x0b\x0c\x1c\x7f\x85\xa0\xb2:;,+-_012aF"),
    b"\r\n",
    b"\r\n ",
    b"Content-Length: 2\r\n",
    b"Transfer-Encoding: chunked\r\n",
]


class Socket:
    """Delivers its bytes in pieces of one size, then ends."""

    def __init__(self, data: bytes, size: int) -> None:
        self._file, self._size = io.BytesIO(data), size

    def recv_into(self, buffer: bytearray) -> int:
        return self._file.readinto(memoryview(buffer)[: self._size])


def read_with_client(data: bytes, size: int = 4096) -> Response | None:
    incoming = ReceiveBuffer(Socket(data, size))
    try:
        head = ResponseHead(incoming)
        body = head.body(incoming, 1 << 20)
    except NotHttpError, EndedEarlyError, TooLargeError:
        return None
    return head.status, drop_framing(dict(head.headers.items())), bytes(body)


def read_with_h11(data: bytes) -> Response | None:
    connection = h11.Connection(h11.CLIENT)
    connection.send(h11.Request(method="GET", target="/", headers=[("Host", "example.test")]))
    connection.send(h11.EndOfMessage())
    connection.receive_data(data)
    connection.receive_data(b"")
    events = []
    try:
        while not isinstance(event := connection.next_event(), h11.EndOfMessage):
            events.append(event)
    except h11.RemoteProtocolError:
        return None
    (head,) = (event for event in events if isinstance(event, h11.Response))
    fields: dict[str, list[str]] = {}
    for name, value in head.headers:
        fields.setdefault(name.decode(), []).append(value.decode("latin-1"))
    body = b"".join(event.data for event in events if isinstance(event, h11.Data))
    return head.status_code, drop_framing({name: ", ".join(values) for name, values in fields.items()}), body


def drop_framing(fields: dict[str, str]) -> dict[str, str]:
    """The fields without those that h11 rewrites; their effect shows in the body."""
    return {name: value for name, value in fields.items() if name not in ("content-length", "transfer-encoding")}


@pytest.mark.parametrize(("responses", "valid"), [(VALID, True), (INVALID, False)], ids=["valid", "invalid"])
def test_client_agrees_with_h11_on_valid_and_invalid_responses(responses: list[bytes], valid: bool) -> None:
    assert [data for data in responses if (read_with_h11(data) is not None) != valid] == []
    assert [data for data in responses if read_with_client(data) != read_with_h11(data)] == []


@pytest.mark.parametrize("count", [1_000, pytest.param(40_000, marks=pytest.mark.long)])
def test_client_agrees_with_h11_on_fuzzed_responses(count: int) -> None:
    chance = random.Random(count)
    accepted = 0
    for _ in range(count):
        damaged = bytearray(chance.choice(VALID * 4 + INVALID))
        for _ in range(chance.randint(1, 3)):
            at = chance.randrange(len(damaged) + 1)
            damaged[at : at + chance.choice((0, 0, 1, 2))] = chance.choice([b"", *INSERTED])
        data = bytes(damaged)
        expected = read_with_h11(data)
        assert read_with_client(data, chance.choice((1, 7, 4096))) == expected, data
        accepted += expected is not None
    assert count // 20 < accepted < count // 2  # both outcomes are exercised
