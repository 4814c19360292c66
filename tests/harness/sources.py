"""`trees`: the library's modules as syntax trees, parsed once for all tests of a process that look at them."""

import ast
import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path

import factorywager

ROOT = Path(factorywager.__file__).parent


def trees(pattern: str = "") -> Mapping[str, ast.Module]:
    """Those in whose text the pattern is found, because parsing all takes seconds; by path: ``flow/forks.py``."""
    return {name: _parsed(text) for name, text in texts().items() if re.search(pattern, text)}


@cache
def texts() -> Mapping[str, str]:
    """The text of every module, by path."""
    return {path.relative_to(ROOT).as_posix(): path.read_text("utf-8") for path in sorted(ROOT.rglob("*.py"))}


@cache
def _parsed(text: str) -> ast.Module:
    return ast.parse(text)
