"""Whether a profile has each of its variables where it runs. `fw check`, `fw list` and `fw set` ask here.

A fresh clone with the profile's key decides. This computer does where nothing is known of a clone: without a team, for
a profile that only `fw push` deploys, for a variable whose committed chain does not read the team file, and where a
command or an unreadable source may have the value.
"""

import warnings
from contextlib import ExitStack, closing, suppress
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from factorywager.errors import AccessError, DeadlineError, FactoryWagerError, NotFoundError
from factorywager.model.paths import format_path
from factorywager.model.ref import describe_own_store
from factorywager.project.inventory import Inventory
from factorywager.project.manifest.deployed_profiles import is_deployed_profile
from factorywager.project.outcome import ValueOutcome, ValueStatus, wipe_outcomes
from factorywager.project.team.entries import find_source
from factorywager.stores.memory import MemoryStore
from factorywager.stores.provider import is_user_store
from factorywager.stores.team.file import STORE
from factorywager.stores.team.profiles import OutsiderError

from .fresh_clone import CloneResolver, ListingCloneResolver, SharedFiles
from .preview_resolvers import ListingResolver
lazy from .pushed_copies import locate_records

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from factorywager.flow import Flow
    from factorywager.project.manifest.compiled import Manifest
    from factorywager.project.resolver import Resolver

type Label = Literal[
    "set",
    "default",
    "generated",
    "prompted",
    "leased",
    "optional",
    "missing",
    "invalid",
    "not shared",
    "no access",
    "?",
]

_LABELS: Final[Mapping[ValueStatus, Label]] = {
    ValueStatus.RESOLVED: "set",
    ValueStatus.DEFAULTED: "default",
    ValueStatus.WOULD_GENERATE: "generated",
    ValueStatus.WOULD_ASK: "prompted",
    ValueStatus.WOULD_LEASE: "leased",
    ValueStatus.MISSING_OPTIONAL: "optional",
    ValueStatus.MISSING_REQUIRED: "missing",
    ValueStatus.INVALID: "invalid",
    ValueStatus.FAILED: "?",
}
_MISSING: Final = (ValueStatus.MISSING_REQUIRED, ValueStatus.MISSING_OPTIONAL)


class VariableState(NamedTuple):
    """One variable in one profile.

    Attributes:
        label: for a table.
        is_lacking: whether the profile needs it, and does not get it.
        gap: the outcome in a fresh clone, if that gets no usable value. Its problem says where one is.
        may_push: whether `fw team push` would give the clone this user's value.
        file: the profile's own dotenv file, if only that has the value, and git does not track it.
    """

    label: Label
    is_lacking: bool = False
    gap: ValueOutcome | None = None
    may_push: bool = False
    file: str | None = None

    @property
    def is_supplied(self) -> bool:
        """Whether nothing is known to keep a value from the profile."""
        return self.label not in ("optional", "missing", "invalid", "not shared")


class ProfileState(NamedTuple):
    """The variables of one folder and profile.

    Attributes:
        resolver: for hints; it reads nothing any more.
        is_shared: whether a team is meant to supply any of the variables.
        is_closed: whether it is a restricted profile of which the user is no member.
        unpushable: the shared variables that `fw team push` rejects, because of their chain on this computer.
    """

    resolver: Resolver
    variables: Mapping[str, VariableState]
    is_shared: bool
    is_closed: bool
    unpushable: Collection[str]

    @property
    def profile(self) -> str:
        return self.resolver.manifest.profiles[-1]

    @property
    def lacking(self) -> list[str]:
        return [name for name, state in self.variables.items() if state.is_lacking]


class ProfileSurvey:
    """Finds the `ProfileState` of a repository's folders and profiles. The caller closes it.

    It prompts for nothing, unlocks nothing and runs no command.

    Args:
        resolver: the running command's.
        inventory: the project's, if the caller has taken it. Only then does a listing ask remote sources, which have
            just answered: a laptop may not reach production's.
    """

    def __init__(self, resolver: Resolver, inventory: Inventory | None = None) -> None:
        self._inventory = inventory or Inventory(resolver, finds_protected=False)
        self._asks_remote = inventory is not None and not inventory.failures
        self._files = SharedFiles(resolver.project)
        self._opened = ExitStack()

    def close(self) -> None:
        self._opened.close()

    def check_profile(self, resolver: Resolver, names: Collection[str]) -> Flow[ProfileState]:
        """Return the state of a resolver's profile, for which the team's values are read and validated."""
        return self._find_state(resolver, names, CloneResolver)

    def list_profiles(
        self, folder: Resolver, profiles: Collection[str], select: Callable[[Resolver], Collection[str]]
    ) -> Flow[list[ProfileState]]:
        """Return the states of a folder's profiles, without those that cannot be loaded. No stored value is read.

        Args:
            select: returns the variables to look for, given a profile's resolver.
        """
        states = []
        for profile in profiles:
            try:
                resolver = self._opened.enter_context(
                    closing(folder.open_profiles(folder.project.directory, [profile]))
                )
                resolver.dotenv.reuse_files(folder.dotenv)
                states.append((yield from self._find_state(resolver, select(resolver), ListingCloneResolver)))
            except FactoryWagerError:  # a command that selects the profile reports it
                continue
        return states

    def _find_state(self, resolver: Resolver, names: Collection[str], kind: type[CloneResolver]) -> Flow[ProfileState]:
        wanted = set(names)
        with warnings.catch_warnings(action="ignore"):  # they would be about a start that does not happen
            clone = yield from self._open_clone(resolver, kind)
            shared, settled = yield from self._predict_shared(clone, wanted)

            here = ListingResolver.derive(resolver, resolver.project, resolver.operations)
            here.dotenv.reuse_files(resolver.dotenv)
            own = yield from self._predict(here, [name for name in names if name not in settled])
            is_closed = clone is not None and (yield from _is_outsider(clone))

        variables = dict.fromkeys(names, VariableState("set"))
        for name in own.keys() & wanted:
            if clone is None or name not in shared or _is_doubtful(shared[name]):
                variables[name] = _describe_outcome(own[name])
            else:
                variables[name] = _compare(here, own[name], clone, shared[name])

        unpushable = [name for name in shared if not _reads_both(resolver.manifest, name)]
        return ProfileState(resolver, variables, bool(shared), is_closed, unpushable)

    def _open_clone(self, resolver: Resolver, kind: type[CloneResolver]) -> Flow[CloneResolver | None]:
        """Return the resolver of a fresh clone; ``None`` if this computer decides for the whole profile."""
        clone = yield from kind.open_clone(resolver, self._files)
        if clone is None or (yield from _is_only_pushed(resolver, clone)):
            return None
        return clone

    def _predict_shared(
        self, clone: CloneResolver | None, wanted: Collection[str]
    ) -> Flow[tuple[dict[str, ValueOutcome], set[str]]]:
        """Return a clone's outcomes of the shared variables, and those for which `_has_own_entry` holds."""
        if clone is None:
            return {}, set()
        names = [name for name in clone.list_shared_variables() if name in wanted]
        outcomes = yield from self._predict(clone, names)
        return outcomes, {name for name, outcome in outcomes.items() if _has_own_entry(clone, outcome)}

    def _predict(self, resolver: ListingResolver | CloneResolver, names: list[str]) -> Flow[dict[str, ValueOutcome]]:
        """Return outcomes whose values are wiped."""
        self._opened.callback(resolver.close)
        if isinstance(resolver, ListingResolver):
            resolver.inventory = self._inventory
            resolver.asks_remote = self._asks_remote
        outcomes = yield from resolver.predict_run(names)
        wipe_outcomes(outcomes)
        return outcomes


def _is_only_pushed(resolver: Resolver, clone: CloneResolver) -> Flow[bool]:
    """Whether `fw push` deploys a profile from this computer, and the team has none of it. No clone then runs it."""
    profile = resolver.manifest.profiles[-1]
    if not is_deployed_profile(profile) or clone.team.has_profile(profile):
        return False
    with suppress(FactoryWagerError):  # `fw status` reports a damaged record
        records = yield from locate_records(resolver)
        return any(record.target.profiles[-1] == profile for record in records.read())
    return False


def _is_outsider(clone: CloneResolver) -> Flow[bool]:
    source = next(name for name, keys in clone.manifest.sources.items() if keys["kind"] == STORE)
    try:
        yield from clone._sources.open_store(source).operations.list(clone.manifest.services[0])
    except FactoryWagerError as error:
        return isinstance(error, OutsiderError)
    return False


def _reads_both(manifest: Manifest, name: str) -> bool:
    """Whether a variable's chain has the user's store and the team file."""
    return all(find_source(manifest, manifest.declarations[name], kind) for kind in ("store", STORE))


def _has_own_entry(resolver: ListingResolver | CloneResolver, outcome: ValueOutcome) -> bool:
    """Whether a value is from a store's entry that the profile does not merely inherit."""
    lookup = resolver.lookups.get(outcome.name)
    if lookup is None or lookup.service is None or outcome.status is not ValueStatus.RESOLVED:
        return False
    return resolver.manifest.select_service(lookup.service) == lookup.service


def _is_doubtful(outcome: ValueOutcome) -> bool:
    """Whether a clone's outcome is an error that a server need not get."""
    error = outcome.error
    if error is None:
        return False
    # These are about this user's key.
    if isinstance(error, AccessError | DeadlineError) or error.lacks_team:
        return True
    return error.store not in (STORE, MemoryStore.name)


def _describe_outcome(outcome: ValueOutcome) -> VariableState:
    if isinstance(outcome.error, OutsiderError):
        return VariableState("no access")
    label = "set" if outcome.is_protected else _LABELS[outcome.status]
    return VariableState(label, is_lacking=label == "missing")


def _compare(here: ListingResolver, own: ValueOutcome, clone: CloneResolver, shared: ValueOutcome) -> VariableState:
    """Return a variable's state, given its outcomes on this computer and in a clone."""
    store = _find_user_store(here, own)
    is_profiles_own = store is not None and _has_own_entry(here, own)

    # A teammate's `fw setup` creates development's other lines, so only a stored value can be missed.
    if not is_deployed_profile(here.manifest.profiles[-1]):
        is_unshared = is_profiles_own or (store is not None and shared.status in _MISSING)
        return VariableState("not shared") if is_unshared else _describe_outcome(own)

    if shared.is_error:
        return _describe_error(shared, may_push=is_profiles_own)

    has_value = own.status is ValueStatus.RESOLVED or own.is_protected
    if not (is_profiles_own or (has_value and shared.status in _MISSING)):
        if shared.status is ValueStatus.MISSING_REQUIRED:
            return VariableState("missing", is_lacking=True, gap=shared)
        return _describe_outcome(own if own.status is ValueStatus.MISSING_REQUIRED else shared)

    # A clone gets a default or generates a value, as the manifest says.
    if shared.status not in (*_MISSING, ValueStatus.RESOLVED):
        return VariableState("not shared", may_push=True)
    return _describe_unshared(here, own, clone, shared)


def _describe_unshared(
    here: ListingResolver, own: ValueOutcome, clone: CloneResolver, shared: ValueOutcome
) -> VariableState:
    """Return the state of a deployment's variable whose value only this computer has."""
    store = _find_user_store(here, own)

    # The import spared a server this secret because it had none. Now it has one.
    is_spared = own.name in clone.manifest.document.get("narrowed", ())
    # Without the profile's own value, a clone would start with an inherited one.
    is_replaced = shared.status is ValueStatus.RESOLVED and clone.manifest.requires(shared.declaration)
    is_lacking = shared.status is ValueStatus.MISSING_REQUIRED or is_spared or is_replaced

    status = ValueStatus.MISSING_REQUIRED if is_lacking else ValueStatus.MISSING_OPTIONAL
    place = _describe_place(here, own, store)
    problem = f"it is only in {place}" if place else shared.problem
    gap = None if not is_lacking and shared.is_present else ValueOutcome(shared.declaration, status, problem=problem)
    files = [file.path for layout in here.dotenv.layouts for file in layout.selected if not file.is_local]
    file = own.source if own.source in files else None
    return VariableState("not shared", is_lacking, gap, may_push=store is not None, file=file)


def _describe_error(shared: ValueOutcome, *, may_push: bool) -> VariableState:
    """Return the state of a variable that stops a clone's start, even if it is optional."""
    error = shared.error
    if not isinstance(error, NotFoundError):
        return VariableState("invalid", is_lacking=True, gap=shared, may_push=may_push and error is None)
    problem = error.message if error.store == STORE else "the team's value refers to a secret that is not shared"
    gap = ValueOutcome(shared.declaration, ValueStatus.MISSING_REQUIRED, problem=problem)
    return VariableState("not shared", is_lacking=True, gap=gap, may_push=may_push and error.store == STORE)


def _find_user_store(here: ListingResolver, own: ValueOutcome) -> str | None:
    """Return the store on this computer that has a value, if it is from one."""
    lookup = here.lookups.get(own.name)
    if lookup is None or lookup.source is None or not own.is_present:
        return None
    store = here.name_store(lookup.source.name)
    return store if is_user_store(store) else None


def _describe_place(here: ListingResolver, own: ValueOutcome, store: str | None) -> str | None:
    """Say where this computer has a value; ``None`` for a composed one."""
    if store is not None:
        return f"{describe_own_store(store)}, and not in the team file"
    if here.dotenv.is_from_file(own):
        return f"{format_path(str(own.source))}, which a clone lacks"
    if own.is_from_env_source or not here.dotenv.is_stored(own) or own.name in here.environment:
        return "your environment"
    return None if own.declaration.compose is not None else "this checkout"
