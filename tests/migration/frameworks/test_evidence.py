"""Each supported package has a row in the table, or the support matrix says that it is assumed."""

import re
from pathlib import Path

from factorywager.project.survey import loaders as detection
from factorywager.project.survey.loaders import dependencies

from .rows import DEPENDENCY_ROWS

MATRIX = Path(__file__).parents[3] / "docs/reference/platforms.md"


def _list_assumed_in_matrix() -> set[str]:
    text = MATRIX.read_text(encoding="utf-8")
    (sentence,) = re.findall(r"These are assumed[^:]*:([^.]*)\.", text)
    return {name.strip() for name in re.split(r",| and ", " ".join(sentence.split()))}


def test_each_framework_and_library_has_a_row_or_is_assumed():
    assumed = _list_assumed_in_matrix()
    for table in (dependencies._FRAMEWORKS, dependencies._LIBRARIES):
        for language, packages in table.items():
            for name in packages:
                tool = dependencies._find_tool(name)
                has_row = name in DEPENDENCY_ROWS[language]
                assert has_row or tool.title in assumed, f"{name} needs a row in rows.py, or a line in the matrix"
                assert tool.is_checked == has_row, name


def test_the_support_matrix_lists_exactly_the_tools_that_the_source_assumes():
    sources = [path.read_text(encoding="utf-8") for path in Path(detection.__file__).parent.glob("*.py")]
    assert set(re.findall(r'assume_tool\("(.+?)"', "\n".join(sources))) == _list_assumed_in_matrix()
