"""A relay passes on the output of its filter, whatever the pieces, the pauses, and the kind of stream."""

import os
import random
import threading
import tty
from collections.abc import Callable
from functools import partial

import pytest

from factorywager.matching.masked_forms import MaskedForm
from factorywager.matching.masker import Masker, PurePythonFinder, format_mask
from factorywager.running.masking import MaskEngine
from factorywager.system.supervision.relay import OutputRelay
from harness.plugin.repeats import often
from harness.process import WAIT_TIMEOUT

pytestmark = pytest.mark.external

_ALPHABET = b"abcdeXY \n\x00\xff"
_END = b"###"  # no value begins with it


def _pipe() -> tuple[int, int]:
    return os.pipe()


def _terminal() -> tuple[int, int]:
    outer, inner = os.openpty()
    tty.setraw(inner)
    return outer, inner


_KINDS = {"pipe": _pipe, "terminal": _terminal}


def _values(chance: random.Random) -> list[MaskedForm]:
    """Nested, overlapping, adjacent and of several lines, because the alphabet is small."""
    texts = {bytes(chance.choices(_ALPHABET, k=chance.randint(8, 14))) for _ in range(chance.randint(1, 8))}
    return [MaskedForm(text, f"N{number}") for number, text in enumerate(sorted(texts))]


def _text(values: list[MaskedForm], chance: random.Random) -> bytes:
    parts = [
        chance.choice((chance.choice(values).text, bytes(chance.choices(_ALPHABET, k=chance.randint(0, 9)))))
        for _ in range(chance.randint(1, 20))
    ]
    return b"".join(parts) + _END


def _expected(text: bytes, values: list[MaskedForm]) -> bytes:
    """Every occurrence hidden, those that overlap by one mask: byte by byte, over the whole text."""
    begins = {at: [] for at in range(len(text))}  # type: dict[int, list[Hidden]]
    for each in values:
        at = text.find(each.text)
        while at >= 0:
            begins[at].append(each)
            at = text.find(each.text, at + 1)
    out, masked = b"", 0
    for at in range(len(text)):
        if begins[at]:
            longest = max(begins[at], key=lambda each: len(each.text))
            if at >= masked:
                out += format_mask(longest.name)
            masked = max(masked, at + len(longest.text))
        if at >= masked:
            out += text[at : at + 1]
    return out


def _carried(
    kind: Callable[[], tuple[int, int]], text: bytes, make: Callable[[], Masker], chance: random.Random
) -> bytes:
    source, inner = kind()
    read, target = os.pipe()
    relay = OutputRelay(source, target, make)
    relay.start()
    came = bytearray()

    def collect() -> None:
        while chunk := os.read(read, 1 << 16):
            came.extend(chunk)

    reader = threading.Thread(target=collect, daemon=True)
    reader.start()
    rest = text
    pause = threading.Event()
    while rest:
        size = chance.choice((1, 2, 3, 5, 8, 400))
        os.write(inner, rest[:size])
        rest = rest[size:]
        if chance.random() < 0.02:
            pause.wait(0.03)  # longer than the relay's patience: the writer's own pause, not a wait for anything
    os.close(inner)
    at_end = relay.finish()
    os.close(target)
    reader.join(WAIT_TIMEOUT)
    os.close(read)
    assert at_end
    assert relay.filter_error is None
    return bytes(came)


def _shown(text: bytes, values: list[MaskedForm]) -> set[bytes]:
    return {each.text for each in values if each.text in text}


def _fill(descriptor: int) -> None:
    while True:
        os.write(descriptor, b"x" * 4096)


def _holds_for(kind: str, count: int) -> None:
    chance = random.Random(random.random())
    for number in range(count):
        values = _values(chance)
        text = _text(values, chance)
        make = partial(Masker, values, MaskEngine if number % 2 else PurePythonFinder)
        came = _carried(_KINDS[kind], text, make, chance)
        expected = _expected(text, values)
        if came != expected:  # a pause has shown up to three bytes of a beginning
            assert not _shown(came, values) - _shown(expected, values)
            assert 0 < len(came) - len(expected) <= 3 * came.count(b"[masked:")


@pytest.mark.parametrize("kind", _KINDS)
def test_the_relay_masks_secrets_and_passes_other_output_unchanged(kind: str) -> None:
    _holds_for(kind, 60)


@pytest.mark.long
@pytest.mark.parametrize("kind", _KINDS)
def test_the_relay_masks_secrets_and_keeps_other_output_in_many_random_cases(kind: str) -> None:
    _holds_for(kind, often(10_000))


def test_only_a_short_prefix_of_a_secret_is_flushed_after_a_pause() -> None:
    for begun, seen in ((b"pas", b"pas"), (b"passw", b"")):
        source, inner = os.pipe()
        read, target = os.pipe()
        relay = OutputRelay(source, target, lambda: Masker([MaskedForm(b"password-made-up", "N")], PurePythonFinder))
        relay.start()
        os.write(inner, b"> " + begun)
        came = b""
        while len(came) < len(b"> " + seen):
            came += os.read(read, 100)
        os.write(inner, b"?")
        os.close(inner)
        assert relay.finish()
        os.close(target)
        while chunk := os.read(read, 100):
            came += chunk
        os.close(read)
        assert came == b"> " + begun + b"?"


def test_a_writer_gets_a_broken_pipe_if_the_relay_s_reader_is_gone() -> None:
    source, inner = os.pipe()
    read, target = os.pipe()
    os.close(read)
    relay = OutputRelay(source, target, lambda: Masker([], PurePythonFinder))
    relay.start()
    with pytest.raises(BrokenPipeError):
        _fill(inner)
    assert relay.finish()
    assert relay.write_error is None
    os.close(inner)
    os.close(target)


def test_a_stream_is_closed_if_masking_fails() -> None:
    def fails() -> Masker:
        raise MemoryError

    source, inner = os.pipe()
    read, target = os.pipe()
    relay = OutputRelay(source, target, fails)
    relay.start()
    with pytest.raises(BrokenPipeError):
        _fill(inner)
    assert relay.finish()
    assert isinstance(relay.filter_error, MemoryError)
    os.close(target)
    assert os.read(read, 1) == b""
    os.close(read)
    os.close(inner)
