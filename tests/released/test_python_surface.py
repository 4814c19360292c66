"""What the released commits' documentation lets Python programs use is still there: today's may have more, not less.

The texts are each commit's own output of `surface.py`.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import pytest

from factorywager.errors import CLOSE_FILES

from .recordings import find_recording
from .surface import DOCUMENTED, surface

HERE = Path(__file__).parent

# Facts that do not hold any more, by commit, with the reason.
CORRECTED = {
    "6cf2ae4": {
        # A store was told only what two systems know.  It still reads `options.persist`, `.unrestricted`, `.expires`.
        "factorywager.stores.store.Options(persist='enterprise', unrestricted=False, expires=None)",
        "factorywager.stores.store.Options[0] is persist",
        "factorywager.stores.store.Options[1] is unrestricted",
        "factorywager.stores.store.Options[2] is expires",
        # The service of `secrets` was ignored; where it has none, the default is what it was (test_python_programs.py).
        "factorywager.HybridConfig(secrets=None, *, service='com.factorywager.cli')",
        "factorywager.SecretsManager(secrets=None, *, service='com.factorywager.cli')",
        "factorywager.blocking.HybridConfig(secrets=None, *, service='com.factorywager.cli')",
        "factorywager.blocking.SecretsManager(secrets=None, *, service='com.factorywager.cli')",
    },
    "a3c7766": set(),
    "5e5f8d5": set(),
    "3ef5fb5": set(),
    "0e615b9": set(),
    "a41e125": set(),
    "3d2db7e": set(),
    "fea9af8": set(),
    "27adeb3": set(),
    "c83e471": set(),
    "fa6c51c": set(),
    "25c82b4": set(),
}

# Message texts are not promised, even as a constant or a default.
REWORDED = {
    "close files that are not needed, or raise the limit (`ulimit -n`)": CLOSE_FILES,
    "the store did not answer": "the store did not respond",
}


@pytest.mark.external
@pytest.mark.parametrize("commit", DOCUMENTED)
def test_nothing_was_lost(commit: str) -> None:
    text = find_recording(commit, "python.txt").read_text()
    for old, new in REWORDED.items():
        text = text.replace(repr(old), repr(new))
    released = text.splitlines()
    today = set(surface(commit, HERE.parents[1]))
    names = dict(fact.split(": as ") for fact in today if ": as " in fact)
    calls = dict(_taken_apart(fact) for fact in today if fact.endswith(")"))

    def holds(fact: str) -> bool:
        if fact in today:
            return True
        if ": as " in fact:  # two names for one object, which may have a third name today
            one, other = fact.split(": as ")
            return names.get(one, one) == names.get(other, other)
        if fact.endswith(")"):
            path, parameters = _taken_apart(fact)
            return path in calls and extends(calls[path], parameters)
        return False

    def renamed(fact: str) -> str:
        """The fact as it is said of the name that is described first."""
        known = next((name for name in names if fact.startswith(name) and not fact[len(name)].isalnum()), "")
        return names[known] + fact[len(known) :] if known else fact

    lost = {fact for fact in released if not holds(fact) and not holds(renamed(fact))}
    assert lost == CORRECTED[commit]


def _taken_apart(fact: str) -> tuple[str, list[str]]:
    path, _, parameters = fact.removesuffix(")").partition("(")
    return path, parameters.split(", ") if parameters else []


def extends(today: Sequence[str], released: Sequence[str]) -> bool:
    """Whether every call that the released parameters allow is still one, with the same defaults."""
    before, named_before = _ordered(released)
    after, named = _ordered(today)
    fits = [name.partition("=")[0] for name in before] == [name.partition("=")[0] for name in after[: len(before)]]
    defaults = {each for each in (*before, *named_before) if "=" in each}
    return (
        fits
        and defaults <= {*after, *named}
        and {each.partition("=")[0] for each in named_before} <= {each.partition("=")[0] for each in named}
        and all("=" in each or each.startswith("*") for each in (*after[len(before) :], *named) if each not in released)
    )


def _ordered(parameters: Sequence[str]) -> tuple[Sequence[str], Sequence[str]]:
    """Those that have a place, and those that only have a name."""
    at = parameters.index("*") if "*" in parameters else len(parameters)
    return parameters[:at], parameters[at + 1 :]


@pytest.mark.parametrize(
    ("today", "released", "expected"),
    [
        ("a, b=1", "a, b=1", True),
        ("a, b=1, c=2", "a, b=1", True),
        ("a=0, b=1", "a, b=1", True),
        ("a, b=1, *, c=2", "a, b=1", True),
        ("a, b=1, c", "a, b=1", False),
        ("a, b=1, *, c", "a, b=1", False),
        ("b, a", "a, b", False),
        ("a, b=2", "a, b=1", False),
        ("a", "a, b=1", False),
        ("a, *, b=1", "a, b=1", False),
        ("a, *, b=1, c=2", "a, *, c=2", True),
        ("a, *, b=1", "a, *, c=2", False),
    ],
)
def test_what_extends_a_function(today: str, released: str, expected: bool) -> None:
    assert extends(today.split(", "), released.split(", ")) is expected
