"""Show the changes to a configuration file as removed and added lines, with the old values masked."""

import json
import re
from difflib import SequenceMatcher
from typing import Final

from factorywager.formats.names import may_be_secret
from factorywager.formats.structured.json_editing import load_json

_VALUE: Final = re.compile(r"([=:]\s*)\S.*")
_URL_LOGIN: Final = re.compile(r'(?<=://)[^/\s"]+(?=@)')


def format_diff(before: str, after: str, signs: str = "-+", *, punctuate: bool = False) -> list[str]:
    """Return the ``-`` and ``+`` lines, without indentation-only changes and bare brackets.

    Args:
        punctuate: show added JSON with its commas and brackets.
    """
    before = _reindent_json(before)
    after = _reindent_json(after)
    old = _list_bare_lines(before)
    new = _list_bare_lines(after)
    indented_lines = after.splitlines()
    closers = _find_closers(after) if punctuate else {}

    lines = []
    numbers_to_show: set[int] = set()
    for opcode, old_start, old_end, new_start, new_end in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        numbers = range(new_start, new_end)
        if opcode != "equal":
            removed = map(_mask_value, old[old_start:old_end])
            lines += [f"{signs[0]} {line}" for line in removed if _has_words(line)]
            numbers_to_show |= {number for number in numbers if _has_words(new[number]) or number in closers}

        for number in numbers:
            if number not in numbers_to_show:
                continue
            # An added `"credHelpers": {` is shown with its `}`, even if the comparison takes that for an old line.
            opens_bracket = number in closers
            if opens_bracket:
                numbers_to_show.add(closers[number])
            # A comment that is kept from a removed line may be a spare token.
            if new[number].startswith("#") and any(line.endswith(new[number]) for line in old if line != new[number]):
                lines.append(f"{signs[1]} # …")
                continue
            # A line that has only moved is the user's, and may hold a credential.
            should_mask = new[number] in old and not opens_bracket
            added = _format_added_line(indented_lines[number], should_mask=should_mask, keeps_comma=bool(closers))
            lines.append(f"{signs[1]} {added}")
    return lines


def _list_bare_lines(text: str) -> list[str]:
    """Return the lines without indentation and trailing commas, which do not count as changes."""
    return [line.strip().removesuffix(",") for line in text.splitlines()]


def _format_added_line(line: str, *, should_mask: bool, keeps_comma: bool) -> str:
    content = line.expandtabs(4).removesuffix(",")
    comma = "," if keeps_comma and line.endswith(",") else ""
    return (_mask_value(content) if should_mask else _URL_LOGIN.sub(_mask_login, content)) + comma


def _mask_login(login: re.Match[str]) -> str:
    """Hide more than a username. A changed line can have a second URL, whose secret has not moved."""
    return "…" if {":", "@"} & {*login[0]} or may_be_secret(login[0]) else login[0]


def _has_words(line: str) -> bool:
    return any(map(str.isalnum, line))


def _find_closers(text: str) -> dict[int, int]:
    """For each line of reindented JSON that opens a bracket, the line that closes it.  Empty for other formats."""
    try:
        json.loads(text)
    except ValueError, RecursionError:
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
    except ValueError, RecursionError:
        return text
