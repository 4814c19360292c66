"""Setting, appending and deleting in a TOML document."""

import pytest

from factorywager.formats.structured.toml_editing import (
    UneditableTomlError,
    add_table,
    delete_value,
    insert_items,
    set_value,
)

pytestmark = pytest.mark.parametrize("newline", ["\n", "\r\n"])


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("[t]\nk = 1 # why\n", '[t]\nk = "v" # why\n'),
        ('[t]\nk=[\n  "]", # x\n] # why\n', '[t]\nk="v" # why\n'),
        ("[t] # why\n\n# of u\n[u]\n", '[t] # why\nk = "v"\n\n# of u\n[u]\n'),
        ("[t]\n  a = [\n    1,\n  ]\n[t.u]\nb = 2\n", '[t]\n  a = [\n    1,\n  ]\n  k = "v"\n[t.u]\nb = 2\n'),
        ("[t]\na = 1", '[t]\na = 1\nk = "v"\n'),
        ("t = {}\n", 't = { k = "v" }\n'),
        ("t = { a = { b = 1 } } # why\n", 't = { a = { b = 1 }, k = "v" } # why\n'),
        ("t.a = nan\nu = 1\n", 't.a = nan\nt.k = "v"\nu = 1\n'),
        ("\ufeff[t]\n", '\ufeff[t]\nk = "v"\n'),
    ],
)
def test_set_value_changes_only_that_value(before, after, newline):
    assert set_value(before.replace("\n", newline), ("t", "k"), "v") == after.replace("\n", newline)


@pytest.mark.parametrize("text", ["[t.u]\n", "[t]\n[t.k]\na = 1\n", "[t]\nk.a = 1\n"])
def test_set_value_fails_if_the_key_has_no_single_place(text, newline):
    with pytest.raises(UneditableTomlError):
        set_value(text.replace("\n", newline), ("t", "k"), "v")


def test_an_edit_keeps_the_other_newlines_of_a_mixed_file(newline):
    assert set_value(f"a = 1\nb = 2\r\nc = 3{newline}", ("b",), 4) == f"a = 1\nb = 4\r\nc = 3{newline}"


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("k = []\n", 'k = ["v"]\n'),
        ("k = [1] # why\n", 'k = [1, "v"] # why\n'),
        ("k = [\n  { a = 1 }, # why\n]\n", 'k = [\n  { a = 1 }, # why\n  "v",\n]\n'),
        ("k = [\n  1 # why\n]\n", 'k = [\n  1, # why\n  "v"\n]\n'),
    ],
)
def test_insert_items_appends_in_the_layout_of_the_array(before, after, newline):
    assert insert_items(before.replace("\n", newline), ("k",), ["v"]) == after.replace("\n", newline)


def test_insert_items_fails_for_an_array_of_tables(newline):
    with pytest.raises(UneditableTomlError):
        insert_items(f"[[k]]{newline}", ("k",), ["v"])


@pytest.mark.parametrize(
    ("before", "path", "after"),
    [
        ("k = [1, 2]\n", ("k", 1), "k = [1]\n"),
        ("k = [1\n  , 2\n]\n", ("k", 0), "k = [\n   2\n]\n"),
        ("k = [\n  1,\n  2, # why\n]\n", ("k", 0), "k = [\n  2, # why\n]\n"),
        ("[t]\na = 1\n# of b\nb = 2\n", ("t", "a"), "[t]\n# of b\nb = 2\n"),
        ("x = 1\n\n[t.a]\nk = 1\n\n# of u\n[u]\n", ("t", "a"), "x = 1\n\n# of u\n[u]\n"),
        ("[t.a]\n[t.b]\n\n[t.a.c]\nk = 1\n", ("t", "a"), "[t.b]\n"),
    ],
)
def test_delete_value_keeps_the_comments_of_other_values(before, path, after, newline):
    assert delete_value(before.replace("\n", newline), path) == after.replace("\n", newline)


def test_delete_value_fails_if_the_key_shares_its_line(newline):
    with pytest.raises(UneditableTomlError):
        delete_value(f"t = {{ a = 1, b = 2 }}{newline}", ("t", "a"))


def test_add_table_keeps_the_next_table_with_its_comment(newline):
    edited = add_table("[a]\n# of b\n[b]\n".replace("\n", newline), ("t",), {"k": 1}, after=("a",))
    assert edited == "[a]\n\n[t]\nk = 1\n\n# of b\n[b]\n".replace("\n", newline)


@pytest.mark.parametrize("text", ["", "\n", "a = 1\n", "a = 1\n\n", "[a]\n# b\n\n\n"])
def test_deleting_an_added_table_keeps_the_empty_lines_at_the_end(newline, text):
    text = text.replace("\n", newline)
    assert delete_value(add_table(text, ("t", "u"), {"k": 1}), ("t", "u")) == text


def test_add_table_fails_below_an_inline_table(newline):
    with pytest.raises(UneditableTomlError):
        add_table(f"t = {{}}{newline}", ("t", "u"), {"k": 1})
