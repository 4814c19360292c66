"""Chains: where a value is found, and what is said of every place that did not serve."""

from __future__ import annotations

from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.blocking import HybridConfig, Secrets
from factorywager.errors import LockedError, NotFoundError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.stores.fallback import TriedStore, find_first
from factorywager.stores.memory import MemoryStore

REF = Ref("com.example.chain", "token")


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
    found = run(find_first([(place.name, place) for place in places], _Somewhere.look, lambda error: True, tried))
    end = answers.index("has it") if "has it" in answers else len(answers)
    assert [place.asked for place in places] == [1] * min(end + 1, len(places)) + [0] * (len(places) - end - 1)
    assert (found is None) == (end == len(answers))
    assert [(each.name, each.failure is not None) for each in tried] == [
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
