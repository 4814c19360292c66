"""Names that Kubernetes does not allow are encoded without loss."""

import pytest

from factorywager.stores.kubernetes.names import decode_name, encode_key, encode_object_name

from .names import NAMES


@pytest.mark.parametrize("text", NAMES)
def test_object_name_and_key_encodings_round_trip(text: str) -> None:
    assert decode_name(encode_object_name(text)) == text
    assert decode_name(encode_key(text)) == text
