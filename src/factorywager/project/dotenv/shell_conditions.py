"""Tell whether a shell script skips a command, because of a test such as ``[ -z "$API_KEY" ]``."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from typing import Final

_TEST: Final = r"\[\[? (.*) \]\]?|test (.*)"
_VARIABLE: Final = r"\$+\{?([A-Za-z_]\w*)(?::-([\w.-]*))?\}?"
_SET_BY_SHELL: Final = r"BASH\w*|ZSH\w*|OSTYPE|HOSTNAME|E?UID|PWD"
_UNREAD_SOURCE: Final = r"(?m)(?:^|[;&|{]|\b(?:then|else|do))[ \t]*(?:source|\.) +\"?\$(?!.*(?:/activate|\.env)\b)"


def is_skipped(before: str, scripts: str, environment: Mapping[str, str]) -> bool:
    """Return true only if the environment rules out a command.

    Args:
        before: its script, up to the command.
        scripts: all code that may have run by then.
    """
    return any(_evaluate(test, scripts, environment) is (not outcome) for test, outcome in _list_conditions(before))


def _list_conditions(before: str) -> list[tuple[str, bool]]:
    """Return the tests on which the next command depends, each with the outcome that leads to it."""
    blocks: list[list[tuple[str, bool]]] = [[]]
    statement = ""
    for text in re.split(r"[;\n]", before.replace("\\\n", " ")):
        statement = text.strip()
        if re.match(r"(?:else|elif)\b", statement) and blocks[-1]:
            blocks[-1][-1] = (blocks[-1][-1][0], False)
        statement = re.sub(r"\A(?:then|else|do)\b\s*", "", statement)

        keyword, _, rest = statement.partition(" ")
        if keyword == "if":
            blocks.append([(rest, True)])
        elif keyword == "elif":
            blocks[-1].append((rest, True))
        elif keyword in ("fi", "}") and len(blocks) > 1:
            blocks.pop()
        elif brace := re.search(r"(?:\A|&&|\|\||\(\)|\Afunction \S+)\s*(\{)(?!\S)", statement):  # unlike awk's
            blocks.append(_read_guard(statement[: brace.start(1)]))
    return [condition for block in [*blocks, _read_guard(statement)] for condition in block]


def _read_guard(text: str) -> list[tuple[str, bool]]:
    """Return the condition of what follows ``TEST &&`` or ``TEST ||``."""
    match = re.fullmatch(r"(.*)(&&|\|\|)\s*", text)
    return [(match[1], match[2] == "&&")] if match else []


def _evaluate(condition: str, scripts: str, environment: Mapping[str, str]) -> bool | None:
    """Return the outcome of tests that are joined by ``&&`` and ``||``; ``None`` if it is not known."""
    last = re.fullmatch(r"(.*)(&&|\|\|)(.*)", condition)
    if last is None:
        return _evaluate_test(condition.strip(), scripts, environment)

    outcomes = [_evaluate(last[1], scripts, environment), _evaluate(last[3], scripts, environment)]
    decisive = last[2] == "||"
    if decisive in outcomes:
        return decisive
    return None if None in outcomes else not decisive


def _evaluate_test(command: str, scripts: str, environment: Mapping[str, str]) -> bool | None:
    test = re.fullmatch(_TEST, command)
    try:
        words = shlex.split(test[1] or test[2] or "") if test else []
    except ValueError:  # an open quote
        return None

    match [_expand(word, scripts, environment) for word in words]:
        case ["-z", str(value)] | ["!", str(value)] | ["!", "-n", str(value)]:
            return not value
        case ["-n", str(value)] | [str(value)] | ["!", "-z", str(value)]:
            return bool(value)
        case [str(left), "=" | "==", str(right)]:
            return left == right
        case [str(left), "!=", str(right)]:
            return left != right
    return None


def _expand(word: str, scripts: str, environment: Mapping[str, str]) -> str | None:
    variable = re.fullmatch(_VARIABLE, word)
    if variable is None:
        return word if re.fullmatch(r"[\w.!=-]*", word) else None

    # The script may have set the variable, as with `STAGE=$1` or `read STAGE`.
    name = variable[1]
    assignment = rf"\b{name}:?=|\b(?:read|for|unset) .*\b{name}\b"
    in_makefile = rf"(?m)(?:^|export |: ){name} *[:?+]?="
    if re.fullmatch(_SET_BY_SHELL, name) or re.search(assignment, scripts) or re.search(in_makefile, scripts):
        return None
    # So may a file that is not among the scripts, as in `. "$DIR/lib.sh"`. It rarely replaces the caller's value.
    if name not in environment and re.search(_UNREAD_SOURCE, scripts):
        return None
    return environment.get(name) or variable[2] or ""
