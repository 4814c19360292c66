"""Reads and writes the frames of one side of an HTTP/2 connection."""

from collections.abc import AsyncIterator, Iterable, Sequence
from typing import Final, NamedTuple

from hpack import Decoder, Encoder, HeaderTuple
from hyperframe.exceptions import InvalidFrameError
from hyperframe.frame import ContinuationFrame, Frame, HeadersFrame, SettingsFrame

from factorywager.addons.broker.streams import CHUNK_SIZE, MAX_HEAD_BYTES, Stream

MAX_FRAME_BYTES: Final = 1 << 14  # the frame size that every peer accepts (RFC 9113, 4.2)
_FRAME_HEADER_BYTES: Final = 9  # bytes before a frame's payload
_HEADER_TABLE_BYTES: Final = 4096  # the initial size of the HPACK table (RFC 9113, 6.5.2)


class ReceivedFrame(NamedTuple):
    """A received frame. HEADERS and its CONTINUATION frames are merged into one.

    Attributes:
        data: the raw bytes as received; empty for a header block.
    """

    frame: Frame
    data: bytes

    @property
    def body(self) -> memoryview:
        return memoryview(self.data)[_FRAME_HEADER_BYTES:]


class Http2Peer:
    """An HTTP/2 connection to a client or a server.

    Frames are sent in the order of the `put` calls, because HPACK headers refer to earlier ones.
    """

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self._received = b""
        self._decoder = Decoder(MAX_HEAD_BYTES)
        self._encoder = Encoder()
        self._ready = bytearray()

    async def read_preface(self, preface: bytes) -> bool:
        """Consume the connection preface, and return whether it matches these bytes."""
        while len(self._received) < len(preface) and (data := await self.stream.read()):
            self._received += data
        begins, self._received = self._received.startswith(preface), self._received[len(preface) :]
        return begins

    async def read_frames(self) -> AsyncIterator[Sequence[ReceivedFrame]]:
        """Read the peer's frames, in batches of as many as have arrived.

        Raises:
            HyperframeError: the peer does not speak HTTP/2.
        """
        head = None
        while True:
            frames, offset = [], 0
            while len(self._received) >= offset + _FRAME_HEADER_BYTES:
                frame, length = Frame.parse_frame_header(
                    memoryview(self._received)[offset : offset + _FRAME_HEADER_BYTES]
                )
                if length > CHUNK_SIZE:
                    raise InvalidFrameError("frame exceeds the maximum size")
                received = ReceivedFrame(frame, self._received[offset : offset + _FRAME_HEADER_BYTES + length])
                if len(received.body) < length:
                    break
                offset += _FRAME_HEADER_BYTES + length

                if head is None and not isinstance(frame, HeadersFrame | ContinuationFrame):
                    frames.append(received)
                    continue

                frame.parse_body(received.body)
                head = _append_header_frame(head, frame)
                if "END_HEADERS" in frame.flags:
                    frames.append(ReceivedFrame(head, b""))
                    head = None

            self._received = self._received[offset:]
            yield frames
            if not (data := await self.stream.read()):
                return
            self._received += data

    def decode_headers(self, head: HeadersFrame) -> list[HeaderTuple]:
        """Decode a header block from the peer. Every block must be decoded, in order.

        Raises:
            HPACKError: the block is invalid.
        """
        return [*self._decoder.decode(head.data, raw=True)]

    def forward_settings(self, frame: SettingsFrame, other: Http2Peer) -> None:
        """Forward this peer's settings to the other peer, within the broker's limits."""
        settings = frame.settings
        if (size := settings.get(frame.HEADER_TABLE_SIZE)) is not None:
            self._encoder.header_table_size = min(size, _HEADER_TABLE_BYTES)
            # Never lower the limit: the other peer may have encoded headers before it received this setting.
            other._decoder.max_allowed_table_size = max(size, other._decoder.max_allowed_table_size)
        if frame.MAX_FRAME_SIZE in settings:
            settings[frame.MAX_FRAME_SIZE] = min(settings[frame.MAX_FRAME_SIZE], CHUNK_SIZE)
        # `hyperframe` 6 writes one byte of a setting's number, and those of extensions, such as gRPC's, have two
        frame.settings = {number: value for number, value in settings.items() if number < 1 << 8}
        other.put(frame)

    def put(self, *frames: Frame | bytes) -> None:
        """Queue frames for the peer."""
        for frame in frames:
            self._ready += frame if isinstance(frame, bytes) else frame.serialize()

    def put_headers(self, stream: int, fields: Iterable[tuple[bytes, bytes]], *, ends: bool) -> None:
        """Queue a header block for the peer.

        Args:
            ends: whether nothing follows on its stream.
        """
        block = self._encoder.encode(fields)
        frames: list[HeadersFrame | ContinuationFrame] = [
            HeadersFrame(stream, block[:MAX_FRAME_BYTES], flags=["END_STREAM"] if ends else [])
        ]
        frames += [
            ContinuationFrame(stream, block[start : start + MAX_FRAME_BYTES])
            for start in range(MAX_FRAME_BYTES, len(block), MAX_FRAME_BYTES)
        ]
        frames[-1].flags.add("END_HEADERS")
        self.put(*frames)

    async def flush(self) -> None:
        """Write the bytes that are ready to be sent.

        Raises:
            ConnectionResetError: the connection has ended.
        """
        if self._ready:
            data, self._ready = bytes(self._ready), bytearray()
            await self.stream.write(data)


def _append_header_frame(head: HeadersFrame | None, frame: Frame) -> HeadersFrame:
    """Append the next frame to a header block."""
    if head is None and isinstance(frame, HeadersFrame):
        return frame
    if head is None or not isinstance(frame, ContinuationFrame) or frame.stream_id != head.stream_id:
        raise InvalidFrameError("incomplete header block")
    head.data += frame.data
    head.body_len += _FRAME_HEADER_BYTES + len(frame.data)
    if head.body_len > MAX_HEAD_BYTES:
        raise InvalidFrameError("header block is too large")
    return head
