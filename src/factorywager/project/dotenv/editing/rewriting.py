"""Add, replace and remove the comments and references of a dotenv file.  No I/O."""

import re
from collections.abc import Callable, Iterator, Mapping

from factorywager.project.dotenv.syntax.header import add_header
from factorywager.project.dotenv.syntax.lines import DotenvLine, index_lines, list_disabled
from factorywager.project.dotenv.values import list_used_variables
from factorywager.system.files.reading import decode_losslessly, encode_losslessly


def replace_lines(raw: bytes, texts: Mapping[str, str]) -> bytes:
    """The file with new comments or references for these variables.

    A variable without a line gets one above the first line that is built from it, or else at the end.
    """
    text = decode_losslessly(raw)
    lacking = texts.keys() - index_lines(text).keys()
    # A line that is commented out keeps its place, since later lines may be built from it.
    for offset in sorted((offset for name, offset in list_disabled(text).items() if name in lacking), reverse=True):
        text = text[:offset] + text[offset:].lstrip("# \t")

    lines = index_lines(text)
    newline = "\r\n" if "\r\n" in text else "\n"
    in_order = sorted(lines.values(), key=lambda line: line.span)
    first_uses = {part: line.span[0] for line in reversed(in_order) for part in list_used_variables(line.text)}

    edits: list[tuple[int, int, str]] = []
    appended = ""
    for name, new in texts.items():
        if name in lines:
            begin, end = lines[name].span
            glue = " " if text.startswith("#", end) else ""
            edits.append((begin, end, _format_line(name, new, exported=lines[name].exported) + glue))
            edits += _disable_earlier_lines(text, lines[name], is_comment=not new.startswith("$"))
        elif name in first_uses:
            begin = _find_row_start(text, first_uses[name])
            edits.append((begin, begin, _format_line(name, new, exported=False) + newline))
        else:
            appended += _format_line(name, new, exported=False) + newline

    parts = []
    offset = 0
    for begin, end, new in sorted(edits):
        parts += [text[offset:begin], new]
        offset = end
    rewritten = "".join([*parts, text[offset:]])

    if appended and rewritten and not rewritten.endswith(("\n", "\r")):
        rewritten += newline
    return add_header(encode_losslessly(rewritten + appended, like=raw))


def _disable_earlier_lines(text: str, last: DotenvLine, *, is_comment: bool) -> Iterator[tuple[int, int, str]]:
    """Yield edits of a variable's earlier assignments, which would come back once the last one is a comment.

    A repetition is removed. Any other value may be the only copy, so it is commented out.
    """
    begin = last.span[0]
    if last.form != "value" or last.is_bare or (not is_comment and last.name in list_used_variables(text[:begin])):
        return
    while last.name in text[:begin] and (earlier := index_lines(text[:begin]).get(last.name)):
        begin, end = earlier.span
        if earlier.form == "value":
            yield begin, end, "" if earlier.text == last.text else re.sub(r"(?m)^", "# ", text[begin:end])


def remove_link(raw: bytes, name: str) -> bytes:
    """The file without a variable's comment or reference, even if that is commented out.  A value stays."""
    return _edit_link(raw, name, lambda _: "")


def rename_link(raw: bytes, old: str, new: str, entry: str) -> bytes:
    """The file in which a comment or reference has another variable and entry, in its place and with its ``#``.

    If the new variable has a line already, the old one is removed.
    """
    text = decode_losslessly(raw)
    if new in index_lines(text) or new in list_disabled(text):
        return remove_link(raw, old)

    def rename(row: str) -> str:
        row = row.replace(old, new, 1).replace(f"FW_{old.upper()}_", f"FW_{new.upper()}_", 1)
        return re.sub(r"(fw://\S*/)[^\s/'\"]+", lambda match: match[1] + entry, row, count=1)

    return _edit_link(raw, old, rename)


def rename_uses(raw: bytes, old: str, new: str) -> bytes:
    """The file in which the lines that are built from a variable use its new name, below that name's link."""
    text = decode_losslessly(raw)
    spans = sorted(line.span for line in index_lines(text).values() if old in list_used_variables(line.text))
    for begin, end in reversed(spans):
        text = text[:begin] + re.sub(rf"(?<!\\)(\$\{{?){old}\b", rf"\g<1>{new}", text[begin:end]) + text[end:]
    link = index_lines(text).get(new)
    if spans and link is not None and link.refers_to_store and link.span > spans[0]:  # most loaders read top down
        row = text[slice(*link.span)] + ("\r\n" if "\r\n" in text else "\n")
        text = decode_losslessly(remove_link(encode_losslessly(text, like=raw), new))
        begin = _find_row_start(text, spans[0][0])
        text = text[:begin] + row + text[begin:]
    return encode_losslessly(text, like=raw)


def _edit_link(raw: bytes, name: str, edit: Callable[[str], str]) -> bytes:
    """Apply an edit to the row, with its newline, that has a variable's comment or reference."""
    text = decode_losslessly(raw)
    line = index_lines(text).get(name)
    offset = list_disabled(text).get(name) if line is None else line.span[0]
    if offset is None or (line is not None and not line.refers_to_store):
        return raw
    begin = _find_row_start(text, offset)
    rest = re.sub(r"\A[^\r\n]*(?:\r\n?|\n)?", lambda row: edit(row[0]), text[begin:])
    return encode_losslessly(text[:begin] + rest, like=raw)


def _find_row_start(text: str, offset: int) -> int:
    start = text.rfind("\n", 0, offset) + 1
    return max(start, text.rfind("\r", start, offset) + 1)


def _format_line(name: str, text: str, *, exported: bool) -> str:
    return f"{'' if text.startswith('$') else '# '}{'export ' if exported else ''}{name}={text}"
