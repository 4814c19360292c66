"""A sealed value is decrypted only if it is whole and was sealed with this user's key."""

from __future__ import annotations

import os

import pytest

from factorywager.errors import CorruptError
from factorywager.project.start_hooks.sealing import compute_tag, unseal_variables

from .hook_files import seal


def test_sealed_parts_of_a_longer_value_are_decrypted() -> None:
    variables = {"URL": f"db://{seal('für')}:{seal('tests')}@host", "PORT": "80"}
    assert unseal_variables(variables) == {"URL": "db://für:tests@host"}


@pytest.mark.parametrize("damage", ["shortened", "unclosed", "another key"])
def test_damaged_value_is_an_error(damage: str) -> None:
    sealed = seal("example", os.urandom(32) if damage == "another key" else None)
    with pytest.raises(CorruptError):
        unseal_variables({"URL": {"shortened": sealed[:-3] + "}", "unclosed": sealed[:-1]}.get(damage, sealed)})


def test_tag_cannot_be_guessed_without_the_key() -> None:
    assert compute_tag(b"one key", b"example") != compute_tag(b"another key", b"example")
