"""`ReplacedValues`: finds the variables whose value the team has replaced, whichever source it comes from."""

import os
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from factorywager.stores.team.advice import REPLACED_VALUE, advise_merge
from factorywager.stores.team.file import STORE, TEAM_FILE_NAME
from factorywager.system.branches import Branch, find_unmerged_branch
from factorywager.system.repositories import find_worktree_root

from .checkout import find_exposed_values, find_replaced_values
from .copies import TeamCopies, read_entries, wipe_entries
from .entries import list_team_refs

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Ref, Secret
    from factorywager.operations import Operations
    from factorywager.project.deployment.local_values import LocalValue
    from factorywager.project.inventory import ValueLocation
    from factorywager.project.resolver import Resolver
    from factorywager.stores.team.checkout import Purpose


class ReplacedValues:
    """Compares the secrets of one folder and profile with what the user has seen of a team. It never prompts."""

    def __init__(self, resolver: Resolver, team: Operations, purpose: Purpose = "deploy") -> None:
        self._purpose = purpose
        self._resolver = resolver
        self._manifest = resolver.manifest
        self._copies = TeamCopies(resolver.manifest, resolver.operations, team, resolver.settings.named_store)

    def find_variables(self, values: Mapping[str, LocalValue], expected: Collection[str]) -> Flow[dict[str, str]]:
        """Return the advice for each variable that has a replaced value, or is built from one.

        If DATABASE_URL is built from several such secrets, it gets the advice for the last one in the alphabet.

        Args:
            expected: the variables that count even if their value is not the profile's own.
        """
        # The origin "dotenv" means that a line, such as one with a plaintext secret, already prevents deploying.
        deployable = {variable: value for variable, value in values.items() if value.origin != "dotenv"}

        # The team has DB_PASSWORD, not the DATABASE_URL that is built from it, so the secrets are what is compared.
        places_by_secret = _collect_places(deployable.values())
        advice_for_replaced, advice_for_absent = yield from self._compare_secrets(places_by_secret)
        place_in_use = _select_used(places_by_secret)

        advice_by_variable = {}
        for variable, value in deployable.items():
            # A value that is not the profile's own, such as an inherited one, is never sent to a host unasked.
            would_be_sent = value.origin == "profile" or variable in expected

            for secret in sorted(value.places):
                if secret in advice_for_absent:
                    # Only a newer checkout has the profile's own value, so this counts even if nothing is sent.
                    advice_by_variable[variable] = advice_for_absent[secret]
                elif secret in advice_for_replaced and would_be_sent:
                    # The host would get an outdated value. How to update it depends on where it comes from.
                    advice = advice_for_replaced[secret]
                    advice_by_variable[variable] = self._add_next_step(advice, secret, place_in_use[secret])
        return advice_by_variable

    def find_exposed(self, values: Mapping[str, LocalValue]) -> Flow[list[str]]:
        """Return the variables that have, or are built from, a stored value that a removed member or outsider knows."""
        used = _select_used(_collect_places(values.values()))
        stored = {secret: place for secret, place in used.items() if place.ref}

        secrets: dict[str, Secret | None] = {}
        try:
            yield from self._read_values(stored, secrets)
            compared: dict[Ref, Secret] = {}
            for secret, value in secrets.items():
                if value:
                    compared |= dict.fromkeys(self._list_team_refs(secret), value)
            exposed_refs = yield from find_exposed_values(self._copies.team, compared)
        finally:
            wipe_entries(secrets)

        exposed = {secret for secret in stored if exposed_refs.intersection(self._list_team_refs(secret))}
        return [name for name, local in values.items() if exposed.intersection(local.places)]

    def _select_team_refs(self, places_by_secret: Mapping[str, Sequence[ValueLocation]]) -> set[Ref]:
        """Return the entries that this checkout's team file has, whether or not they are used."""
        refs = set()
        for places in places_by_secret.values():
            for place in places:
                if place.ref and _is_in_store(place, self._copies.team):
                    refs.add(place.ref)
        return refs

    def _compare_secrets(
        self, places_by_secret: Mapping[str, Sequence[ValueLocation]]
    ) -> Flow[tuple[dict[str, str], dict[str, str]]]:
        """Return the advice for the secrets that were replaced, and for those that only a newer checkout has."""
        places = _select_used(places_by_secret)
        shared = self._select_team_refs(places_by_secret)

        values: dict[str, Secret | None] = {}
        compared: dict[Ref, Secret | None] = {}
        owners: dict[Ref, list[str]] = {}
        try:
            yield from self._read_values(places, values)
            for name in places_by_secret:
                refs = self._list_team_refs(name)
                for ref, value in self._match_entries(refs, places.get(name), values.get(name), shared).items():
                    compared[ref] = value
                    owners.setdefault(ref, []).append(name)
            advice = yield from find_replaced_values(self._copies.team, compared, self._purpose)
        finally:
            wipe_entries(values)
        replaced = {name: advice[ref] for ref in advice if compared[ref] is not None for name in owners[ref]}
        absent = {name: advice[ref] for ref in advice if compared[ref] is None for name in owners[ref]}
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
        is_inherited = place is not None and place.ref is not None and not self._is_profile_entry(place.ref)
        has_profile_value = place is not None and not is_inherited

        matched: dict[Ref, Secret | None] = {}
        for ref in refs:
            if self._is_profile_entry(ref):
                if not has_profile_value:
                    # ``None`` asks whether a newer checkout has this entry, which the team file here lacks.
                    if ref not in shared:
                        matched[ref] = None
                    continue
            elif not is_inherited:
                # The team's development entry is compared only with an inherited value, not with production's own.
                continue

            if value is not None:
                matched[ref] = value
            # The first entry that the team file here has hides the weaker ones.
            if ref in shared:
                break
        return matched

    def _is_profile_entry(self, ref: Ref) -> bool:
        """Whether an entry is the selected profile's own, and not one that it inherits."""
        return self._manifest.select_service(ref.service) == ref.service

    def _read_values(self, places: Mapping[str, ValueLocation], values: dict[str, Secret | None]) -> Flow[None]:
        """Add the secrets to ``values``, which the caller wipes even if a later read fails.

        An entry is read as it is stored, which is how the team has it.
        """
        copies = self._copies
        own: dict[str, Ref] = {}
        shared: dict[str, Ref] = {}
        others: dict[Resolver, list[str]] = {}  # by resolver, because only one of them may have the shell's values
        for name, place in places.items():
            if place.ref is not None and _is_in_store(place, copies.own):
                own[name] = place.ref
            elif place.ref is not None and _is_in_store(place, copies.team):
                shared[name] = place.ref
            elif place.kind not in ("prompt", "lease"):
                others.setdefault(place.resolver, []).append(name)

        entries = yield from read_entries(copies.own, own.values())
        values |= {name: entries.get(ref) for name, ref in own.items()}

        locked = {name: ref for name, ref in own.items() if values[name] is None}
        shared |= yield from self._find_stand_ins(locked)
        entries = yield from read_entries(copies.team, shared.values())
        values |= {name: entries.get(ref) for name, ref in shared.items()}

        for resolver, names in others.items():
            outcomes = yield from resolver.resolve_all(names, unlock=False, files_first=True)
            values |= {name: outcome.value for name, outcome in outcomes.items()}

    def _find_stand_ins(self, locked: Mapping[str, Ref]) -> Flow[dict[str, Ref]]:
        """Return the team's entries that can be compared in place of the user's locked ones.

        A locked copy that has not changed since both were equal is no newer than the team's value in this checkout.
        """
        names = {}
        for name, ref in locked.items():
            pair = self._copies.find_pair(ref, in_team=False)
            if pair is not None:
                names[pair] = name
        changes = yield from self._copies.find_changes(list(names))
        return {names[pair]: pair.team for pair, changed_side in changes.items() if changed_side in ("neither", "team")}

    def _add_next_step(self, advice: str, name: str, place: ValueLocation) -> str:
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
        return f"{advice}; {self._copies.advice.advise_pull(pair)}"

    @cached_property
    def _team_branch(self) -> Branch | None:
        """The branch that has the team file, which this one lacks."""
        root = self._resolver.project.root
        return find_unmerged_branch(find_worktree_root(root) or root, [os.path.join(root, TEAM_FILE_NAME)])


def _is_in_store(place: ValueLocation, operations: Operations) -> bool:
    return place.operations is not None and place.operations.store is operations.store


def _collect_places(values: Iterable[LocalValue]) -> dict[str, Sequence[ValueLocation]]:
    """Return the places of each secret that the values are built from, such as DB_PASSWORD for DATABASE_URL."""
    places_by_secret: dict[str, Sequence[ValueLocation]] = {}
    for local in values:
        places_by_secret.update(local.places)
    return places_by_secret


def _select_used(places_by_secret: Mapping[str, Sequence[ValueLocation]]) -> dict[str, ValueLocation]:
    """Return the place from which each secret gets its value."""
    return {secret: place for secret, places in places_by_secret.items() for place in places if place.is_used}
