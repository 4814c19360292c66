"""`LazyPattern`: a regular expression that is compiled only when a text could match it.

Compiling all classification patterns would be a quarter of the startup instructions of `run --broker`, and a typical
environment needs few of them.
"""

import re
from collections.abc import Callable, Iterator


class LazyPattern:
    """A lazy `re.Pattern` that is compiled only once a text contains its literal markers.

    Args:
        expression: a `str` regular expression.
        marks: literals that every match contains; a tuple lists alternatives. They must be lowercase if the expression
            ignores case.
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
