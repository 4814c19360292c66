"""Titles of items: each entry has one of its own, and people's titles are entries, too."""

from hypothesis import given
from hypothesis import strategies as st

from factorywager.model import Ref
from factorywager.stores.onepassword.names import ROOT_SERVICE, decode_ref, encode_title

TEXTS = st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"]), min_size=1, max_size=12)
ODD = st.text("aA4/%2F ", min_size=1, max_size=6)


@given(service=TEXTS | ODD, name=TEXTS | ODD)
def test_item_title_encoding_round_trips(service: str, name: str) -> None:
    assert decode_ref(encode_title(Ref(service, name))) == Ref(service, name)


@given(title=TEXTS | ODD)
def test_any_item_title_decodes_to_a_ref_that_encodes_to_the_same_title(title: str) -> None:
    ref = decode_ref(title)
    assert ref is not None
    assert encode_title(ref) == title


def test_typical_refs_map_to_readable_item_titles() -> None:
    assert encode_title(Ref("shop", "DB_URL")) == "shop/DB_URL"
    assert encode_title(Ref("com.example/mail", "me@example.com")) == "com.example%2Fmail/me@example.com"
    assert decode_ref("Shop / Database") == Ref(ROOT_SERVICE, "Shop / Database")
    assert decode_ref("") is None
