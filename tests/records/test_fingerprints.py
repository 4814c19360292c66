"""One class of fingerprints, and who may create the key that they are made under."""

import hmac

import pytest

from factorywager.errors import SecretReleasedError
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.operations import Operations
from factorywager.records import keys
from factorywager.records.fingerprints import Fingerprints
from factorywager.stores.memory import MemoryStore


def test_a_fingerprint_is_an_hmac_of_the_kind_and_the_value() -> None:
    prints = Fingerprints(Secret("key"))
    assert prints.compute_for_value(Secret("made up")) == hmac.digest(b"key", b"value\0made up", "sha256").hex()
    assert prints.compute("value", b"made up") == prints.compute_for_value(Secret("made up"))
    assert prints.compute("file", b"made up") != prints.compute("value", b"made up")


def test_fingerprint_differs_if_the_same_bytes_are_split_into_different_parts() -> None:
    prints = Fingerprints()
    assert prints.compute("two", b"a", b"bc") != prints.compute("two", b"ab", b"c")


def test_each_fingerprints_object_has_a_random_key_whose_copy_survives_a_wipe() -> None:
    first, second = Fingerprints(), Fingerprints()
    assert first.compute("x", b"1") != second.compute("x", b"1")
    kept = Fingerprints(first.copy_key())
    first.wipe()
    assert kept.compute("x", b"1") != second.compute("x", b"1")
    with pytest.raises(SecretReleasedError):
        first.compute("x", b"1")


def test_find_creates_no_fingerprint_key_and_get_or_create_creates_only_one() -> None:
    operations = Operations(MemoryStore())
    assert run(keys.find(operations)) is None
    assert run(operations.list()) == []
    made = run(keys.get_or_create(operations))
    found = run(keys.find(operations))
    assert found is not None
    assert found.compute("x", b"1") == made.compute("x", b"1") == run(keys.get_or_create(operations)).compute("x", b"1")
