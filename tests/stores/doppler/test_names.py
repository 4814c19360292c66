"""Names of secrets: what Doppler allows, and each entry has one of its own."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.model import Ref
from factorywager.stores.doppler.names import ROOT_SERVICE, decode_ref, encode_secret_name

TEXTS = st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"]), min_size=1, max_size=12)
ODD = st.text("aAX4_/.", min_size=1, max_size=6)


@given(service=TEXTS | ODD, name=TEXTS | ODD)
def test_every_ref_encodes_to_a_valid_secret_name_and_round_trips(service: str, name: str) -> None:
    secret = encode_secret_name(Ref(service, name))
    assert re.fullmatch("[A-Z_][A-Z0-9_]*", secret)
    assert decode_ref(secret) == Ref(service, name)


@given(secret=st.text("AFX4_", min_size=1, max_size=12))
def test_distinct_secret_names_decode_to_distinct_refs(secret: str) -> None:
    ref = decode_ref(secret)
    assert ref is None or encode_secret_name(ref) == secret


@pytest.mark.parametrize(
    ("ref", "secret"),
    [
        (Ref(ROOT_SERVICE, "DB_URL"), "DB_URL"),
        (Ref(ROOT_SERVICE, "DATABASE__HOST"), "DATABASE__HOST"),
        (Ref("shop", "DB_URL"), "SHOP___DB_URL"),
        (Ref(ROOT_SERVICE, "DOPPLER_CONFIG"), "___DOPPLER_CONFIG"),
    ],
)
def test_typical_refs_encode_to_readable_secret_names(ref: Ref, secret: str) -> None:
    assert encode_secret_name(ref) == secret
    assert decode_ref(secret) == ref


def test_decode_ref_returns_none_for_dopplers_built_in_config_secret() -> None:
    assert decode_ref("DOPPLER_CONFIG") is None
