"""`Goal`: the bound for a figure, or for the ratio of two; `judge`: which goals a run has reached; their table."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Literal, NamedTuple

from factorywager.addons.bench.measure import Measurement
from factorywager.addons.bench.report import TIMES, format_quantity, format_significant

Kind = Literal["ratio", "ns", "each", "over"]

GOAL_HEADS = ("what", "compared with", "goal", "measured", "")


class Goal(NamedTuple):
    """A bound.

    Attributes:
        what: the subject: ``one warm get, blocking``.
        against: what it is compared with: ``Bun.secrets``.
        key: the case.
        other: the case it is compared with, if there is one.
        bound: the highest acceptable figure, or with ``at_least`` the lowest.
        kind: ``ratio`` of the two figures; ``each``, the ratio per secret; ``over``, nanoseconds above the other case;
            ``ns``, the figure itself, which is in bytes if the key ends with ``memory``.
        at_least: whether a higher figure is better.
    """

    what: str
    against: str
    key: str
    other: str | None
    bound: float
    kind: Kind = "ratio"
    at_least: bool = False


class Outcome(NamedTuple):
    """A goal and its figure; ``value`` is ``None`` if one of its cases was left out."""

    goal: Goal
    value: float | None

    @property
    def reached(self) -> bool | None:
        if self.value is None:
            return None
        return self.value >= self.goal.bound if self.goal.at_least else self.value <= self.goal.bound


def judge(goals: Iterable[Goal], results: Mapping[str, Measurement]) -> list[Outcome]:
    """The outcome of each goal, by the figures that other load changes least (`Measurement.undisturbed`).

    Args:
        results: by the key of their case.
    """
    return [Outcome(goal, _value(goal, results)) for goal in goals]


def _value(goal: Goal, results: Mapping[str, Measurement]) -> float | None:
    result, other = results.get(goal.key), results.get(goal.other or "")
    if result is None or (goal.other is not None and other is None):
        return None
    ours = result.undisturbed
    if other is None:
        return ours
    theirs = other.undisturbed
    match goal.kind:
        case "over":
            return ours - theirs
        case "each":
            return (ours / result.case.secrets) / (theirs / other.case.secrets)
        case _:
            return ours / theirs


# --- the document and the table ---------------------------------------------------------------


def described(outcome: Outcome) -> dict[str, Any]:
    """An outcome, in the form that docs/reference/cli.schema.json describes."""
    return {
        **outcome.goal._asdict(),
        "value": None if outcome.value is None else round(outcome.value, 4),
        "reached": outcome.reached,
    }


def goal_rows(outcomes: Iterable[Outcome]) -> list[list[str]]:
    """The rows of the table under `GOAL_HEADS`."""
    verdicts = {True: "reached", False: "short", None: "left out"}
    table: list[list[str]] = []
    subject = ""
    for outcome in outcomes:
        goal = outcome.goal
        what, subject = "" if goal.what == subject else goal.what, goal.what
        sign = "≥" if goal.at_least else "≤"
        value = "" if outcome.value is None else _figure(outcome.value, goal)
        bound = f"{sign} {_figure(goal.bound, goal)}"
        table.append([what, goal.against, bound, value, verdicts[outcome.reached]])
    return table


def markdown(heads: Sequence[str], table: Sequence[Sequence[str]]) -> str:
    """A table for a page."""
    lines = [heads, ["---"] * len(heads), *table]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def _figure(value: float, goal: Goal) -> str:
    if goal.kind not in ("ns", "over"):
        return f"{format_significant(value)} {TIMES}"
    return format_quantity(value, "bytes" if goal.key.endswith("memory") else "ns")
