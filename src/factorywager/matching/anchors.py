"""Build anchors: short patterns that the search engine finds, before `comparison` verifies the whole encoded form.

Compile time grows with the number of patterns, so forms share them. One pattern covers hexadecimal in either case,
UTF-16 in either byte order, or all escapings that leave a part of the value unchanged.
"""

import re
from collections.abc import Iterator
from itertools import product
from typing import Final, NamedTuple

from .escapes import list_spellings, split_characters
from .forms import EncodedForm, MatchMode

_ANCHOR_BYTES: Final = 16  # bytes
_MAX_EXACT_BYTES: Final = 2 * _ANCHOR_BYTES  # the longest form that is searched for as a whole
_RUN: Final = re.compile(rb"[A-Za-z0-9]+")  # characters that no encoder of text escapes
_MIN_SPLIT_RUN: Final = 16  # bytes of a run that is searched for in two halves: the end of a line hits only one of them
_LONG_RUN: Final = 8  # bytes; a shorter one is searched for together with what stands beside it
PREFIX_LENGTHS: Final = (5, 3)  # bytes; the shortest value has six characters, with escapes among them
_SHORT_RUN: Final = 5  # bytes; a shorter one occurs too often by chance, and is searched for with escapes beside it
_MAX_NUMBERS: Final = 6
_MAX_ESCAPES: Final = 3  # characters that may be escaped, in one piece: their forms multiply

_NEW_LINE: Final = (
    r"(?:[ \t]*\r?\n[ \t]*(?:[-+#>|*;]|//|--)?[ \t]*|\x5c{1,8}(?:r\x5c{1,8})?n|(?:%(?:25)*0[dD])?%(?:25)*0[aA]"
    r"|(?:&#13;)?&#10;|&#x[aA];|(?:=0D)?=0A|\x5c(?:x0|u000)[aA]|\x5c012)"
)


class SearchPattern(NamedTuple):
    """A literal or a regular expression for the search engine.

    Attributes:
        text: a literal that every match holds.
        regex: the expression, if it is not just the literal.
    """

    text: bytes
    ignores_case: bool = False
    regex: str = ""

    @property
    def expression(self) -> str:
        """The expression for the engine."""
        return self.regex or escape_literal(self.text)


class Anchor(NamedTuple):
    """A search pattern, and where it ends within its form.

    Attributes:
        end_offset: the offset in the form at which the pattern's part of it ends.
        overhang: the number of bytes that the pattern matches after that offset.
    """

    pattern: SearchPattern
    end_offset: int
    overhang: int = 0


def iter_anchors(form: EncodedForm) -> Iterator[Anchor]:
    """Yield search patterns for a form: wherever the form occurs, at least one of them does."""
    return _ANCHOR_BUILDERS[form.mode](form)


def iter_anchor_prefixes(form: EncodedForm) -> Iterator[bytes]:
    """Yield a lower-case prefix (five or three bytes) of each anchor: data with none cannot hold the form.

    A form of which no three bytes are certain has the empty head.
    """
    if form.mode is MatchMode.TEXT and _longest_run(form.text)[1] < _SHORT_RUN:
        units = split_characters(form.text)
        begin, end = _window(units)
        part = b"".join(units[begin:end])
        offset, size = _longest_run(part)
        yield part[offset : offset + PREFIX_LENGTHS[1]].lower() if size >= PREFIX_LENGTHS[1] else b""
        return
    for anchor in _ANCHOR_BUILDERS[form.mode](form):
        text = anchor.pattern.text
        size = len(text)
        yield text[
            : PREFIX_LENGTHS[0] if size >= PREFIX_LENGTHS[0] else PREFIX_LENGTHS[1] if size >= PREFIX_LENGTHS[1] else 0
        ].lower()


def _longest_run(text: bytes) -> tuple[int, int]:
    """The beginning and the length of the longest run of letters and digits."""
    begin, end = max((run.span() for run in _RUN.finditer(text)), key=_length, default=(0, 0))
    return begin, end - begin


def escape_literal(text: bytes) -> str:
    """A text as an expression; the engine's literals end at a NUL, and UTF-16 is full of them."""
    return "\\x" + text.hex("x").replace("x", "\\x")


def _anchor_exact(form: EncodedForm) -> Iterator[Anchor]:
    begin = max(0, len(form.text) // 2 - _ANCHOR_BYTES)
    piece = form.text[begin : begin + _MAX_EXACT_BYTES]
    yield Anchor(SearchPattern(piece), begin + len(piece))


def _anchor_wrapped(form: EncodedForm) -> Iterator[Anchor]:
    """Two pieces: lines are at least 64 characters, so a break hits only one of them.

    They are adjacent, or the halves of a short form; of an odd number of characters, both have the one in the middle.
    """
    text = form.text
    if len(text) < _ANCHOR_BYTES:
        half = (len(text) + 1) // 2
        yield Anchor(SearchPattern(text[:half]), half)
        yield Anchor(SearchPattern(text[-half:]), len(text))
        return
    half = min(_ANCHOR_BYTES, len(text) // 2)
    begin = _find_alphanumeric_run(text, 2 * half)
    for start in (begin, begin + half):
        yield Anchor(SearchPattern(text[start : start + half]), start + half)


def _anchor_encoded(form: EncodedForm) -> Iterator[Anchor]:
    size = min(_ANCHOR_BYTES, len(form.text))
    begin = _find_alphanumeric_run(form.text, size)
    yield Anchor(SearchPattern(form.text[begin : begin + size]), begin + size)


def _find_alphanumeric_run(text: bytes, size: int) -> int:
    """The beginning of ``size`` letters and digits, as near to the middle as possible."""
    middle = (len(text) - size) // 2
    if text[middle : middle + size].isalnum():
        return middle
    begins = sorted(range(len(text) - size + 1), key=lambda begin: abs(begin - middle))[: 4 * _ANCHOR_BYTES]
    return next((begin for begin in begins if text[begin : begin + size].isalnum()), middle)


def _anchor_digits(form: EncodedForm) -> Iterator[Anchor]:
    value = form.text
    size = len(value)
    per_pair = 2 + len(form.separator)
    is_wide = 0 in value
    may_wrap = form.separator in (b" ", b":", b",", b", 0x") or not (form.separator or is_wide)  # broken into lines
    count = max(2, min(size // 2 if may_wrap else size, -(-_ANCHOR_BYTES // per_pair)))
    begin = max(0, size // 2 - count) if may_wrap else (size - count) // 2
    if is_wide:
        begin |= 1  # the engine needs a tenth of a second more for several texts that end with the digits of a NUL
    # A line break can split only one of two adjacent anchors.
    anchor_begins = (begin, begin + count) if may_wrap else (begin,)
    for start in anchor_begins:
        written = value[start : start + count].hex("?").replace("?", form.separator.decode())
        yield Anchor(SearchPattern(written.encode(), True), min(size, start + count))


def _anchor_numbers(form: EncodedForm) -> Iterator[Anchor]:
    """The numbers in the middle, between separators, so that none is a part of a longer number."""
    size = len(form.text)
    count = max(1, min(size - 2, _MAX_NUMBERS))
    begin = (size - count) // 2
    as_number = b"%03o" if form.mode is MatchMode.OCTAL else b"%d"
    written = form.separator.join(as_number % byte for byte in form.text[begin : begin + count])
    yield Anchor(SearchPattern(form.separator + written + form.separator), begin + count)


def _anchor_text(form: EncodedForm) -> Iterator[Anchor]:
    value = form.text
    begin, size = _longest_run(value)
    end = begin + size

    if size >= _MIN_SPLIT_RUN:
        begin = max(begin, (begin + end) // 2 - _ANCHOR_BYTES)
        middle = begin + min(_ANCHOR_BYTES, (end - begin) // 2)
        end = min(end, middle + _ANCHOR_BYTES)
        yield Anchor(SearchPattern(value[begin:middle]), middle)
        yield Anchor(SearchPattern(value[middle:end]), end)
    elif size >= _LONG_RUN or size == len(value):
        yield Anchor(SearchPattern(value[begin:end]), end)
    elif size >= _SHORT_RUN:
        run = value[begin:end]
        expression = escape_literal(run)
        if not (run.isdigit() or run[1:].islower() or run.isupper()):  # it is not a word
            yield Anchor(SearchPattern(run), end)
            return

        if begin:
            expression = _one_of(b"0123456789ABCDEFabcdefnrtv;'\" \t\n+#>|*;/-", value[begin - 1]) + expression
        if end < len(value):
            expression += _one_of(b"\\%&='\"+ \t\r\n`^$\x83{}<", value[end])
        yield Anchor(SearchPattern(run, False, expression), end, int(end < len(value)))
    else:
        yield from _with_escapes(value)


def survives_line_breaks(form: EncodedForm) -> bool:
    """Whether a line that is broken anywhere leaves a piece whole: the ends of lines need not be searched for."""
    return form.mode is not MatchMode.TEXT or _longest_run(form.text)[1] >= _MIN_SPLIT_RUN


def _one_of(text: bytes, byte: int) -> str:
    also = b"_" if byte == 0x20 else b""  # in a header (RFC 2047, 4.2)
    return "[" + "".join(f"\\x{member:02x}" for member in {*text, *also, byte, byte ^ 0x20}) + "]"


def _length(span: tuple[int, int]) -> int:
    return span[1] - span[0]


def _with_escapes(value: bytes) -> Iterator[Anchor]:
    """Yield anchors for the most alphanumeric part of a value, with each escaping of the rest."""
    units = split_characters(value)
    begin, end = _window(units)

    # Vectorscan misses some texts if several expressions begin with the same alternatives, such as `_NEW_LINE`.
    while begin < end - 1 and units[begin] == b"\n":
        begin += 1
    while begin < end - 1 and units[end - 1] == b"\n":
        end -= 1
    until = sum(len(unit) for unit in units[:end])
    window = units[begin:end]

    # An encoder may escape only some characters: `a/b+` may become `a/b%2B`. `_NEW_LINE` covers a newline's escapes.
    variants: set[tuple[bytes, ...]] = set()
    for spelling in list_spellings(window):
        choices = [{unit} if unit == b"\n" else {unit, escaped} for unit, escaped in zip(window, spelling, strict=True)]
        variants.update(product(*choices))

    for text in sorted(variants):
        expression = "".join(_NEW_LINE if unit == b"\n" else escape_literal(unit) for unit in text)
        yield Anchor(SearchPattern(b"", False, expression), until)


def _window(units: list[bytes]) -> tuple[int, int]:
    """Begin and end of the longest part with the fewest characters that may be escaped."""
    best, longest = (0, 0), (0, 0)
    for max_escapes in range(1, _MAX_ESCAPES + 1):
        begin = escapes = 0
        for end, unit in enumerate(units, 1):
            escapes += not unit.isalnum()
            while escapes > max_escapes or end - begin > _ANCHOR_BYTES:
                escapes -= not units[begin].isalnum()
                begin += 1
            if end - begin > longest[1] - longest[0]:
                longest = begin, end
        best = longest
        if best[1] - best[0] > _SHORT_RUN - (max_escapes > 1):
            break
    return best


def _anchor_utf16(form: EncodedForm) -> Iterator[Anchor]:
    """A piece without its last NUL, so that both byte orders have it."""
    value = form.text
    begin, size = _longest_run(value)
    end = begin + size
    if size < 3:
        begin, end = max(0, len(value) // 2 - 2), len(value) // 2 + 2
    end = min(end, begin + _ANCHOR_BYTES)
    yield Anchor(SearchPattern(value[begin:end].decode().encode("utf-16-le")[:-1]), end)


_ANCHOR_BUILDERS: Final = {
    MatchMode.EXACT: _anchor_exact,
    MatchMode.ENCODED: _anchor_encoded,
    MatchMode.TEXT: _anchor_text,
    MatchMode.UTF16: _anchor_utf16,
    MatchMode.WRAPPED: _anchor_wrapped,
    MatchMode.HEX: _anchor_digits,
    MatchMode.DECIMAL: _anchor_numbers,
    MatchMode.OCTAL: _anchor_numbers,
}
