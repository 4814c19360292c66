"""Chains: which store serves, where a value is found, and what is said of every place that did not serve."""

from __future__ import annotations

import warnings
from collections.abc import Callable
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.blocking import HybridConfig, Secrets
from factorywager.errors import FallbackWarning, LockedError, NotFoundError, StoreError, UnavailableError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.stores.chain import Chain, TriedStore, auto, first
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Store, Terms

REF = Ref("com.example.chain", "token")


class _Place(MemoryStore):
    """A store that can be asked whether it is there."""

    def __init__(self, name: str, failure: StoreError | None = None) -> None:
        super().__init__()
        self.name = name
        self.failure = failure
        self.closed = 0

    def reach(self, terms: Terms) -> Flow[str]:
        yield from ()
        if self.failure is not None:
            raise self.failure
        return f"{self.name} answers"

    def close(self) -> None:
        self.closed += 1


def _chain(*stores: _Place) -> Chain:
    def opener(store: _Place) -> Callable[[], Store]:
        return lambda: store

    return Chain("several", [(store.name, opener(store)) for store in stores])


def _gone(text: str) -> UnavailableError:
    return UnavailableError(f"{text} is not there")


def test_the_first_that_is_there_serves_and_goes_on_serving() -> None:
    first, second, third = _Place("one", _gone("one")), _Place("two"), _Place("three")
    chain = _chain(first, second, third)
    assert chain.name == "several"
    with Secrets(chain) as secrets:
        secrets.set(*REF, "made-up")
        assert (chain.name, chain.reason) == ("two", "two answers")
        first.failure = None
        second.failure = _gone("two")
        assert secrets.get(*REF) == "made-up"
    assert [(each.place, str(each.failure)) for each in chain.tried] == [("one", "one is not there")]
    assert (first.closed, second.closed, third.closed) == (1, 1, 0)


def test_a_store_that_is_there_and_fails_ends_the_search() -> None:
    first, second = _Place("one", LockedError("locked")), _Place("two")
    chain = _chain(first, second)
    secrets = Secrets(chain)
    for _ in range(2):
        with pytest.raises(LockedError):
            secrets.set(*REF, "made-up")
    first.failure = None  # unlocked
    secrets.set(*REF, "made-up")
    assert (chain.name, second.closed) == ("one", 0)


def test_where_none_is_there_every_reason_is_told() -> None:
    with pytest.raises(UnavailableError, match="one is not there; two is not there"):
        Secrets(_chain(_Place("one", _gone("one")), _Place("two", _gone("two")))).get(*REF)
    with pytest.raises(UnavailableError, match="no store"):
        Secrets(_chain()).get(*REF)


def test_auto_is_a_chain_of_two() -> None:
    vault = _Place("vault")
    chain = auto(lambda: _Place("native", _gone("native")), lambda: vault)
    secrets = Secrets(chain)
    with pytest.warns(FallbackWarning, match=r"native is not there.*using the encrypted vault"):
        secrets.set(*REF, "made-up")
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert secrets.get(*REF) == "made-up"
    assert isinstance(chain, Chain)
    assert (chain.name, chain.reason.startswith("native is not there")) == ("vault", True)


# --- values -------------------------------------------------------------------------------------------


class _Somewhere:
    """A place that has the value, has none, or fails."""

    def __init__(self, name: str, answer: str) -> None:
        self.name = name
        self._answer = answer
        self.asked = 0

    def look(self) -> Flow[Secret | None]:
        yield from ()
        self.asked += 1
        if self._answer == "fails":
            raise LockedError(f"{self.name} is locked")
        return Secret(self.name) if self._answer == "has it" else None


@pytest.mark.long
@given(st.lists(st.sampled_from(["has it", "has none", "fails"]), max_size=6))
def test_every_place_before_the_value_is_asked_once_and_remembered(answers: list[str]) -> None:
    places = [_Somewhere(f"place {number}", answer) for number, answer in enumerate(answers)]
    tried: list[TriedStore] = []
    found = run(first([(place.name, place) for place in places], _Somewhere.look, lambda error: True, tried))
    end = answers.index("has it") if "has it" in answers else len(answers)
    assert [place.asked for place in places] == [1] * min(end + 1, len(places)) + [0] * (len(places) - end - 1)
    assert (found is None) == (end == len(answers))
    assert [(each.place, each.failure is not None) for each in tried] == [
        (place.name, answer == "fails") for place, answer in zip(places[:end], answers, strict=False)
    ]
    if found is not None:
        assert (found[0], found[1].reveal()) == (places[end].name, places[end].name)


def test_an_empty_variable_counts_as_not_set(monkeypatch: pytest.MonkeyPatch) -> None:
    config = HybridConfig(Secrets(MemoryStore()), service=REF.service)
    monkeypatch.setenv("TOKEN", "")
    with pytest.raises(NotFoundError, match="not found in the store or the environment variable TOKEN"):
        config.resolve(REF.name)
    monkeypatch.setenv("TOKEN", "from outside")
    assert config.resolve(REF.name) == "from outside"


@pytest.mark.parametrize(("stored", "in_environment"), list(product([False, True], repeat=2)))
def test_hybrid_asks_the_store_first(stored: bool, in_environment: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    secrets = Secrets(MemoryStore(), service=REF.service)
    config = HybridConfig(secrets, service=REF.service)
    if stored:
        secrets.set(REF.name, "stored")
    if in_environment:
        monkeypatch.setenv("TOKEN", "set")
    if stored or in_environment:
        assert config.resolve(REF.name) == ("stored" if stored else "set")
        return
    with pytest.raises(NotFoundError) as caught:
        config.resolve(REF.name)
    assert caught.value.message == "not found in the store or the environment variable TOKEN"
