"""`MarkedPattern`: a regular expression that is compiled when a text first needs it.

To compile all expressions that judge a value takes a quarter of the instructions for which the command of
`run --broker` waits, and the values of a usual environment need few of them.

.. versionadded:: 1.4
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator


class MarkedPattern:
    """A lazy `re.Pattern` that is compiled only once a text contains its literal markers.

    Args:
        expression: over text.
        marks: literal texts that are in every match; of a tuple, one is.  In small letters if the expression ignores
            case.
    """

    def __init__(self, expression: str, *marks: str | tuple[str, ...]) -> None:
        self.expression = expression
        self.marks = [(mark,) if isinstance(mark, str) else mark for mark in marks]
        self._ignores_case = expression.startswith("(?i)")
        self._compiled: re.Pattern[str] | None = None

    def match(self, text: str) -> re.Match[str] | None:
        pattern = self._compiled or self._compile_if_needed(text)
        return None if pattern is None else pattern.match(text)

    def fullmatch(self, text: str) -> re.Match[str] | None:
        pattern = self._compiled or self._compile_if_needed(text)
        return None if pattern is None else pattern.fullmatch(text)

    def search(self, text: str) -> re.Match[str] | None:
        pattern = self._compiled or self._compile_if_needed(text)
        return None if pattern is None else pattern.search(text)

    def finditer(self, text: str) -> Iterator[re.Match[str]]:
        pattern = self._compiled or self._compile_if_needed(text)
        return iter(()) if pattern is None else pattern.finditer(text)

    def sub(self, new: str | Callable[[re.Match[str]], str], text: str) -> str:
        pattern = self._compiled or self._compile_if_needed(text)
        return text if pattern is None else pattern.sub(new, text)

    def _compile_if_needed(self, text: str) -> re.Pattern[str] | None:
        """The compiled expression; ``None`` if the text lacks a mark."""
        if text.isascii() or not self._ignores_case:  # `re` takes a long s (U+017F) for an s; `str.lower` does not
            text = text.lower() if self._ignores_case else text
            for alternatives in self.marks:
                for mark in alternatives:
                    if mark in text:
                        break
                else:
                    return None
        self._compiled = re.compile(self.expression)
        return self._compiled
