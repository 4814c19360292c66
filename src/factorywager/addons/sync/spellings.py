"""Pairs the two spellings of a variable, ``db-password`` and ``DB_PASSWORD``, between the sides of a sync.  No I/O.

The merge and the base know a variable by one name, and each side has a key for it.  If a side has both spellings, they
may hold different values, so each is synced under its own name.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from ...model.ref import looks_like_variable, variable_to_entry_name
from .merging import EntryChange, SyncAction, SyncConsent, SyncedState
from .side import ABSENT, SideNames


class ProjectNames(NamedTuple):
    """The names that a project declares.

    Attributes:
        variables: see `Manifest.variable_names`.
        labels: the variable of each declared entry.
    """

    variables: Mapping[str, str]
    labels: Mapping[str, str]


class MatchedSpellings(NamedTuple):
    """How the two sides of a sync spell each name.

    Attributes:
        here, there: each side's key for a name; a name without one is its own key.
        known: the base, without the records that no longer tell which side has changed.
        twins: the declared variables, by entry, of which a side has both spellings.
        labels: what the user calls a name.
    """

    here: Mapping[str, str]
    there: Mapping[str, str]
    known: Mapping[str, SyncedState]
    twins: Mapping[str, str]
    labels: Mapping[str, str]


def pair_spellings(
    project: ProjectNames, here: SideNames, there: SideNames, known: Mapping[str, SyncedState]
) -> MatchedSpellings:
    """Decide which keys of the two sides are the same secret."""
    declared = {*project.labels, *project.labels.values()}
    seen = {
        variable_to_entry_name(name): name for name in (*here.names, *there.names, *known) if looks_like_variable(name)
    }
    undeclared = {entry: name for entry, name in seen.items() if entry != name and declared.isdisjoint((entry, name))}
    keys: tuple[dict[str, str], dict[str, str]] = ({}, {})
    duplicates, labels, base = {}, {**project.labels}, {**known}
    for entry, variable in (undeclared | {**project.variables}).items():
        is_declared = entry in project.variables
        found_keys = [_find_keys(side, entry, variable) for side in (here, there)]
        if any(len(each) > 1 for each in found_keys):
            if is_declared:
                duplicates[entry] = labels.pop(entry)
            continue
        present = {key for each in found_keys for key in each}
        recorded = [name for name in (entry, variable) if name in known]
        fitting = [name for name in recorded if name in present] or recorded
        name = fitting[0] if fitting else variable if present == {variable} and not is_declared else entry
        if len(present) > 1 and len({known[each].fingerprint for each in recorded}) > 1:
            del base[entry], base[variable]  # they were synced separately, so neither is the common state
        for side, side_keys, found in zip((here, there), keys, found_keys, strict=True):
            new = (variable if side.prefers_variables else entry) if is_declared else name
            side_keys[name] = found[0] if found else new
        if is_declared or len(present) > 1:
            labels[name] = variable
    return MatchedSpellings(*keys, base, duplicates, labels)


def _find_keys(side: SideNames, entry: str, variable: str) -> list[str]:
    if side.ignores_case:
        return [name for name in side.names if name.lower() == entry]
    return [name for name in (entry, variable) if name in side.names]


def translate_consent(consent: SyncConsent, labels: Mapping[str, str], names: Collection[str]) -> SyncConsent:
    """Return the consent with the user's variable or entry names converted to the merge's names."""
    aliases = {
        alias: name
        for name, label in labels.items()
        if name in names
        for alias in (label, variable_to_entry_name(label))
    }

    def translate(user_names: Collection[str]) -> list[str]:
        return [name if name in names else aliases.get(name, name) for name in user_names]

    return consent._replace(
        adopt=translate(consent.adopt),
        here=translate(consent.here),
        there=translate(consent.there),
        newer=translate(consent.newer),
    )


def withhold_duplicates(changes: Sequence[EntryChange], duplicates: Mapping[str, str]) -> list[EntryChange]:
    """Withhold the pushes that would give the remote a second spelling of a variable."""
    reasons = {
        name: f"stored as both {variable} and {entry}; keep only one"
        for entry, variable in duplicates.items()
        for name in (entry, variable)
    }
    return [
        change._replace(held=change.held or reasons.get(change.name))
        if change.action is SyncAction.PUSH and change.there == ABSENT
        else change
        for change in changes
    ]
