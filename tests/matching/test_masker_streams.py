"""What a masker writes at each moment, compared with a brute-force model of the rules in its docstring."""

import random
import re
from collections.abc import Sequence

import pytest

from factorywager.matching.anchors import SearchPattern
from factorywager.matching.masked_forms import MaskedForm, list_masked_forms
from factorywager.matching.masker import Masker, PurePythonFinder

_LETTERS = b"ab "  # so few that values overlap, and begin each other
_STYLES = (b"\x1b[0m", b"\x1b[1;31m", b"\x1b[K", b"\x1b(B", b"\x1b]8;;\x07")
_STYLE = re.compile(b"|".join(map(re.escape, _STYLES)))


def _make_case(chance: random.Random, *, has_words: bool) -> tuple[list[MaskedForm], bytes]:
    """Some forms, and a text that is made of them, of their beginnings and of noise."""
    forms = []
    for name in "XYZ":
        text = bytes(chance.choices(_LETTERS, k=chance.randint(4, 9)))
        is_word = has_words and chance.random() < 0.4
        forms.append(MaskedForm(text, name, 0 if is_word else chance.randint(0, 2), is_word))
    parts = [chance.choice(forms).text[: chance.randint(1, 12)] + chance.choice((b"", b".", b"c")) for _ in range(4)]
    return forms, b"".join(parts)


def _is_boundary(neighbor: bytes) -> bool:
    return not neighbor.isalnum()


def _list_beginnings(forms: Sequence[MaskedForm], text: bytes, secret_bytes: int) -> list[tuple[int, str]]:
    """Where a value may have begun that is still undecided, and of which so many secret bytes have arrived."""
    return [
        (at, form.name)
        for at in range(len(text))
        for form in sorted(forms, key=lambda form: form.public_length)
        if form.text.startswith(text[at:])
        and (_is_boundary(text[:at][-1:]) if form.is_word else text[at:] != form.text)
        and max(0, len(text) - at - form.public_length) >= secret_bytes
    ]


def _list_occurrences(forms: Sequence[MaskedForm], text: bytes) -> list[tuple[int, int, str]]:
    return [
        (at, at + len(form.text), form.name)
        for at in range(len(text))
        for form in forms
        if text.startswith(form.text, at)
        and (not form.is_word or (_is_boundary(text[:at][-1:]) and _is_boundary(text[at + len(form.text) :][:1])))
    ]


def _render(text: bytes, occurrences: Sequence[tuple[int, int, str]], stop: int | None = None) -> bytes:
    """The text up to a position, with one mask for each group of overlapping occurrences."""
    output = b""
    for at in range(len(text) if stop is None else stop):
        covering = sorted((begin, -end, name) for begin, end, name in occurrences if begin <= at < end)
        if not covering:
            output += text[at : at + 1]
        elif covering[0][0] == at:
            output += f"[masked:{covering[0][2]}]".encode()
    return output


def _expect_before_end(forms: Sequence[MaskedForm], text: bytes, secret_bytes: int) -> bytes:
    stop = min((at for at, _ in _list_beginnings(forms, text, secret_bytes)), default=None)
    return _render(text, _list_occurrences(forms, text), stop)


def _expect_at_end(forms: Sequence[MaskedForm], text: bytes) -> bytes:
    first_names = dict(reversed(_list_beginnings(forms, text, 4)))
    truncated = [(at, len(text), name) for at, name in first_names.items()]
    return _render(text, _list_occurrences(forms, text) + truncated)


def _split(text: bytes, chance: random.Random) -> list[bytes]:
    return re.findall(b".{1,%d}" % chance.randint(1, 9), text, re.DOTALL)


def _feed(masker: Masker, *chunks: bytes) -> bytes:
    return b"".join(piece for chunk in chunks for piece in masker.feed(chunk))


def test_output_is_written_as_early_as_is_safe_and_no_earlier() -> None:
    chance = random.Random(1)
    for _ in range(150):
        forms, text = _make_case(chance, has_words=True)
        masker = Masker(forms, PurePythonFinder)
        received = written = b""
        for chunk in _split(text, chance):
            received += chunk
            written += _feed(masker, chunk)
            assert written == _expect_before_end(forms, received, 0), (forms, received)
        if chance.random() < 0.5:
            assert written + b"".join(masker.pause()) == _expect_before_end(forms, text, 4), (forms, text)
        else:
            assert written + b"".join(masker.end()) == _expect_at_end(forms, text), (forms, text)


def test_colors_anywhere_change_no_mask_and_are_all_kept() -> None:
    chance = random.Random(2)
    for _ in range(70):
        forms, text = _make_case(chance, has_words=False)
        colored = b"".join(bytes([byte]) + b"".join(chance.sample(_STYLES, chance.randint(0, 2))) for byte in text)
        masker = Masker(forms, PurePythonFinder)
        written = _feed(masker, *_split(colored + b"\n", chance))
        assert _STYLE.sub(b"", written) == _expect_at_end(forms, text + b"\n"), (forms, colored)
        assert _STYLE.findall(written) == _STYLE.findall(colored)
        assert written == masker.mask_text(colored + b"\n")


def test_the_finder_finds_each_occurrence_at_any_length_and_offset() -> None:
    chance = random.Random(3)
    for length in range(1, 20):
        text = bytes(chance.choices(b"abcdefgXYZ", k=length))
        find = PurePythonFinder([SearchPattern(text), SearchPattern(text.swapcase(), ignores_case=True)])
        for offset in range(17):
            assert sorted(find(b"." * offset + text)) == [(0, offset + length), (1, offset + length)]
            assert find(b"." * offset + text.swapcase()) == [(1, offset + length)]


def test_the_finder_finds_overlapping_occurrences() -> None:
    find = PurePythonFinder([SearchPattern(b"aa"), SearchPattern(b"a", regex="a.")])
    assert sorted(find(b"aaa\n")) == [(0, 2), (0, 3), (1, 2), (1, 3), (1, 4)]


@pytest.mark.parametrize("order", [1, -1])
def test_long_secret_is_masked_even_if_a_whole_word_secret_is_its_prefix(order: int) -> None:
    forms = [MaskedForm(b"made", "PIN", is_word=True), MaskedForm(b"made-up", "KEY")]
    masker = Masker(forms[::order], PurePythonFinder)
    assert _feed(masker, b"xm", b"a", b"de-up xm", b"a", b"de.") == b"x[masked:KEY] xmade."


@pytest.mark.parametrize("order", [1, -1])
def test_prefix_shared_by_two_secrets_is_masked_if_it_is_public_in_only_one(order: int) -> None:
    forms = [MaskedForm(b"made-up-1", "URL", public_length=8), MaskedForm(b"made-up-2", "KEY")]
    masker = Masker(forms[::order], PurePythonFinder)
    assert _feed(masker, b"made-") + b"".join([*masker.pause(), *masker.end()]) == b"[masked:KEY]"


def test_a_long_value_is_held_back_wherever_it_is_split() -> None:
    value = random.Random(4).randbytes(150).hex().encode()
    masker = Masker([MaskedForm(value, "KEY")], PurePythonFinder)
    for at in range(len(value)):
        assert _feed(masker, b"log line: " + value[:at]) == b"log line: "
        assert _feed(masker, value[at:]) == b"[masked:KEY]"


@pytest.mark.parametrize(
    ("text", "masked"),
    [
        (b"x\x1b[1m\x1b[Kdev1 ", b"x\x1b[1m\x1b[Kdev1 "),
        (b" \x1b[1m\x1b[Kdev1 ", b" \x1b[1m\x1b[K[masked:PIN] "),
        (b"\x1b[1mdev1", b"\x1b[1m[masked:PIN]"),
        (b"de\x1b[1mv1 ", b"[masked:PIN]\x1b[1m "),
        (b"de\x1b[1mv12", b"de\x1b[1mv12"),
    ],
)
def test_ansi_color_codes_are_ignored_when_matching_a_secret_as_a_whole_word(text: bytes, masked: bytes) -> None:
    forms = [MaskedForm(b"dev1", "PIN", is_word=True)]
    assert Masker(forms, PurePythonFinder).mask_text(text) == masked
    for at in range(len(text)):
        for chunks in ([text[:at], text[at:]], [text[:at], *re.findall(b".", text[at:])]):
            masker = Masker(forms, PurePythonFinder)
            assert _feed(masker, *chunks) + b"".join(masker.end()) == masked


def test_an_escape_sequence_that_is_part_of_a_value_is_masked() -> None:
    masker = Masker([MaskedForm(b"made\x1b[31mup", "KEY")], PurePythonFinder)
    assert masker.mask_text(b"<made\x1b[31mup>") == b"<[masked:KEY]>"


def test_a_colored_value_is_masked_if_it_is_split_at_the_end_of_a_large_chunk() -> None:
    masker = Masker([MaskedForm(b"made-up", "KEY")], PurePythonFinder)
    filler = b"." * 50_000
    output = _feed(masker, filler + b"ma\x1b[1;31mde") + _feed(masker, b"-up.")
    assert _STYLE.sub(b"", output.removeprefix(filler)) == b"[masked:KEY]."


def test_an_unfinished_escape_sequence_is_written_at_a_pause() -> None:
    masker = Masker([MaskedForm(b"made-up", "KEY")], PurePythonFinder)
    assert not masker.has_buffered
    assert _feed(masker, b"ok\x1b[3") == b"ok"
    assert b"".join(masker.pause()) == b"\x1b[3"
    assert not masker.has_buffered


def test_endless_escape_sequences_do_not_block_the_output() -> None:
    text = b"made" + b"\x1b]8;;%b\x07" % (b"x" * 2000) * 100
    assert _feed(Masker([MaskedForm(b"made-up", "KEY")], PurePythonFinder), text) == text


def test_masker_resets_its_buffer_after_end_or_mask_text() -> None:
    masker = Masker([MaskedForm(b"made-up", "KEY"), MaskedForm(b"dev1", "PIN", is_word=True)], PurePythonFinder)
    assert _feed(masker, b"made") + b"".join(masker.end()) == b"[masked:KEY]"
    assert not masker.has_buffered
    assert _feed(masker, b"made-up xmad") == b"[masked:KEY] x"
    assert masker.mask_text(b"dev1 made-u") == b"[masked:PIN] made-u"
    assert _feed(masker, b"made-up.") == b"[masked:KEY]."
    assert masker.masked_counts == {"KEY": 3, "PIN": 1}


@pytest.mark.parametrize("codec", ["utf-16-le", "utf-16-be"])
def test_overlapping_values_keep_utf_16_aligned(codec: str) -> None:
    masker = Masker(list_masked_forms({"KEY": "é€яé€я".encode()}), PurePythonFinder, keeps_utf_16=True)
    assert masker.mask_text("<é€яé€яé€я>".encode(codec)).decode(codec) == "<[masked:KEY]>"


def test_secret_in_utf_16_output_is_replaced_with_an_ascii_mask_by_default() -> None:
    masker = Masker(list_masked_forms({"KEY": b"made-up-1"}), PurePythonFinder)
    assert masker.mask_text("made-up-1".encode("utf-16-le")) == b"[masked:KEY]"
