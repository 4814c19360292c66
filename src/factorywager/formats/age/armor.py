"""Read an age file that may be in ASCII armor (`age --armor`), which is strict PEM."""

import codecs
from base64 import b64decode, b64encode
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final

from factorywager.errors import CorruptError

_BEGIN: Final = "-----BEGIN AGE ENCRYPTED FILE-----"
_END: Final = "-----END AGE ENCRYPTED FILE-----"
_LINE_BYTES: Final = 48  # 64 columns
_MAX_LINE: Final = 1024  # age allows this much white space around the armor


def decode_text(chunks: Iterable[bytes]) -> Iterator[str]:
    """Decode UTF-8, or the UTF-16 that `>` writes in Windows PowerShell, without a byte-order mark."""
    rest = iter(chunks)
    first = next(rest, b"")
    is_wide = first.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return codecs.iterdecode(chain([first], rest), "utf-16" if is_wide else "utf-8-sig", "replace")


def is_armored(start: bytes) -> bool:
    """Return whether a file that starts with these bytes is in ASCII armor."""
    return "".join(decode_text([start[: 4 * _MAX_LINE]])).lstrip().startswith(_BEGIN)


def remove_armor(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the binary form of a file, whether or not it is armored.

    Args:
        chunks: the file. The first piece must be long enough for `is_armored`.

    Raises:
        CorruptError: the armor is invalid.
    """
    rest = iter(chunks)
    first = next(rest, b"")
    if not is_armored(first):
        yield from chain([first], rest)
        return

    lines = _split_lines(decode_text(chain([first], rest)))
    if next(filter(str.strip, lines)) != _BEGIN:
        raise _make_armor_error("its BEGIN line is damaged")

    is_last = False
    for line in lines:
        if line == _END:
            if any(map(str.strip, lines)):
                raise _make_armor_error("there is text after its END line")
            return

        try:
            raw = b64decode(line, validate=True)
        except ValueError:
            raw = b""
        if is_last or not 0 < len(raw) <= _LINE_BYTES or b64encode(raw).decode() != line:
            raise _make_armor_error("a line is damaged")
        is_last = len(raw) < _LINE_BYTES
        yield raw
    raise _make_armor_error("its END line is missing")


def _split_lines(chunks: Iterable[str]) -> Iterator[str]:
    partial_line = ""
    for piece in chunks:
        *lines, partial_line = (partial_line + piece).split("\n")
        yield from (line.removesuffix("\r") for line in lines)
        if len(partial_line) > _MAX_LINE:
            raise _make_armor_error("a line is too long")
    if partial_line:
        yield partial_line.removesuffix("\r")


def _make_armor_error(reason: str) -> CorruptError:
    return CorruptError(f"invalid ASCII armor: {reason}")
