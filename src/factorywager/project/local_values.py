"""The values that a profile would deploy, with their origins and fingerprints. Protected values stay locked."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import closing
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias, get_args

from .dotenv.values import collect_dependencies
from .inventory import ValueLocation, take_inventory
from .outcome import ValueOutcome, ValueStatus, wipe_outcomes
from .resolver import Resolver

if TYPE_CHECKING:
    from ..flow import Flow
    from ..model import Secret
    from ..records.fingerprints import Fingerprints
    from .manifest.compiled import Declaration
    from .sources.source import SourceAttempt

ValueOrigin: TypeAlias = Literal["profile", "inherited", "environment", "dotenv"]  # most trusted first

_ENCRYPTED: Final = "encrypted:"  # starts the fingerprint of a protected value


class LocalValue(NamedTuple):
    """A variable in one profile.

    Attributes:
        origin: whether the value is the selected profile's own, a weaker profile's or the manifest's default, or the
            shell's. A value that is built from other secrets is the profile's own only if they all are. It is
            ``dotenv`` if the user has edited or commented out an imported line, so the stored value is not in use.
        fingerprint: ``None`` without a value, and for ``dotenv``.
        places: those of each secret that it is built from, including itself unless it is composed.
    """

    outcome: ValueOutcome
    origin: ValueOrigin
    fingerprint: str | None
    places: Mapping[str, Sequence[ValueLocation]] = MappingProxyType({})


class _CiphertextResolver(Resolver):
    """Builds values from the encrypted form of protected secrets, which no declared type would accept."""

    def _validate(
        self,
        declaration: Declaration,
        value: Secret,
        place: str | None,
        tried: Sequence[SourceAttempt],
        status: ValueStatus = ValueStatus.RESOLVED,
        *,
        is_extracted: bool = False,
    ) -> ValueOutcome:
        return ValueOutcome(declaration, status, value, place, tried)


def are_comparable(first: str, second: str) -> bool:
    """Whether two fingerprints tell if the value changed. They do not if it was protected or unprotected between."""
    return first.startswith(_ENCRYPTED) == second.startswith(_ENCRYPTED)


def read_local_values(resolver: Resolver, names: Sequence[str], key: Fingerprints) -> Flow[dict[str, LocalValue]]:
    """Read declared variables without a prompt. The caller wipes the values.

    A protected value's fingerprint is that of its ciphertext. So comparing it needs no passphrase, and the fingerprint
    does not help anybody to guess it.
    """
    outcomes = yield from resolver.resolve_all(names, unlock=False, files_first=True)
    fingerprints = {
        name: key.compute_for_value(each.value) for name, each in outcomes.items() if each.value is not None
    }
    if locked := [name for name, each in outcomes.items() if each.is_protected]:
        with closing(resolver.with_operations(_CiphertextResolver, resolver.operations.stored())) as other:
            stored = yield from other.resolve_all(locked, unlock=False, files_first=True)
        for name, each in stored.items():
            if each.value is None:
                outcomes[name] = each
            else:
                fingerprints[name] = _ENCRYPTED + key.compute_for_value(each.value)
        wipe_outcomes(stored)
    places = yield from _locate_inputs(resolver, outcomes)
    origins = yield from _classify_inputs(resolver, outcomes, places)
    return {
        name: LocalValue(
            each, origins[name], None if origins[name] == "dotenv" else fingerprints.get(name), places[name]
        )
        for name, each in outcomes.items()
    }


def find_origins(resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> Flow[dict[str, ValueOrigin]]:
    """Return the origin of each of these resolved variables; see `LocalValue`."""
    return (yield from _classify_inputs(resolver, outcomes, (yield from _locate_inputs(resolver, outcomes))))


def _locate_inputs(resolver: Resolver, names: Collection[str]) -> Flow[dict[str, dict[str, list[ValueLocation]]]]:
    """Return `LocalValue.places` for each variable."""
    inputs = {name: list_secret_inputs(resolver, name) for name in names}
    secrets = {each for group in inputs.values() for each in group}
    inventory = yield from take_inventory(resolver, secrets, everywhere=False, callers_first=False)
    return {name: {each: inventory.list_places(each) for each in group} for name, group in inputs.items()}


def _classify_inputs(
    resolver: Resolver, outcomes: Mapping[str, ValueOutcome], inputs: Mapping[str, Mapping[str, list[ValueLocation]]]
) -> Flow[dict[str, ValueOrigin]]:
    places = (place for group in inputs.values() for each in group.values() for place in each)
    used = {place.variable: place for place in places if place.is_used}
    shared: set[tuple[str, str]] = set()
    if weaker := resolver.manifest.profiles[:-1]:
        with closing(resolver.open_profiles(resolver.project.directory, weaker)) as other:
            # The service shows whose an entry is. Any other place is inherited if the weaker profiles read it too.
            rest = [name for name, place in used.items() if not _is_project_entry(place)]
            inventory = yield from take_inventory(other, rest, everywhere=False, callers_first=False)
            shared = {(place.variable, place.description) for place in inventory.places}

    def classify(name: str) -> ValueOrigin:
        if resolver.dotenv.find_overriding_file(name) or resolver.dotenv.find_disabling_file(name):
            return "dotenv"
        place = used.get(name)
        if place is None:
            return "inherited"
        if place.kind == "env":
            return "environment"
        if place.kind == "command" and name in outcomes and outcomes[name].source != place.description:
            return "inherited"  # the command had no value, so it is a later source's
        if place.ref is not None and resolver.manifest.select_service(place.ref.service) != place.ref.service:
            return "inherited"
        return "inherited" if (name, place.description) in shared else "profile"

    return {
        name: max(map(classify, group), key=get_args(ValueOrigin).index, default="profile")
        for name, group in inputs.items()
    }


def _is_project_entry(place: ValueLocation) -> bool:
    return place.ref is not None and place.ref.service in place.resolver.manifest.services


def list_secret_inputs(resolver: Resolver, name: str) -> Collection[str]:
    """Return the secrets that a resolved variable is built from, including itself unless it is composed."""
    declared, dotenv = resolver.manifest.declarations, resolver.dotenv
    found: set[str] = set()
    pending = {name}
    while pending:
        inputs = set(resolver.list_inputs(pending))
        found |= inputs
        pending = {part for each in inputs for part in dotenv.template_inputs.get(each, ())}
        for each in inputs & dotenv.layout_by_variable.keys():
            pending.update(collect_dependencies(dotenv.layout_by_variable[each], [each]))
        pending = {each for each in pending - found if each in declared and declared[each].compose is None}
    return [each for each in found if declared[each].secret]
