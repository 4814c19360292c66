"""Add, replace and remove the comments and references of a dotenv file.  No I/O."""

from __future__ import annotations

import re
from codecs import BOM_UTF8
from collections.abc import Mapping

from .header import add_header
from .lines import index_lines, list_disabled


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


def remove_link(raw: bytes, name: str) -> bytes:
    """The file without a variable's comment or reference, even if that is commented out.  A value stays."""
    text = raw.removeprefix(BOM_UTF8).decode(errors="surrogateescape")
    line = index_lines(text).get(name)
    offset = list_disabled(text).get(name) if line is None else line.span[0]
    if offset is None or (line is not None and not line.refers_to_store):
        return raw
    begin = max(text.rfind("\n", 0, offset), text.rfind("\r", 0, offset)) + 1
    rest = re.sub(r"\A[^\r\n]*(?:\r\n?|\n)?", "", text[begin:])
    return BOM_UTF8 * raw.startswith(BOM_UTF8) + (text[:begin] + rest).encode(errors="surrogateescape")


def _format_line(name: str, text: str, *, exported: bool) -> str:
    return f"{'' if text.startswith('$') else '# '}{'export ' if exported else ''}{name}={text}"
