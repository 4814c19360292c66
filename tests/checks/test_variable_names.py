"""No variable of the source has a name that says nothing about its contents."""

import ast

import pytest

from harness.sources import trees

VAGUE_NAMES = ("each", "found")


def list_vague_variables(tree: ast.Module) -> list[int]:
    """Return the lines that bind such a name. A class's field is no variable: it may be a released JSON key."""
    classes = [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]
    fields = {statement.target for node in classes for statement in node.body if isinstance(statement, ast.AnnAssign)}

    lines = []
    for node in ast.walk(tree):
        match node:
            case (
                ast.Name(id=name, ctx=ast.Store())
                | ast.arg(arg=name)
                | ast.ExceptHandler(name=name)
                | ast.MatchAs(name=name)
            ) if name in VAGUE_NAMES and node not in fields:
                lines.append(node.lineno)
    return lines


@pytest.mark.parametrize(
    "code",
    [
        "found = 1",
        "[each for each in names]",
        "if found := search(): pass",
        "def use(found): pass",
        "key = lambda each: each",
        "with open(path) as found: pass",
        "try: pass\nexcept OSError as found: pass",
        "match value:\n case [each]: pass",
    ],
)
def test_every_way_of_binding_a_vague_name_is_reported(code: str) -> None:
    assert len(list_vague_variables(ast.parse(code))) == 1


def test_fields_and_attributes_are_not_reported() -> None:
    assert list_vague_variables(ast.parse("class Report:\n found: int\nreport.found = 1")) == []


@pytest.mark.external  # parsing the files takes seconds
def test_no_variable_in_the_source_is_called_each_or_found() -> None:
    sources = trees(rf"\b({'|'.join(VAGUE_NAMES)})\b")
    assert [f"{path}:{line}" for path, tree in sources.items() for line in list_vague_variables(tree)] == []
