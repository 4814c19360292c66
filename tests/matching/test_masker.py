"""What the mask hides depends on the bytes only: not on how they are cut, and not on the writer's pauses."""

import random
import re
import sys
from collections.abc import Sequence
from functools import partial
from pprint import pformat

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.matching.anchors import SearchPattern
from factorywager.matching.masked_forms import MIN_MASKED_LENGTH, MaskedForm, list_masked_forms
from factorywager.matching.masker import MakeFinder, Masker, PurePythonFinder, format_mask
from factorywager.running.masking import LazyEngineFinder, MaskEngine, _make_filler
from factorywager.testing.samples import ODD_TEXTS
from harness.encoders import encoded
from harness.plugin.repeats import often

pytestmark = pytest.mark.external

_ALPHABET = b"abcdeXY \n"
_END = b"###"  # no value begins with it, so that no beginning of one is cut off


def _masker(texts: Sequence[MaskedForm]) -> Masker:
    return Masker(texts, PurePythonFinder)


def _expected(text: bytes, texts: Sequence[MaskedForm]) -> bytes:
    """Every occurrence hidden, those that overlap by one mask: written down once more, over the whole text."""
    spans = []
    for each in texts:
        expression = b"(?=(" + re.escape(each.text) + b"))"
        if each.is_word:
            expression = rb"(?<![A-Za-z0-9_])(?=(" + re.escape(each.text) + rb")(?![A-Za-z0-9_]))"
        spans += [(match.start(1), -match.end(1), each.name) for match in re.finditer(expression, text)]
    out, at, masked = b"", 0, 0
    for begin, minus_end, name in sorted(spans):
        if begin >= masked:
            out += text[at:begin] + format_mask(name)
        at = masked = max(masked, -minus_end)
    return out + text[at:]


def _through(masker: Masker, pieces: Sequence[bytes], pauses: Sequence[bool]) -> bytes:
    out = []
    for piece, pause in zip(pieces, pauses, strict=True):
        out += masker.feed(piece)
        if pause:
            out += masker.pause()
    return b"".join([*out, *masker.end()])


def _pieces(text: bytes, chance: random.Random) -> list[bytes]:
    pieces = []
    while text:
        size = chance.randint(1, 6)
        pieces.append(text[:size])
        text = text[size:]
    return pieces


def _values(chance: random.Random) -> list[MaskedForm]:
    """Values that are nested, overlapping, adjacent and of several lines, because the alphabet is small."""
    values = dict.fromkeys(
        bytes(chance.choices(_ALPHABET, k=chance.randint(4, 12))) for _ in range(chance.randint(1, 8))
    )
    return [_literal(value, f"N{at}", chance) for at, value in enumerate(values)]


def _literal(value: bytes, name: str, chance: random.Random) -> MaskedForm:
    if len(value) < 6 and chance.random() < 0.5:
        return MaskedForm(value, name, is_word=True)
    return MaskedForm(value, name, chance.choice((0, 0, 0, 1, 2)))


def _text(texts: Sequence[MaskedForm], chance: random.Random) -> bytes:
    parts = [
        chance.choice((chance.choice(texts).text, bytes(chance.choices(_ALPHABET, k=chance.randint(0, 9)))))
        for _ in range(chance.randint(1, 20))
    ]
    return b"".join(parts) + _END


def _holds_for(count: int) -> None:
    chance = random.Random(random.random())
    for _ in range(count):
        texts = _values(chance)
        text = _text(texts, chance)
        expected = _expected(text, texts)
        pieces = _pieces(text, chance)
        masker = _masker(texts)
        assert _through(masker, pieces, [False] * len(pieces)) == expected
        # a pause may show the beginning of a value, by no more than the bytes that are public and three more
        with_pauses = _masker(texts)
        seen = _through(with_pauses, pieces, [chance.random() < 0.5 for _ in pieces])
        shown = len(_without_masks(seen)) - len(_without_masks(expected))
        masks = with_pauses.masked_counts.total()
        assert 0 <= shown <= masks * (max(each.public_length for each in texts) + MIN_MASKED_LENGTH - 1)
        for each in texts:  # a word may stand in a longer one
            assert each.is_word or each.text in expected or each.text not in seen


def _without_masks(text: bytes) -> bytes:
    return re.sub(rb"\[masked:N[0-9]+\]", b"", text)


@pytest.fixture(params=[256, 6], ids=["short values", "long values"])
def near(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """How long a value is for which the engine looks; the random ones are shorter than that."""
    monkeypatch.setattr("factorywager.matching.masker._TAIL_BYTES", request.param)


@pytest.mark.usefixtures("near")
def test_masking_is_independent_of_chunking_and_pauses() -> None:
    _holds_for(150)


@pytest.mark.long
@pytest.mark.usefixtures("near")
def test_masking_is_independent_of_chunking_and_pauses_in_a_long_run() -> None:
    _holds_for(often(10_000))


@given(st.data())
def test_output_without_secrets_passes_through_the_masker_unchanged(data: st.DataObject) -> None:
    texts = list_masked_forms({"TOKEN": b"sk_live_made_up_0123456789", "WORD": b"dev12"})
    pieces = data.draw(st.lists(st.binary(max_size=40), max_size=8))
    whole = b"".join(pieces)
    if not any(each.text in whole for each in texts):
        assert _through(_masker(texts), [*pieces, b"\n"], [False] * (len(pieces) + 1)) == whole + b"\n"


@pytest.mark.parametrize(
    ("texts", "text", "masked"),
    [
        ({"A": b"abcdefgh", "B": b"hxyzwvut"}, b"<abcdefgh>", b"<[masked:A]>"),  # one ends as the other begins
        ({"A": b"abcdefgh", "B": b"ghxyzwvut"}, b"<abcdefghxyzwvut>", b"<[masked:A]>"),  # they overlap
        ({"A": b"abcdefgh", "B": b"hgfedcba"}, b"abcdefghhgfedcba", b"[masked:A][masked:B]"),  # they are adjacent
        ({"A": b"abcdabcd"}, b"<abcdabcdabcd>", b"<[masked:A]>"),  # it overlaps itself
        ({"P": b"hunter22", "U": b"pg://u:hunter22@h"}, b"pg://u:hunter22@h", b"[masked:U]"),  # one contains the other
        ({"P": b"hunter22", "U": b"pg://u:hunter22@h"}, b"pg://u:hunter22@x", b"pg://u:[masked:P]@x"),
        ({"U": b"pg://u:hunter%402@h", "P": b"hunter@2"}, b"hunter@2 hunter%402", b"[masked:P] [masked:P]"),
        ({"U": b"pg://u:hunter%4022@h"}, b"pg://u:hunter%4022@h: 'hunter@22'", b"[masked:U]: '[masked:U]'"),
        ({"U": b"pg://postgres:postgres@h"}, b"postgres", b"postgres"),
        ({"U": b"pg://app:ab7cd9@h"}, b"login ab7cd9, xab7cd9", b"login [masked:U], xab7cd9"),
        ({"J": b'{"client_id": "made-up-client", "private_key": "first line 1\\nsecond line 2"}'},
         b"made-up-client: second line 2", b"made-up-client: [masked:J]"),
        ({"PEM": b"first line 1\nsecond line 2"}, b"first line 1\r\nsecond line 2", b"[masked:PEM]"),
        ({"PEM": b"first line 1\nsecond line 2"}, b"> second line 2", b"> [masked:PEM]"),
        ({"W": b"dev1"}, b"dev1 dev12 xdev1 dev1", b"[masked:W] dev12 xdev1 [masked:W]"),
        ({"S": b"abc"}, b"abc", b"abc"),  # too short to hide
        ({"T": b"p@ss w\xf6rd"}, b"p@ss w\xf6rd", b"[masked:T]"),  # not UTF-8
    ],
)  # fmt: skip
def test_secrets_and_their_embedded_parts_get_the_expected_masks_at_any_chunk_size(
    texts: dict[str, bytes], text: bytes, masked: bytes
) -> None:
    for size in range(1, len(text) + 1):
        pieces = [text[at : at + size] for at in range(0, len(text), size)]
        assert _through(_masker(list_masked_forms(texts)), pieces, [False] * len(pieces)) == masked


def test_pause_flushes_a_held_back_letter_that_could_start_a_secret() -> None:
    masker = _masker(list_masked_forms({"A": b"y0123456789", "B": b"sk_live_made_up_0123456789"}))
    assert b"".join(masker.feed(b"ready")) == b"read"
    assert masker.has_buffered
    assert b"".join(masker.pause()) == b"y"
    assert b"".join([*masker.feed(b"0123456789"), *masker.end()]) == b"[masked:A]"  # it was a value after all


def test_pause_flushes_the_public_prefix_and_at_most_three_secret_bytes() -> None:
    masker = _masker(list_masked_forms({"URL": b"postgres://app:made-up-password@db"}))
    assert masker.feed(b"postgres://app:mad") == []
    assert b"".join(masker.pause()) == b"postgres://app:mad"
    assert masker.feed(b"e") == []
    assert masker.pause() == []  # four bytes of the secret
    assert b"".join(masker.end()) == b"[masked:URL]"


def test_url_hex_and_base64_encodings_of_a_secret_are_masked() -> None:
    value = b"p@ss/w+rd=made&up"
    masker = _masker(list_masked_forms({"V": value}))
    for form in (b"p%40ss%2Fw%2Brd%3Dmade%26up", value.hex().encode(), b"cEBzcy93K3JkPW1hZGUmdX"):
        assert form not in b"".join([*masker.feed(b"<" + form + b">"), *masker.pause()])
    assert masker.masked_counts == {"V": 3}


def test_python_reprs_of_a_value_are_masked() -> None:
    value = "schön \"'\n"
    masker = _masker(list_masked_forms({"V": value.encode()}))
    for form in (str(value.encode()), repr(value), ascii(value)):
        assert masker.mask_text(f"<{form}>".encode()).count(b"[masked:V]") == 1, form


_ESCAPED = [
    rb'{"key":"q83\u002BEjRWeJCrze8/NFZ4kKvN7xI0Vg\u003D\u003D"}',  # .NET
    rb'"{\"key\":\"q83\\u002BEjRWeJCrze8\\/NFZ4kKvN7xI0Vg==\"}"',  # PHP's JSON in JSON
    b"q83&#43;EjRWeJCrze8/NFZ4kKvN7xI0Vg&#x3D;&#x3D;",  # Go's templates
    b"q83%252BEjRWeJCrze8%252FNFZ4kKvN7xI0Vg%253D%253D",
    b"q83+EjRWeJCrze8/\x1b[1;36mNFZ4kKvN7xI0Vg\x1b[0m==",  # Rich
    b"q83+EjRWeJCrze8/NFZ4k \nKvN7xI0Vg==",  # the same in a narrow table
    b"71 38 33 2b 45 6a 52 57 65 4a 43 72 7a 65 38 2f\n4e 46 5a 34 6b 4b 76 4e 37 78 49 30 56 67 3d 3d",
    b"cTgzK0VqUldlSkNyemU4L05G\nWjRrS3ZON3hJMFZnPT0=",
]


@pytest.mark.parametrize("written", _ESCAPED)
def test_an_escaped_value_is_hidden_however_the_stream_is_cut(written: bytes) -> None:
    values = list_masked_forms({"KEY": b"q83+EjRWeJCrze8/NFZ4kKvN7xI0Vg=="})
    whole = _masker(values).mask_text(b"<" + written + b">\n")
    assert whole.count(b"[masked:KEY]") == 1
    assert len(whole) < 40
    for at in range(len(written) + 1):
        pieces = [b"<" + written[:at], written[at:] + b">\n"]
        assert _through(_masker(values), pieces, [False, False]) == whole


def test_secret_that_pprint_wraps_across_lines_is_masked() -> None:
    phrase = "correct horse & battery <staple>"
    printed = pformat({"a": phrase}, width=20)
    assert printed.count("\n") > 2
    assert (
        _masker(list_masked_forms({"PHRASE": phrase.encode()})).mask_text(printed.encode())
        == b"{'a': '[masked:PHRASE]'}"
    )


@pytest.mark.long
def test_encodings_produced_by_real_programs_are_masked() -> None:
    values = [text for text in ODD_TEXTS if len(text) > 7 and "\0" not in text and text.isprintable()]
    values += ["q83+EjRWeJCrze8/NFZ4kKvN7xI0Vg==", "pg://u:hunter%4022@h/db?x=1", "pa$$w0rd'\"<x>!{}"]
    written = encoded(values)
    missed = []
    for number, value in enumerate(values):
        masker = _masker(list_masked_forms({"VALUE": value.encode()}))
        for name, texts in written.items():
            # a line that quoted-printable breaks within the only word of a value, and Java's normalized text
            is_other = "quopri" in name or "quoted-printable" in name or name == "java: ASCII URI"
            if not is_other and b"[masked:VALUE]" not in masker.mask_text(b"<" + texts[number] + b">"):
                missed.append((name, value, texts[number]))
    assert missed == []


@pytest.mark.parametrize(
    "make", [MaskEngine, partial(LazyEngineFinder, threshold=40)], ids=["at once", "after some bytes"]
)
def test_scan_engine_masks_the_same_as_the_default_finder(make: MakeFinder) -> None:
    chance = random.Random(random.random())
    for _ in range(20):
        texts = _values(chance)
        text = _text(texts, chance)
        pieces = _pieces(text, chance)
        assert _through(Masker(texts, make), pieces, [False] * len(pieces)) == _expected(text, texts)


def test_masking_continues_if_the_engine_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "hyperscan", None)
    masker = Masker(list_masked_forms({"KEY": b"abc-4711-xyz"}), partial(LazyEngineFinder, threshold=40))
    assert _through(masker, [b"<abc-4711-xyz>\n"] * 3, [False] * 3) == b"<[masked:KEY]>\n" * 3


def test_mask_engine_does_not_report_its_filler_patterns() -> None:
    found = MaskEngine([SearchPattern(b"made-up")])
    assert found(b"made-up" + b"".join(_make_filler(number).text for number in range(300))) == [(0, 7)]


_COLORED = {
    "a number": b"abc-\x1b[1;36m4711\x1b[0m-xyz",
    "true color": b"abc-\x1b[38;2;255;255;255;48;2;100;100;100;1m4711\x1b[39;49;00m-xyz",
    "grep": b"abc-\x1b[01;31m\x1b[K4711\x1b[m\x1b[K-xyz",
    "tput sgr0": b"abc-\x1b[1m4711\x1b(B\x1b[m-xyz",
    "every character": b"\x1b[31m".join(bytes([each]) for each in b"abc-4711-xyz"),
    "a link": b"abc-\x1b]8;id=1;https://example.com/a/long/address\x1b\\4711\x1b]8;;\x1b\\-xyz",
}
_COLORS = re.compile(rb"\x1b\[[0-9;]*m")


@pytest.mark.parametrize("colored", _COLORED.values(), ids=_COLORED)
def test_a_value_that_colors_interrupt_is_hidden_and_the_colors_stay(colored: bytes) -> None:
    values = list_masked_forms({"KEY": b"abc-4711-xyz", "PIN": b"m0815"})
    text = b"\x1b[31mred\x1b[0m " + colored + b" \x1b[1mm0815\x1b[0m x\x1b[1mm0815 m0815\x1b[0mx\n"
    whole = _masker(values).mask_text(text)
    assert _COLORS.findall(whole) == _COLORS.findall(text)
    assert re.sub(rb"\x1b\[[0-9;]*[mK]|\x1b\(B|\x1b\]8;;\x1b\\", b"", whole).startswith(
        b"red [masked:KEY] [masked:PIN] xm0815 "
    )
    for at in range(len(text) + 1):
        assert _through(_masker(values), [text[:at], text[at:]], [False, False]) == whole, at
    single = [text[at : at + 1] for at in range(len(text))]
    assert _through(_masker(values), single, [False] * len(text)) == whole
    assert b"4711" not in _through(_masker(values), single, [True] * len(text))
