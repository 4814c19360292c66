"""No test file is imported. What test files share is in a helper module beside them, or in a conftest.py."""

import re
from pathlib import Path

import pytest

TESTS = Path(__file__).parents[1]
_IMPORT = re.compile(r"^ *(?:from [\w.]+ )?import (?:\([^)]*\)|[\w., ]+)", re.MULTILINE)


def find_test_imports(text):
    return [statement for statement in _IMPORT.findall(text) if re.search(r"\btest_\w", statement)]


@pytest.mark.parametrize(
    "statement",
    [
        "from .test_a import b",
        "    from rules.test_a import b",
        "from . import a, test_b",
        "from . import (\n    a,\n    test_b,\n)",
        "import rules.test_a",
    ],
)
def test_find_test_imports_detects_every_form_of_import_statement(statement):
    assert find_test_imports(f"import pytest\n{statement}\n") == [statement]


def test_no_test_file_is_imported():
    imports = [
        f"{path.relative_to(TESTS)}: {statement}"
        for path in TESTS.rglob("*.py")
        if {"released", "peers"}.isdisjoint(path.relative_to(TESTS).parts)
        for statement in find_test_imports(path.read_text("utf-8"))
    ]
    assert imports == []
