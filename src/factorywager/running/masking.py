"""Mask the secrets that a program was given in its output."""

import os
import sys
from collections import Counter
from collections.abc import Callable, Mapping, Sequence, Sized
from contextlib import suppress
from functools import partial
from importlib.util import find_spec
from typing import Any, Final

from factorywager.errors import UnavailableError
from factorywager.matching.anchors import SearchPattern
from factorywager.matching.masked_forms import MIN_MASKED_LENGTH, MaskedForm, list_masked_forms
from factorywager.matching.masker import Masker, PatternFinder, PurePythonFinder, format_mask
lazy from factorywager.matching.vectorscan import compile_patterns

from .child_environment import ChildEnvironment
from .environment import looks_secret, respell_names

_CALL_OVERHEAD: Final = 100  # the fixed cost of one search, as the number of bytes that could be searched in that time
# With fewer texts Vectorscan makes smaller tables (`chooseEngine` in its fdr_engine_description.cpp), which rule out so
# little that the search takes up to three times as long.
_MIN_PATTERNS: Final = 300


class OutputMasking:
    """The values that are hidden in the streams of one program.

    Args:
        prepared: what the program was given; its secrets are hidden, and what looks like one in a file of variables.
        mask: the text that replaces each value; by default, its name in brackets.
        earlier: the masking before a restart, whose values stay hidden, because they may still be valid.
    """

    def __init__(
        self, prepared: ChildEnvironment, mask: str | None = None, earlier: OutputMasking | None = None
    ) -> None:
        self._values = _name_secrets(prepared)
        self._hidden: list[tuple[str, bytes]] = []  # only grows, so that the relays' threads can read it
        self.add(prepared)
        if earlier is not None:
            self._extend(earlier._hidden)
        self._mask: Callable[[str], bytes] = format_mask
        if mask is not None:
            text = mask.encode("utf-8", "surrogateescape")
            self._mask = lambda name: text
        self._maskers: list[tuple[str, Masker]] = []

    @property
    def unmaskable_names(self) -> list[str]:
        """The names whose values are too short to mask: they could occur in any text by chance."""
        return [name for name, value in self._values.items() if value and len(value) < MIN_MASKED_LENGTH]

    def add(self, prepared: ChildEnvironment) -> None:
        """Hide these values too, also in the streams that have begun."""
        kept = [(name, os.fsencode(value)) for name, value in prepared.kept_secrets]
        self._extend([*_name_secrets(prepared).items(), *kept])

    def create_filter(self, stream: str) -> GrowingMasker:
        """The filter for the stream of this name.  Make it when there is output: fifty values have 2,000 forms."""
        return GrowingMasker(partial(self._create_masker, stream), self._hidden)

    def _create_masker(self, stream: str) -> Masker:
        forms = list_forms(self._values)
        for name, value in self._hidden:
            if value not in self._values.values():
                forms += list_forms({name: value})
        masker = Masker(forms, choose_finder(), self._mask, keeps_utf_16=True)
        self._maskers.append((stream, masker))
        return masker

    @property
    def masked_counts(self) -> Counter[tuple[str, str]]:
        """The number of times that each value was hidden, by its name and the stream's."""
        counts: Counter[tuple[str, str]] = Counter()
        for stream, masker in self._maskers:
            counts.update({(name, stream): count for name, count in masker.masked_counts.items()})
        return counts

    def _extend(self, pairs: Sequence[tuple[str, bytes]]) -> None:
        self._hidden += [pair for pair in pairs if pair not in self._hidden]


class GrowingMasker:
    """A stream's filter that replaces its masker when there are more values, as with ``watch = "signal"``.

    Args:
        create_masker: makes a masker for the values so far.
        values: those values.
    """

    def __init__(self, create_masker: Callable[[], Masker], values: Sized) -> None:
        self._create_masker = create_masker
        self._values = values
        self._count = len(values)
        self._masker = create_masker()

    @property
    def has_buffered(self) -> bool:
        return self._masker.has_buffered

    def feed(self, chunk: bytes) -> Sequence[bytes | memoryview]:
        if self._count == len(self._values):
            return self._masker.feed(chunk)

        self._count = len(self._values)
        previous, self._masker = self._masker, self._create_masker()
        self._masker.resume(previous)
        return self._masker.feed(chunk)

    def pause(self) -> Sequence[bytes | memoryview]:
        return self._masker.pause()

    def end(self) -> Sequence[bytes | memoryview]:
        return self._masker.end()


def _name_secrets(prepared: ChildEnvironment) -> dict[str, bytes]:
    """The secrets that a program was given, by their variables."""
    values = {
        **{name: value for name, value in prepared.file_literals.items() if looks_secret(name, value)},
        **prepared.secret_values,
    }
    named = respell_names(values, prepared.spellings)
    return {name.decode(errors="backslashreplace"): value for name, value in named.items()}


def list_forms(values: Mapping[str, bytes]) -> list[MaskedForm]:
    """The forms to mask; on Windows also in the legacy encodings that cmd.exe and Python, say, use for pipes."""
    forms = [*list_masked_forms(values)]
    if sys.platform == "win32":
        from factorywager.system.supervision.windows_streams import encode_in_code_pages  # noqa: PLC0415 - Windows only

        for name, value in values.items():
            for encoded in encode_in_code_pages(value):
                forms += list_masked_forms({name: encoded})
    return forms


def choose_finder() -> Callable[[Sequence[SearchPattern]], PatternFinder]:
    """Return the fast engine if the `scan` extra is installed, otherwise the pure Python search."""
    return PurePythonFinder if find_spec("hyperscan") is None else LazyEngineFinder


class LazyEngineFinder:
    """Searches for each pattern separately, and switches to `MaskEngine` once there is enough output.

    Compiling a few hundred patterns takes 20 ms, as long as searching a megabyte without the engine, and most programs
    print little.

    Args:
        threshold: how many bytes are searched without the engine.
    """

    __slots__ = ("_find", "_left", "_pieces")

    def __init__(self, patterns: Sequence[SearchPattern], threshold: int = 1 << 20) -> None:
        self._pieces = patterns
        self._find: PatternFinder = PurePythonFinder(patterns)
        self._left = threshold

    def __call__(self, data: bytes, /) -> list[tuple[int, int]]:
        if self._left > 0:
            self._left -= len(data) + _CALL_OVERHEAD
            if self._left <= 0:
                with suppress(UnavailableError):  # the Python search is slower, but finds the same
                    self._find = MaskEngine(self._pieces)
        return self._find(data)


class MaskEngine:
    """A search for any number of texts in one pass."""

    __slots__ = ("_database", "_found", "_note")

    def __init__(self, patterns: Sequence[SearchPattern]) -> None:
        fillers = [_make_filler(number) for number in range(_MIN_PATTERNS - len(patterns))]
        expressions = [pattern.expression for pattern in (*patterns, *fillers)]
        in_either_case = [pattern.ignores_case for pattern in (*patterns, *fillers)]
        self._database: Any = compile_patterns(expressions, in_either_case) if patterns else None
        self._found: list[tuple[int, int]] = []
        matches = self._found

        def note(number: int, begin: int, end: int, flags: int, context: object) -> None:
            if number < len(patterns):
                matches.append((number, end))

        self._note = note

    def __call__(self, data: bytes, /) -> list[tuple[int, int]]:
        self._found.clear()
        if self._database is not None and data:
            self._database.scan(data, match_event_handler=self._note)
        return self._found[:]


def _make_filler(number: int) -> SearchPattern:
    """Return a pattern that is unlikely to occur in any data, and cannot occur in UTF-8."""
    return SearchPattern(bytes((128 + number % 128, 128 + number // 128)) * 4)
