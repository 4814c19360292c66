"""The comment at the top of a dotenv file whose secrets are in the store.  No I/O."""

import re
from codecs import BOM_UTF8
from typing import Final

from factorywager.system.files.reading import decode_losslessly, encode_losslessly

from .lines import index_lines

# Only letters and plain punctuation: xargs, make and PHP's parse_ini_file also read the text of a comment.
HEADER: Final = (
    "# The secrets are stored by FactoryWager. Start the app with: fw run -- COMMAND",
    "# Do not upload this file: use fw push instead, as fw help push explains.",
)
# For a file that the manifest does not list, and that `setup` has adopted.  A mere copy of a listed file lacks it.
ADOPTED_HEADER: Final = (HEADER[0], "# Do not upload this file. Keep this line: it tells fw to read the file.")
# For a file that has got the lines of a deployment's secrets, and none of development's.
PROFILE_HEADER: Final = (HEADER[0], "# Do not upload this file. Keep this line: it tells fw that this is a deployment.")
# `remove_header` looks for exact lines, so this has every wording that a release has written.
KNOWN_LINES: Final = (
    *HEADER,
    ADOPTED_HEADER[1],
    PROFILE_HEADER[1],
    "# Do not upload this file: use fw push instead, as the Deploy guide explains.",
)

_NEWLINE: Final = r"\r\n?|\n"
_HEADER_LINE: Final = f"(?:{'|'.join(map(re.escape, KNOWN_LINES))})"


def add_header(raw: bytes, lines: tuple[str, str] = HEADER) -> bytes:
    """The file with the comment, in its own newlines; unchanged if it has one of the comment's lines already."""
    if remove_header(raw) != raw:
        return raw
    text = decode_losslessly(raw)
    newline = match[0] if (match := re.search(_NEWLINE, text)) else "\n"
    comment, offset = newline.join(lines), 0
    if raw.startswith((BOM_UTF8, b"#!")):  # the first line stays first: not every loader skips a byte order mark
        spans = [line.span for line in index_lines(text).values()]
        ends = (end for end in re.finditer(_NEWLINE, text) if not any(a < end.start() < b for a, b in spans))
        offset = next((end.end() for end in ends), -1)
    text = text + newline + comment if offset < 0 else text[:offset] + comment + newline + text[offset:]
    return encode_losslessly(text, like=raw)


def mark_adopted(raw: bytes) -> bytes:
    """The file with `ADOPTED_HEADER` as its comment."""
    return add_header(remove_header(raw), ADOPTED_HEADER)


def remove_header(raw: bytes) -> bytes:
    """The file without the comment, wherever it is now, and with every other byte."""
    text = decode_losslessly(raw)
    text = re.sub(rf"(?:(?:{_NEWLINE}){_HEADER_LINE}){{1,2}}\Z", "", text)
    text = re.sub(rf"(?<![^\r\n]){_HEADER_LINE}(?:{_NEWLINE})", "", text)
    return encode_losslessly(text, like=raw)
