"""The active profiles: those that were named, and all that they inherit from."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from .compiled import DEFAULT_PROFILE
from .merging import ManifestLayer
from .problem import ManifestProblem, suggest_similar


def collect_profiles(layers: Sequence[ManifestLayer]) -> dict[str, dict[str, Any]]:
    """Every profile, with its keys; a later file's keys win."""
    profiles: dict[str, dict[str, Any]] = {DEFAULT_PROFILE: {}}
    for layer in layers:
        for name, table in layer.tree.subtree("profiles").values.items():
            if isinstance(table, Mapping):
                profiles.setdefault(name, {}).update(table)
    return profiles


def check_inheritance(
    profiles: Mapping[str, Mapping[str, Any]], layers: Sequence[ManifestLayer]
) -> Iterator[ManifestProblem]:
    """Yield the problems with ``inherits``: unknown profiles and cycles."""
    for layer in layers:
        for name, table in layer.tree.subtree("profiles").values.items():
            parents = table.get("inherits", ()) if isinstance(table, Mapping) else ()
            for index, parent in enumerate(parents):
                place = layer.tree.place(("profiles", name, "inherits", index))
                if parent not in profiles:
                    yield ManifestProblem(place, f"unknown profile {parent!r}", suggest_similar(parent, profiles))
                elif name in list_active_profiles(profiles, [parent]):
                    yield ManifestProblem(place, f"profiles {name} and {parent} inherit from each other")


def list_active_profiles(profiles: Mapping[str, Mapping[str, Any]], selected: Sequence[str]) -> list[str]:
    """Return the active profiles, lowest precedence first: each follows its parents.  Cycles are ignored."""
    active: list[str] = []
    stack = [(name, False) for name in reversed(selected)]
    visited: set[str] = set()
    while stack:
        name, is_after_parents = stack.pop()
        if is_after_parents:
            active.append(name)
        elif name not in visited:
            visited.add(name)
            stack.append((name, True))
            stack += [(parent, False) for parent in reversed(profiles.get(name, {}).get("inherits", ()))]
    return active
