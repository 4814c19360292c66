"""The active profiles: those that were named, and all that they inherit from."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from .compiled import DEFAULT
from .merging import Layer
from .problem import Problem, nearest


def declared(layers: Sequence[Layer]) -> dict[str, dict[str, Any]]:
    """Every profile, with its keys; a later file's keys win."""
    found: dict[str, dict[str, Any]] = {DEFAULT: {}}
    for layer in layers:
        for name, table in layer.tree.below("profiles").values.items():
            if isinstance(table, Mapping):
                found.setdefault(name, {}).update(table)
    return found


def inherited(profiles: Mapping[str, Mapping[str, Any]], layers: Sequence[Layer]) -> Iterator[Problem]:
    """Yield the problems with ``inherits``: unknown profiles and cycles."""
    for layer in layers:
        for name, table in layer.tree.below("profiles").values.items():
            parents = table.get("inherits", ()) if isinstance(table, Mapping) else ()
            for at, parent in enumerate(parents):
                place = layer.tree.place(("profiles", name, "inherits", at))
                if parent not in profiles:
                    yield Problem(place, f"unknown profile {parent!r}", nearest(parent, profiles))
                elif name in active(profiles, [parent]):
                    yield Problem(place, f"profiles {name} and {parent} inherit from each other")


def active(profiles: Mapping[str, Mapping[str, Any]], named: Sequence[str]) -> list[str]:
    """Return the active profiles, lowest precedence first: each follows its parents.  Cycles are ignored."""
    found: list[str] = []
    rest = [(name, False) for name in reversed(named)]
    begun: set[str] = set()
    while rest:
        name, is_after_parents = rest.pop()
        if is_after_parents:
            found.append(name)
        elif name not in begun:
            begun.add(name)
            rest.append((name, True))
            rest += [(parent, False) for parent in reversed(profiles.get(name, {}).get("inherits", ()))]
    return found
