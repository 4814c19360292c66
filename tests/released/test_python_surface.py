"""What the last release's manual lets Python programs use is still there: today's may have more, not less."""

from collections.abc import Sequence
from pathlib import Path

import pytest

from .changes import check_differences
from .releases import RECORDING
from .surface import surface


@pytest.mark.external
def test_nothing_was_lost() -> None:
    released = (RECORDING / "python.txt").read_text().splitlines()
    today = set(surface(Path(__file__).parents[2]))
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

    check_differences("library", [f"-{fact}" for fact in released if not holds(fact) and not holds(renamed(fact))])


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
