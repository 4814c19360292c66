"""Tell whether a shell script reaches a command that depends on tests such as ``[ -z "$API_KEY" ]``."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Mapping
from fnmatch import fnmatchcase
from itertools import batched
from typing import Final

from factorywager.model.named_tuple import NamedTuple

_TEST: Final = r"\[\[? (.*?)(?: \]\]?)?|(.*) \]\]|test (.*)"  # `[[ A && B ]]` arrives in two parts
_QUESTION: Final = r"(?:test|command|which|type|hash|\w+_\w+)\b"  # the last is a function, such as `is_local`
_EARLIER_STEP: Final = rf"(?:\A|(?<=&&))\s*(?!{_QUESTION})(?=[\w./])(?:(?!&&|\|\||grep )[^\[])*(?=&&)"
_CASE_ARM: Final = r"\(?([^()]+)\)\s*(.*)"
_FUNCTION: Final = r"function +([\w-]+)(?: *\(\))? *\{|([\w-]+) *\(\) *\{"
_ENDING: Final = r"(?:\A|&&|\|\||\{) *(?:\w+=\S* +)*(exit(?: 0| \$\?)?\Z|return(?: 0)?\Z|exec +[^\s\d<>&])"
_VARIABLE: Final = r"\$+\{?(\w+)(?::?-([\w.-]*))?\}?"
_SET_BY_SHELL: Final = r"BASH\w*|ZSH\w*|OSTYPE|HOSTNAME|E?UID|PWD"
_UNREAD_SOURCE: Final = r"(?m)(?:^|[;&|{]|\b(?:then|else|do))[ \t]*(?:source|\.) +\"?\$(?!.*(?:/activate|\.env)\b)"

type _Conditions = list[tuple[str, bool]]  # each test has the outcome that leads to the command


class _Block(NamedTuple):
    """An ``if``, a function or a pair of braces.

    Attributes:
        endings: its commands that end the script, such as ``exec``, each with all of its conditions.
    """

    conditions: _Conditions
    endings: list[tuple[str, _Conditions]]
    function: str = ""


def is_reached(before: str, scripts: str, environment: Mapping[str, str]) -> bool:
    """Return true only if every test that leads to a command is known to do so, and the script has not ended.

    Args:
        before: its script, up to the command.
        scripts: all code that may have run by then.
        environment: the script's variables, and its arguments under ``1`` to ``9`` if they are known.
    """
    blocks = _read_blocks(before)
    if _meets(_list_conditions(blocks), scripts, environment) is not True:
        return False
    if any(_may_end(*ending, scripts, environment) for block in blocks for ending in block.endings):
        return False
    return all(_is_called(block.function, scripts, environment) for block in blocks if block.function)


def _meets(conditions: _Conditions, scripts: str, environment: Mapping[str, str]) -> bool | None:
    """Whether each test has its outcome; ``None`` if it is not known."""
    is_known = True
    for test, wanted in conditions:
        outcome = _evaluate(test, scripts, environment)
        if outcome is (not wanted):
            return False
        is_known &= outcome is not None
    return True if is_known else None


def _may_end(command: str, conditions: _Conditions, scripts: str, environment: Mapping[str, str]) -> bool:
    is_met = _meets(conditions, scripts, environment)
    # An `exit` that may not happen is usually for `--help` or a failed check, and not for another environment.
    return not command.startswith("exit") if is_met is None else is_met


def _is_called(function: str, scripts: str, environment: Mapping[str, str]) -> bool:
    """Whether a function is called outside of any block, and without arguments that would hide the script's."""
    call = re.search(rf'(?m)^{function}(?: "\$@")?$', scripts)
    return call is not None and is_reached(scripts[: call.start()], scripts[: call.start()], environment)


def _list_conditions(blocks: list[_Block]) -> _Conditions:
    return [condition for block in blocks for condition in block.conditions]


def _read_blocks(before: str) -> list[_Block]:
    """Return the blocks that enclose the next command."""
    blocks = [_Block([], [])]
    statement = ""
    for text in _list_statements(before):
        top = blocks[-1]
        if ending := re.search(_ENDING, statement):  # the previous one, because the last is the command itself
            top.endings.append((ending[1], _list_conditions(blocks) + _read_guard(statement[: ending.start(1)])))
        if re.match(r"(?:else|elif)\b", text) and top.conditions:
            top.conditions[-1] = (top.conditions[-1][0], False)
        statement = re.sub(r"\A(?:then|else|do)\b\s*", "", text)

        keyword, _, rest = statement.partition(" ")
        if keyword == "elif":
            top.conditions.append((rest, True))
        elif keyword in ("fi", "}") and len(blocks) > 1:
            blocks.pop()
            blocks[-1].endings.extend([] if top.function else top.endings)
        elif block := _open_block(statement):
            blocks.append(block)
    return [*blocks, _Block(_read_guard(statement), [])]


def _open_block(statement: str) -> _Block | None:
    if statement.startswith("if "):
        return _Block([(statement.removeprefix("if "), True)], [])
    if function := re.match(_FUNCTION, statement):
        return _Block([], [], function[1] or function[2])
    brace = re.search(r"(?:\A|&&|\|\|)\s*(\{)(?!\S)", statement)  # unlike awk's
    return _Block(_read_guard(statement[: brace.start(1)]), []) if brace else None


def _list_statements(code: str) -> list[str]:
    """Split a script, and write each ``case`` as an ``if``."""
    statements = []
    subjects = []
    for text in re.split(r"[;\n]", code.replace("\\\n", " ").replace("()\n{", "() {")):
        statement = text.strip()
        if start := re.fullmatch(r"(?:(?:then|else|do) +)?case (.+?) in\b\s*(.*)", statement):
            subjects.append(start[1])
            statements += [statement[: statement.index("case")].strip(), "if [ '' ]"]
            statement = start[2]
        if subjects and (arm := re.fullmatch(_CASE_ARM, statement)):
            statements.append("elif " + " || ".join(f"[ {subjects[-1]} = {word} ]" for word in arm[1].split("|")))
            statement = arm[2]
        if subjects and statement == "esac":
            subjects.pop()
            statement = "fi"
        statements.append(statement)
    return statements


def _read_guard(text: str) -> _Conditions:
    """Return the condition of what follows ``TEST &&`` or ``TEST ||``. A step such as ``cd app &&`` succeeds."""
    match = re.fullmatch(r"(.*)(&&|\|\|)[^&|]*", re.sub(_EARLIER_STEP, "[ true ]", text))
    return [(match[1], match[2] == "&&")] if match else []


def _evaluate(condition: str, scripts: str, environment: Mapping[str, str]) -> bool | None:
    """Return the outcome of tests that are joined by ``&&`` and ``||``; ``None`` if it is not known."""
    result: bool | None = True
    for operator, command in batched(["&&", *re.split(r"(&&|\|\|)", condition)], 2, strict=True):
        outcomes = (result, _evaluate_command(command.strip(), scripts, environment))
        decisive = operator == "||"
        if decisive in outcomes:
            result = decisive
        else:
            result = None if None in outcomes else not decisive
    return result


def _evaluate_command(command: str, scripts: str, environment: Mapping[str, str]) -> bool | None:
    test = re.fullmatch(_TEST, re.sub(r"\A! +(\[\[?|test) ", r"\1 ! ", command))
    try:
        words = shlex.split(test[1] or test[2] or test[3] or "") if test else []
    except ValueError:  # an open quote
        return None

    # A script tests for .env because it loads that file, so the folder need not be known.
    if re.fullmatch(r"(?:! )?-[efrs] .*/\.env", " ".join(words)):
        return words[0] != "!"
    return _evaluate_test([_expand(word, scripts, environment) for word in words])


def _evaluate_test(words: list[str | None]) -> bool | None:
    match words:
        case ["!", *rest]:
            outcome = _evaluate_test(rest)
            return None if outcome is None else not outcome
        case ["-z", str(value)]:
            return not value
        case ["-n", str(value)] | [str(value)]:
            return bool(value)
        case ["-d" | "-e" | "-f" | "-r" | "-s", str(path)]:
            return os.path.exists(path)
        case [str(left), "=" | "==" | "-eq" | "!=" | "-ne" as operator, str(right)]:
            return fnmatchcase(left, right) == (operator not in ("!=", "-ne"))
    return None


def _expand(word: str, scripts: str, environment: Mapping[str, str]) -> str | None:
    variable = re.fullmatch(_VARIABLE, word)
    if variable is None:
        return word if re.fullmatch(r"[\w./*!=-]*", word) else None
    value = _find_value(variable[1], scripts, environment)
    return None if value is None else value or variable[2] or ""


def _find_value(name: str, scripts: str, environment: Mapping[str, str]) -> str | None:
    """Return a variable's value, which is empty if it is unset; ``None`` if only running the script could tell."""
    if name.isdigit():
        return None if re.search(r"\bshift\b|\bset --", scripts) else environment.get(name)

    # One plain assignment, such as `STAGE=${1:-dev}` or make's `STAGE ?= dev`.
    if plain := re.search(rf"(?m)^(?:export )?{name} *([:?]?)= *\"?([^\s\"]*)\"?$", scripts):
        others = scripts[: plain.start()] + scripts[plain.end() :]
        given = _find_value(name, others, environment)
        return given if given is None or (given and plain[1] == "?") else _expand(plain[2], others, environment)

    assignment = rf"\b{name}:?=|\b(?:read|for|unset) .*\b{name}\b"
    in_makefile = rf"(?m)(?:^|export |: ){name} *[:?+]?="
    if re.fullmatch(_SET_BY_SHELL, name) or re.search(assignment, scripts) or re.search(in_makefile, scripts):
        return None
    # A file that is not among the scripts may set it, as in `. "$DIR/lib.sh"`. It rarely replaces the caller's value.
    if name not in environment and re.search(_UNREAD_SOURCE, scripts):
        return None
    return environment.get(name, "")
