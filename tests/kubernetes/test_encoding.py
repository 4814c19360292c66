"""Names that Kubernetes does not allow are encoded without loss."""

from __future__ import annotations

import pytest

from factorywager.stores.kubernetes.names import key_of, object_of, read

NAMES = ["shop", "com.example.shop", "Shop", "fw-shop", "a/b", "ü", "-", "a..b", ".", "..", "x" * 140]


@pytest.mark.parametrize("text", NAMES)
def test_names_come_back(text: str) -> None:
    assert read(object_of(text)) == text
    assert read(key_of(text)) == text
