"""Show the changes to a configuration file as removed and added lines, with the old values masked."""

from __future__ import annotations

import json
import re
from difflib import SequenceMatcher
from typing import Final

from ....formats.json_editing import load_json

_VALUE: Final = re.compile(r"([=:]\s*)\S.*")


def format_diff(before: str, after: str, signs: str = "-+") -> list[str]:
    """Return the ``-`` and ``+`` lines, without indentation-only changes and bare brackets."""
    before, after = _reindent_json(before), _reindent_json(after)
    old, new = ([line.strip().removesuffix(",") for line in text.splitlines()] for text in (before, after))
    written = [line.removesuffix(",").expandtabs(4) for line in after.splitlines()]
    lines = []
    for opcode, begin, end, first, last in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if opcode != "equal":
            lines += [f"{signs[0]} {_mask_value(line)}" for line in old[begin:end]]
            lines += [
                f"{signs[1]} {_mask_value(written[at]) if new[at] in old else written[at]}" for at in range(first, last)
            ]
    return [line for line in lines if any(map(str.isalnum, line))]


def _mask_value(line: str) -> str:
    return _VALUE.sub(r"\1…", line)


def _reindent_json(text: str) -> str:
    """JSON with a member on each line: if a file has all on one, every other login of it would be shown as new."""
    try:
        return json.dumps(load_json(text), indent=4, ensure_ascii=False)
    except (ValueError, RecursionError):
        return text
