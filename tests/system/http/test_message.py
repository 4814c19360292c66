"""Replies as `http.client` reads them, however they are written and cut."""

import http.client
import io

from hypothesis import given
from hypothesis import strategies as st

from factorywager.system.http_message import ReceiveBuffer, ResponseHead

_NAME = st.text("abzAZ09-_", min_size=1, max_size=8).map("X-{}".format)
_VALUE = st.text("ab \t:;,=\x80é", max_size=12)
_FRAMES = st.sampled_from(["length", "chunks", "end"])


class Pieces:
    """A socket whose bytes come in pieces, and which then ends."""

    def __init__(self, data: bytes, sizes: list[int]) -> None:
        self._file = io.BytesIO(data)
        self._sizes = sizes

    def recv_into(self, buffer: bytearray) -> int:
        piece = self._file.read(self._sizes.pop() if self._sizes else len(buffer))
        buffer[: len(piece)] = piece
        return len(piece)

    def makefile(self, mode: str) -> io.BytesIO:
        return self._file


@given(
    st.integers(200, 599).filter(lambda status: status not in (204, 304)),
    st.lists(st.tuples(_NAME, _VALUE), max_size=6),
    st.lists(st.binary(min_size=1, max_size=40), max_size=4),
    _FRAMES,
    st.sampled_from(["\r\n", "\n"]),
    st.lists(st.integers(1, 30), max_size=40),
)
def test_a_reply_is_read_as_the_standard_library_does(
    status: int, fields: list[tuple[str, str]], parts: list[bytes], frame: str, end: str, sizes: list[int]
) -> None:
    body = b"".join(parts)
    if frame == "length":
        fields = [*fields, ("Content-Length", str(len(body)))]
        sent = body
    elif frame == "chunks":
        fields = [*fields, ("Transfer-Encoding", "chunked")]
        sent = b"".join(b"%x;a=b\r\n%b\r\n" % (len(part), part) for part in parts) + b"0\r\n\r\n"
    else:
        sent = body
    lines = [f"HTTP/1.1 {status} Said", *(f"{name}: {value}" for name, value in fields), "", ""]
    data = end.join(lines).encode("latin-1") + sent
    theirs = http.client.HTTPResponse(Pieces(data, []))  # type: ignore[arg-type]
    theirs.begin()
    incoming = ReceiveBuffer(Pieces(data, sizes))
    ours = ResponseHead(incoming)
    assert ours.status == theirs.status
    for name, _ in fields:
        values = theirs.headers.get_all(name) or []
        assert ours.headers[name].split(", ") == ", ".join(value.strip() for value in values).split(", ")
    assert ours.body(incoming, 1 << 20) == theirs.read() == body
