"""What comes in from the bus may be anything: it is read as jeepney reads it, or it is a `PlatformError`."""

import random
import struct
from collections.abc import Iterator

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from jeepney.low_level import Endianness, Header, HeaderFields, Message, MessageFlag, MessageType

from factorywager.errors import PlatformError
from factorywager.stores.secret_service import messages as api
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.conversation import Router
from factorywager.system.bus.wire.received import MAX_MESSAGE_SIZE, IncomingMessage, MessageFramer
from harness.plugin.repeats import often

SIGNATURE = "a{o(oayays)}"

_part = st.text("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_", min_size=1, max_size=12)
paths = st.one_of(st.just("/"), st.lists(_part, min_size=1, max_size=5).map(lambda parts: "/" + "/".join(parts)))
texts = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0"), max_size=30)
secrets = st.dictionaries(paths, st.tuples(paths, st.binary(max_size=40), st.binary(max_size=200), texts), max_size=8)


def reply(found: dict[str, tuple], endianness: Endianness = Endianness.little, serial: int = 1) -> bytes:
    fields = {
        HeaderFields.reply_serial: 7,
        HeaderFields.sender: ":1.1",
        HeaderFields.signature: SIGNATURE,
    }
    header = Header(endianness, MessageType.method_return, MessageFlag.no_reply_expected, 1, -1, serial, fields)
    return Message(header, (found,)).serialise()


def sealed(found: dict[str, tuple]) -> dict[str, tuple]:
    """What is read of each: its initialisation vector and its encrypted value."""
    return {path: (iv, value) for path, (_, iv, value, _) in found.items()}


def _read(message: IncomingMessage) -> dict[str, tuple] | type[PlatformError]:
    """What we make of a message."""
    try:
        return api.parse_secrets(message)
    except PlatformError:
        return PlatformError


def _by_jeepney(raw: bytes) -> dict[str, tuple] | None:
    """What the general reader makes of it; ``None`` where it fails."""
    try:
        message = Message.from_buffer(raw)
        if message.header.fields.get(HeaderFields.signature) != SIGNATURE:
            return None
        return {path: (bytes(iv), bytes(value)) for path, (_, iv, value, _) in message.body[0].items()}
    except Exception:
        return None


def _cut(data: bytes, sizes: Iterator[int]) -> list[IncomingMessage]:
    """The messages in ``data`` as they come out when it comes in pieces."""
    frames, found, begin = MessageFramer(), [], 0
    while begin < len(data):
        size = next(sizes)
        found.extend(frames.add(data[begin : begin + size]))
        begin += size
    return found


def _constant(size: int) -> Iterator[int]:
    while True:
        yield size


@pytest.mark.long
@given(secrets, st.sampled_from(list(Endianness)))
def test_valid_replies_are_read_as_jeepney_reads_them(found: dict[str, tuple], endianness: Endianness) -> None:
    raw = reply(found, endianness)
    assert _read(IncomingMessage(raw)) == _by_jeepney(raw) == sealed(found)


@pytest.mark.long
@given(st.lists(secrets, min_size=1, max_size=4), st.lists(st.integers(1, 64), min_size=1))
def test_dbus_messages_are_reassembled_from_chunks_of_any_size(
    several: list[dict[str, tuple]], sizes: list[int]
) -> None:
    data = b"".join(reply(found, serial=number + 1) for number, found in enumerate(several))

    def endless() -> Iterator[int]:
        while True:
            yield from sizes

    for pieces in (_constant(len(data)), _constant(1), endless()):
        assert [_read(message) for message in _cut(data, pieces)] == [sealed(found) for found in several]


def _damaged(raw: bytes, chance: random.Random) -> bytes:
    """One message with a few bytes changed, left out, put in, or a length that lies."""
    data = bytearray(raw)
    for _ in range(chance.randint(1, 3)):
        if not data:
            break
        at = chance.randrange(len(data))
        kind = chance.randrange(6)
        if kind == 0:
            data[at] = chance.randrange(256)
        elif kind == 1:
            data[at] ^= 1 << chance.randrange(8)
        elif kind == 2:
            del data[at:]
        elif kind == 3:
            del data[at : at + chance.randint(1, 8)]
        elif kind == 4:
            data[at:at] = chance.randbytes(chance.randint(1, 8))
        else:
            at &= ~3
            lie = chance.choice([0, 1, 0xFFFFFFFF, 0x7FFFFFFF, 0x80000000, len(raw), chance.randrange(1 << 12)])
            data[at : at + 4] = struct.pack("<I", lie)
    return bytes(data)


def _judge(raw: bytes) -> None:
    """Whole and byte by byte the outcome is the same, and never anything but messages or `PlatformError`."""
    outcomes = []
    for size in (max(1, len(raw)), 1):
        try:
            outcomes.append([(message.raw, _read(message)) for message in _cut(raw, _constant(size))])
        except PlatformError as error:
            outcomes.append(str(error))
    assert outcomes[0] == outcomes[1]
    if isinstance(outcomes[0], list):
        for cut, read in outcomes[0]:
            assert cut in raw
            _judge_one(cut, read)


def _judge_one(raw: bytes, read: object) -> None:
    expected = _by_jeepney(raw)
    if isinstance(read, dict) and expected is not None:
        assert read == expected
    for path, parts in read.items() if isinstance(read, dict) else ():
        # nothing was made up, and nothing came from behind the message
        assert all(piece in raw for piece in (path.encode(), *parts))


def _damage(inputs: int, seed: int) -> None:
    chance = random.Random(seed)
    for turn in range(inputs):
        found = {
            f"/org/freedesktop/secrets/collection/login/{number}": (
                "/org/freedesktop/secrets/session/s1",
                chance.randbytes(16),
                chance.randbytes(16 * chance.randint(0, 3)),
                "text/plain",
            )
            for number in range(chance.randint(0, 3))
        }
        raw = _damaged(reply(found, chance.choice(list(Endianness))), chance)
        try:
            _judge(raw)
        except BaseException as error:
            raise AssertionError(f"seed {seed}, turn {turn}: {raw.hex()}") from error


@pytest.mark.long
def test_corrupted_replies_parse_like_jeepney_or_raise_platform_error() -> None:
    _damage(often(100_000), random.randrange(1 << 30))


@settings(max_examples=300)
@given(st.binary(max_size=200))
def test_arbitrary_bytes_parse_like_jeepney_or_raise_platform_error(data: bytes) -> None:
    _judge(data)


@pytest.mark.long
@settings(max_examples=300)
@given(secrets, st.binary(max_size=300))
def test_arbitrary_body_parses_like_jeepney_or_raises_platform_error(found: dict[str, tuple], body: bytes) -> None:
    """The header is right, the lengths of header and body agree, and the body is anything."""
    raw = bytearray(reply(found))
    start = IncomingMessage(bytes(raw)).body_offset
    raw[start:] = body
    raw[4:8] = struct.pack("<I", len(body))
    _judge(bytes(raw))


def test_message_framer_rejects_an_oversized_message_from_its_first_16_bytes() -> None:
    raw = bytearray(reply({}))
    raw[4:8] = struct.pack("<I", MAX_MESSAGE_SIZE)
    with pytest.raises(PlatformError):
        list(MessageFramer().add(bytes(raw[:16])))


@pytest.mark.parametrize("signature", ["a{oo}", "s", "", "a{s(oayays)}"])
def test_parse_secrets_rejects_a_reply_with_the_wrong_type_signature(signature: str) -> None:
    bodies = {"a{oo}": ({"/": "/"},), "s": ("text",), "": (), "a{s(oayays)}": ({"x": ("/", b"", b"", "")},)}
    fields = {HeaderFields.reply_serial: 7, HeaderFields.sender: ":1.1"}
    if signature:
        fields[HeaderFields.signature] = signature
    header = Header(Endianness.little, MessageType.method_return, MessageFlag.no_reply_expected, 1, -1, 1, fields)
    with pytest.raises(PlatformError):
        api.parse_secrets(IncomingMessage(Message(header, bodies[signature]).serialise()))


@pytest.mark.long
@settings(max_examples=300)
@given(st.binary(max_size=100), st.integers(0, 3))
def test_router_accepts_arbitrary_bytes_or_raises_platform_error(data: bytes, cut: int) -> None:
    """Bytes that begin as a valid reply and go on as they like."""
    router = Router()
    _, exchange = router.send([dbus.hello()])
    raw = reply({})
    try:
        router.receive(raw[: len(raw) - cut] + data)
    except PlatformError as error:
        router.fail(error)
        assert exchange.settled


@pytest.mark.parametrize("field", [1, 2, 3, 4, 5, 6, 7, 8])
@pytest.mark.parametrize("kind", list(MessageType)[1:])
def test_message_with_a_mistyped_header_field_is_not_taken_as_a_reply(field: int, kind: MessageType) -> None:
    """A reply's serial that is a list of texts, and the like: no bus sends that, so a bus that does is none."""
    variant = bytes([field, 2]) + b"as\0" + b"\0" * 3 + struct.pack("<II", 6, 1) + b"x\0"
    fields = variant + b"\0" * (-len(variant) % 8)
    raw = struct.pack("<cBBBIII", b"l", kind.value, 0, 1, 0, 1, len(variant)) + fields
    router = Router()
    router.subscribe(api.is_item_signal)
    router.subscribe(api.is_collection_signal)
    router.subscribe(api.is_owner_change)
    _, exchange = router.send([dbus.hello()])
    try:
        router.receive(raw)
    except PlatformError:
        return
    assert not exchange.settled


@pytest.mark.long
@given(paths, st.binary(max_size=40), st.binary(max_size=200), texts, st.sampled_from(list(Endianness)))
def test_one_secret_is_read_as_jeepney_reads_it(
    session: str, iv: bytes, value: bytes, content_type: str, endianness: Endianness
) -> None:
    raw = _single((session, iv, value, content_type), endianness)
    _, its_iv, its_value, _ = Message.from_buffer(raw).body[0]
    assert api.parse_secret(IncomingMessage(raw)) == (bytes(its_iv), bytes(its_value)) == (iv, value)


@settings(max_examples=300)
@given(st.binary(max_size=80))
def test_parse_secret_matches_jeepney_or_raises_on_arbitrary_bytes(body: bytes) -> None:
    """The header is right, and the body is anything: jeepney reads the same, or it is a `PlatformError`."""
    raw = bytearray(_single(("/", b"", b"", ""), Endianness.little))
    raw[IncomingMessage(bytes(raw)).body_offset :] = body
    raw[4:8] = struct.pack("<I", len(body))
    try:
        read = api.parse_secret(IncomingMessage(bytes(raw)))
    except PlatformError:
        return
    assert all(piece in body for piece in read)
    try:
        _, iv, value, _ = Message.from_buffer(bytes(raw)).body[0]
    except Exception:
        return  # jeepney also checks what is not read here
    assert read == (bytes(iv), bytes(value))


def _single(parts: tuple[str, bytes, bytes, str], endianness: Endianness) -> bytes:
    fields = {HeaderFields.reply_serial: 7, HeaderFields.sender: ":1.1", HeaderFields.signature: "(oayays)"}
    header = Header(endianness, MessageType.method_return, MessageFlag.no_reply_expected, 1, -1, 1, fields)
    return Message(header, (parts,)).serialise()
