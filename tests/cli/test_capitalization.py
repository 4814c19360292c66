"""A result starts with a capital; the text after ``error:``, ``warning:`` or ``hint:`` starts in lower case.

This reads the source, so it also covers messages that are hard to provoke.  It follows a message within one function,
and accepts one that starts with a name, such as a secret's.
"""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import factorywager

_SOURCE = Path(factorywager.__file__).parent

# Their results still start in lower case.
_EXEMPT = ("contrib/",)
_NOTE_POSITIONS = {"build_rotations_result": 2, "make_status_result": 1}  # they pass an argument on to `Result`
_PROPER_NOUNS = {
    "Azure",
    "Conjur",
    "Credential",
    "Google",
    "Honcho",
    "Infisical",
    "Kubernetes",
    "Node",
    "Redis",
    "Turborepo",
    "Vercel",
    "Windows",
}
_AS_IN_BUN = {"Expected", "Got"}  # the library's errors about arguments


def _list_openings(node: ast.AST, function: ast.AST, seen: frozenset[str] = frozenset()) -> Iterator[str]:
    """The texts that an expression's messages can start with, as far as its function tells."""
    parts: list[ast.AST] = []
    match node:
        case ast.Constant(value=str(text)):
            yield text
        case ast.Call(func=ast.Attribute(attr="past_or_would")):
            yield "would "
        case ast.JoinedStr(values=[part, *_]) | ast.BinOp(left=part):
            parts = [part]
        case (
            ast.FormattedValue(value=part)
            | ast.Starred(value=part)
            | ast.ListComp(elt=part)
            | ast.GeneratorExp(elt=part)
        ):
            parts = [part]
        case ast.IfExp():
            parts = [node.body, node.orelse]
        case ast.List(elts=items) | ast.Tuple(elts=items) | ast.BoolOp(values=items):
            parts = list(items)
        case ast.Name(id=name) if name not in seen:
            parts, seen = list(_list_values(name, function)), seen | {name}
    for part in parts:
        yield from _list_openings(part, function, seen)


def _list_values(name: str, function: ast.AST) -> Iterator[ast.AST]:
    for node in ast.walk(function):
        match node:
            case ast.Assign(targets=[ast.Name(id=target)], value=value) if target == name:
                yield value
            case ast.AugAssign(
                target=ast.Name(id=target), value=ast.List() | ast.ListComp() | ast.IfExp(body=ast.List()) as value
            ) if target == name:
                yield value
            case ast.Call(func=ast.Attribute(value=ast.Name(id=target), attr="append"), args=[value]) if target == name:
                yield value


def _find_outliers(source: str, *, checks_results: bool = True) -> Iterator[str]:
    for function in (each for each in ast.walk(ast.parse(source)) if isinstance(each, ast.FunctionDef)):
        for call in (each for each in ast.walk(function) if isinstance(each, ast.Call)):
            name = getattr(call.func, "attr", getattr(call.func, "id", ""))
            results = [each.value for each in call.keywords if name == "Result" and each.arg in ("note", "answer")]
            results += call.args[:1] if name == "note" else []
            results += call.args[_NOTE_POSITIONS[name] :][:1] if name in _NOTE_POSITIONS else []
            labeled = [each.value for each in call.keywords if each.arg == "hint"]
            labeled += call.args[:1] if name == "warning" or name.endswith("Error") else []
            for text in (text for each in results if checks_results for text in _list_openings(each, function)):
                if text[:1].islower():
                    yield f"{call.lineno}: {text}"
            for text in (text for each in labeled for text in _list_openings(each, function)):
                if (word := re.match(r"([A-Z][a-z]*) ", text)) and word[1] not in _PROPER_NOUNS | _AS_IN_BUN:
                    yield f"{call.lineno}: {text}"


@pytest.mark.long
def test_every_message_follows_the_style() -> None:
    found = []
    for path in sorted(_SOURCE.rglob("*.py")):
        name = path.relative_to(_SOURCE).as_posix()
        outliers = _find_outliers(path.read_text("utf-8"), checks_results=not name.startswith(_EXEMPT))
        found += [f"{name}:{each}" for each in outliers]
    assert not found, "\n".join(found)


@pytest.mark.parametrize(
    ("code", "is_outlier"),
    [
        ("Result(note='stored it')", True),
        ("Result(note=f'{options.past_or_would(a, b)} it')", True),
        ("notes = []; notes.append('stored it'); Result(note=notes)", True),
        ("make_status_result(status, 'locked it')", True),
        ("output.warning('It failed')", True),
        ("NotFoundError('not found', hint='Run this')", True),
        ("Result(note=f'{options.past_or_would(a, b).capitalize()} it.')", False),
        ("Result(answer=f'{name} is unchanged.')", False),
        ("NotFoundError('API_KEY not found', hint='run this')", False),
    ],
)
def test_style_check_detects_wrongly_capitalized_messages(code: str, is_outlier: bool) -> None:
    assert bool(list(_find_outliers(f"def run(): {code}"))) == is_outlier
