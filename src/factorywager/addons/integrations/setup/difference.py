"""Show the changes to a configuration file as removed and added lines, with the old values masked."""

from __future__ import annotations

import json
import re
from difflib import SequenceMatcher
from typing import Final

from ....formats.json_editing import load_json

_VALUE: Final = re.compile(r"([=:]\s*)\S.*")


def format_diff(before: str, after: str, signs: str = "-+", *, punctuate: bool = False) -> list[str]:
    """Return the ``-`` and ``+`` lines, without indentation-only changes and bare brackets.

    Args:
        punctuate: show added JSON with its commas and brackets.
    """
    before, after = _reindent_json(before), _reindent_json(after)
    old, new = ([line.strip().removesuffix(",") for line in text.splitlines()] for text in (before, after))
    whole = [line.expandtabs(4) for line in after.splitlines()]
    written = [line.removesuffix(",") for line in whole]
    closers = _find_closers(after) if punctuate else {}
    lines, added = [], set[int]()
    for opcode, begin, end, first, last in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if opcode != "equal":
            removed = (_mask_value(line) for line in old[begin:end])
            lines += [f"{signs[0]} {line}" for line in removed if _has_words(line)]
            added |= {at for at in range(first, last) if _has_words(new[at]) or at in closers}
        for at in range(first, last):
            if at not in added:
                continue
            if at in closers:
                added.add(closers[at])
            is_moved = new[at] in old and at not in closers
            comma = "," if closers and written[at] != whole[at] else ""
            lines.append(f"{signs[1]} {_mask_value(written[at]) if is_moved else written[at]}{comma}")
    return lines


def _has_words(line: str) -> bool:
    return any(map(str.isalnum, line))


def _find_closers(text: str) -> dict[int, int]:
    """For each line of reindented JSON that opens a bracket, the line that closes it.  Empty for other formats."""
    try:
        json.loads(text)
    except (ValueError, RecursionError):
        return {}
    closers, opened = {}, []
    for number, line in enumerate(text.splitlines()):
        if line.endswith(("{", "[")):
            opened.append(number)
        elif opened and line.strip().removesuffix(",") in ("}", "]"):
            closers[opened.pop()] = number
    return closers


def _mask_value(line: str) -> str:
    return _VALUE.sub(r"\1…", line)


def _reindent_json(text: str) -> str:
    """JSON with a member on each line: if a file has all on one, every other login of it would be shown as new."""
    try:
        return json.dumps(load_json(text), indent=4, ensure_ascii=False)
    except (ValueError, RecursionError):
        return text
