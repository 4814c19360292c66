"""`Masker`: puts a mask in the place of every value in a stream of bytes, however the stream is cut.

The result depends on the bytes only, never on how they are cut or on time:

1. Every occurrence of a hidden form is covered.  Occurrences that overlap are covered by one mask, which has the name
   of the one that begins first, the longest of those.
2. Bytes that may still become an occurrence are held back, from the first position where the rest of the data is the
   beginning of a form.  An occurrence after that position waits too, because a longer one may contain it.
3. When the writer pauses, held bytes that reveal nothing are written: a beginning with fewer than `SHORTEST` bytes of
   the secret, beyond its public part.  It is still remembered: if the rest of the value comes, the rest is hidden.  A
   longer beginning waits for the next byte: 32 bits of a secret do not occur by chance.
4. At the end of the stream a beginning of at least `SHORTEST` secret bytes is hidden.

A `Finder` finds pieces of the forms: the engine of `scan`, which finds thousands in one pass, or else `Plain`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple, Protocol, TypeAlias

from .anchors import Anchor, Piece
from .comparison import whole
from .hidden import HEAD, SHORTEST, Hidden

_GRAM: Final = 5  # bytes
_STEP: Final = 8  # bytes between two places that are looked at


class Finder(Protocol):
    """Finds the pieces it was made for.

    .. versionadded:: 1.4
    """

    def __call__(self, data: bytes, /) -> list[tuple[int, int]]:
        """Every occurrence: the index of the piece, and where the occurrence ends.  In any order."""
        ...


_Text: TypeAlias = tuple[int, bytes, bool]  # the index of a piece, its text, and whether it ignores case
MakeFinder: TypeAlias = Callable[[Sequence[Piece]], Finder]


class Plain:
    """Looks up every eighth position among the long pieces, and searches for each short piece by itself.

    So the time hardly depends on the number of values: 50 MB/s for any (x86-64, CPython 3.11).
    """

    __slots__ = ("_expressions", "_grams", "_long", "_short")

    def __init__(self, pieces: Sequence[Piece]) -> None:
        self._long: list[_Text] = []
        self._short: list[_Text] = []
        self._expressions = []
        for number, (text, either_case, written) in enumerate(pieces):
            if written:
                self._expressions.append((number, text, re.compile(b"(?=(" + written.encode() + b"))", re.DOTALL)))
            else:
                each = (number, text.lower() if either_case else text, either_case)
                (self._long if len(text) >= _GRAM + _STEP - 1 else self._short).append(each)
        self._grams: dict[bytes, list[_Text]] | None = None

    def __call__(self, data: bytes, /) -> list[tuple[int, int]]:
        lower = data.lower()
        found = []
        for number, text, either_case in (*self._within(lower), *self._short):
            where = lower if either_case else data
            at = where.find(text)
            while at >= 0:
                found.append((number, at + len(text)))
                at = where.find(text, at + 1)
        for number, text, expression in self._expressions:
            if text in data:
                found += [(number, match.end(1)) for match in expression.finditer(data)]
        return found

    def _within(self, lower: bytes) -> Iterable[_Text]:
        """The long pieces of which the data has a gram at one of the places."""
        grams = self._grams
        if grams is None:
            grams = {}
            for each in self._long:
                text = each[1].lower()
                for at in range(_STEP):
                    grams.setdefault(text[at : at + _GRAM], []).append(each)
            self._grams = grams
        seen = {lower[at : at + _GRAM] for at in range(0, len(lower), _STEP)}
        return {each[0]: each for gram in seen & grams.keys() for each in grams[gram]}.values()


_NEAR: Final = 256  # bytes at the end of a piece in which heads are looked up one by one: no engine is faster there
_WORD: Final = frozenset(b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")


Written: TypeAlias = bytes | memoryview


def bracketed(name: str) -> bytes:
    """The usual mask: ``[masked:API_TOKEN]``."""
    return f"[masked:{name}]".encode()


class _Span(NamedTuple):
    """An occurrence.  Sorted as tuples are: the first, and of those the longest."""

    begin: int
    minus_end: int
    name: str
    codec: str = ""

    @property
    def end(self) -> int:
        return -self.minus_end


def _add(same: list[Hidden], each: Hidden) -> None:
    """Keep of the forms that begin with the same one to three bytes those that show most: one word, and one other.

    Each piece of a stream ends with such a beginning, and a thousand forms may have it.
    """
    if same and not (each.is_word or same[0].is_word or same[0].public):
        return  # the usual case: nothing shows more than the first
    other = next((known for known in same if known.is_word == each.is_word), None)
    if other is None or other.public > each.public:
        same[:] = [*(known for known in same if known is not other), each]


class Masker:
    """One stream.

    Args:
        forms: the forms to hide.
        finder: makes a `Finder` of their pieces.
        mask: returns the mask of a value, by its name.
        keeps_utf_16: whether the mask of a value in UTF-16 is in UTF-16 too, so that the stream stays readable.

    Attributes:
        hidden: the number of times that a value of each name was hidden.

    .. versionadded:: 1.4
    """

    def __init__(
        self,
        forms: Sequence[Hidden],
        finder: MakeFinder,
        mask: Callable[[str], bytes] = bracketed,
        *,
        keeps_utf_16: bool = False,
    ) -> None:
        self._keeps_utf_16 = keeps_utf_16
        self.hidden: Counter[str] = Counter()
        self._mask = mask
        by_piece: dict[Piece, list[tuple[Hidden, Anchor]]] = {}
        self._by_head: dict[bytes, list[Hidden]] = {}
        self._longest = 0
        far: dict[bytes, None] = {}
        for form in forms:
            reach = form.reach
            self._longest = max(self._longest, reach)
            for anchor in form.anchors():
                by_piece.setdefault(anchor.piece, []).append((form, anchor))
            for head in form.heads():
                self._by_head.setdefault(head, []).append(form)
                if reach > _NEAR:
                    far[head] = None
                for size in range(1, HEAD):
                    _add(self._by_head.setdefault(head[:size], []), form)
        self._anchors = list(by_piece.values())
        self._find = finder(list(by_piece))
        self._find_far = finder([Piece(head) for head in far])
        self._before = b""  # the byte before `_held`
        self._held = b""  # from the first byte that may still be part of an occurrence
        self._written = 0  # bytes of it that were written, or that a mask already hides
        self._masked = 0  # bytes of it that the last mask hides

    @property
    def holds(self) -> bool:
        """Whether bytes wait for the next ones."""
        return self._written < len(self._held)

    def feed(self, chunk: bytes) -> list[Written]:
        """Take in the next bytes, and return everything that can be written now."""
        data = self._held + chunk if self._held else chunk
        upto = next((at for at, _, _ in self._beginnings(data)), len(data))
        written = self._write(data, self._spans(data), upto)
        if upto:
            self._before = data[upto - 1 : upto]
        self._held = data[upto:]
        self._written = max(0, self._written - upto)
        self._masked = max(0, self._masked - upto)
        return written

    def pause(self) -> list[Written]:
        """Return everything that can be written although more may come (rule 3)."""
        data = self._held
        upto = next((at for at, secret, _ in self._beginnings(data) if secret >= SHORTEST), len(data))
        return self._write(data, self._spans(data), upto)

    def end(self) -> list[Written]:
        """Return the rest: nothing more comes."""
        data = self._held
        spans = self._spans(data, ended=True)
        spans += [_Span(at, -len(data), name) for at, secret, name in self._beginnings(data) if secret >= SHORTEST]
        written = self._write(data, sorted(spans), len(data))
        self._held, self._written, self._masked = b"", 0, 0
        return written

    def whole(self, text: bytes) -> bytes:
        """Mask a text by itself, instead of a stream: its end is no beginning of a value."""
        self._before, self._held, self._written, self._masked = b"", b"", 0, 0
        written = b"".join(self._write(text, self._spans(text, ended=True), len(text)))
        self._written = self._masked = 0
        return written

    def _write(self, data: bytes, spans: Sequence[_Span], upto: int) -> list[Written]:
        """Bytes and masks up to a position, from where the last call has stopped."""
        out: list[Written] = []
        view = memoryview(data)  # a copy of a megabyte takes a quarter as long as searching it
        at, masked = self._written, self._masked
        for span in spans:
            if span.begin >= upto:
                break
            if span.begin >= masked:
                if span.begin > at:
                    out.append(view[at : span.begin])
                mask = self._mask(span.name)
                out.append(mask.decode(errors="replace").encode(span.codec) if span.codec else mask)
                self.hidden[span.name] += 1
            elif span.codec and span.end > masked and (span.end - masked) % 2:
                out.append(b"\0")  # the other byte order matches one byte later; the rest must stay aligned
            masked = max(masked, span.end)
            at = max(at, masked)
        if at < upto:
            out.append(view[at:upto])
            at = upto
        self._written, self._masked = at, masked
        return out

    def _spans(self, data: bytes, *, ended: bool = False) -> list[_Span]:
        """Every occurrence that no further byte can undo, in order."""
        spans = set()
        with memoryview(data) as view:
            for number, end in self._find(data):
                for form, anchor in self._anchors[number]:
                    place = whole(view, form.text, form.manner, anchor.until, end - anchor.behind)
                    if place is None:
                        continue
                    if form.is_word and not self._is_apart(data, place.begin, place.end, ended=ended):
                        continue
                    spans.add(_Span(place.begin, -place.end, form.name, form.codec if self._keeps_utf_16 else ""))
        return sorted(spans)

    def _is_apart(self, data: bytes, begin: int, end: int, *, ended: bool) -> bool:
        after = data[end : end + 1]
        return self._begins_word(data, begin) and (after[0] not in _WORD if after else ended)

    def _begins_word(self, data: bytes, begin: int) -> bool:
        before = data[begin - 1 : begin] if begin else self._before
        return not before or before[0] not in _WORD

    def _beginnings(self, data: bytes) -> Iterator[tuple[int, int, str]]:
        """Each position where an occurrence may begin, the number of secret bytes in it, and the value's name."""
        by_head, begin, near = self._by_head, max(0, len(data) - self._longest), max(0, len(data) - _NEAR)
        places = [at for at in range(max(begin, near), len(data)) if data[at : at + HEAD] in by_head]
        if begin < near:
            far = {begin + end - HEAD for _, end in self._find_far(data[begin : near + HEAD - 1])}
            places = sorted(far) + places
        for at in places:
            here: tuple[int, int, str] | None = None
            for form in self._by_head.get(data[at : at + HEAD], ()):
                size = len(data) - at
                secret = form.begun(data, at) if size >= HEAD else size - form.public
                if secret is None or (form.is_word and not self._begins_word(data, at)):
                    continue
                if here is None or secret > here[1]:
                    here = at, secret, form.name
            if here is not None:
                yield here
