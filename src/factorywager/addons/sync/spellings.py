"""Pairs the two spellings of a variable, ``db-password`` and ``DB_PASSWORD``, between the sides of a sync.  No I/O.

The merge and the base know a variable by one name, and each side has a key for it.  If a side has both spellings, they
may hold different values, so each is synced under its own name.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from factorywager.model.ref import looks_like_variable, variable_to_entry_name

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
        duplicates: the declared variables, by entry, of which a side has both spellings.
        labels: what the user calls a name.
    """

    here: Mapping[str, str]
    there: Mapping[str, str]
    known: Mapping[str, SyncedState]
    duplicates: Mapping[str, str]
    labels: Mapping[str, str]


def pair_spellings(
    project: ProjectNames, here: SideNames, there: SideNames, known: Mapping[str, SyncedState]
) -> MatchedSpellings:
    """Decide which keys of the two sides are the same secret."""
    undeclared = _find_undeclared(project, (*here.names, *there.names, *known))
    here_keys: dict[str, str] = {}
    there_keys: dict[str, str] = {}
    duplicates = {}
    labels = dict(project.labels)
    base = dict(known)

    for entry, variable in {**undeclared, **project.variables}.items():
        is_declared = entry in project.variables
        stored_here = _find_keys(here, entry, variable)
        stored_there = _find_keys(there, entry, variable)

        # A side with both db-password and DB_PASSWORD may have two values, so they are not paired.
        if len(stored_here) > 1 or len(stored_there) > 1:
            if is_declared:
                duplicates[entry] = labels.pop(entry)
            continue

        stored = {*stored_here, *stored_there}
        recorded = [spelling for spelling in (entry, variable) if spelling in known]
        name = _choose_name(entry, variable, stored, recorded, is_declared=is_declared)
        is_spelled_differently = len(stored) > 1
        if is_declared or is_spelled_differently:
            labels[name] = variable

        # If the two spellings were synced separately with different values, neither record is the common state.
        if is_spelled_differently and len({known[spelling].fingerprint for spelling in recorded}) > 1:
            del base[entry], base[variable]

        for side, keys, existing in ((here, here_keys, stored_here), (there, there_keys, stored_there)):
            if existing:
                # Programs read the key that the store already has, so it must not get a second one.
                keys[name] = existing[0]
            elif is_declared:
                # A new key is DB_PASSWORD in a store whose names become environment variables, such as Doppler.
                keys[name] = variable if side.prefers_variables else entry
            else:
                keys[name] = name
    return MatchedSpellings(here_keys, there_keys, base, duplicates, labels)


def _find_undeclared(project: ProjectNames, names: Iterable[str]) -> dict[str, str]:
    """Return the variables among these names that are declared in neither spelling, by their entries' names."""
    declared = {*project.labels, *project.labels.values()}
    variables = {variable_to_entry_name(name): name for name in names if looks_like_variable(name)}
    return {entry: name for entry, name in variables.items() if entry != name and declared.isdisjoint((entry, name))}


def _choose_name(entry: str, variable: str, stored: set[str], recorded: Sequence[str], *, is_declared: bool) -> str:
    """Return the spelling by which the merge and the base know a secret.

    Args:
        stored: the spellings that the sides have.
        recorded: those that the base has.
    """
    # A secret that was synced before keeps the name of its record, preferably one that a side still uses.
    for spelling in recorded:
        if spelling in stored:
            return spelling
    if recorded:
        return recorded[0]
    # An undeclared name is not respelled: SMTP_KEY is copied as SMTP_KEY.
    if stored == {variable} and not is_declared:
        return variable
    return entry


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
