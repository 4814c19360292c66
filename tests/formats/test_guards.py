"""A value that a format cannot read or write exactly is rejected."""

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.formats import registry
from factorywager.formats.found import rewrite_values
from factorywager.formats.password_managers.keepass_placeholders import (
    EntryFields,
    KeePassPlaceholders,
    UnresolvedError,
)

pytestmark = pytest.mark.external


@pytest.mark.parametrize(
    ("kind", "raw", "value"),
    [
        ("dotenv", b"TOKEN=made-up\n", "made-${UP}"),
        ("csv", b'name,password,fields\na,b,"PIN: made-up\nRoom: 5"\n', "two\nlines"),
        ("csv", b"name,password,fields\na,b,PIN: made-up\n", "two,fields"),
    ],
    ids=["expansion", "newline", "separator"],
)
def test_a_value_that_would_be_read_back_changed_is_not_written(kind: str, raw: bytes, value: str) -> None:
    (found,) = (each for each in registry.by_name(kind).read(raw, "file", {}) if each.value == "made-up")
    assert rewrite_values(raw, [(found, "other")]) == raw.replace(b"made-up", b"other")
    with pytest.raises(ArgumentValueError, match="cannot write a value"):
        rewrite_values(raw, [(found, value)])


def test_keepass_url_placeholder_with_percent_escapes_raises_unresolved_error() -> None:
    fields = {"URL": "https://example.test/?key=made%2Dup", "Title": "{URL:HOST}", "Password": "{URL:QUERY}"}
    entry = EntryFields("0" * 32, fields)
    placeholders = KeePassPlaceholders([entry])
    assert placeholders.resolve_field(entry, "Title") == "example.test"
    with pytest.raises(UnresolvedError, match="not supported"):
        placeholders.resolve_field(entry, "Password")
