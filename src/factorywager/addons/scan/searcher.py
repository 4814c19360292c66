"""`Searcher`: finds any number of values, in all their encodings, in one pass over the bytes.

A multi-pattern engine searches for *anchors*: pieces of the forms, or short forms as a whole.  Wherever it reports one,
each form that contains it is compared; the forms are in locked memory.  Text is compared character by character with
everything that may stand for each (`matching.notations`), whichever characters an encoder escapes.

The engine keeps the anchors, at most 32 bytes of each form, in ordinary memory that cannot be wiped (SECURITY.md).
"""

import re
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from factorywager.matching.anchors import (
    PREFIX_LENGTHS,
    SearchPattern,
    escape_literal,
    iter_anchor_prefixes,
    iter_anchors,
    survives_line_breaks,
)
from factorywager.matching.comparison import CONTEXT_BYTES, MAX_EXPANSION, match_form
from factorywager.matching.copies import Hit, IdenticalCopies
from factorywager.matching.forms import EncodedForm, MatchMode, iter_forms
from factorywager.matching.notations import PLAIN
from factorywager.matching.vectorscan import compile_patterns
from factorywager.model.locked import LockedBuffer

from .embedded import EMBEDDED_MARKERS, EMBEDDED_START

if TYPE_CHECKING:
    from .stored_values import StoredValue


_CHUNK_SIZE: Final = 1 << 16  # bytes
# Quoted-printable breaks lines anywhere, at 76 characters at most (RFC 2045, 6.7), and programs there at 72 or later.
# A form may stand across such a break.
_SOFT_BREAK: Final = re.compile(rb"=[ \t]*\r?\n")


class CandidateFilter:
    """Picks the values that a small input may contain, by the first bytes (heads) of their encoded forms.

    Making the engine ready for 10,000 values takes half a minute, and a commit changes a few hundred lines.  So with
    many values, little data is looked at first: each form of a value has a head of a few bytes, and only the values of
    which the data holds a head are searched for.  The findings are the same.

    Args:
        heads: for each value, the heads of its forms (`iter_anchor_prefixes`).
    """

    def __init__(self, heads: Iterable[Iterable[bytes]]) -> None:
        self._always: list[int] = []
        self._by_head: dict[bytes, int] = {}
        self._others: dict[bytes, list[int]] = {}  # with the same heads
        first = self._by_head.setdefault
        for number, value_heads in enumerate(heads):
            for head in value_heads:
                if not head:
                    self._always.append(number)
                elif first(head, number) != number:
                    self._others.setdefault(head, []).append(number)

    def within(self, data: bytearray | bytes | memoryview) -> Sequence[int]:
        """The values that the data may hold, in order."""
        candidates = set(self._always)
        text = bytes(data).lower()
        for variant in {text, _SOFT_BREAK.sub(b"", text)}:
            for begin in range(0, len(variant), _CHUNK_SIZE):
                end = min(len(variant), begin + _CHUNK_SIZE)
                for size in PREFIX_LENGTHS:
                    for head in {variant[start : start + size] for start in range(begin, end)} & self._by_head.keys():
                        candidates.add(self._by_head[head])
                        candidates.update(self._others.get(head, ()))
        return sorted(candidates)


_MAX_FORM_SIZE: Final = 8192  # bytes of a form that are compared: those around its middle, if it is longer
_EAGER_COMPILE_LIMIT: Final = 50  # values for which the engine is made ready at once: 50 ms
# Bytes to filter for each value. Beyond that, compiling all patterns takes less time.
_FILTER_BYTES_PER_VALUE: Final = 500
_MAX_FILTER_BYTES: Final = 2 << 20  # bytes for all values
# While the engine is made ready, a value needs 120 KB, of which little is left.  So many values are made ready in up to
# three portions, which takes less time, and each one is searched for by itself, which takes more.
_BATCH_SIZE: Final = 350
_MAX_BATCHES: Final = 3

# `_SOFT_BREAK` as an expression for the engine.
_BREAK: Final = r"=[ \t]?\r?\n"
_SHORTEST_LINE: Final = 40  # bytes; code has lines that end with =, but mostly shorter ones

# Beside something as short as `_BREAK` the engine searches for few pieces at four fifths of its speed, so that a search
# of its own takes less time; beside many pieces it takes more.
_MANY_PIECES: Final = 10_000  # pieces; a value has some 35

# Encodings of one value in one file. The output of a program that chose among more would be slower to search.
_MAX_ENCODINGS: Final = 8


class _Form(NamedTuple):
    """One form of one value.

    Attributes:
        span: its position in the locked memory.
    """

    kind: str
    span: slice
    mode: MatchMode


class _Anchor(NamedTuple):
    """A search pattern of a form. Its offsets are as in `matching.anchors.Anchor`."""

    stored: int  # the index of the form's value
    overhang: int
    form: _Form
    end_offset: int


class Searcher:
    """Finds stored values in data, compiling only as many of them as the amount of data calls for.

    Args:
        values: they must not be wiped before the search ends.

    Attributes:
        reach: the number of bytes before and after an anchor that can matter.
        locked: whether the kernel agreed to keep the forms out of swap.
        packed: the end offsets of the markers of compressed data that the last search found (`embedded`).

    Raises:
        UnavailableError: the engine is not installed, or finds nothing on this processor.
    """

    def __init__(self, values: Sequence[StoredValue]) -> None:
        self._values = values
        # base64 of UTF-16 is the longest form
        self._longest = min(_MAX_FORM_SIZE, max((3 * _size(stored) + 8 for stored in values), default=0))
        self.reach = MAX_EXPANSION * self._longest + CONTEXT_BYTES
        self.locked = True
        self.packed: list[int] = []
        self._whole: list[tuple[int, _CompiledValues]] = []  # with the index of the first value of each portion
        self._candidates: CandidateFilter | None = None
        self._left = min(_MAX_FILTER_BYTES, _FILTER_BYTES_PER_VALUE * len(values))
        if len(values) <= _EAGER_COMPILE_LIMIT:
            self._compile_all()
        else:
            compile_patterns(["x"])  # fails if there is no engine

    def search(
        self, data: bytearray | bytes | memoryview, after: int = 0, upto: int | None = None, most: int | None = None
    ) -> list[Hit]:
        """Every value in ``data`` with an anchor that ends after ``after`` and at ``upto`` at the latest, in order.

        Args:
            most: the number of copies written alike that are hits of their own; ``None`` for all.  The others are one.
        """
        if not self._whole:
            self._left -= len(data)
            if self._left >= 0:
                return self._search_filtered(data, after, upto, most)
            self._compile_all()

        first = self._whole[0][1]
        if len(self._whole) == 1:
            hits = first.search(data, after, upto, most)
            self.packed = first.packed
            return hits

        hits = [
            hit._replace(value_index=first + hit.value_index)
            for first, prepared in self._whole
            for hit in prepared.search(data, after, upto, most)
        ]
        self.packed = first.packed
        return sorted(hits, key=_order)

    def _compile_all(self) -> None:
        """Compile all values for searching."""
        self._candidates = None
        count = len(self._values)
        size = max(_BATCH_SIZE, -(-count // _MAX_BATCHES))
        for first in range(0, max(count, 1), size):
            self._whole.append((first, self._compile(self._values[first : first + size])))

    def _search_filtered(
        self, data: bytearray | bytes | memoryview, after: int, upto: int | None, limit: int | None
    ) -> list[Hit]:
        if self._candidates is None:
            self._candidates = CandidateFilter(
                (head for form in _forms(stored) for head in iter_anchor_prefixes(form)) for stored in self._values
            )
        self.packed = [marker.end() for marker in EMBEDDED_START.finditer(data)]
        chosen = self._candidates.within(data)
        if not chosen:
            return []
        prepared = self._compile([self._values[number] for number in chosen])
        try:
            hits = prepared.search(data, after, upto, limit)
        finally:
            prepared.wipe()
        return [hit._replace(value_index=chosen[hit.value_index]) for hit in hits]

    def _compile(self, values: Sequence[StoredValue]) -> _CompiledValues:
        compiled = _CompiledValues(values, self._longest)
        self.locked = self.locked and compiled.locked
        return compiled

    def wipe(self) -> None:
        """Zero the forms and release the engine; nothing can be searched any more."""
        self._candidates = None
        for _, prepared in self._whole:
            prepared.wipe()


class _CompiledValues:
    """A batch of values with all their encoded forms, and the compiled engine that finds them."""

    def __init__(self, values: Sequence[StoredValue], longest: int) -> None:
        value_forms = [list(_forms(stored)) for stored in values]
        self._longest = longest
        # the bytes of a value serve several forms
        self._memory = LockedBuffer(sum(len(text) for known in value_forms for text in {form.text for form in known}))
        self.locked = self._memory.locked

        by_piece: dict[SearchPattern, list[_Anchor]] = {}
        offset = 0
        for number, known in enumerate(value_forms):
            spans: dict[bytes, slice] = {}
            for encoded in known:
                span = spans.get(encoded.text)
                if span is None:
                    span = spans[encoded.text] = slice(offset, offset + len(encoded.text))
                    offset = span.stop
                    self._memory.view[span] = encoded.text
                form = _Form(encoded.kind, span, encoded.mode)
                for piece, end_offset, overhang in iter_anchors(encoded):
                    by_piece.setdefault(piece, []).append(_Anchor(number, overhang, form, end_offset))

        self._first_packed = len(by_piece)
        self._anchors = [*by_piece.values(), *([] for _ in EMBEDDED_MARKERS)]
        self.packed: list[int] = []
        self._database: Any = None
        self._breaks: Any = None

        expressions = [*(piece.expression for piece in by_piece), *map(escape_literal, EMBEDDED_MARKERS)]
        in_either_case = [*(piece.ignores_case for piece in by_piece), *(False for _ in EMBEDDED_MARKERS)]
        if not all(survives_line_breaks(form) for known in value_forms for form in known):
            if len(expressions) < _MANY_PIECES:
                self._breaks = compile_patterns([_BREAK])
            else:
                expressions.append(_BREAK)
                in_either_case.append(False)

        del value_forms, by_piece  # before the engine needs its memory
        self._database = compile_patterns(expressions, in_either_case)
        self._numbers: list[int] = []  # of the anchors that the engine reported last
        self._ends: list[int] = []  # where each of them ends

    def search(self, data: bytearray | bytes | memoryview, after: int, upto: int | None, most: int | None) -> list[Hit]:
        """See `Searcher.search`."""
        self._scan(data)
        self.packed = []
        if not self._ends:
            return []  # the hot path
        first = self._first_packed
        self.packed = [end for number, end in zip(self._numbers, self._ends, strict=True) if number >= first]
        breaks: list[int] = []
        with memoryview(data) as view:
            hits = self._confirm_hits(view, after, len(view) if upto is None else upto, breaks, most)
            for begin, end in self._find_wrapped_regions(view, breaks):
                hits += self._search_unwrapped(view[begin:end].tobytes(), begin)
        return sorted(hits, key=_order)

    def _scan(self, data: bytearray | bytes | memoryview) -> None:
        self._numbers, self._ends = [], []
        if self._database is not None:
            self._database.scan(data, match_event_handler=self._note)
        if self._breaks is not None:
            self._breaks.scan(data, match_event_handler=self._note_break)

    def _note(self, anchor: int, _begin: int, end: int, _flags: int, _context: object) -> None:
        self._numbers.append(anchor)  # two lists of numbers, which are no work for the garbage collector
        self._ends.append(end)

    def _note_break(self, _number: int, _begin: int, end: int, _flags: int, _context: object) -> None:
        self._note(len(self._anchors), 0, end, 0, None)

    def _confirm_hits(self, view: memoryview, after: int, upto: int, breaks: list[int], limit: int | None) -> list[Hit]:
        """The hits around the anchors that end after ``after`` and at ``upto`` at the latest."""
        groups: list[IdenticalCopies] = []
        by_anchor: dict[int, list[IdenticalCopies]] = defaultdict(list)
        ends: dict[int, int] = {}  # of the last copy of each value
        anchors, end_of_line = self._anchors, len(self._anchors)

        for number, end in zip(self._numbers, self._ends, strict=True):
            if not after < end <= upto:
                continue
            if number == end_of_line:
                breaks.append(end)
                continue
            for anchor in anchors[number]:
                stored, overhang, _, _ = anchor
                position = end - overhang
                if stored in ends and position <= ends[stored]:
                    continue  # another piece of it

                variants = by_anchor[id(anchor)]
                for copies in variants:
                    if copies.record_copy(view, position):
                        break
                else:
                    form = anchor.form
                    with self._memory.view[form.span] as text:
                        place = match_form(view, text, form.mode, anchor.end_offset, position)
                    if place is None:
                        continue
                    escaped = place.notation != PLAIN and form.mode in (MatchMode.TEXT, MatchMode.UTF16)
                    copies = IdenticalCopies(
                        view=view,
                        stored=stored,
                        position=position,
                        begin=place.begin,
                        end=place.end,
                        kind=place.notation if escaped else form.kind,
                    )
                    groups.append(copies)
                    if len(variants) < _MAX_ENCODINGS:
                        variants.append(copies)
                ends[stored] = copies.end
        return [hit for copies in groups for hit in copies.hits(limit)]

    def _find_wrapped_regions(self, view: memoryview, breaks: list[int]) -> Iterator[tuple[int, int]]:
        """Return the regions where a value may span a line break in quoted-printable text."""
        reach = 2 * self._longest + CONTEXT_BYTES
        begin = end = -1
        for position in breaks:
            if b"\n" in view[max(0, position - 2 - _SHORTEST_LINE) : position - 2].tobytes():
                continue
            if begin >= 0 and position - reach <= end:
                end = min(len(view), position + reach)
                continue
            if begin >= 0:
                yield begin, end
            begin, end = max(0, position - reach), min(len(view), position + reach)
        if begin >= 0:
            yield begin, end

    def _search_unwrapped(self, text: bytes, base: int) -> Iterator[Hit]:
        """Return the values that span line breaks, with their positions in the data."""
        cuts = []  # positions in the joined text
        sizes = [0]  # the bytes that were cut out before the first one, and up to each
        for soft_break in _SOFT_BREAK.finditer(text):
            sizes.append(sizes[-1] + len(soft_break[0]))
            cuts.append(soft_break.end() - sizes[-1])
        with memoryview(_SOFT_BREAK.sub(b"", text)) as view:
            self._scan(view)
            hits = self._confirm_hits(view, 0, len(view), [], None)
        for hit in hits:
            before, after = sizes[bisect_right(cuts, hit.begin)], sizes[bisect_left(cuts, hit.end)]
            if before != after:
                yield hit._replace(begin=base + hit.begin + before, end=base + hit.end + after)

    def wipe(self) -> None:
        """Zero the forms and release the engine."""
        self._database = self._breaks = None
        self._memory.wipe()


def _order(hit: Hit) -> tuple[int, int]:
    return hit.begin, -hit.end


def _size(stored: StoredValue) -> int:
    with stored.value.bytes as view:
        return len(view)


def _forms(stored: StoredValue) -> Iterator[EncodedForm]:
    with stored.value.bytes as view:
        value = view.tobytes()
    for form in iter_forms(value):
        if len(form.text) <= _MAX_FORM_SIZE:
            yield form
        else:
            middle = len(form.text) // 2
            yield form._replace(text=form.text[middle - _MAX_FORM_SIZE // 2 : middle + _MAX_FORM_SIZE // 2])
