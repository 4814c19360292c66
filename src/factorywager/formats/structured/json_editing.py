"""Edit one value in a JSON or JSONC document, and keep the rest: comments, trailing commas, newlines and a BOM."""

import json
import re
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from typing import Any, Final, NamedTuple

from .json_text import blank_comments

_TOKEN: Final = re.compile(r'"(?:[^"\\]|\\.)*+"|[][{}]|[^][{},:"\s]+')
_INDENT: Final = re.compile(r"[ \t]*")
_LINE_COMMENT: Final = re.compile(r"[ \t]*//[^\r\n]*")
_COMMENT_OR_COMMA: Final = re.compile(r"//[^\r\n]*|/\*.*?\*/|,", re.DOTALL)
_LINE_END: Final = re.compile(r"[ \t]*(,?)[ \t]*(?://[^\r\n]*)?(?=\r?\n(?!\s*,))")  # after an array's last element
_MARKER: Final = "\0array\0"  # stands for a value that is formatted afterwards


class _Member(NamedTuple):
    key: str | int
    key_begin: int  # the same as `begin` for an element of an array
    begin: int
    end: int


def load_json(text: str) -> Any:
    """Parse a document that may have comments, trailing commas and a BOM.

    Raises:
        ValueError: it is not valid.
    """
    return json.loads(_blank_comments(text))


def set_value(text: str, path: Sequence[str | int], value: object) -> str:
    """Replace the value at a path, or insert it as the first member of its object, creating missing objects.

    If a key occurs twice, the last one is edited, because that is the one that readers use.

    Args:
        text: a document that `load_json` accepts.

    Raises:
        LookupError: the path leads through a value of another type, or to a missing array element.
    """
    plain = _blank_comments(text)
    begin, end = len(plain) - len(plain.lstrip()), len(plain.rstrip())
    for depth, key in enumerate(path):
        members = _list_members(plain, begin, key)
        matching = [member for member in members if member.key == key]
        if not matching:
            if not all(isinstance(step, str) for step in path[depth:]):
                raise LookupError(key)
            for inner in reversed(path[depth + 1 :]):
                value = {inner: value}
            return _insert_member(text, plain, (begin, end), members, str(key), value)
        begin, end = matching[-1].begin, matching[-1].end

    is_inline = "\n" not in text[begin:end]
    written = json.dumps(value, ensure_ascii=False) if is_inline else _format_value(text, plain, value, begin)
    return f"{text[:begin]}{written}{text[end:]}"


def append_value(text: str, path: Sequence[str], value: str) -> str:
    """Add a string to the end of the array at a path, which is created if it is missing or null.

    Raises:
        LookupError: the path leads to or through a value of another type.
    """
    plain = _blank_comments(text)
    written = json.dumps(value, ensure_ascii=False)
    begin = len(plain) - len(plain.lstrip())
    for key in path:
        matching = [member for member in _list_members(plain, begin, key) if member.key == key]
        if not matching or plain.startswith("null", matching[-1].begin):
            # `set_value` would spread a new array over three lines.
            marker = json.dumps(_MARKER)
            return set_value(text, path, _MARKER).replace(marker, f"[{written}]")
        begin = matching[-1].begin

    elements = _list_members(plain, begin, 0)
    if not elements:
        return f"{text[: begin + 1]}{written}{text[begin + 1 :]}"
    last = elements[-1]
    rest = _LINE_END.match(text, last.end)
    if rest is None:  # the bracket follows on the same line
        return f"{text[: last.end]}, {written}{text[last.end :]}"

    # A comment stays with its element, and a trailing comma stays a trailing one.
    old_comma, new_comma = ("", ",") if rest[1] else (",", "")
    line = f"{_find_newline(text)}{_find_margin(text, last.begin)}{written}{new_comma}"
    return f"{text[: last.end]}{old_comma}{rest[0]}{line}{text[rest.end() :]}"


def delete_value(text: str, path: Sequence[str | int]) -> str:
    """Remove the member or element at a path, with its comma.  A duplicate key is removed each time it occurs.

    Raises:
        LookupError: the path is not in the document.
    """
    plain = _blank_comments(text)
    begin = len(plain) - len(plain.lstrip())
    for key in path:
        members = _list_members(plain, begin, key)
        matching = [member for member in members if member.key == key]
        if not matching:
            raise LookupError(key)
        begin = matching[-1].begin

    member = matching[-1]
    index, first, last = members.index(member), member.key_begin, member.end
    after = _find_comma(text, last, len(plain) - len(plain[last:].lstrip(", \t\r\n")))
    before = None if after is not None or not index else _find_comma(text, members[index - 1].end, first)
    if after is not None:
        text = text[:after] + text[after + 1 :]

    line = text.rfind("\n", 0, first) + 1
    rest = re.match(r"[ \t]*(\r?\n)?", text[last:])
    if rest and rest[1] and not text[line:first].strip():  # it has its lines to itself
        first, last = line, last + rest.end()
    elif rest and after is not None:
        last += len(rest[0].rstrip("\r\n"))  # the space that followed its comma
    text = text[:first] + text[last:]
    if before is not None:
        text = text[:before] + text[before + 1 :]
    return delete_value(text, path) if len(matching) > 1 else text


def edit_values(text: str, edits: Mapping[tuple[str | int, ...], Callable[[str], str]]) -> str:
    """Edit several values in one pass over the document, however many changes each one needs.

    Args:
        edits: by the keys that lead to a value, a function that edits it.  It gets a small document with only that
            value, at the same path and with the same indentation.  No value may contain another one.

    Raises:
        LookupError: a path is not in the document.
    """
    plain, spans = _blank_comments(text), []
    start = len(plain) - len(plain.lstrip())
    index = cache(lambda begin: {member.key: member for member in _list_members(plain, begin, "")})
    for path, edit in edits.items():
        begin = end = start
        for key in path:
            _, _, begin, end = index(begin)[key]
        spans.append((begin, end, path, edit))
    newline, indent, parts, offset = _find_newline(text), _find_indent(plain), [], 0
    for begin, end, path, edit in sorted(spans, key=lambda span: span[0]):
        head = f"{{{newline}{indent}{':{'.join(map(json.dumps, path))}:{newline}{_find_margin(text, begin)}"
        parts += [text[offset:begin], edit(head + text[begin:end] + "}" * len(path))[len(head) : -len(path)]]
        offset = end
    return "".join([*parts, text[offset:]])


def _blank_comments(text: str) -> str:
    """Plain JSON in which every value has the same position."""
    return blank_comments(f" {text[1:]}" if text.startswith("\ufeff") else text)


def _find_comma(text: str, begin: int, end: int) -> int | None:
    return next((match.start() for match in _COMMENT_OR_COMMA.finditer(text, begin, end) if match[0] == ","), None)


def _list_members(plain: str, begin: int, key: str | int) -> list[_Member]:
    """The members of the object, or the elements of the array, that starts at `begin` and could contain the key."""
    is_object = isinstance(key, str)
    if plain[begin] != ("{" if is_object else "["):
        raise LookupError(key)

    spans, depth, start = [], 0, 0
    for token in _TOKEN.finditer(plain, begin + 1):
        if not depth:
            start = token.start()
        depth += (token[0] in ("{", "[")) - (token[0] in ("}", "]"))
        if depth < 0:
            break
        if not depth:
            spans.append((start, token.end()))

    if not is_object:
        return [_Member(index, span[0], *span) for index, span in enumerate(spans)]
    pairs = zip(spans[::2], spans[1::2], strict=True)
    return [_Member(json.loads(plain[name[0] : name[1]]), name[0], *span) for name, span in pairs]


def _insert_member(
    text: str, plain: str, span: tuple[int, int], members: Sequence[_Member], key: str, value: object
) -> str:
    begin, end = span
    offset, newline, outer = begin + 1, _find_newline(text), _find_margin(text, begin)
    name = json.dumps(key, ensure_ascii=False)
    if members and "\n" not in text[offset : members[0].key_begin]:
        return f"{text[:offset]}{name}: {json.dumps(value, ensure_ascii=False)}, {text[offset:]}"
    if comment := _LINE_COMMENT.match(text, offset):  # it stays on the line of the brace
        offset = comment.end()
    margin = _find_margin(text, members[0].key_begin) if members else outer + _find_indent(plain)
    written = json.dumps(value, indent=_find_indent(plain), ensure_ascii=False).replace("\n", newline + margin)
    ending = "," if members else "" if "\n" in text[offset:end] else newline + outer
    return f"{text[:offset]}{newline}{margin}{name}: {written}{ending}{text[offset:]}"


def _format_value(text: str, plain: str, value: object, offset: int) -> str:
    written = json.dumps(value, indent=_find_indent(plain), ensure_ascii=False)
    return written.replace("\n", _find_newline(text) + _find_margin(text, offset))


def _find_newline(text: str) -> str:
    return "\r\n" if "\r\n" in text else "\n"


def _find_indent(plain: str) -> str:
    """One level of the document's indentation."""
    match = re.search(r'\n([ \t]+)"', plain)
    return match[1] if match else "  "


def _find_margin(text: str, offset: int) -> str:
    """The indentation of the line that contains this position."""
    match = _INDENT.match(text, text.rfind("\n", 0, offset) + 1)
    return match[0] if match else ""
