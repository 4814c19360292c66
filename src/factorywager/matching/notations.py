"""Read escaped text in any notation: URLs, JSON, HTML, shells, source code, e-mail."""

import re
from collections.abc import Callable, Iterator
from typing import Final
lazy from html.entities import html5

Data = bytes | bytearray | memoryview

MAX_ESCAPE_LENGTH: Final = 40  # bytes of one escaped character; `&CounterClockwiseContourIntegral;` has 33
MAX_DECODINGS: Final = 16  # decodings that are followed at once; only a value of nothing but backslashes has so many

# A backslash may itself be percent-encoded, and doubled each time that text is put into text.
_BACKSLASHES: Final = rb"(?:\\|%(?:25)*5[cC]){1,16}"
_AMPERSAND: Final = rb"(?:&|%(?:25)*26|\\{1,8}u0026)(?:amp;)*"

_PERCENT: Final = re.compile(rb"%(?:25){0,8}([0-9A-Fa-f]{2})")  # RFC 3986, 2.1, and once more for each link in a link
_QUOTED_PRINTABLE: Final = re.compile(rb"=([0-9A-F]{2})")  # RFC 2045, 6.7
_BACKSLASH_RUN: Final = re.compile(_BACKSLASHES)
_SURROGATES: Final = re.compile(
    _BACKSLASHES + rb"u([dD][89abAB][0-9A-Fa-f]{2})" + _BACKSLASHES + rb"u([dD][c-fC-F][0-9A-Fa-f]{2})"
)
_UNICODE: Final = re.compile(
    _BACKSLASHES + rb"(?:u([0-9A-Fa-f]{4})|u\{([0-9A-Fa-f]{1,6})\}|U([0-9A-Fa-f]{8})|x([0-9A-Fa-f]{2}))"
)
_CSS: Final = re.compile(_BACKSLASHES + rb"([0-9A-Fa-f]{2,6}) ?")  # CSS Syntax Module Level 3, 4.3.7
_OCTAL: Final = re.compile(_BACKSLASHES + rb"0?([0-3][0-7]{2})")
_ESCAPED_SYMBOL: Final = re.compile(_BACKSLASHES + rb"([^A-Za-z0-9])", re.DOTALL)
_ESCAPED_PERCENT: Final = re.compile(_BACKSLASHES + rb"%(?:25){0,8}([2-7][0-9A-Fa-f])")  # JSON in a query
_CONTROL: Final = re.compile(rb"\\C-([@-_])")  # zsh's (q+)
# From ECMA-262, B.2.1.1.
_ESCAPE: Final = re.compile(rb"%u([dD][89abAB][0-9A-Fa-f]{2})%u([dD][c-fC-F][0-9A-Fa-f]{2})|%u([0-9A-Fa-f]{4})")
_NAMED: Final = re.compile(rb"'?(?:\$')?" + _BACKSLASHES + rb"([abefnrtv])'{0,2}")  # zsh ends its quotes for them
_ENTITY: Final = re.compile(_AMPERSAND + rb"(?:#0{0,8}([0-9]{1,7})|#[xX]0{0,8}([0-9A-Fa-f]{1,6})|([A-Za-z0-9]{2,31}));")
# In single quotes of a shell; zsh leaves out quotes that would be empty.
_APOSTROPHE: Final = re.compile(rb"'(?:\\{1,4}'|\\?\"'\\?\")'?|\\{1,4}''")
# Java writes a character beyond U+FFFF as two references, which XML does not allow.
_SURROGATE_ENTITIES: Final = re.compile(
    _AMPERSAND + rb"#[xX]([dD][89abAB][0-9A-Fa-f]{2});" + _AMPERSAND + rb"#[xX]([dD][c-fC-F][0-9A-Fa-f]{2});"
)
_DOUBLED: Final = re.compile(rb"(['\"$%{}`])\1(?:\1\1)?")  # SQL, CSV, YAML, PowerShell; compose, systemd, Terraform
_CARET: Final = re.compile(rb"[`^]([^A-Za-z0-9\s])")  # PowerShell's and cmd's escapes
_SPACE: Final = re.compile(rb"\+|[ \t]*\r?\n[ \t]*")  # of forms; of YAML, which folds lines
# A new line in a file is indented, marked as a comment, by diff or as a quotation, or twice, when YAML folds lines.
_NEW_LINE: Final = re.compile(rb"[ \t]*\r?\n(?:[ \t]*\r?\n)?[ \t]*(?:(?:[-+#>|*;]|//|--)[ \t]*){0,4}")
_WRAPPED: Final = re.compile(rb"[ \t]*\r?\n[ \t]*")  # by a terminal, or for one
# What Word puts between edits of a word, and a highlighter between its parts.
_TAGS: Final = re.compile(rb"(?:<[^<>]{1,256}>\s{0,40}){1,16}")
MAX_TAGS_LENGTH: Final = 600  # bytes
_SPACES: Final = re.compile(rb"[ \t]+")  # in place of line ends, after a shell
# Colours, erased lines and ends of links, which terminals do not show (ECMA-48, 8.3.117 and 8.3.41; OSC 8); also as
# text and `cat -v` write them.
_ESC: Final = rb"(?:\x1b|\^\[|\\{1,8}(?:u001[bB]|x1[bB]|033|e))"
_COLOR: Final = re.compile(_ESC + rb"(?:\[[0-9;:]{0,24}[mK]|\]8;[^\x07\x1b\\^]{0,16}(?:\x07|" + _ESC + rb"\\{1,8}))")
_SOFT_BREAK: Final = re.compile(rb"=[ \t]*\r?\n|\\\r?\n[ \t]*\\?")  # quoted-printable; shells, .properties, YAML
_GAP: Final = re.compile(rb"(?:[ \t\r\n]|\\+[rnt])+")  # within an encoding that is wrapped
_GAP_MARKED: Final = re.compile(rb"(?:[ \t\r\n]|\\+[rnt])*\n[ \t]*(?:[-+#>|*;]|//|--)[ \t]*")

# A string of several lines in source code, or in a list, as Jupyter has it.
_STRING_JOIN: Final = re.compile(
    rb"(?:\\+[rnt]){0,2}(?P<mark>\\{0,3}[\"'`])[ \t]*[+.,&]?[ \t]*\\?(?:\r?\n|\\+n)[ \t]*[+.&]?[ \t]*(?P=mark)"
)
_INDENTED: Final = re.compile(rb"(?:\\{1,16}n)?[ \t]{1,40}")  # behind the end of a line: YAML in JSON
# Words of a header are encoded one by one, at most 75 characters each (RFC 2047, 2).
_NEXT_WORD: Final = re.compile(rb"\?=(?:\r?\n)?[ \t]+=\?[A-Za-z0-9_-]{3,20}\?[qQbB]\?")
_MAX_ENCODED_WORD: Final = 75

_NAMES: Final = {b"a": 7, b"b": 8, b"e": 27, b"f": 12, b"n": 10, b"r": 13, b"t": 9, b"v": 11}
_IN_JSON: Final = frozenset(b'"\\/')
GAP_START_BYTES: Final = frozenset(b" \t\r\n\\\"'`")

# The notation of a match, the most specific first.
SHELL, PERCENT, MARKUP, QUOTED_PRINTABLE = "shell", "percent", "html", "quoted-printable"
JSON, DOUBLED, PLAIN = "json", "doubled-quotes", "plain"
WRAPPED: Final = "wrapped"  # a line that ends within a word, or tags in it
NOTATIONS: Final = (SHELL, PERCENT, MARKUP, QUOTED_PRINTABLE, JSON, DOUBLED)


def iter_decodings(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    """Everything that the bytes at a position may stand for, besides themselves.

    Returns:
        the text that is meant (empty, if the line was broken there), the position after it, and the notation.
    """
    for read in ESCAPE_READERS.get(data[offset], ()):
        yield from read(data, offset)


def _read_percent(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _PERCENT.match(data, offset):
        yield bytes((int(match[1], 16),)), match.end(), PERCENT
        for end in range(offset + 3, match.end(), 2):  # the value's own percent sign
            yield b"%", end, PERCENT
        if match[1] >= b"8":
            yield chr(int(match[1], 16)).encode(), match.end(), PERCENT
    if match := _ESCAPE.match(data, offset):
        yield _decode_utf16_hex(match[3] or match[1] + match[2]), match.end(), PERCENT


def _read_entity(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _SURROGATE_ENTITIES.match(data, offset):
        yield _decode_utf16_hex(match[1] + match[2]), match.end(), MARKUP
    if match := _ENTITY.match(data, offset):
        yield _decode_entity(match), match.end(), MARKUP


def _read_quoted_printable(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _QUOTED_PRINTABLE.match(data, offset):
        yield bytes((int(match[1], 16),)), match.end(), QUOTED_PRINTABLE
    if match := _SOFT_BREAK.match(data, offset):
        yield b"", match.end(), QUOTED_PRINTABLE


def _read_next_word(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _NEXT_WORD.match(data, offset):
        yield b"", match.end(), QUOTED_PRINTABLE


def _read_underscore(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if b"=?" in bytes(data[max(0, offset - _MAX_ENCODED_WORD) : offset]):
        yield b" ", offset + 1, QUOTED_PRINTABLE  # RFC 2047, 4.2


def _read_continuation(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _SOFT_BREAK.match(data, offset):
        yield b"", match.end(), SHELL


def _read_quotes(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _APOSTROPHE.match(data, offset):
        yield b"'", match.end(), SHELL


def _read_doubled(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _DOUBLED.match(data, offset):
        yield match[1], offset + 2, DOUBLED
        yield match[1], match.end(), DOUBLED


def _read_caret(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _CARET.match(data, offset):
        yield match[1], match.end(), SHELL


def _read_metafied(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if offset + 1 < len(data):
        yield bytes((data[offset + 1] ^ 0x20,)), offset + 2, SHELL  # zsh's history (Src/utils.c, metafy)


def _read_space(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _SPACE.match(data, offset):
        yield b" ", match.end(), PERCENT if data[offset] == 0x2B else PLAIN
    if match := _NEW_LINE.match(data, offset):
        for end in {match.end(), *_line_begins(data, offset, match.end())}:
            yield b"\n", end, PLAIN
        if wrapped := _WRAPPED.match(data, offset):
            yield b"", wrapped.end(), WRAPPED
    elif match := _SPACES.match(data, offset):
        yield b"\n", match.end(), PLAIN


def _line_begins(data: Data, offset: int, end: int) -> Iterator[int]:
    """The possible ends of the white space and the mark that begin a line: they may be the value's own."""
    new_line = bytes(data[offset:end]).rfind(b"\n")
    yield from range(offset + new_line + 1, min(end, offset + new_line + 1 + MAX_DECODINGS))


def _read_string_join(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _STRING_JOIN.match(data, offset):
        yield b"", match.end(), PLAIN


def _read_tags(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _TAGS.match(data, offset):
        yield b"", match.end(), WRAPPED


def _read_color(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _COLOR.match(data, offset):
        yield b"", match.end(), PLAIN


def _read_escape(data: Data, offset: int) -> Iterator[tuple[bytes, int, str]]:
    if match := _NAMED.match(data, offset):
        for end in {match.end(1), match.end()}:  # the quote after it may not belong to it
            yield bytes((_NAMES[match[1]],)), end, JSON if match[1] in b"bfnrt" else SHELL
        if match[1] == b"n":
            ends = (pattern.match(data, match.end(1)) for pattern in (_STRING_JOIN, _INDENTED))
            yield from ((b"\n", end.end(), JSON) for end in ends if end)
    if run := _BACKSLASH_RUN.match(data, offset):
        yield from _read_after_backslashes(data, offset, run)


def _read_after_backslashes(data: Data, offset: int, run: re.Match[bytes]) -> Iterator[tuple[bytes, int, str]]:
    # Each layer of quoting doubles a backslash, so any number of them may stand for one.
    for backslash in re.finditer(rb"\\|%(?:25)*5[cC]", bytes(run[0])):
        yield b"\\", offset + backslash.end(), JSON

    if entity := _ENTITY.match(data, run.end()):  # JSON in HTML: \&quot;
        yield _decode_entity(entity), entity.end(), MARKUP
    if doubled := _DOUBLED.match(data, run.end()):  # JSON in CSV: \""
        yield doubled[1], run.end() + 2, DOUBLED
    if pair := _SURROGATES.match(data, offset):  # an emoji in JSON: \ud83d\ude00
        yield _decode_utf16_hex(pair[1] + pair[2]), pair.end(), JSON

    if code := _UNICODE.match(data, offset) or _CSS.match(data, offset):
        number = int(next(filter(None, code.groups())), 16)
        # UTF-8 cannot encode a number beyond Unicode, or half of a surrogate pair.
        if number < 0x110000 and not 0xD800 <= number < 0xE000:
            is_json = code.re is _UNICODE and code[1]  # \u00e4, but not \u{e4} or \xe4
            yield chr(number).encode(), code.end(), JSON if is_json else SHELL
        # \xe4 may also be a single byte, instead of the character U+00E4.
        if code.re is _UNICODE and code[4]:
            yield bytes((number,)), code.end(), SHELL

    if control := _CONTROL.match(data, offset):  # \C-A is the byte 1
        yield bytes((control[1][0] - 64,)), control.end(), SHELL
    if octal := _OCTAL.match(data, offset):  # \303
        yield bytes((int(octal[1], 8),)), octal.end(), SHELL
    if percent := _ESCAPED_PERCENT.match(data, offset):  # JSON in a URL: %5C%22
        yield bytes((int(percent[1], 16),)), percent.end(), PERCENT
    if symbol := _ESCAPED_SYMBOL.match(data, offset):  # \" in JSON, \$ in a shell
        yield symbol[1], symbol.end(), JSON if symbol[1][0] in _IN_JSON else SHELL


def _decode_utf16_hex(digits: bytes) -> bytes:
    return bytes.fromhex(digits.decode()).decode("utf-16-be", "replace").encode()


def _decode_entity(match: re.Match[bytes]) -> bytes:
    if match[3] is not None:
        return html5.get(f"{match[3].decode()};", "").encode()
    number = int(match[1]) if match[1] else int(match[2], 16)
    return chr(number).encode() if number < 0x110000 and not 0xD800 <= number < 0xE000 else b""


ESCAPE_READERS: Final[dict[int, tuple[Callable[[Data, int], Iterator[tuple[bytes, int, str]]], ...]]] = {
    **dict.fromkeys(b" \t\r\n+", (_read_space,)),
    **dict.fromkeys(b"{}", (_read_doubled,)),
    ord('"'): (_read_doubled, _read_string_join),
    0x1B: (_read_color,),
    ord("<"): (_read_tags,),
    ord("\\"): (_read_continuation, _read_escape, _read_entity, _read_quotes, _read_color),
    ord("%"): (_read_percent, _read_escape, _read_entity, _read_doubled),
    ord("&"): (_read_entity,),
    ord("="): (_read_quoted_printable,),
    ord("'"): (_read_escape, _read_quotes, _read_doubled, _read_string_join),
    ord("$"): (_read_escape, _read_doubled),
    ord("`"): (_read_caret, _read_doubled, _read_string_join),
    ord("^"): (_read_caret, _read_color),
    ord("?"): (_read_next_word,),
    ord("_"): (_read_underscore,),
    0x83: (_read_metafied,),
}


def find_gap_ends(data: Data, offset: int) -> Iterator[int]:
    """The possible ends of the white space at a position within an encoding."""
    if data[offset] in GAP_START_BYTES:
        if match := _STRING_JOIN.match(data, offset):
            yield match.end()
        if match := _GAP.match(data, offset):
            yield match.end()
        if match := _GAP_MARKED.match(data, offset):
            yield match.end()
