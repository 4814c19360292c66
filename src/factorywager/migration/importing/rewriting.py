"""Put comments and references in place of the secrets of a dotenv file, and add the comment that explains them."""

from __future__ import annotations

import re
from codecs import BOM_UTF8
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Final

from ...project.dotenv.header import add_header
from ...project.dotenv.lines import index_lines, list_disabled

if TYPE_CHECKING:
    from ...formats.found import FoundValue

_NEWLINE: Final = re.compile(rb"\r\n?|\n")


def replace_values(raw: bytes, changes: Iterable[tuple[FoundValue, str]]) -> bytes:
    """The file with a reference (``${…}``) in place of each value, or with its line as a comment (``fw://…``).

    Earlier lines of the same variable would count from then on, so they become comments too.
    """
    edits: list[tuple[int, int, bytes]] = []
    for found, text in changes:
        for place in found.slots:
            glue = b" " if raw.startswith(b"#", place.end) else b""
            edits.append((place.begin, place.end, text.encode() + glue))
        commented = [*(() if text.startswith("$") else found.slots), *found.overridden_slots]
        starts = [_find_line_start(raw, place.begin) for place in commented]
        starts += [
            end.end() for place in found.overridden_slots for end in _NEWLINE.finditer(raw, place.begin, place.end)
        ]
        edits += [(start, start, b"# ") for start in starts]
    parts, offset = [], 0
    for begin, end, new in sorted(edits):
        parts += [raw[offset:begin], new]
        offset = end
    return add_header(b"".join([*parts, raw[offset:]])) if edits else raw


def replace_lines(raw: bytes, texts: Mapping[str, str]) -> bytes:
    """The file with new comments or references for these variables; one without a line gets it at the end."""
    text = raw.removeprefix(BOM_UTF8).decode(errors="surrogateescape")  # a comment may be in Latin-1
    lacking = texts.keys() - index_lines(text).keys()
    for offset in sorted((offset for name, offset in list_disabled(text).items() if name in lacking), reverse=True):
        text = text[:offset] + text[offset:].lstrip(
            "# \t"
        )  # it keeps its place, since later lines may be built from it
    lines, newline = index_lines(text), "\r\n" if "\r\n" in text else "\n"
    parts, offset = [], 0
    for line in sorted((lines[name] for name in texts if name in lines), key=lambda line: line.span):
        glue = " " if text.startswith("#", line.span[1]) else ""
        parts += [text[offset : line.span[0]], _format_line(line.name, texts[line.name], exported=line.exported), glue]
        offset = line.span[1]
    rewritten = "".join([*parts, text[offset:]])
    added = [_format_line(name, new, exported=False) + newline for name, new in texts.items() if name not in lines]
    if added and rewritten and not rewritten.endswith(("\n", "\r")):
        rewritten += newline
    return add_header(
        BOM_UTF8 * raw.startswith(BOM_UTF8) + "".join([rewritten, *added]).encode(errors="surrogateescape")
    )


def _format_line(name: str, text: str, *, exported: bool) -> str:
    return f"{'' if text.startswith('$') else '# '}{'export ' if exported else ''}{name}={text}"


def _find_line_start(raw: bytes, offset: int) -> int:
    start = raw.rfind(b"\n", 0, offset) + 1
    start = max(start, raw.rfind(b"\r", start, offset) + 1)
    return start or len(BOM_UTF8) * raw.startswith(BOM_UTF8)
