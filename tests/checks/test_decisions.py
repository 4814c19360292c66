"""No function has more decisions than a reader can follow. CONTRIBUTING.md shows how to write one.

ruff's limits count only statements, so they push the next decision into an expression. This check counts every form.
"""

import ast
from pathlib import Path

import pytest

SOURCE = Path(__file__).parents[2] / "src/factorywager"

MAX_DECISIONS = 19
MAX_EXCEPTIONS = 10

EXCEPTIONS = {
    "matching/comparison.py:match_forward": "a helper would add a call for each byte of each candidate",
    "matching/comparison.py:match_backward": "the same loop, for the bytes before the anchor",
}

_BRANCHES = (ast.If, ast.IfExp, ast.For, ast.AsyncFor, ast.While, ast.ExceptHandler, ast.match_case)


def _count_decisions(code: ast.AST) -> int:
    count = 0
    for node in ast.walk(code):
        if isinstance(node, _BRANCHES):
            count += 1
        elif isinstance(node, ast.BoolOp):
            count += len(node.values) - 1
        elif isinstance(node, ast.comprehension):
            count += 1 + len(node.ifs)
    return count


@pytest.mark.parametrize(
    ("code", "decisions"),
    [
        ("call(a == b)", 0),
        ("if a: pass\nelif b: pass\nelse: pass", 2),
        ("a if b else c", 1),
        ("a and b and (c or d)", 3),
        ("[a for b in c for a in b if a]", 3),
        ("while a:\n for b in c: pass", 2),
        ("try: pass\nexcept A: pass\nexcept B: pass", 2),
        ("match a:\n case 1: pass\n case _: pass", 2),
        ("def outer():\n def inner(): return a or b", 1),
    ],
)
def test_complexity_counter_counts_every_kind_of_branch(code: str, decisions: int) -> None:
    assert _count_decisions(ast.parse(code)) == decisions


@pytest.mark.external  # parsing every file takes seconds
def test_only_allowlisted_functions_exceed_the_branch_complexity_limit() -> None:
    too_large = [
        f"{path.relative_to(SOURCE).as_posix()}:{node.name}"
        for path in SOURCE.rglob("*.py")
        for node in ast.walk(ast.parse(path.read_bytes()))
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and _count_decisions(node) > MAX_DECISIONS
    ]
    assert sorted(too_large) == sorted(EXCEPTIONS)
    assert len(EXCEPTIONS) <= MAX_EXCEPTIONS
