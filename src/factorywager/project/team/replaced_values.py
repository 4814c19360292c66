"""`ReplacedValues`: finds the variables whose value the team has replaced, whichever source it comes from."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from ...stores.team.advice import REPLACED_VALUE, advise_merge
from ...stores.team.file import STORE, TEAM_FILE_NAME
from ...system.branches import Branch, find_unmerged_branch
from ...system.repositories import find_worktree_root
from .checkout import find_exposed_values, find_replaced_values
from .copies import TeamCopies, read_entries, wipe_entries
from .entries import list_team_refs

if TYPE_CHECKING:
    from ...flow import Flow
    from ...model import Ref, Secret
    from ...operations import Operations
    from ...stores.team.checkout import Purpose
    from ..inventory import ValueLocation
    from ..local_values import LocalValue
    from ..resolver import Resolver


class ReplacedValues:
    """Compares the secrets of one folder and profile with what the user has seen of a team. It never prompts."""

    def __init__(self, resolver: Resolver, team: Operations, purpose: Purpose = "deploy") -> None:
        self._purpose = purpose
        self._resolver = resolver
        self._manifest = resolver.manifest
        self._copies = TeamCopies(resolver.manifest, resolver.operations, team, resolver.settings.named_store)

    def find_variables(self, values: Mapping[str, LocalValue], expected: Collection[str]) -> Flow[dict[str, str]]:
        """Return the advice for each variable that has a replaced value, or is built from one.

        A value that is not the profile's own is never sent unasked, so it counts only for an ``expected`` variable.
        """
        inputs = {name: each.places for name, each in values.items() if each.origin != "dotenv"}
        located = {part: places for parts in inputs.values() for part, places in parts.items()}
        places = {part: place for part in located for place in located[part] if place.is_used}
        team = self._copies.team
        shared = {place.ref for each in located.values() for place in each if place.ref and _is_in_store(place, team)}
        replaced, absent = yield from self._compare_secrets(located, places, shared)
        found = {}
        for name, parts in inputs.items():
            is_sent = name in expected or values[name].origin == "profile"
            for part in sorted(parts):
                if part in absent:
                    found[name] = absent[part]
                elif part in replaced and is_sent:
                    found[name] = self._advise(part, places[part], replaced[part])
        return found

    def find_exposed(self, values: Mapping[str, LocalValue]) -> Flow[list[str]]:
        """Return the variables that have, or are built from, a stored value that a removed member or outsider knows."""
        located = {part: places for each in values.values() for part, places in each.places.items()}
        places = {part: place for part in located for place in located[part] if place.is_used and place.ref}
        secrets: dict[str, Secret | None] = {}
        try:
            yield from self._read_values(places, secrets)
            compared = {ref: value for part, value in secrets.items() if value for ref in self._list_team_refs(part)}
            refs = yield from find_exposed_values(self._copies.team, compared)
        finally:
            wipe_entries(secrets)
        exposed = {part for part in places if refs.intersection(self._list_team_refs(part))}
        return [name for name, each in values.items() if exposed.intersection(each.places)]

    def _compare_secrets(
        self, names: Collection[str], places: Mapping[str, ValueLocation], shared: Collection[Ref]
    ) -> Flow[tuple[dict[str, str], dict[str, str]]]:
        """Return the advice for the secrets that were replaced, and for those that only a newer checkout has."""
        values: dict[str, Secret | None] = {}
        compared: dict[Ref, Secret | None] = {}
        owners: dict[Ref, list[str]] = {}
        try:
            yield from self._read_values(places, values)
            for name in names:
                refs = self._list_team_refs(name)
                for ref, value in self._match_entries(refs, places.get(name), values.get(name), shared).items():
                    compared[ref] = value
                    owners.setdefault(ref, []).append(name)
            found = yield from find_replaced_values(self._copies.team, compared, self._purpose)
        finally:
            wipe_entries(values)
        replaced = {name: found[ref] for ref in found if compared[ref] is not None for name in owners[ref]}
        absent = {name: found[ref] for ref in found if compared[ref] is None for name in owners[ref]}
        own = [name for name in replaced if _is_in_store(places[name], self._copies.own)]
        pairs = [pair for name in own for pair in self._copies.list_pairs(self._manifest.declarations[name])]
        yield from self._copies.find_protected(pairs)  # for the advice
        return replaced, absent

    def _list_team_refs(self, name: str) -> list[Ref]:
        """Return the team's entries that may hold a variable, strongest first; none if it is not shared."""
        manifest = self._manifest
        kind = STORE if manifest.reads_team and self._resolver.operations.name != STORE else "store"
        return list_team_refs(manifest, manifest.declarations[name], kind)

    def _match_entries(
        self, refs: Sequence[Ref], place: ValueLocation | None, value: Secret | None, shared: Collection[Ref]
    ) -> dict[Ref, Secret | None]:
        """Return what a secret has in place of each of the team's entries that could supply it.

        An inherited value does not stand for the profile's own entry, and a profile's value not for an inherited one.
        """
        select_service = self._manifest.select_service
        is_inherited = (
            place is not None and place.ref is not None and select_service(place.ref.service) != place.ref.service
        )
        matched: dict[Ref, Secret | None] = {}
        for ref in refs:
            is_profile_entry = select_service(ref.service) == ref.service
            if place is None or (is_inherited and is_profile_entry):
                if is_profile_entry and ref not in shared:
                    matched[ref] = None
            elif is_inherited or is_profile_entry:
                if value is not None:
                    matched[ref] = value
                if ref in shared:
                    break
        return matched

    def _read_values(self, places: Mapping[str, ValueLocation], values: dict[str, Secret | None]) -> Flow[None]:
        """Add the secrets to ``values``. An entry is read as it is stored, which is how the team has it."""
        copies = self._copies
        refs = {name: place.ref for name, place in places.items() if place.ref is not None}
        own = {name: ref for name, ref in refs.items() if _is_in_store(places[name], copies.own)}
        shared = {
            name: ref for name, ref in refs.items() if name not in own and _is_in_store(places[name], copies.team)
        }
        entries = yield from read_entries(copies.own, own.values())
        values |= {name: entries.get(ref) for name, ref in own.items()}
        # A locked copy that has not changed since it was equal is no newer than the team's value here.
        pairs = {copies.find_pair(ref, in_team=False): name for name, ref in own.items() if values[name] is None}
        for pair, changed in (yield from copies.find_changes([pair for pair in pairs if pair is not None])).items():
            if changed in ("neither", "team"):
                shared[pairs[pair]] = pair.team
        entries = yield from read_entries(copies.team, shared.values())
        values |= {name: entries.get(ref) for name, ref in shared.items()}
        rest = [name for name, place in places.items() if name not in values and place.kind not in ("prompt", "lease")]
        for resolver in dict.fromkeys(places[name].resolver for name in rest):  # only one may have the shell's values
            names = [name for name in rest if places[name].resolver is resolver]
            outcomes = yield from resolver.resolve_all(names, unlock=False, files_first=True)
            values |= {name: outcome.value for name, outcome in outcomes.items()}

    def _advise(self, name: str, place: ValueLocation, advice: str) -> str:
        """Add the next step if the checkout is up to date, so that the value is a copy from somewhere else."""
        if advice != REPLACED_VALUE:
            return advice
        if not self._manifest.reads_team and self._resolver.operations.name != STORE:
            return advise_merge(self._team_branch)
        advice = f"the team has replaced this value of {name}"
        is_own = _is_in_store(place, self._copies.own)
        pair = self._copies.find_pair(place.ref, in_team=False) if place.ref and is_own else None
        if pair is None:
            source = "your shell" if place.kind == "env" else place.description
            return f"{advice}; update or remove it in {source}"
        return f"{advice}; {self._copies.advise_pull(pair)}"

    @cached_property
    def _team_branch(self) -> Branch | None:
        """The branch that has the team file, which this one lacks."""
        root = self._resolver.project.root
        return find_unmerged_branch(find_worktree_root(root) or root, [os.path.join(root, TEAM_FILE_NAME)])


def _is_in_store(place: ValueLocation, operations: Operations) -> bool:
    return place.operations is not None and place.operations.store is operations.store
