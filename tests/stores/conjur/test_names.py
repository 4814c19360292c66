"""Variables and entries: each is one of the other, save for names with a slash."""

from hypothesis import given
from hypothesis import strategies as st

from factorywager.model import Ref
from factorywager.stores.conjur.names import ROOT_SERVICE, decode_ref, encode_variable_id

TEXTS = st.text("aA/:% ", min_size=1, max_size=6)


@given(service=TEXTS, name=TEXTS)
def test_variable_id_round_trips_unless_the_name_has_a_slash(service: str, name: str) -> None:
    variable = encode_variable_id(Ref(service, name))
    assert (variable is None) == ("/" in name)
    assert variable is None or decode_ref(variable) == Ref(service, name)


@given(variable=TEXTS)
def test_distinct_variable_ids_decode_to_distinct_refs(variable: str) -> None:
    ref = decode_ref(variable)
    assert ref is None or encode_variable_id(ref) == variable


def test_typical_variable_ids_decode_to_service_and_name() -> None:
    assert decode_ref("prod/db/password") == Ref("prod/db", "password")
    assert decode_ref("password") == Ref(ROOT_SERVICE, "password")
