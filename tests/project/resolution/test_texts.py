"""References in texts: found where they stand, ended where they end, replaced once."""

from __future__ import annotations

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
def test_references_between_other_characters(pairs: list[tuple[str, Reference]], end: str, value: str) -> None:
    text = "".join(f"{between}{reference}" for between, reference in pairs) + end
    assert find_references(text) == [reference for _, reference in pairs]
    values = {reference: f"fw://shop/{value}" for _, reference in pairs}  # what is put in is not read again
    assert replace_references(text, values) == "".join(f"{between}{values[each]}" for between, each in pairs) + end


@pytest.mark.long
@given(_REFERENCE, st.text())
def test_filters(reference: Reference, value: str) -> None:
    text = (
        replace_references(f"https://u:{reference}|percent@h/?x=1", {reference: value}) if value.isprintable() else ""
    )
    if text:
        assert unquote(text[len("https://u:") : -len("@h/?x=1")]) == value
    assert json.loads(replace_references(f"[{reference}|json]", {reference: value})) == [value]


@pytest.mark.long
@given(_REFERENCE)
def test_a_reference_alone(reference: Reference) -> None:
    assert find_references(str(reference)) == [reference]
    assert replace_references(str(reference), {reference: "value"}) == "value"


@pytest.mark.parametrize("text", ["", "plain", "sfw://a/b", "xfw://a/b", "svn+fw://a/b", "fw:/a/b", "FW://a/b"])
def test_what_is_no_reference_stays(text: str) -> None:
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
def test_what_only_looks_like_one_is_refused_and_not_repeated(text: str) -> None:
    with pytest.raises(CorruptError) as caught:
        split_references(text)
    assert text not in str(caught.value)


@given(st.text(st.sampled_from("fw:/ab?@#|%2=&version1field~.x ")))
def test_any_text_is_read_or_refused(text: str) -> None:
    try:
        parts = split_references(f"x {text} fw://{text}")
    except CorruptError:
        return
    assert replace_references(f"x {text}", dict.fromkeys(find_references(f"x {text}"), "")).startswith("x ")
    assert parts
