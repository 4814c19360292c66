"""Editing one value of a JSONC document keeps everything else."""

import pytest

from factorywager.formats.structured.json_editing import append_value, delete_value, load_json, set_value

_TEXT = """\
\ufeff// a { in a comment
{
    "url": "https://example.test/*,]", /* "a": 1, */
    "a": {
        "args": ["x", "y",], // kept
        "last": 1
    },
}
"""


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("path", "value", "old", "new"),
    [
        (("a", "last"), "é", '"last": 1', '"last": "é"'),
        (("a", "args"), ["z"], '["x", "y",]', '["z"]'),
        (("a", "args", 1), None, '"y"', "null"),
        (("a", "b", "c"), 2, '"a": {\n', '"a": {\n        "b": {\n            "c": 2\n        },\n'),
    ],
)
def test_set_value_changes_only_the_text_of_the_target_value(
    newline: str, path: tuple[str | int, ...], value: object, old: str, new: str
) -> None:
    assert set_value(_TEXT.replace("\n", newline), path, value) == _TEXT.replace(old, new).replace("\n", newline)


@pytest.mark.parametrize("text", ["{}", "{ }\n", "{ // note\n}", "{/* a */}", '{"b":1}', '{"a":1,"a":{"z":0}}'])
def test_set_value_inserts_a_nested_key_into_empty_commented_or_duplicate_key_objects(text: str) -> None:
    before = load_json(text)
    assert load_json(set_value(text, ("a", "k"), [1])) == {**before, "a": {**before.get("a", {}), "k": [1]}}


@pytest.mark.parametrize(
    ("text", "path", "left"),
    [
        (_TEXT, ("a", "last"), _TEXT.replace('], // kept\n        "last": 1', "] // kept")),
        (_TEXT, ("a", "args", 1), _TEXT.replace('"y",', "")),
        ('{\n  "a": 1,\n  "b": 2\n}', ("a",), '{\n  "b": 2\n}'),
        ('{"a":1 /*,*/,"b":2,"a":3}', ("a",), '{/*,*/"b":2}'),
    ],
)
def test_delete_value_removes_the_value_and_its_comma(text: str, path: tuple[str | int, ...], left: str) -> None:
    assert delete_value(text, path) == left


@pytest.mark.parametrize("path", [("url", "x"), ("a", "args", 2), ("a", 0), ("new", 0)])
def test_set_value_and_delete_value_raise_lookup_error_for_an_invalid_json_path(path: tuple[str | int, ...]) -> None:
    with pytest.raises(LookupError):
        set_value(_TEXT, path, 1)
    with pytest.raises(LookupError):
        delete_value(_TEXT, path)


def test_set_value_inserts_a_key_below_a_comment_that_follows_the_opening_brace() -> None:
    assert set_value('{ // mine\n  "a": 1\n}', ("b",), 2) == '{ // mine\n  "b": 2,\n  "a": 1\n}'


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("[]", '["z"]'),
        ("null", '["z"]'),
        ('["x" /* c */]', '["x", "z" /* c */]'),
        ('["x",]', '["x", "z",]'),
        ('[\r\n\t"x"\r\n]', '[\r\n\t"x",\r\n\t"z"\r\n]'),
        ('[\n  "x", // c\n  // "y",\n]', '[\n  "x", // c\n  "z",\n  // "y",\n]'),
        ('[\n  "x"\n  ,\n]', '[\n  "x", "z"\n  ,\n]'),
    ],
)
def test_append_value_keeps_the_style_of_the_array(before: str, after: str) -> None:
    assert append_value(f'\ufeff{{"a": {before}}}', ["a"], "z") == f'\ufeff{{"a": {after}}}'
