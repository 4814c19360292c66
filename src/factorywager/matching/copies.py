"""Fast matching of repeated copies of a value that are encoded identically, as most in one file are.

The first copy is compared character by character with every possible encoding; the others only with the first.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

UNKNOWN: Final = -1  # `Hit.value_index` of what is not a stored value

_CONTEXT_BYTES: Final = 256  # bytes before a copy that show what it is part of
_HEADER: Final = 75  # bytes of a word in a header at most, in which `_` is a space (RFC 2047, 2 and 4.2)
_COLON: Final = 0x3A
_DELIMITERS: Final = (b"/", b" ", b"\t", b"\r", b"\n")  # none of them is in the account of a URL
_IN_BASE64: Final = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-_"


class Hit(NamedTuple):
    """One occurrence of a stored value, or of a possible secret, in the searched data.

    Attributes:
        value_index: the index of the stored value, or `UNKNOWN`.
        kind: the encoding, as `forms` names it; ``url`` for a password in a URL, ``basic-auth`` for one in
            an HTTP header; for an unknown secret, its kind.
        begin, end: offsets in the data that was searched.
        revoke_hint: one sentence on revoking an unknown credential.
        omitted_copies: the number of identical earlier copies that are not reported separately.
    """

    value_index: int
    kind: str
    begin: int
    end: int
    revoke_hint: str | None = None
    omitted_copies: int = 0

    @property
    def is_unknown(self) -> bool:
        """Whether this is not a stored value."""
        return self.value_index == UNKNOWN


class IdenticalCopies:
    """A run of identically encoded copies of a value, in the order in which they occur.

    Args:
        position: a reference point, which has the same offset in every copy.
        begin, end: the span of the first copy.
        kind: its encoding; the context may refine it to ``url`` or ``basic-auth``.
    """

    __slots__ = ("_begins", "_kind", "_position_offset", "_size", "_stored", "_text", "_value_offset", "end")

    def __init__(self, view: memoryview, stored: int, position: int, begin: int, end: int, kind: str) -> None:
        self._stored = stored
        self._kind, low, high = _classify_by_context(view, kind, begin, end)
        self._text = view[low:high]  # with the context that makes a copy one of the same kind
        self._position_offset = position - low
        self._value_offset = begin - low
        self._size = end - begin
        self._begins = [begin]
        self.end = end

    def record_copy(self, view: memoryview, position: int) -> bool:
        """Whether there is another identical copy around a position. If so, record it."""
        text = self._text
        low = position - self._position_offset
        if view[low : low + len(text)] != text:
            return False
        begin = low + self._value_offset
        self._begins.append(begin)
        self.end = begin + self._size
        return True

    def hits(self, limit: int | None) -> Iterator[Hit]:
        """A hit for each copy; if there are more than ``limit``, one for all others."""
        size = self._size
        for begin in self._begins[:limit]:
            yield Hit(self._stored, self._kind, begin, begin + size)
        if limit is not None and len(self._begins) > limit:
            more = len(self._begins) - limit - 1
            yield Hit(self._stored, self._kind, self._begins[-1], self.end, omitted_copies=more)


def _classify_by_context(view: memoryview, kind: str, begin: int, end: int) -> tuple[str, int, int]:
    """``url`` or ``basic-auth`` if it is one (RFC 3986, 3.2.1; RFC 7617), else ``kind``; and the part that shows it.

    That part reaches to the end of the data if it has no beginning, so that no other copy has the same.
    """
    if kind in ("plain", "percent"):
        if begin and view[begin - 1] != _COLON:
            return kind, begin - 1, end
        before = view[max(0, begin - _CONTEXT_BYTES) : begin].tobytes()
        account = max(map(before.rfind, _DELIMITERS)) + 1
        low = begin - len(before) + account
        if before[:account].endswith(b"://"):
            return "url" if view[end : end + 1].tobytes() == b"@" else kind, low - 3, end + 1
        return (kind, low - 1, end) if account else (kind, low, len(view))

    if kind == "base64":
        before = view[max(0, begin - _CONTEXT_BYTES) : begin].tobytes()
        word = before.rstrip(_IN_BASE64)
        if word.lower().endswith(b"basic "):
            kind = "basic-auth"
        low = begin - len(before) + len(word) - 6
        return (kind, low, end) if len(word) >= 6 else (kind, begin, len(view))

    if kind == "quoted-printable":
        return kind, max(0, begin - _HEADER), end
    return kind, begin, end + (kind == "decimal")  # a further digit may follow the last number
