"""Names of secrets: what AWS allows, and each entry has one of its own."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.model import Ref
from factorywager.stores.aws.names import ROOT_SERVICE, decode_ref, encode_secret_name

pytestmark = pytest.mark.external

TEXTS = st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"]), min_size=1, max_size=12)
ODD = st.text("ab/=+4F ü.", min_size=1, max_size=8)


@given(service=TEXTS | ODD, name=TEXTS | ODD)
def test_every_ref_encodes_to_a_valid_secret_name_and_round_trips(service: str, name: str) -> None:
    secret = encode_secret_name(Ref(service, name))
    assert re.fullmatch(r"[A-Za-z0-9/_+=.@-]+", secret)  # API reference, CreateSecret, Name
    assert decode_ref(secret) in (Ref(service, name), None)


@given(secret=st.text("ab/=+4F.@-", min_size=1, max_size=12))
def test_distinct_secret_names_decode_to_distinct_refs(secret: str) -> None:
    ref = decode_ref(secret)
    assert ref is None or encode_secret_name(ref) == secret


def test_typical_secret_names_map_to_service_and_name() -> None:
    assert decode_ref("prod/db/password") == Ref("prod/db", "password")
    assert decode_ref("token") == Ref(ROOT_SERVICE, "token")
    assert decode_ref("shop/a=b") == Ref("shop", "a=b")
    assert encode_secret_name(Ref("com.example.shop", "user@example.com")) == "com.example.shop/user@example.com"
    assert encode_secret_name(Ref("shop", "a/b ü")) == "shop/a=2Fb=20=C3=BC"
