"""Verify a candidate match: compare a whole encoded form with the data around the place where an anchor matched.

Every URL library, JSON library and shell escapes a different set of characters, so the forms of a value cannot be
enumerated. Instead, `TextMatcher` compares each character with all of its possible encodings. Quotes and backslashes
make the decoding ambiguous; all alternatives are tracked at once, so the time stays linear.

`DigitMatcher` handles bytes written as numbers: ``a1:b2``, ``0xa1, 0xb2``, ``161, 178``.
"""

import re
from collections.abc import Iterator
from functools import cache, cached_property
from typing import Final, NamedTuple

from .escapes import list_escapes
from .forms import MatchMode
from .notations import (
    ESCAPE_READERS,
    GAP_START_BYTES,
    MAX_DECODINGS,
    MAX_ESCAPE_LENGTH,
    MAX_TAGS_LENGTH,
    NOTATIONS,
    PLAIN,
    WRAPPED,
    Data,
    find_gap_ends,
    iter_decodings,
)

# The text before a pair of digits, forwards and backwards.  A percent sign may be encoded again, or be the
# value's own, so that both are tried.
_BEFORE_PAIR: Final = (
    rb"(?:0[xX]|\\{1,8}(?:x|u?00(?:00)?)?|&(?:amp;)*#[xX]0{0,2}|%s|=|\\{1,8}[nrt]|[ \t\r\n:;,.\"'+{}()\[\]-])"
)
_BEHIND_PAIR: Final = (
    rb"(?:[xX]0|(?:x|(?:00)?00u?)?\\{1,8}|0{0,2}[xX]#(?:;pma)*&|%s|=|[nrt]\\{1,8}|[ \t\r\n:;,.\"'+{}()\[\]-])"
)
_PAIRS: Final = [
    re.compile(_BEFORE_PAIR.replace(b"%s", percent) + rb"{0,40}([0-9A-Fa-f]{2})")
    for percent in (rb"%", rb"%(?:25){0,8}")
]
_PAIRS_BACK: Final = [
    re.compile(_BEHIND_PAIR.replace(b"%s", percent) + rb"{0,40}([0-9A-Fa-f]{2})")
    for percent in (rb"%", rb"(?:52){0,8}%")
]
_NUMBERS: Final = [re.compile(rb"[ \t\r\n,;&#\\]{0,40}0{0,4}([0-9]{1,3})(?![0-9])")]
_NUMBERS_BACK: Final = [re.compile(rb"[ \t\r\n,;&#\\]{0,40}([0-9]{1,3})0{0,4}(?![0-9])")]
_OCTALS: Final = [re.compile(rb"\\{0,8}([0-7]{3}|[0-7]{1,2}(?![0-7]))")]
_OCTALS_BACK: Final = [re.compile(rb"\\{0,8}([0-7]{1,3})")]
_CUT_OFF_DIGITS: Final = re.compile(rb"(?:0[xX]|[ \t\r\n:;,.\"'+{}()\[\]%&#=\\xXu-])*[0-9A-Fa-f]{0,3}")
_MAX_PAIR_BYTES: Final = 48  # bytes: a separator, and a broken line

_EXPRESSIONS: Final = {16: (_PAIRS, _PAIRS_BACK), 10: (_NUMBERS, _NUMBERS_BACK), 8: (_OCTALS, _OCTALS_BACK)}


class DigitMatcher:
    """Matches a value whose bytes are written as numbers, with any separators between them.

    Args:
        base: 16, for pairs of hexadecimal digits; 10; or 8.

    Attributes:
        partial_length: see `TextMatcher`.
    """

    def __init__(self, value: Data, base: int = 16) -> None:
        self._value = value
        self._base = base
        self.partial_length: int | None = None
        self._forward_patterns, self._backward_patterns = _EXPRESSIONS[base]

    def match_forward(self, data: Data, offset: int, index: int) -> tuple[int, str] | None:
        """See `TextMatcher.match_forward`; the notation is not known."""
        for number, byte in enumerate(self._value[index:], index):
            ends = (pair.match(data, offset, offset + _MAX_PAIR_BYTES) for pair in self._forward_patterns)
            end = next((match.end() for match in ends if match and int(match[1], self._base) == byte), None)
            if end is None:
                if len(data) - offset < _MAX_PAIR_BYTES and _CUT_OFF_DIGITS.fullmatch(data, offset):
                    self.partial_length = number
                return None
            offset = end
        return offset, PLAIN

    def match_backward(self, data: Data, offset: int, index: int) -> tuple[int, str] | None:
        """See `TextMatcher.match_backward`; the notation is not known."""
        value, base = self._value, self._base
        for left in range(index - 1, -1, -1):
            text = bytes(data[max(0, offset - _MAX_PAIR_BYTES) : offset])[::-1]
            begins = (pair.match(text) for pair in self._backward_patterns)
            size = next((match.end() for match in begins if match and int(match[1][::-1], base) == value[left]), None)
            if size is None:
                return None
            offset -= size
        return offset, PLAIN


_ENDS_GAP: Final = frozenset(b" \t\r\n\\nrt-+#>|*;/?mK\a\"'`")
_ENDS_TAG: Final = 0x3E
_UNAMBIGUOUS_BYTES: Final = frozenset(b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz") - _ENDS_GAP
# A colour or the end of a broken line that is cut off.
_TRUNCATED_ESCAPE: Final = re.compile(rb"\x1b(?:[\[\]][0-9;:]*\x1b?)?|=[ \t]*\r?|\\+\r?")
_RUN: Final = re.compile(rb"\\+")


# What may be cut: one word that is no document, which is itself in a formatted copy.
_ONE_WORD: Final = re.compile(rb"[^\s\"'{}<>]{16,}")


class TextMatcher:
    """Matches a value against text that may be escaped, forward or backward from a position.

    Args:
        value: its letters and digits stand for themselves, and line ends are ``\\n``.
        wrapped: whether white space may be anywhere in the text: it is an encoding, and lines are broken.

    Attributes:
        partial_length: the number of bytes of the value that `match_forward` has read, if the data ends within the
            value.
    """

    def __init__(self, value: Data, *, wrapped: bool = False) -> None:
        self._value = value
        self._wrapped = wrapped
        self.partial_length: int | None = None

    @cached_property
    def _may_wrap(self) -> bool:
        """Computed only on demand: it reads the whole value, and most comparisons fail within a few bytes."""
        return _ONE_WORD.fullmatch(self._value) is not None

    def match_forward(self, data: Data, offset: int, index: int) -> tuple[int, str] | None:
        """Match ``value[index:]`` in ``data`` from ``offset`` on. Return the match's end and its notation.

        This runs for each byte of each candidate, so its steps are not separate functions.
        """
        value, size = self._value, len(data)

        # Equal bytes that cannot start an escape have only one reading.
        while (
            index < len(value) and offset < size and data[offset] == value[index] and data[offset] not in ESCAPE_READERS
        ):
            offset, index = offset + 1, index + 1

        # `states` has each position in the data at which `value[index]` may stand, with the notations seen so far.
        # An escape such as `\u00e4` matches several bytes at once, so its end is `waiting` for a later index.
        states: dict[int, frozenset[str]] = {offset: frozenset()}
        waiting: dict[int, dict[int, frozenset[str]]] = {}
        while index < len(value):
            reached = {**waiting.pop(index, {}), **states}
            states = {}
            todo = list(reached)
            while todo:
                position = todo.pop()
                if position >= size:
                    self.partial_length = index
                    continue

                # Any byte may stand for itself, even a backslash.
                notations, byte = reached[position], data[position]
                if byte == value[index]:
                    states.setdefault(position + 1, notations)

                # An encoding such as base64 may continue on the next line.
                if self._wrapped and byte in GAP_START_BYTES:
                    for end in find_gap_ends(data, position):
                        if end not in reached:
                            reached[end] = notations
                            todo.append(end)
                if byte not in ESCAPE_READERS:
                    continue

                # The data may end in the middle of an escape, such as `%2` of `%2F`.
                if size - position < MAX_ESCAPE_LENGTH and self._is_cut_off(bytes(data[position:]), index):
                    self.partial_length = index

                # A newline of the value may be CRLF in the data.
                if byte == 0x0D and value[index] == 0x0A:
                    reached.setdefault(position + 1, notations)
                    todo.append(position + 1)
                for text, end, kind in self._iter_decodings(data, position):
                    # A colour code or the `%0D` of `%0D%0A` is skipped: the same byte is expected after it.
                    if not text or (text == b"\r" and value[index] == 0x0A):
                        if end not in reached and end > position:
                            reached[end] = notations | {kind}
                            todo.append(end)
                    elif value[index : index + len(text)] == text:
                        if len(text) == 1:
                            states.setdefault(end, notations | {kind})
                        else:
                            waiting.setdefault(index + len(text), {}).setdefault(end, notations | {kind})

            if not states and not waiting:
                return None
            # A run of backslashes has many readings. The limit keeps the time linear.
            if len(states) > MAX_DECODINGS:
                states = dict(sorted(states.items())[:MAX_DECODINGS])
            index += 1

        # The shortest complete match wins.
        states = {**waiting.pop(len(value), {}), **states}
        if not states:
            return None
        end = min(states)
        return end, _choose_notation(states[end])

    def match_backward(self, data: Data, offset: int, index: int) -> tuple[int, str] | None:
        """Match ``value[:index]`` in ``data`` up to ``offset``. Return the match's start and its notation.

        It mirrors `match_forward`, and is one function for the same reason.
        """
        value = self._value

        # Most letters and digits have only one reading. An `n` does not, because it may be the end of `\n`.
        while (
            1 < index < len(value)
            and value[index] != 0x0A
            and offset
            and data[offset - 1] == value[index - 1] in _UNAMBIGUOUS_BYTES
        ):
            offset, index = offset - 1, index - 1

        # `reached[left]` has each position in the data at which `value[:left]` may end, with the notations so far.
        reached: list[dict[int, frozenset[str]]] = [{} for _ in range(index + 1)]
        reached[index][offset] = frozenset()
        for left in range(index, 0, -1):
            todo = list(reached[left])
            while todo:
                position = todo.pop()
                notations = reached[left][position]

                # Any byte may stand for itself, even a backslash.
                if position and data[position - 1] == value[left - 1]:
                    reached[left - 1].setdefault(position - 1, notations)

                # A newline of the value may be CRLF in the data.
                before_new_line = left < len(value) and value[left] == 0x0A
                if position and before_new_line and data[position - 1] == 0x0D and position - 1 not in reached[left]:
                    reached[left][position - 1] = notations
                    todo.append(position - 1)

                expects_alphanumeric = not before_new_line and value[left - 1] < 0x80 and chr(value[left - 1]).isalnum()
                for begin, text, kind in self._iter_decodings_before(data, position, expects_alphanumeric):
                    # A colour code or the `%0D` of `%0D%0A` is skipped: the same byte is expected before it.
                    if not text or (text == b"\r" and before_new_line):
                        if begin not in reached[left]:
                            reached[left][begin] = notations | {kind}
                            todo.append(begin)
                    elif left >= len(text) and value[left - len(text) : left] == text:
                        reached[left - len(text)].setdefault(begin, notations | {kind})

            # A run of backslashes has many readings. The limit keeps the time linear.
            if len(reached[left - 1]) > MAX_DECODINGS:
                reached[left - 1] = dict(sorted(reached[left - 1].items())[-MAX_DECODINGS:])
            reached[left] = {}

            # An escape such as `\u00e4` matches several bytes at once, so a reading may be a few bytes ahead.
            if not any(reached[max(0, left - 5) : left]):
                return None

        # The shortest complete match wins.
        if not reached[0]:
            return None
        begin = max(reached[0])
        return begin, _choose_notation(reached[0][begin])

    def _iter_decodings(self, data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
        """Like `iter_decodings`, but without line wraps for short values, which could match by chance."""
        return (decoding for decoding in iter_decodings(data, offset) if self._may_wrap or decoding[2] != WRAPPED)

    def _is_cut_off(self, tail: bytes, index: int) -> bool:
        rest = bytes(self._value[index : index + 4])  # a character has up to four bytes
        return (self._may_wrap and tail.isspace()) or _is_cut_off(tail, rest)

    def _iter_decodings_before(
        self, data: Data, offset: int, expects_alphanumeric: bool
    ) -> Iterator[tuple[int, bytes, str]]:
        """Everything that ends at a position and may stand for something else.

        Args:
            expects_alphanumeric: whether the value has an ASCII letter or digit there.
        """
        last = data[offset - 1] if offset else 0x41  # the start of the data counts as a letter

        # Encoders do not escape letters and digits, so only a gap, such as a line break, can end here.
        if expects_alphanumeric and last not in _ENDS_GAP:
            return

        # Escapes can only be read forward, so each possible start is tried. Tags, as in a Word file, are the longest.
        reach = MAX_TAGS_LENGTH if self._may_wrap and last == _ENDS_TAG else MAX_ESCAPE_LENGTH
        for begin in range(offset - 1, max(-1, offset - 1 - reach), -1):
            if data[begin] in ESCAPE_READERS:
                for text, end, kind in self._iter_decodings(data, begin):
                    if end != offset:
                        continue
                    if expects_alphanumeric and text:  # not a gap, which stands for no text
                        continue
                    yield begin, text, kind

                # An encoding such as base64 may continue from the previous line.
                if self._wrapped and offset in find_gap_ends(data, begin):
                    yield begin, b"", PLAIN


def _is_cut_off(tail: bytes, rest: bytes) -> bool:
    """Whether data ends within something that may stand for the first byte or character of the rest of a value."""
    if _TRUNCATED_ESCAPE.fullmatch(tail):
        return True
    short = _RUN.sub(b"\\\\", tail)
    character = rest.decode(errors="surrogateescape")[0].encode(errors="surrogateescape")
    encodings = (encoding for unit in {rest[:1], character} for encoding in _list_encodings(unit))
    return any(len(short) < len(encoding) and encoding.startswith(short) for encoding in encodings)


@cache
def _list_encodings(unit: bytes) -> frozenset[bytes]:
    """Each way to write a byte or a character, with one backslash for several."""
    return frozenset(_RUN.sub(b"\\\\", encoding) for encoding in list_escapes(unit))


def _choose_notation(kinds: frozenset[str]) -> str:
    return next((kind for kind in NOTATIONS if kind in kinds), PLAIN)


MAX_EXPANSION: Final = 8  # bytes that one byte of a value may take in text: `0xa1, `, `\\\\u00e4`
CONTEXT_BYTES: Final = 256  # bytes more: white space, and bytes that show what a form is part of

BASES: Final = {MatchMode.HEX: 16, MatchMode.DECIMAL: 10, MatchMode.OCTAL: 8}  # of numbers of bytes
_LITERAL: Final = frozenset(MatchMode) - BASES.keys() - {MatchMode.UTF16}  # whose own bytes can stand in the data


class FormMatch(NamedTuple):
    """The place of a form in the data.

    Attributes:
        notation: the escapes of the text there; ``plain`` if there are none.
    """

    begin: int
    end: int
    notation: str


def make_matcher(text: Data, mode: MatchMode) -> DigitMatcher | TextMatcher:
    """Create the matcher that compares a form with data, character by character."""
    base = BASES.get(mode)
    return DigitMatcher(text, base) if base else TextMatcher(text, wrapped=mode is not MatchMode.TEXT)


def match_form(view: memoryview, text: Data, mode: MatchMode, until: int, end: int) -> FormMatch | None:
    """The place of a form whose first ``until`` bytes end at ``end``, if all of it is there."""
    begin = end - until
    if mode in _LITERAL and begin >= 0 and view[begin : begin + len(text)] == text:
        return FormMatch(begin, begin + len(text), PLAIN)
    if mode is MatchMode.EXACT:
        return None
    if mode is MatchMode.UTF16:
        return _match_utf16(view, text, until, end)
    return _match_escaped(view, text, mode, until, end)


def _match_escaped(view: memoryview, text: Data, mode: MatchMode, until: int, end: int) -> FormMatch | None:
    matcher = make_matcher(text, mode)
    spread = MAX_EXPANSION * len(text) + CONTEXT_BYTES
    low, high = max(0, end - spread), min(len(view), end + spread)
    data = view[low:high].tobytes()
    forward = matcher.match_forward(data, end - low, until)
    if forward is None:
        return None
    backward = matcher.match_backward(data, end - low, until)
    if backward is None:
        return None
    notation = next((kind for kind in (backward[1], forward[1]) if kind != PLAIN), PLAIN)
    return FormMatch(low + backward[0], low + forward[0], notation)


def _match_utf16(view: memoryview, text: Data, until: int, end: int) -> FormMatch | None:
    """Like `_match_escaped`, for UTF-16: compare only the bytes that are not NUL."""
    spread = 2 * (MAX_EXPANSION * len(text) + CONTEXT_BYTES)
    low = max((end - 1) % 2, end - 1 - spread)
    low += (end - 1 - low) % 2
    data = view[low : end + spread].tobytes()
    narrow, others = data[::2], data[1::2]
    narrow_end = (end - 1 - low) // 2 + 1
    with memoryview(narrow) as around:
        match = match_form(around, text, MatchMode.TEXT, until, narrow_end)
    if match is None or any(others[match.begin : match.end - 1]):
        return None
    first = low + 2 * match.begin
    # whether NULs precede the characters or follow them
    is_big_endian = first > 0 and view[first - 1] == 0 and (len(others) < match.end or others[match.end - 1] != 0)
    return FormMatch(first - is_big_endian, low + 2 * match.end - is_big_endian, match.notation)
