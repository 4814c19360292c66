"""D-Bus values are written and read as in jeepney, and malformed ones cost neither time nor memory."""

import random
import struct
import tracemalloc
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from jeepney.low_level import Endianness, Header, HeaderFields, Message, MessageType, parse_signature
from jeepney.wrappers import DBusAddress, new_method_call

from factorywager.errors import PlatformError
from factorywager.system.bus.wire import message as values
from factorywager.system.bus.wire.conversation import MAX_QUEUED_BYTES, MAX_QUEUED_SIGNALS, Router
from factorywager.system.bus.wire.message import (
    MAX_BODY_SIZE,
    MAX_DEPTH,
    MAX_VALUES,
    MethodCall,
    marshal_attributes,
    marshal_body,
    marshal_paths,
    parse_type_signature,
)
from factorywager.system.bus.wire.received import MAX_HEADER_SIZE, IncomingMessage, MessageFramer
from harness.growth import check_memory_growth
from harness.plugin.repeats import often

MEBIBYTE = 1 << 20
MOST_MEBIBYTES = 200  # that one message may cost, whatever is in it

_NUMBERS = {"y": (0, 255), "n": (-(2**15), 2**15 - 1), "u": (0, 2**32 - 1), "x": (-(2**63), 2**63 - 1)}


def _value(signature: str, chance: random.Random) -> Any:
    """A value of a type, as jeepney takes it."""
    code = signature[0]
    if code in _NUMBERS:
        return chance.randint(*_NUMBERS[code])
    if code in ("s", "o"):
        return "/" + "".join(chance.choice("abc\xe9\U0001f511" if code == "s" else "abc_") for _ in range(3))
    match code:
        case "b":
            return chance.random() < 0.5
        case "d":
            return chance.random()
        case "g":
            return chance.choice(["", "s", "a{sv}"])
        case "v":
            inner = _signature(chance, 2)
            return (inner, _value(inner, chance))
        case "(":
            return tuple(_value(each, chance) for each in _parts(signature[1:-1]))
    element = signature[1:]
    size = chance.randrange(4)
    if element == "y":
        return chance.randbytes(size)
    if element[0] == "{":
        key, value = _parts(element[1:-1])
        return {_value(key, chance): _value(value, chance) for _ in range(size)}
    return [_value(element, chance) for _ in range(size)]


def _parts(signatures: str) -> list[str]:
    """Each whole type by itself."""
    found = []
    while signatures:
        rest = list(signatures)
        parse_signature(rest)
        found.append(signatures[: len(signatures) - len(rest)])
        signatures = "".join(rest)
    return found


def _signature(chance: random.Random, deep: int) -> str:
    """One type."""
    kind = chance.randrange(8 if deep else 4)
    inner = "" if kind < 4 else _signature(chance, deep - 1)
    if kind < 4:
        return chance.choice("ynuxsobdg")
    if kind == 4:
        return "v"
    if kind == 5:
        return f"({inner}{_signature(chance, deep - 1)})"
    return f"a{inner}" if kind == 6 else f"a{{{chance.choice('ysu')}{inner}}}"


def _values(chance: random.Random) -> tuple[str, tuple[Any, ...]]:
    """Some values, and their signature."""
    signatures = [_signature(chance, 3) for _ in range(chance.randint(1, 3))]
    return "".join(signatures), tuple(_value(each, chance) for each in signatures)


def _message(chance: random.Random) -> tuple[bytes, tuple[Any, ...]]:
    signature, body = _values(chance)
    endianness = chance.choice(list(Endianness))
    fields = {HeaderFields.reply_serial: 1, HeaderFields.sender: ":1.1", HeaderFields.signature: signature}
    return Message(Header(endianness, MessageType.method_return, 0, 1, -1, 2, fields), body).serialise(), body


def _raw(signature: bytes, body: bytes, kind: int = 2) -> bytes:
    """A message whose body is anything."""
    field = struct.pack("<BBBBI", 5, 1, ord("u"), 0, 1) + b"\x08\1g\0" + bytes([len(signature)]) + signature + b"\0"
    return struct.pack("<cBBBIII", b"l", kind, 0, 1, len(body), 2, len(field)) + field + bytes(-len(field) % 8) + body


@given(st.integers(min_value=0))
def test_messages_serialized_by_jeepney_are_parsed(seed: int) -> None:
    raw, body = _message(random.Random(seed))
    assert IncomingMessage(raw).body == body == Message.from_buffer(raw).body


@given(st.integers(min_value=0), st.integers(1, 2**32 - 1))
def test_method_calls_are_serialized_like_jeepney(seed: int, serial: int) -> None:
    signature, body = _values(random.Random(seed))
    expected = new_method_call(DBusAddress("/a/b", ":1.1", "org.example"), "M", signature, body).serialise(serial)
    assert MethodCall("/a/b", ":1.1", "org.example", "M", signature, body).serialise(serial) == expected


@pytest.mark.parametrize("path", ["", "a", "/a/", "//", "/a//b", "/a-b", "/\xe9", "/a b", "/a\0", "/a.b", "/a\n"])
def test_invalid_object_path_is_rejected_before_sending(path: str) -> None:
    """The bus would end the connection."""
    with pytest.raises(ValueError, match="Object path"):  # jeepney agrees
        new_method_call(DBusAddress("/", ":1.1", "org.example"), "M", "o", (path,)).serialise(1)
    with pytest.raises(PlatformError, match="path"):
        MethodCall("/", ":1.1", "org.example", "M", "o", (path,))
    with pytest.raises(PlatformError, match="path"):
        MethodCall(path, ":1.1", "org.example", "M")


def _damage(inputs: int, seed: int) -> None:
    chance = random.Random(seed)
    for turn in range(inputs):
        whole, _ = _message(chance)
        raw = bytearray(whole)
        for _ in range(chance.randint(1, 4)):
            at = chance.randrange(16, len(raw))
            if chance.random() < 0.5:
                raw[at] = chance.choice(b"\0\1\4\xff()a{}vsyo" + chance.randbytes(4))
            else:
                lie = chance.choice([0, 1, 8, 0x7FFFFFFF, 0xFFFFFFFF, 0x4000001, chance.randrange(1 << 12)])
                raw[at & ~3 : (at & ~3) + 4] = struct.pack("<I", lie)
        try:
            for message in MessageFramer().add(bytes(raw)):
                assert isinstance(message.body, tuple)
        except PlatformError:
            pass
        except BaseException as error:
            raise AssertionError(f"seed {seed}, turn {turn}: {raw.hex()}") from error


@pytest.mark.long
@pytest.mark.linux("/proc")
def test_fuzzed_values_are_parsed_with_bounded_memory() -> None:
    with check_memory_growth(MOST_MEBIBYTES):
        _damage(often(50_000), random.randrange(1 << 30))


@pytest.mark.parametrize(
    "signature",
    ["()", "a()", "a(())", "(", "a", ")", "{sv}", "a{s}", "a{vs}", "a{sss}", "a{(s)s}", "h", "z", "\0", "\xff"]
    + [letter * 300 for letter in "a(y"]
    + ["(" * 100 + "s" + ")" * 100, "a" * (MAX_DEPTH + 2) + "y"],
)
def test_parse_type_signature_rejects_invalid_signatures(signature: str) -> None:
    with pytest.raises((ValueError, LookupError)):
        parse_type_signature(signature)


def _nested_variants(depth: int) -> bytes:
    return b"\1v\0" * depth + b"\1y\0\0"


_NESTED = b"(" * 60 + b"y" + b")" * 60
_HOSTILE = {
    "elements without size": (b"a()", struct.pack("<II", 8, 0)),
    "elements without size in a variant": (b"v", b"\3a()\0" + bytes(3) + struct.pack("<II", 8, 0)),
    "a length that lies": (b"as", struct.pack("<I", 0x04000001)),
    "bytes that are not there": (b"ay", struct.pack("<I", 0x7FFFFFFF)),
    "arrays that are not there": (b"aay", struct.pack("<II", 4, 0x7FFFFFFF)),
    "a text that is not there": (b"s", struct.pack("<I", 0x7FFFFFFF)),
    "variants in variants": (b"v", _nested_variants(1_000)),
    "many variants in variants": (b"av", struct.pack("<I", 189 * 80_000) + _nested_variants(61)[:188] + b"\0"),
    "many numbers": (b"an", struct.pack("<I", 15 * MEBIBYTE) + bytes(15 * MEBIBYTE)),
    "many empty arrays": (b"aas", struct.pack("<I", 15 * MEBIBYTE) + bytes(15 * MEBIBYTE)),
    "many empty texts": (b"ag", struct.pack("<I", 15 * MEBIBYTE) + bytes(15 * MEBIBYTE)),
    "many structs in structs": (b"a" + _NESTED, struct.pack("<II", 15 * MEBIBYTE, 0) + bytes(15 * MEBIBYTE)),
    "a body larger than is due": (b"ay", struct.pack("<I", MAX_BODY_SIZE) + bytes(MAX_BODY_SIZE)),
}


@pytest.mark.parametrize("name", _HOSTILE)
def test_malicious_message_bodies_raise_platform_error(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(values, "MAX_VALUES", 10_000)  # a million take seconds
    with pytest.raises(PlatformError):
        _ = IncomingMessage(_raw(*_HOSTILE[name])).body


@pytest.mark.long
def test_a_million_values_take_little_memory() -> None:
    raw = _raw(*_HOSTILE["many empty arrays"])  # what takes the most
    tracemalloc.start(1)
    try:
        with pytest.raises(PlatformError):
            _ = IncomingMessage(raw).body
        assert tracemalloc.get_traced_memory()[1] < MOST_MEBIBYTES * MEBIBYTE
    finally:
        tracemalloc.stop()


@given(st.dictionaries(st.text(), st.text()))
def test_marshal_attributes_produces_the_same_bytes_as_marshal_body(attributes: dict[str, str]) -> None:
    assert marshal_attributes(attributes) == marshal_body("a{ss}", (attributes,))


def test_a_hundred_thousand_paths_fit_within_the_message_limits() -> None:
    paths = [f"/org/freedesktop/secrets/collection/login/{number}" for number in range(100_000)]
    body = marshal_paths(paths, "/")
    assert len(body) < MAX_BODY_SIZE
    assert len(paths) < MAX_VALUES
    assert IncomingMessage(_raw(b"aoo", body)).body == (paths, "/")


def test_message_framer_rejects_an_oversized_header_from_its_length_field() -> None:
    with pytest.raises(PlatformError, match="header"):
        list(MessageFramer().add(struct.pack("<cBBBIII", b"l", 2, 0, 1, 0, 1, MAX_HEADER_SIZE + 1)))


@pytest.mark.parametrize("size", [0, MEBIBYTE])
def test_router_raises_platform_error_if_too_many_unread_signals_are_queued(size: int) -> None:
    router = Router()
    subscription = router.subscribe(lambda signal: True)
    signal = _raw(b"ay", struct.pack("<I", size) + bytes(size), kind=4)
    fitting = MAX_QUEUED_SIGNALS if not size else MAX_QUEUED_BYTES // len(signal)
    for _ in range(fitting):
        router.receive(signal)
    subscription.take()
    router.receive(signal)  # there is room again
    with pytest.raises(PlatformError, match="signals"):
        router.receive(signal)
