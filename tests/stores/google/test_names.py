"""Identifiers of secrets: what Google allows, and each entry has one of its own."""

import re

from hypothesis import given
from hypothesis import strategies as st

from factorywager.model import Ref
from factorywager.stores.google.names import ROOT_SERVICE, decode_ref, encode_secret_name

TEXTS = st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"]), min_size=1, max_size=12)
ODD = st.text("aA4-_/.", min_size=1, max_size=6)


@given(service=TEXTS | ODD, name=TEXTS | ODD)
def test_every_ref_encodes_to_a_valid_secret_id_and_round_trips(service: str, name: str) -> None:
    secret = encode_secret_name(Ref(service, name))
    assert re.fullmatch("[A-Za-z0-9_-]+", secret)
    assert decode_ref(secret) == Ref(service, name)


@given(secret=st.text("aA4-_", min_size=1, max_size=12))
def test_distinct_secret_ids_decode_to_distinct_refs(secret: str) -> None:
    ref = decode_ref(secret)
    assert ref is None or encode_secret_name(ref) == secret


def test_typical_secret_ids_map_to_service_and_name() -> None:
    assert decode_ref("prod-db_password") == Ref(ROOT_SERVICE, "prod-db_password")
    assert encode_secret_name(Ref("shop", "DB_URL")) == "shop--DB_URL"
