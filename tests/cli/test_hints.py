"""Messages and help name commands as `fw help` does, not by a hidden alias."""

import ast
import re
from pathlib import Path

import pytest

import factorywager
from factorywager.cli.registry import DISPLAY_NAMES

pytestmark = pytest.mark.external

_HIDDEN = {*DISPLAY_NAMES, "vault", "sync", "lease", "rule", "run --broker", "export --all"} - {"allow"}
_MENTION = re.compile(rf"\bfw ({'|'.join(_HIDDEN)})(?![\w-])")


def test_no_message_names_a_hidden_alias() -> None:
    found = []
    for path in Path(factorywager.__file__).parent.rglob("*.py"):
        text = path.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(text)) if "fw" in text else ():
            if isinstance(node, ast.Constant) and isinstance(node.value, str):
                words = " ".join(node.value.split())
                found += [f"{path}:{node.lineno}: {match[0]}" for match in _MENTION.finditer(words)]
    assert found == []
