"""Random chains of sources that have a value, lack it, fail or are skipped, compared with an independent model."""

import random
import warnings
from collections.abc import Sequence
from typing import Any

import pytest

from factorywager.errors import LockedError, UnreadableWarning
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Terms
from harness.plugin.repeats import often

from .projects import ResolverProject

_SOURCES = ("store", "env", "team", "prompt")
_PROFILES = '[profiles.dev]\ninherits = ["default"]\n[profiles.prod]\ninherits = ["default"]\n'


class _Store(MemoryStore):
    """Fails for the whole service if it must; counts its readings."""

    name = "memory"
    fails = False
    readings = 0

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        self.readings += 1
        if self.fails:
            raise LockedError("the store is locked")
        return (yield from super().get_many(service, names, terms))


class _Drawn:
    """One project, drawn at random: what it says, what the sources have, and what must come of it."""

    def __init__(self, root: Any) -> None:
        self.profile = random.choice(["default", "dev", "prod"])
        self.failing = {source for source in ("store", "team") if random.random() < 0.15}
        self.entries: dict[str, str] = {}
        self.environment: dict[str, str] = {}
        self.team: dict[str, str] = {}
        self.asks = random.random() < 0.7
        self.mints = random.random() < 0.5
        self.text = _PROFILES + '[sources.team]\nkind = "file"\npath = "team.env"\n'
        self.expected: dict[str, tuple[str, str | None]] = {}
        self.passed_over: set[str] = set()
        self.made: set[str] = set()
        names = [f"V{number}" for number in range(random.randint(1, 6))]
        for name in names:
            self._declare(name)
        self._compose(names)
        (root / "team.env").write_bytes(
            b"\xff" if "team" in self.failing else "".join(f"{k}={v!r}\n" for k, v in self.team.items()).encode()
        )

    def _declare(self, name: str) -> None:
        chain = random.sample(_SOURCES, random.randint(1, 4))
        links = [(source, random.random() < 0.3) for source in chain]
        required = random.random() < 0.7
        default = random.choice([None, "the default", ""])
        secret = random.random() < 0.6
        generate = random.random() < 0.3
        least = random.choice([0, 0, 1, 9])
        for source in _SOURCES:
            if random.random() < 0.5 and source != "prompt":
                value = random.choice(["short", "long enough", ""]) if source == "env" else f"{source} of {name}"
                {"store": self.entries, "env": self.environment, "team": self.team}[source][self._key(source, name)] = (
                    value
                )
        said = [f"chain = [{', '.join(map(_link, links))}]", f"required = {str(required).lower()}"]
        said += [f"secret = {str(secret).lower()}", f"min_length = {least}"]
        said += [] if default is None else [f'default = "{default}"']
        said += ['generate = { kind = "hex", length = 8 }'] if generate else []
        self.text += f"[secrets.{name}]\n" + "\n".join(said) + "\n"
        self.expected[name] = self._model(name, links, required, default, secret, generate, least)

    def _key(self, source: str, name: str) -> str:
        if source != "store":
            return name
        service = "shop" if self.profile == "default" or random.random() < 0.5 else f"shop/{self.profile}"
        return f"{service}/{name.lower()}"

    # the model: the rules of docs/guides/projects.md read aloud, and nothing of the code's
    def _model(
        self, name: str, links: Any, required: bool, default: str | None, secret: bool, generate: bool, least: int
    ) -> tuple[str, str | None]:
        for source, goes_on in links:
            if source in self.failing:
                if goes_on:
                    self.passed_over.add(name)
                    continue
                return "failed", None
            value = self._has(source, name)
            if value is not None:
                return ("resolved", value) if len(value) >= least else ("invalid", None)
        if default is not None and (not secret or self.profile != "prod"):
            return ("defaulted", default) if len(default) >= least else ("invalid", None)
        if generate and any(source == "store" for source, _ in links):
            if not self.mints:
                return "would_generate", None
            if "store" in self.failing:
                # the store could not be read, and its link says to go on: the new value cannot be checked there
                return "made", None
            self.made.add(name)
            return "made", None
        if any(source == "prompt" for source, _ in links):
            return "would_ask", None
        return ("missing_required" if required else "missing_optional"), None

    def _has(self, source: str, name: str) -> str | None:
        if source == "prompt":
            return f"typed for {name}" if self.asks else None
        if source == "store":
            for service in ("shop",) if self.profile == "default" else (f"shop/{self.profile}", "shop"):
                if (value := self.entries.get(f"{service}/{name.lower()}")) is not None:
                    return value
            return None
        return {"env": self.environment, "team": self.team}[source].get(name)

    def _compose(self, names: list[str]) -> None:
        inner = random.sample(names, random.randint(1, min(3, len(names))))
        self.text += f'[secrets.C]\nrequired = true\ncompose = "{"-".join(f"${{{each}}}" for each in inner)}"\n'
        for each in sorted(inner):
            status, value = self.expected[each]
            if value is None and status != "made":
                self.expected["C"] = (
                    status if status in ("failed", "invalid", "would_generate", "would_ask") else "missing_required",
                    None,
                )
                return
        if any(self.expected[each][0] == "made" for each in inner):
            self.expected["C"] = ("made", None)
        else:
            self.expected["C"] = ("resolved", "-".join(str(self.expected[each][1]) for each in inner))


def _link(link: tuple[str, bool]) -> str:
    source, goes_on = link
    return f'{{ source = "{source}", on_failure = "next" }}' if goes_on else f'"{source}"'


def _try(root: Any) -> None:
    drawn, store = _Drawn(root), _Store()
    asked: list[str] = []

    def ask(declaration: Any) -> Secret:
        asked.append(declaration.variable)
        return Secret(f"typed for {declaration.variable}")

    named = [] if drawn.profile == "default" else [drawn.profile]
    shop = ResolverProject(
        drawn.text, drawn.entries, drawn.environment, named=named, root=str(root), store=store, ask=ask
    )
    store.fails = "store" in drawn.failing
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", UnreadableWarning)
        outcomes = shop.outcomes(mint=drawn.mints, ask=drawn.asks)
    for name, (status, value) in drawn.expected.items():
        outcome = outcomes[name]
        got = (str(outcome.status), outcome.value.reveal() if outcome.value is not None else None)
        if status == "made":
            assert got[0] == "resolved", (drawn.text, name, outcome)
            if name in drawn.made:
                where = "shop" if drawn.profile == "default" else f"shop/{drawn.profile}"
                store.fails = False
                assert got[1] == shop.stored(name.lower(), where), (drawn.text, name)
        else:
            assert got == (status, value), (drawn.text, name, drawn.expected[name], outcome)
        assert (outcome.value is None) == (outcome.source is None or status in ("failed", "invalid"))
    said = {str(each.message).partition(":")[0] for each in caught if each.category is UnreadableWarning}
    assert said == drawn.passed_over, drawn.text
    assert len(asked) == len(set(asked))
    assert store.readings <= 4, "two services, each asked once, and once more for missing variables by their own name"


@pytest.mark.long
@pytest.mark.timeout(1200)
def test_many_random_source_chains_resolve_as_the_model_predicts(tmp_path: Any) -> None:
    for _ in range(often(10_000)):
        _try(tmp_path)
