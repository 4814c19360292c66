"""Blank out the comments and string contents of source code, keeping every character's position.

A regular expression then sees only code.  A string keeps its quotes, and each character in it becomes `BLANK`, so a
pattern can match ``ENV["…"]`` and read the name from the original text.  Interpolated code (``${…}``, ``#{…}``) is
kept, because it runs.
"""

import re
from bisect import bisect_right
from functools import cache
from typing import Final, NamedTuple

BLANK: Final = "\0"
_NOT_NEWLINE: Final = re.compile(r"[^\n]")


class StringSyntax(NamedTuple):
    """One kind of string.

    Attributes:
        delimiter: the text at its beginning and its end.
        escapes: whether a backslash escapes the next character.
        is_multiline: whether it may have several lines; if not, a line's end ends it, as a mark may be an apostrophe.
        interpolation_start: the text that begins code within it, with its brace; empty if it holds no code.
    """

    delimiter: str
    escapes: bool = True
    is_multiline: bool = False
    interpolation_start: str = ""


class LanguageSyntax(NamedTuple):
    """The form of a language's comments and strings.

    Attributes:
        comments: the beginning and the end of each kind; a line's end does not belong to the comment.
        quotes: the kinds of string.
        regex_literal: a regular expression literal at this place, if the language has them.
    """

    comments: tuple[tuple[str, str], ...]
    quotes: tuple[StringSyntax, ...]
    regex_literal: re.Pattern[str] | None = None


# After these a slash begins an expression in JavaScript, else it divides (ECMA-262, 12: InputElementRegExp).
_BEFORE_REGEX: Final = re.compile(r"(?:^|[(,=:\[!&|?{};+\-*%~^<>]|\b(?:return|typeof|case|in|of))[ \t\r\n]*\Z")

JAVASCRIPT: Final = LanguageSyntax(
    (("//", "\n"), ("/*", "*/"), ("<!--", "-->")),
    (StringSyntax('"'), StringSyntax("'"), StringSyntax("`", is_multiline=True, interpolation_start="${")),
    re.compile(r"/(?![/*])(?:[^/\\\n\[]|\\.|\[(?:[^\]\\\n]|\\.)*\])+/"),
)
GO: Final = LanguageSyntax(
    (("//", "\n"), ("/*", "*/")),
    (StringSyntax('"'), StringSyntax("`", escapes=False, is_multiline=True), StringSyntax("'")),
)
RUBY: Final = LanguageSyntax(
    (("\n=begin", "\n=end"), ("#", "\n")),
    (
        StringSyntax('"', is_multiline=True, interpolation_start="#{"),
        StringSyntax("'", is_multiline=True),
        StringSyntax("`", interpolation_start="#{"),
    ),
)


def blank_non_code(text: str, syntax: LanguageSyntax) -> str:
    """Return the text with its comments and string contents blanked; the length stays the same."""
    pieces: list[str] = []
    open_strings: list[tuple[StringSyntax, int]] = []  # those whose code is read now, with the braces open in it
    braces = 0
    offset = 0
    quotes = {quote.delimiter: quote for quote in syntax.quotes}
    ends = dict(syntax.comments)
    marks = _compile_marks(syntax)

    while (match := marks.search(text, offset)) is not None:
        mark, begin = match[0], match.start()
        pieces.append(text[offset:begin])
        offset = match.end()
        quote = None

        if mark in ends:
            end = text.find(ends[mark], offset)
            offset = len(text) if end < 0 else end + (len(ends[mark]) if ends[mark] != "\n" else 0)
            pieces.append(_NOT_NEWLINE.sub(" ", text[begin:offset]))
        elif mark in quotes:
            pieces.append(mark)
            quote = quotes[mark]
        elif mark == "/" and (after := _find_regex_end(text, begin, syntax)) is not None:
            pieces.append("/" + BLANK * (after - offset - 1) + "/")
            offset = after
        elif mark == "}" and open_strings and not braces:
            pieces.append(mark)
            quote, braces = open_strings.pop()
        else:
            pieces.append(mark)
            braces += (mark == "{") - (mark == "}")

        if quote is not None:
            offset, opened = _blank_string(text, offset, quote, pieces)
            if opened:
                open_strings.append((quote, braces))
                braces = 0

    pieces.append(text[offset:])
    return "".join(pieces)


@cache
def _compile_marks(syntax: LanguageSyntax) -> re.Pattern[str]:
    """The marks that end plain code; the comments first, as ``/`` begins one too."""
    begins = [comment for comment, _ in syntax.comments] + [quote.delimiter for quote in syntax.quotes]
    return re.compile("|".join(map(re.escape, [*begins, *("/" if syntax.regex_literal else ""), "{", "}"])))


@cache
def _compile_string_ends(quote: StringSyntax) -> re.Pattern[str]:
    """The marks that end a part of a string: its own, code, or the line's end if it has only one line."""
    ends = [
        re.escape(quote.delimiter),
        *([re.escape(quote.interpolation_start)] if quote.interpolation_start else []),
        *([] if quote.is_multiline else ["\n"]),
    ]
    return re.compile(("" if not quote.escapes else r"(?P<escape>\\[\s\S])|") + "|".join(ends))


def _blank_string(text: str, offset: int, quote: StringSyntax, pieces: list[str]) -> tuple[int, bool]:
    """Blank a string from here to its end, or to code in it; returns where that is, and whether it is code."""
    begin = offset
    while (match := _compile_string_ends(quote).search(text, offset)) is not None:
        offset = match.end()
        if not match.lastgroup:
            pieces.append(_NOT_NEWLINE.sub(BLANK, text[begin : match.start()]))
            if match[0] == "\n" and quote.delimiter != "\n":
                return match.start(), False
            pieces.append(match[0])
            return offset, match[0] != quote.delimiter
    pieces.append(_NOT_NEWLINE.sub(BLANK, text[begin:]))
    return len(text), False


def _find_regex_end(text: str, offset: int, syntax: LanguageSyntax) -> int | None:
    if syntax.regex_literal is None or not _BEFORE_REGEX.search(text, max(0, offset - 20), offset):
        return None
    match = syntax.regex_literal.match(text, offset)
    return match.end() if match else None


class LinePositions:
    """Converts offsets to lines and columns, counted from 1."""

    def __init__(self, text: str) -> None:
        self._begins = [0, *(match.end() for match in re.finditer("\n", text))]

    def line_and_column(self, offset: int) -> tuple[int, int]:
        line = bisect_right(self._begins, offset)
        return line, offset - self._begins[line - 1] + 1
