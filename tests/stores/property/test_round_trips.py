"""Any text that UTF-8 can encode and that has no NUL comes back as it went in; every call form is the same call."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from factorywager import Secret
from factorywager.api.arguments import MISSING, read_ref, read_set_args
from factorywager.blocking import Secrets
from factorywager.middleware.best_practices import list_violations
from factorywager.model import Ref
from harness.plugin.repeats import often
from harness.samples import ODD_TEXTS
from harness.stores import STORES_OF_ANY_NAME, open_store

pytestmark = pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")

_CHARACTERS = st.characters(exclude_categories=["Cs"], exclude_characters="\0")
TEXT = st.text(_CHARACTERS, min_size=1)
VALUE = st.one_of(TEXT, st.text(_CHARACTERS, min_size=500, max_size=3000), st.sampled_from(ODD_TEXTS))


@pytest.fixture(params=STORES_OF_ANY_NAME)
def secrets(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Secrets]:
    store = open_store(request.param, tmp_path, request.getfixturevalue)
    with Secrets(store, interactive=False) as secrets:
        yield secrets


@pytest.mark.long
@settings(max_examples=60)
@given(service=TEXT, name=TEXT, value=VALUE)
@example(service=" ", name=" ", value=" ")
@example(service="/", name="/", value="\n")
def test_any_text_round_trips(secrets: Secrets, service: str, name: str, value: str) -> None:
    secrets.set(service, name, value)
    assert secrets.get(service, name) == value
    assert secrets.get_many(service, [name]) == {name: value}
    assert secrets.exists(service, name) is True
    assert (service, name) in {(info.service, info.name) for info in secrets.list(service)}
    with secrets.lease(service, name) as view:
        assert bytes(view) == value.encode()
    assert secrets.delete(service, name) is True
    assert secrets.get(service, name) is None


@pytest.mark.long
@settings(max_examples=often(3000))
@given(service=TEXT, name=TEXT, value=VALUE)
def test_any_text_round_trips_through_set_and_get_in_a_long_run(
    secrets: Secrets, service: str, name: str, value: str
) -> None:
    secrets.set(service, name, value)
    assert secrets.get(service, name) == value
    assert secrets.delete(service, name) is True


@given(service=TEXT, name=TEXT, value=TEXT)
def test_all_call_forms_parse_to_the_same_ref_and_value(service: str, name: str, value: str) -> None:
    entry = {"service": service, "name": name}
    forms = [
        read_ref("get", service, name),
        read_ref("get", entry, MISSING),
        read_ref("get", {"service": service}, name),
        read_ref("get", name, MISSING, service),
        read_ref("get", MISSING, name, service),
        read_ref("get", {"name": name}, MISSING, service),
    ]
    assert forms == [Ref(service, name)] * len(forms)
    calls = [
        read_set_args(service, name, value, MISSING, MISSING),
        read_set_args({**entry, "value": value}, MISSING, MISSING, MISSING, MISSING),
        read_set_args(entry, MISSING, value, MISSING, MISSING),
        read_set_args(service, name, Secret(value), MISSING, MISSING),
        read_set_args(name, value, MISSING, MISSING, MISSING, service),
        read_set_args(MISSING, name, value, MISSING, MISSING, service),
        read_set_args({"name": name, "value": value}, MISSING, MISSING, MISSING, MISSING, service),
    ]
    assert all(call.ref == Ref(service, name) and call.value.reveal() == value for call in calls)


@given(value=st.text(_CHARACTERS))
def test_secret_reveal_returns_the_exact_text_and_repr_masks_it(value: str) -> None:
    secret = Secret(value)
    assert secret.reveal() == value
    assert secret == Secret(value.encode())
    assert repr(secret) == "Secret('**********')"


@pytest.mark.long
@settings(max_examples=300)
@given(value=st.one_of(st.text(_CHARACTERS, max_size=2000), st.binary(max_size=2000)))
def test_best_practice_check_never_raises_or_quotes_the_secret_value(value: str | bytes) -> None:
    for sentence in list_violations(Ref("com.example", "n"), Secret(value)):
        assert len(value) < 8 or str(value) not in sentence


@pytest.mark.parametrize("piece", ["a: b ", "[[", '{"a": ', "a=b c\n", "- \n", "#\n", '"', "{ ", "a b\n", " \n"])
def test_best_practice_check_does_not_hang_on_huge_repetitive_values(piece: str) -> None:
    """A regular expression that backtracks would hang here: a value is whatever somebody stores."""
    list(list_violations(Ref("com.example", "n"), Secret(piece * 500_000)))
