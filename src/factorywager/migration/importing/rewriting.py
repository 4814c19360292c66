"""Put comments and references in place of the secrets of a dotenv file, and add the comment that explains them."""

import re
from codecs import BOM_UTF8
from collections.abc import Collection, Iterable, Iterator
from typing import TYPE_CHECKING, Final

from factorywager.migration.merging_edits import split_statements
from factorywager.project.dotenv.syntax.header import add_header
from factorywager.system.files.reading import encode_file_text

if TYPE_CHECKING:
    from factorywager.formats.found import FoundValue

_NEWLINE: Final = re.compile(rb"\r\n?|\n")


def replace_values(raw: bytes, changes: Iterable[tuple[FoundValue, str]]) -> bytes:
    """The file with a reference (``${…}``) in place of each value, or with its line as a comment (``fw://…``).

    Earlier lines of the same variable would count from then on, so they become comments too. If the file has the
    same comment from an earlier import, that one is removed.
    """
    edits: list[tuple[int, int, bytes]] = []
    new_lines = set()
    for variable, text in changes:
        new_lines.add((variable.key, text))
        for place in variable.slots:
            glue = b" " if raw.startswith(b"#", place.end) else b""
            edits.append((place.begin, place.end, text.encode() + glue))
        commented = [*(() if text.startswith("$") else variable.slots), *variable.overridden_slots]
        starts = [_find_line_start(raw, place.begin) for place in commented]
        starts += [
            end.end() for place in variable.overridden_slots for end in _NEWLINE.finditer(raw, place.begin, place.end)
        ]
        edits += [(start, start, b"# ") for start in starts]
    edits += [(begin, end, b"") for begin, end in _find_comments(raw, new_lines)]

    parts, offset = [], 0
    for begin, end, new in sorted(edits):
        parts += [raw[offset:begin], new]
        offset = end
    return add_header(b"".join([*parts, raw[offset:]])) if edits else raw


def _find_comments(raw: bytes, lines: Collection[tuple[str, str]]) -> Iterator[tuple[int, int]]:
    """Yield the offsets of each comment with one of these variables and addresses, unless the user has added to it."""
    end = len(BOM_UTF8) * raw.startswith(BOM_UTF8)
    for statement in split_statements(raw):
        begin = end
        end += len(encode_file_text(statement.text + statement.end))
        line = statement.line
        if line and line.form == "comment" and (line.name, line.text) in lines and statement.text.endswith(line.text):
            yield begin, end


def _find_line_start(raw: bytes, offset: int) -> int:
    start = raw.rfind(b"\n", 0, offset) + 1
    start = max(start, raw.rfind(b"\r", start, offset) + 1)
    return start or len(BOM_UTF8) * raw.startswith(BOM_UTF8)
