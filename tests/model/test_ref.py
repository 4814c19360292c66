"""Which names an entry can have: one rule for the facades, the command line and references."""

from enum import Enum

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.api.arguments import read_name, read_names, read_ref, read_set_args, read_values
from factorywager.errors import ArgumentError, ArgumentTypeError, ArgumentValueError
from factorywager.model import Ref
from factorywager.model.ref import EMPTY_NAME_MESSAGE, NOT_UTF8_MESSAGE, NUL_MESSAGE, validate_name
from factorywager.stores.conjur.names import encode_variable_id


@pytest.mark.parametrize(
    ("service", "name", "kind", "message"),
    [
        ("", "n", ArgumentTypeError, EMPTY_NAME_MESSAGE),
        ("s", "", ArgumentTypeError, EMPTY_NAME_MESSAGE),
        ("\0", "", ArgumentTypeError, EMPTY_NAME_MESSAGE),  # Bun looks for emptiness first
        ("s\0", "n", ArgumentValueError, NUL_MESSAGE),
        ("s", "\0n", ArgumentValueError, NUL_MESSAGE),
        ("\ud800", "n\0", ArgumentValueError, NUL_MESSAGE),
        ("s", "\ud800", ArgumentValueError, NOT_UTF8_MESSAGE),
    ],
)
def test_invalid_names_are_rejected(service: str, name: str, kind: type[ArgumentError], message: str) -> None:
    for read in (lambda: Ref.of(service, name), lambda: read_ref("get", service, name)):
        with pytest.raises(kind) as caught:
            read()
        assert caught.value.message == message
    assert not Ref.possible(service, name)


@given(st.text(st.characters()), st.text(st.characters()))
def test_all_name_validators_agree(service: str, name: str) -> None:
    try:
        ref: Ref | None = Ref.of(service, name)
    except ArgumentError:
        ref = None
    assert Ref.possible(service, name) is (ref is not None)
    if ref is not None:
        assert ref == (service, name) == (validate_name(service), read_name(name))


class Entry(str, Enum):  # noqa: UP042 - a `StrEnum` is formatted as its text
    SERVICE = "com.example.tool"
    NAME = "api-token"


def test_string_enum_member_used_as_a_service_or_name_is_converted_to_its_value() -> None:
    """Stores and hints format names, and such a member is formatted as `Entry.NAME`."""
    ref = read_ref("get", Entry.SERVICE, Entry.NAME)
    assert str(ref) == encode_variable_id(ref) == "com.example.tool/api-token"
    assert ref == read_set_args(Entry.SERVICE, Entry.NAME, "v", "local", False).ref
    assert f"{read_name(Entry.SERVICE)}" == "com.example.tool"
    for names in (read_names([Entry.NAME]), read_values({Entry.NAME: "v"})):
        assert [f"{name}" for name in names or ()] == ["api-token"]
