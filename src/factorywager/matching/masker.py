"""`Masker`: replace secrets in a byte stream with a mask, regardless of how the stream is split into chunks.

The result depends only on the bytes, never on chunk boundaries or timing:

1. Every occurrence of a form is masked. Overlapping occurrences get one mask, named after the one that starts first
   (the longest, in a tie).
2. Output is buffered from the first position where the remaining data is a prefix of a form. Complete occurrences after
   that position are buffered too, because a longer one may contain them.
3. When the writer pauses, a buffered prefix is flushed if it has fewer than `MIN_MASKED_LENGTH` secret bytes, not
   counting the value's public part. If the rest of the value follows, that is still masked. A longer prefix waits for
   the next byte, because 32 bits of a secret do not occur by chance.
4. At the end of the stream, a prefix with at least `MIN_MASKED_LENGTH` secret bytes is masked.
5. A value is also found if color codes interrupt it. The codes are written after the mask, to preserve later colors.

A `PatternFinder` locates the anchors: either the engine of `scan`, which finds thousands in one pass, or
`PurePythonFinder`.
"""

import re
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import accumulate
from typing import Final, NamedTuple, Protocol

from .anchors import Anchor, SearchPattern
from .comparison import match_form
from .masked_forms import MIN_MASKED_LENGTH, PREFIX_BYTES, MaskedForm

_GRAM: Final = 5  # bytes
_STEP: Final = 8  # bytes between two places that are looked at


class PatternFinder(Protocol):
    """Finds all occurrences of a fixed set of search patterns."""

    def __call__(self, data: bytes, /) -> list[tuple[int, int]]:
        """Every occurrence: the index of the piece, and where the occurrence ends.  In any order."""
        ...


type _Literal = tuple[int, bytes, bool]  # the index of a piece, its text, and whether it ignores case
type MakeFinder = Callable[[Sequence[SearchPattern]], PatternFinder]


class PurePythonFinder:
    """A `PatternFinder` without Vectorscan: an n-gram index for long patterns, and ``bytes.find`` for short ones.

    The index is probed at every eighth byte, so speed barely depends on the number of values: 50 MB/s (x86-64,
    CPython 3.11).
    """

    __slots__ = ("_expressions", "_grams", "_long", "_short")

    def __init__(self, pieces: Sequence[SearchPattern]) -> None:
        self._long: list[_Literal] = []
        self._short: list[_Literal] = []
        self._expressions = []
        for number, (text, ignores_case, written) in enumerate(pieces):
            if written:
                self._expressions.append((number, text, re.compile(b"(?=(" + written.encode() + b"))", re.DOTALL)))
            else:
                literal = (number, text.lower() if ignores_case else text, ignores_case)
                (self._long if len(text) >= _GRAM + _STEP - 1 else self._short).append(literal)
        self._grams: dict[bytes, list[_Literal]] | None = None

    def __call__(self, data: bytes, /) -> list[tuple[int, int]]:
        lower = data.lower()
        matches = []
        for number, text, ignores_case in (*self._find_candidates(lower), *self._short):
            haystack = lower if ignores_case else data
            offset = haystack.find(text)
            while offset >= 0:
                matches.append((number, offset + len(text)))
                offset = haystack.find(text, offset + 1)
        for number, text, expression in self._expressions:
            if text in data:
                matches += [(number, match.end(1)) for match in expression.finditer(data)]
        return matches

    def _find_candidates(self, lower: bytes) -> Iterable[_Literal]:
        """Return the long pieces that share an n-gram with the data at one of the sampled positions."""
        grams = self._grams
        if grams is None:
            grams = {}
            for literal in self._long:
                text = literal[1].lower()
                for offset in range(_STEP):
                    grams.setdefault(text[offset : offset + _GRAM], []).append(literal)
            self._grams = grams
        seen = {lower[offset : offset + _GRAM] for offset in range(0, len(lower), _STEP)}
        return {literal[0]: literal for gram in seen & grams.keys() for literal in grams[gram]}.values()


# In this many bytes at the end of a piece, heads are looked up one by one: no engine is faster there.
_TAIL_BYTES: Final = 256
_WORD: Final = frozenset(b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")


type OutputChunk = bytes | memoryview


def format_mask(name: str) -> bytes:
    """The usual mask: ``[masked:API_TOKEN]``."""
    return f"[masked:{name}]".encode()


# What takes no room on a terminal: colors and erased lines (ECMA-48), the reset of `tput sgr0`, and links (OSC 8).
_COLOR: Final = rb"\[[0-9;:]{0,64}[mK]|\(B"
_INVISIBLE: Final = rb"\x1b(?:%b|\]8;[^\x07\x1b]{0,2048}(?:\x07|\x1b\\))" % _COLOR
# What stays of them within a value.  Of a link only its end does, because its target may contain the value.
_STYLE: Final = re.compile(rb"\x1b(?:%b|\]8;;(?:\x07|\x1b\\))" % _COLOR)
_CUT_OFF: Final = rb"\x1b(?:\[[0-9;:]{0,64}|\(|\](?:8(?:;[^\x07\x1b]{0,2048}\x1b?)?)?)?\Z"
_ESCAPES: Final = re.compile(b"(%b|%b)" % (_INVISIBLE, _CUT_OFF))
_IS_COMPLETE: Final = re.compile(_INVISIBLE)
_MAX_ESCAPE_BYTES: Final = 1 << 16  # bytes of escapes within one value, which bounds what a stream holds back


class _VisibleText:
    """Data as a terminal shows it.

    Attributes:
        text: the data without invisible escape sequences.
        cut_off: the position of an unfinished sequence at the end of the data, or else its length.
    """

    def __init__(self, data: bytes) -> None:
        self._parts = parts = _ESCAPES.split(data)  # text and escapes by turns
        self.text = b"".join(parts[::2])
        is_cut = len(parts) > 1 and not _IS_COMPLETE.fullmatch(parts[-2])
        self.cut_off = len(data) - (len(parts[-2]) if is_cut else 0)
        self._in_data = list(accumulate(map(len, parts), initial=0))
        self._in_text = list(accumulate(map(len, parts[::2]), initial=0))

    def locate_byte(self, offset: int) -> int:
        """The position in the data of a byte of `text`."""
        part = bisect_right(self._in_text, offset) - 1
        return self._in_data[2 * part] + offset - self._in_text[part]

    def split_at(self, offset: int) -> tuple[int, bytes]:
        """The last position up to this one that is not inside a sequence, and the visible byte before it, if any."""
        part = min(bisect_right(self._in_data, offset), len(self._parts)) - 1
        offset = self._in_data[part] if part % 2 else offset
        count = self._in_text[(part + 1) // 2] + offset - self._in_data[part]
        return offset, self.text[count - 1 : count] if count else b""


class _Span(NamedTuple):
    """An occurrence to mask. The end is negated so that spans sort by position, and then longest first."""

    begin: int
    negated_end: int
    name: str
    codec: str = ""
    keeps_styles: bool = False

    @property
    def end(self) -> int:
        return -self.negated_end


def _is_whole_word(data: bytes, before: bytes, begin: int, end: int, *, ended: bool) -> bool:
    after = data[end : end + 1]
    return _begins_word(data, before, begin) and (after[0] not in _WORD if after else ended)


def _begins_word(data: bytes, before: bytes, begin: int) -> bool:
    """Whether a word may begin here; ``before`` is the byte before the data."""
    last = data[begin - 1 : begin] if begin else before
    return not last or last[0] not in _WORD


class Masker:
    """Masks the secrets in one stream.

    Args:
        forms: the forms to hide.
        finder: makes a `PatternFinder` of their pieces.
        mask: returns the mask of a value, by its name.
        keeps_utf_16: whether the mask of a value in UTF-16 is in UTF-16 too, so that the stream stays readable.

    Attributes:
        masked_counts: the number of times that a value of each name was hidden.
    """

    def __init__(
        self,
        forms: Sequence[MaskedForm],
        finder: MakeFinder,
        mask: Callable[[str], bytes] = format_mask,
        *,
        keeps_utf_16: bool = False,
    ) -> None:
        self._keeps_utf_16 = keeps_utf_16
        self.masked_counts: Counter[str] = Counter()
        self._mask = mask

        by_piece: dict[SearchPattern, list[tuple[MaskedForm, Anchor]]] = {}
        self._by_prefix: dict[bytes, list[MaskedForm]] = {}
        self._longest = 0
        far: dict[bytes, None] = {}
        for form in forms:
            reach = form.max_length
            self._longest = max(self._longest, reach)
            for anchor in form.anchors():
                by_piece.setdefault(anchor.pattern, []).append((form, anchor))
            for head in form.list_prefixes():
                self._by_prefix.setdefault(head, []).append(form)
                if reach > _TAIL_BYTES:
                    far[head] = None
                # A thousand forms may share a shorter prefix. It is too short to be masked, so one form is enough to
                # hold it back; a word only if there is no other, because a word cannot begin everywhere.
                for size in range(1, PREFIX_BYTES):
                    if not form.is_word or head[:size] not in self._by_prefix:
                        self._by_prefix[head[:size]] = [form]

        self._anchors = list(by_piece.values())
        self._find = finder(list(by_piece))
        self._find_long_prefixes = finder([SearchPattern(head) for head in far])

        self._before = b""  # the byte before `_held`
        self._visible_before = b""  # the same without escape sequences
        self._held = b""  # from the first byte that may still be part of an occurrence
        self._written = 0  # bytes of it that were written, or that a mask already hides
        self._masked = 0  # bytes of it that the last mask hides

    def resume(self, previous: Masker) -> None:
        """Continue the stream of another masker, whose forms are among these."""
        self._before, self._visible_before = previous._before, previous._visible_before
        self._held, self._written, self._masked = previous._held, previous._written, previous._masked

    @property
    def has_buffered(self) -> bool:
        """Whether bytes are held back until more data arrives."""
        return self._written < len(self._held)

    def feed(self, chunk: bytes) -> list[OutputChunk]:
        """Take in the next bytes, and return everything that can be written now."""
        data = self._held + chunk if self._held else chunk
        visible = self._find_visible(data)
        stop = next((offset for offset, _, _ in self._list_partial_matches(data, visible)), len(data))
        last = data[stop - 1 : stop] if stop else b""
        if visible is not None:
            stop, last = visible.split_at(stop)
        output = self._write(data, self._spans(data, visible), stop)
        if stop:
            self._before, self._visible_before = data[stop - 1 : stop], last or self._visible_before
        self._held = data[stop:]
        self._written = max(0, self._written - stop)
        self._masked = max(0, self._masked - stop)
        return output

    def pause(self) -> list[OutputChunk]:
        """Return everything that can be written although more may come (rule 3)."""
        data = self._held
        visible = self._find_visible(data)
        stop = next(
            (offset for offset, secret, _ in self._list_partial_matches(data, visible) if secret >= MIN_MASKED_LENGTH),
            len(data),
        )
        return self._write(data, self._spans(data, visible), stop)

    def end(self) -> list[OutputChunk]:
        """Flush the held bytes at the end of the stream."""
        data = self._held
        visible = self._find_visible(data)
        spans = self._spans(data, visible, ended=True)
        beginnings = self._list_partial_matches(data, visible)
        spans += [_Span(offset, -len(data), name) for offset, secret, name in beginnings if secret >= MIN_MASKED_LENGTH]
        written = self._write(data, sorted(spans), len(data))
        self._held, self._written, self._masked = b"", 0, 0
        return written

    def mask_text(self, text: bytes) -> bytes:
        """Mask a complete text instead of a stream, so a partial match at its end is not masked."""
        self._before, self._visible_before, self._held, self._written, self._masked = b"", b"", b"", 0, 0
        written = b"".join(self._write(text, self._spans(text, self._find_visible(text), ended=True), len(text)))
        self._written = self._masked = 0
        return written

    def _write(self, data: bytes, spans: Sequence[_Span], stop: int) -> list[OutputChunk]:
        """Bytes and masks up to a position, from where the last call has stopped."""
        out: list[OutputChunk] = []
        view = memoryview(data)  # a copy of a megabyte takes a quarter as long as searching it
        offset, masked = self._written, self._masked

        for span in spans:
            if span.begin >= stop:
                break
            if span.begin >= masked:
                if span.begin > offset:
                    out.append(view[offset : span.begin])
                mask = self._mask(span.name)
                out.append(mask.decode(errors="replace").encode(span.codec) if span.codec else mask)
                self.masked_counts[span.name] += 1
            elif span.codec and span.end > masked and (span.end - masked) % 2:
                out.append(b"\0")  # the other byte order matches one byte later; the rest must stay aligned
            if span.keeps_styles:
                out += _STYLE.findall(data, max(offset, span.begin), span.end)
            masked = max(masked, span.end)
            offset = max(offset, masked)

        if offset < stop:
            out.append(view[offset:stop])
            offset = stop
        self._written, self._masked = offset, masked
        return out

    def _find_visible(self, data: bytes) -> _VisibleText | None:
        """The data without escape sequences; ``None`` if there are none in it or just before it."""
        return _VisibleText(data) if b"\x1b" in data or self._before != self._visible_before else None

    def _spans(self, data: bytes, visible: _VisibleText | None, *, ended: bool = False) -> list[_Span]:
        """Every occurrence that no further byte can undo, in order."""
        spans = set(self._find_spans(data, self._before, ended=ended))
        if visible is not None:
            for span in self._find_spans(visible.text, self._visible_before, ended=ended):
                begin, end = visible.locate_byte(span.begin), visible.locate_byte(span.end - 1) + 1
                spans.add(span._replace(begin=begin, negated_end=-end))
        return sorted(spans)

    def _find_spans(self, data: bytes, before: bytes, *, ended: bool) -> Iterator[_Span]:
        with memoryview(data) as view:
            for number, end in self._find(data):
                for form, anchor in self._anchors[number]:
                    place = match_form(view, form.text, form.mode, anchor.end_offset, end - anchor.overhang)
                    if place is None:
                        continue
                    if form.is_word and not _is_whole_word(data, before, place.begin, place.end, ended=ended):
                        continue
                    codec = form.codec if self._keeps_utf_16 else ""
                    yield _Span(place.begin, -place.end, form.name, codec, b"\x1b" not in form.text)

    def _list_partial_matches(self, data: bytes, visible: _VisibleText | None) -> Iterable[tuple[int, int, str]]:
        """Each position where an occurrence may begin, the number of secret bytes in it, and the value's name."""
        plain = self._find_partial_matches(data, self._before)
        if visible is None:
            return plain
        in_text = self._find_partial_matches(visible.text, self._visible_before)
        styled = [(visible.locate_byte(offset), secret, name) for offset, secret, name in in_text]
        if visible.cut_off < len(data):
            styled.append((visible.cut_off, 0, ""))
        return sorted(
            [*plain, *(match for match in styled if len(data) - match[0] <= self._longest + _MAX_ESCAPE_BYTES)]
        )

    def _find_partial_matches(self, data: bytes, before: bytes) -> Iterator[tuple[int, int, str]]:
        by_head, begin, near = self._by_prefix, max(0, len(data) - self._longest), max(0, len(data) - _TAIL_BYTES)
        places = [
            start for start in range(max(begin, near), len(data)) if data[start : start + PREFIX_BYTES] in by_head
        ]
        if begin < near:
            far = {
                begin + end - PREFIX_BYTES for _, end in self._find_long_prefixes(data[begin : near + PREFIX_BYTES - 1])
            }
            places = sorted(far) + places

        for offset in places:
            best: tuple[int, int, str] | None = None
            for form in self._by_prefix.get(data[offset : offset + PREFIX_BYTES], ()):
                size = len(data) - offset
                secret_bytes = form.match_partial(data, offset) if size >= PREFIX_BYTES else size
                if secret_bytes is None or (form.is_word and not _begins_word(data, before, offset)):
                    continue
                if best is None or secret_bytes > best[1]:
                    best = offset, secret_bytes, form.name
            if best is not None:
                yield best
