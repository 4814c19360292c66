"""References inside a text: where they start and end, and that each is replaced only once."""

import json
from urllib.parse import unquote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.errors import CorruptError
from factorywager.model import Ref
from factorywager.model.embedded_references import find_references, replace_references, split_references
from factorywager.model.reference import Reference

_NAME = st.text(st.characters(exclude_categories=("Cs",), exclude_characters="\0"), min_size=1)
_FIELD = st.none() | st.text(st.characters(exclude_categories=("Cs",), exclude_characters="\0~/"), min_size=1).map(
    "/{}".format
)
_REFERENCE = st.builds(
    Reference,
    st.builds(Ref, _NAME, _NAME),
    st.none() | st.from_regex("[a-z0-9-]+", fullmatch=True),
    _FIELD,
    st.none() | st.integers(1, 10**17),
)
_BETWEEN = st.text(st.sampled_from(" :;,'\"(){}[]=\n"), min_size=1)


@pytest.mark.long
@given(st.lists(st.tuples(_BETWEEN, _REFERENCE), min_size=1), _BETWEEN, st.text())
def test_references_inside_a_text_are_found_and_replaced_once(
    pairs: list[tuple[str, Reference]], end: str, value: str
) -> None:
    text = "".join(f"{between}{reference}" for between, reference in pairs) + end
    assert find_references(text) == [reference for _, reference in pairs]
    values = {reference: f"fw://shop/{value}" for _, reference in pairs}  # what is put in is not read again
    assert replace_references(text, values) == "".join(f"{between}{values[each]}" for between, each in pairs) + end


@pytest.mark.long
@given(_REFERENCE, st.text())
def test_the_percent_and_json_filters_encode_the_value(reference: Reference, value: str) -> None:
    text = (
        replace_references(f"https://u:{reference}|percent@h/?x=1", {reference: value}) if value.isprintable() else ""
    )
    if text:
        assert unquote(text[len("https://u:") : -len("@h/?x=1")]) == value
    assert json.loads(replace_references(f"[{reference}|json]", {reference: value})) == [value]


@pytest.mark.long
@given(_REFERENCE)
def test_a_text_that_is_only_a_reference_is_replaced_by_its_value(reference: Reference) -> None:
    assert find_references(str(reference)) == [reference]
    assert replace_references(str(reference), {reference: "value"}) == "value"


@pytest.mark.parametrize("text", ["", "plain", "sfw://a/b", "xfw://a/b", "svn+fw://a/b", "fw:/a/b", "FW://a/b"])
def test_a_text_without_a_reference_is_unchanged(text: str) -> None:
    assert split_references(text) == [text]


@pytest.mark.parametrize(
    "text",
    [
        *(
            "x fw://",
            "x fw://a",
            "x fw://a/",
            "x fw:///b",
            "x fw://%zz/b",
            "x fw://a/%ff",
            "x fw://a/b/c",
            "x fw://a/b?x=1",
        ),
        *(
            "x fw://a/b#c",
            "http://u:fw://a/b@host",
            "x fw://a/b|upper",
            "fw://a/b?verson=1",
            "fw://a/b|percent|nothing",
        ),
        *("x fw://a/b?version=0", "x fw://a/b?version=1&version=2", "x fw://a/%00"),
    ],
)
def test_a_malformed_reference_is_rejected_without_quoting_the_text(text: str) -> None:
    with pytest.raises(CorruptError) as caught:
        split_references(text)
    assert text not in str(caught.value)


@given(st.text(st.sampled_from("fw:/ab?@#|%2=&version1field~.x ")))
def test_split_references_parses_any_text_or_raises_corrupt_error(text: str) -> None:
    try:
        parts = split_references(f"x {text} fw://{text}")
    except CorruptError:
        return
    assert replace_references(f"x {text}", dict.fromkeys(find_references(f"x {text}"), "")).startswith("x ")
    assert parts
