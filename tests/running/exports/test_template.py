"""A template's placeholders are filled, other text is unchanged, and an error has its line and column."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.running.template import TemplateError, TemplateSlot, parse_template, render_template


def test_placeholders_are_filled_and_other_text_is_unchanged() -> None:
    parts = parse_template("a: {{ A }}\nb: '{{fw://s/n|percent|json}}' ${A} {A} {{{{ A }}\n")
    assert [part for part in parts if isinstance(part, TemplateSlot)] == [
        TemplateSlot("A", (), 1, 4),
        TemplateSlot("fw://s/n", ("percent", "json"), 2, 5),
    ]
    assert render_template(parts, {"A": "{{ A }}", "fw://s/n": "@"}) == "a: {{ A }}\nb: '\"%40\"' ${A} {A} {{ A }}\n"


@pytest.mark.long
@given(st.text(st.characters(codec="utf-8")), st.text(st.characters(codec="utf-8")))
def test_plain_text_is_unchanged_and_a_value_is_never_parsed_as_a_template(text: str, value: str) -> None:
    if "{{" not in text:
        assert render_template(parse_template(text), {}) == text
        assert render_template(parse_template(f"{{{{ A }}}}{text}"), {"A": value}) == value + text


@pytest.mark.parametrize(
    ("text", "message", "place"),
    [
        ("x\n  {{ }}", "invalid expression", (2, 3)),
        ("{{ A B }}", "invalid expression", (1, 1)),
        ("{{ A|percnt }}", "unknown filter 'percnt'; did you mean percent?", (1, 1)),
        ("{{ A|}}", "unknown filter ''; available filters: ", (1, 1)),
        ("a {{ A", "unclosed {{", (1, 3)),
        ("{{ op://a/b }}", "invalid expression", (1, 1)),
    ],
)
def test_a_template_error_has_its_line_and_column(text: str, message: str, place: tuple[int, int]) -> None:
    with pytest.raises(TemplateError, match=message) as caught:
        parse_template(text)
    assert (caught.value.line, caught.value.column) == place
