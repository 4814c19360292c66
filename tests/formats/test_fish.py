"""Values in a fish script that cannot be replaced."""

import pytest

from factorywager.formats import fish


@pytest.mark.parametrize(
    "value", ["(pass show a; true)", "$OTHER", '"a$OTHER"', "~/key", "a b", r"\x41", "{a,b}", "a*"]
)
def test_lists_and_expanded_values_are_not_replaceable(value: str) -> None:
    (found,) = fish.read(f"set -gx TOKEN {value}\nset -e OLD NEW\n".encode(), "config.fish", {})
    assert (found.key, found.slots) == ("TOKEN", ())
    assert found.origin is not None
