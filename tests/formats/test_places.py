"""Every value of every format: read as its tool reads it, and rewritten so that the tool reads just that, exactly."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from factorywager.errors import ArgumentValueError
from factorywager.formats.found import FoundValue, rewrite_values
from factorywager.formats.registry import by_name
from harness.plugin.repeats import often

from .tools import TOOLS, Tool

pytestmark = pytest.mark.external

REFERENCE = "fw://com.factorywager.cli/db-password"

_CHARACTERS = st.characters(exclude_categories=["Cs"], exclude_characters="\0")
TEXT = st.one_of(
    st.text(_CHARACTERS, max_size=40),
    st.text("ab \t\r\n'\"\\$`{}#;:=,%@/-[]&*!|>?<~\x85\u2028ü🔑", max_size=20),
    st.sampled_from(["", REFERENCE, "true", "null", "1", "1e3", "~", "- a", "a: b", "${A}", "#", "\\", "'", '"']),
)
SAMPLES = [
    pytest.param(tool, sample, id=f"{tool.format}-{number}")
    for tool in TOOLS
    for number, sample in enumerate(tool.samples, 1)
]


@pytest.mark.parametrize(("tool", "sample"), SAMPLES)
def test_parsed_values_match_the_formats_own_tool(tool: Tool, sample: bytes) -> None:
    found_values = by_name(tool.format).read(sample, "any", {})
    assert {found.key: found.value for found in found_values} == tool.read(sample)
    assert len({found.key for found in found_values}) == len(found_values)
    places = [place for found in found_values for place in found.slots]
    assert places
    for one, other in zip(sorted(places), sorted(places)[1:], strict=False):
        assert one.begin <= one.end <= other.begin


@pytest.mark.parametrize(("tool", "sample"), SAMPLES)
def test_reported_line_number_matches_the_values_position(tool: Tool, sample: bytes) -> None:
    for found in by_name(tool.format).read(sample, "any", {}):
        if found.line is not None and found.slots:
            assert found.line in [sample.count(b"\n", 0, place.begin) + 1 for place in found.slots]


@pytest.mark.parametrize("tool", TOOLS, ids=lambda tool: tool.format)
@settings(max_examples=15)
@given(data=st.data())
def test_rewritten_value_is_read_back_by_the_formats_own_tool(tool: Tool, data: st.DataObject) -> None:
    check_rewriting(tool, data)


@pytest.mark.long
@pytest.mark.parametrize("tool", TOOLS, ids=lambda tool: tool.format)
@settings(max_examples=often(800))
@given(data=st.data())
def test_rewritten_value_is_read_back_by_the_formats_own_tool_long_run(tool: Tool, data: st.DataObject) -> None:
    check_rewriting(tool, data)


def check_rewriting(tool: Tool, data: st.DataObject) -> None:
    sample = data.draw(st.sampled_from(tool.samples))
    found_values = [found for found in by_name(tool.format).read(sample, "any", {}) if found.slots]
    found = data.draw(st.sampled_from(found_values), label="found")
    text = data.draw(TEXT, label="text")
    if not tool.holds(found.key, text):
        with pytest.raises(ArgumentValueError) as caught:
            rewrite_values(sample, [(found, text)])
        assert caught.value.message.startswith(("cannot write a value with", "cannot write a value containing"))
        return
    changed = rewrite_values(sample, [(found, text)])
    dependent = [one.key for one in found_values if any("changes with it" in remark for remark in one.remarks)]
    before, after = (_without(values, found.key, *dependent) for values in (tool.read(sample), tool.read(changed)))
    assert after == before
    assert tool.read(changed).get(found.key, "") == text
    unchanged = [sample[slice(*span)] for span in _between(sample, found)]
    at = 0
    for piece in unchanged:
        at = changed.index(piece, at) + len(piece)


def _without(values: dict[str, str], *keys: str) -> dict[str, str]:
    return {name: value for name, value in values.items() if name not in keys}


def _between(sample: bytes, found: FoundValue) -> list[tuple[int, int]]:
    """What stands outside of the places of one value."""
    edges = [0, *(edge for place in sorted(found.slots) for edge in place[:2]), len(sample)]
    return list(zip(edges[::2], edges[1::2], strict=True))


@pytest.mark.parametrize(("tool", "sample"), SAMPLES)
def test_all_values_of_a_file_can_be_replaced_at_once(tool: Tool, sample: bytes) -> None:
    """What a migration does: references for all, then nothing for all; and the same text again restores the file."""
    found_values = [found for found in by_name(tool.format).read(sample, "any", {}) if found.slots]
    for text in (REFERENCE, ""):
        after = tool.read(rewrite_values(sample, [(found, text) for found in found_values]))
        assert {found.key: after.get(found.key, "") for found in found_values} == dict.fromkeys(
            [f.key for f in found_values], text
        )
    assert rewrite_values(sample, []) == sample
