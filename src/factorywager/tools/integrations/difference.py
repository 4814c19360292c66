"""The changes in a text, for people: removed and added lines, without any value that was there."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from difflib import SequenceMatcher
from itertools import takewhile
from typing import Any, Final

from ...errors import ConflictError
from ...formats.json_editing import load_json
from .change import written_json

_COMMENT: Final = re.compile(rb"\s*[;#]")
_VALUE: Final = re.compile(r"([=:]\s*)\S.*")


def shown(before: str, after: str, signs: str = "-+") -> list[str]:
    """Lines that begin with ``-`` or ``+``; those that only moved to the side, and bare brackets, are left out."""
    before, after = _laid_out(before), _laid_out(after)
    old, new = ([line.strip().removesuffix(",") for line in text.splitlines()] for text in (before, after))
    written = [line.removesuffix(",").expandtabs(4) for line in after.splitlines()]
    lines = []
    for act, begin, end, first, last in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if act != "equal":
            lines += [f"{signs[0]} {_hidden(line)}" for line in old[begin:end]]
            lines += [
                f"{signs[1]} {_hidden(written[at]) if new[at] in old else written[at]}" for at in range(first, last)
            ]
    return [line for line in lines if any(map(str.isalnum, line))]


def _hidden(line: str) -> str:
    return _VALUE.sub(r"\1…", line)


def _laid_out(text: str) -> str:
    """JSON with a member on each line: if a file has all on one, every other login of it would be shown as new."""
    try:
        return json.dumps(load_json(text), indent=4, ensure_ascii=False)
    except (ValueError, RecursionError):
        return text


def taken_back(present: bytes | None, before: bytes | None, after: bytes, path: str) -> bytes | None:
    """Undo a change of a file, and keep later changes elsewhere in it.

    Raises:
        ConflictError: the lines of the change are no longer there, or stand there twice.
    """
    if present in (after, before):
        return before
    now, old, new = ((text or b"").splitlines(keepends=True) for text in (present, before, after))
    begin = 0
    while begin < min(len(old), len(new)) and old[begin] == new[begin]:
        begin += 1
    end = 0
    while end < min(len(old), len(new)) - begin and old[-1 - end] == new[-1 - end]:
        end += 1
    gone, come = old[begin : len(old) - end], new[begin : len(new) - end]
    places = [at for at in range(len(now) - len(come) + 1) if come and now[at : at + len(come)] == come]
    if len(places) != 1:
        ours, back = [line for line in come if line not in gone], [line for line in gone if line not in come]
        if ours and all(map(_COMMENT.match, ours)) and not {*ours} & {*now} and not _names(back) & _names(now):
            return b"".join([*now, *back])  # npm leaves out every comment when it writes its file anew
        back_to = None if len(places) > 1 else _json_back(present, before, after) or _hunks_back(now, old, new)
        if back_to is None:
            raise ConflictError(
                f"cannot restore {path}: it has been edited since `fw integrate` changed it",
                hint="remove the lines that mention factorywager by hand",
            )
        return back_to
    return b"".join([*now[: places[0]], *gone, *now[places[0] + len(come) :]])


def _json_back(present: bytes | None, before: bytes | None, after: bytes) -> bytes | None:
    """A JSON object whose members are as before where the change is still there; ``None`` if that is not possible."""
    try:
        now, old, new = (json.loads(text or b"{}") for text in (present, before, after))
        document = _members_back(now, old, new)
    except (ValueError, RecursionError, AttributeError):
        return None
    return written_json(document, (present or b"").decode("utf-8", "replace")).encode()


def _members_back(now: dict[str, Any], old: dict[str, Any], new: dict[str, Any]) -> dict[str, Any]:
    """
    Raises:
        ValueError: a member that the change has touched is another one by now.
    """
    back = dict(now)
    for name in {**old, **new}:
        was, made, there = (each.get(name) for each in (old, new, now))
        if was in (made, there) or (there is None and made is not None):
            continue
        if there != made:
            inner = [each or {} for each in (there, was, made)]
            if not all(isinstance(each, dict) for each in inner):
                raise ValueError(name)
            was = _members_back(*inner) or was
        if was is None:
            del back[name]
        else:
            back[name] = was
    return back


def _hunks_back(now: list[bytes], old: list[bytes], new: list[bytes]) -> bytes | None:
    """Each place of the change taken back by itself; ``None`` if one of them cannot be found."""
    same = {
        block.a + at: block.b + at
        for block in SequenceMatcher(None, new, now, autojunk=False).get_matching_blocks()
        for at in range(block.size)
    }
    steps = []
    for act, begin, end, first, last in SequenceMatcher(None, new, old, autojunk=False).get_opcodes():
        if act == "equal":
            continue
        come, gone = new[begin:end], old[first:last]
        if come:
            places = [at for at in range(len(now) - len(come) + 1) if now[at : at + len(come)] == come]
        elif not new:
            places = [len(now)]  # a newer line counts more
        else:
            places = [same[begin - 1] + 1] if begin - 1 in same else [same[begin]] if begin in same else []
            places = [at for at in places if _head(now, at) == _head(new, begin) and not _has_again(now, at, gone)]
        if len(places) != 1:
            return None
        steps.append((places[0], len(come), gone))
    for at, length, gone in sorted(steps, key=lambda step: step[0], reverse=True):
        now = [*now[:at], *gone, *now[at + length :]]
    return b"".join(now)


def _head(lines: list[bytes], at: int) -> bytes:
    """The first line of the section in which a place is."""
    return next((line.strip() for line in reversed(lines[:at]) if line.lstrip().startswith(b"[")), b"")


def _has_again(lines: list[bytes], at: int, gone: list[bytes]) -> bool:
    """Whether the section has a newer value for one of these lines."""
    rest = takewhile(lambda line: not line.lstrip().startswith(b"["), lines[at:])
    return bool((_names(gone) & _names(rest)) - {b""})


def _names(lines: Iterable[bytes]) -> set[bytes]:
    return {line.partition(b"=")[0].strip() for line in lines}
