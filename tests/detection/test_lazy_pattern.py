"""Every match of an expression has its marks, so that no match is missed for the lack of one."""

import re
from collections.abc import Iterator

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from factorywager.detection import heuristics, indirect_values, lookalikes, names, placeholders
from factorywager.detection.lazy_pattern import LazyPattern
from factorywager.formats import classification

pytestmark = pytest.mark.external

MODULES = (classification, heuristics, indirect_values, lookalikes, names, placeholders)


def _patterns(where: object) -> Iterator[LazyPattern]:
    """A pattern, or those of a table."""
    if isinstance(where, LazyPattern):
        yield where
    elif isinstance(where, tuple):
        for each in where:
            yield from _patterns(each)


PATTERNS = {
    pattern.expression: pattern
    for module in MODULES
    for value in vars(module).values()
    for pattern in _patterns(value)
    if pattern.marks
}


@pytest.mark.parametrize("expression", PATTERNS)
@settings(max_examples=5)
@given(data=st.data())
def test_prefilter_markers_miss_no_regex_match(expression: str, data: st.DataObject) -> None:
    text = data.draw(st.from_regex(re.compile(expression), fullmatch=True))
    found = LazyPattern(expression, *PATTERNS[expression].marks).search(text)
    assert found is not None


def test_markers_are_case_insensitive_if_the_regex_is() -> None:
    for text in ("my SECRET=1", "my \N{LATIN SMALL LETTER LONG S}ecret=1"):
        assert LazyPattern("(?i)secret=", "secret").search(text) is not None
    assert LazyPattern("secret=", "secret").search("my SECRET=1") is None


def test_match_requires_one_alternative_of_every_marker() -> None:
    pattern = LazyPattern("[ab]=c", ("a", "b"), "=")
    assert pattern.fullmatch("a c") is None
    assert pattern.sub("", "= c") == "= c"
    assert list(pattern.finditer("a")) == []
    assert pattern.match("b=c") is not None
