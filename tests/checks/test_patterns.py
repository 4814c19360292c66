"""Every group with a possessive quantifier is atomic: ``(?>ab?c)*+``.

Before Python 3.11.5, any other keeps the characters of a repetition that failed halfway (python/cpython#106052).
"""

from __future__ import annotations

import ast
import re

import pytest

from harness.sources import trees

_POSSESSIVE = r"(?:[*+?]|\{+[\w,{}]*\})\+"
_TOKEN = re.compile(rf"\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\(\)|\((?:\?>)?|\)(?:{_POSSESSIVE})?", re.DOTALL)


def has_unsafe_group(pattern):
    openings = []
    for token in _TOKEN.findall(pattern):
        if token in ("(", "(?>"):
            openings.append(token)
        elif token.startswith(")"):
            opening = openings.pop() if openings else None
            if token != ")" and opening != "(?>":
                return True
    return False


def list_strings(node):
    """The literals below a node. A field of an f-string becomes ``0``."""
    if isinstance(node, ast.JoinedStr):
        return ["".join(part.value if isinstance(part, ast.Constant) else "0" for part in node.values)]
    if isinstance(node, ast.Constant):
        return [node.value.decode("latin-1") if isinstance(node.value, bytes) else str(node.value)]
    return [text for child in ast.iter_child_nodes(node) for text in list_strings(child)]


@pytest.mark.parametrize("pattern", ["(?:ab?c)*+", "(a(?>b))++", r"(?:[)]\)){0,3}+", "(?>(?:ab)?+)*+"])
def test_check_detects_a_non_atomic_possessive_group(pattern):
    assert has_unsafe_group(pattern)


def test_every_possessive_group_is_atomic():
    modules = trees(rf"\){_POSSESSIVE}")
    assert "model/utf8.py" in modules
    assert [name for name, tree in modules.items() if any(map(has_unsafe_group, list_strings(tree)))] == []
