"""The values that a profile would deploy, with their origins and fingerprints. Protected values stay locked."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.project.outcome import ValueOutcome, ValueStatus, wipe_outcomes
from factorywager.project.resolver import Resolver
from factorywager.project.sources.source import EnvironmentSource
from factorywager.stores.team.file import STORE

from .value_origins import ValueOrigin, ValueOrigins
from .variable_inputs import collect_inputs, resolve_variables

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Ref, Secret
    from factorywager.project.inventory import ValueLocation
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.sources.source import SourceAttempt
    from factorywager.records.fingerprints import Fingerprints

_ENCRYPTED: Final = "encrypted:"  # starts the fingerprint of a protected value


class LocalValue(NamedTuple):
    """A variable in one profile.

    Attributes:
        origin: whether the value is the selected profile's own, a weaker profile's or the manifest's default, or the
            shell's. A value that is built from other secrets is the profile's own only if they all are. It is
            ``dotenv`` if a line keeps it from being deployed: one with a secret in plaintext, one that is commented
            out, or one on which loaders differ.
        fingerprint: ``None`` without a value, and for ``dotenv``.
        places: those of each secret that it is built from, including itself unless it is composed.
        is_own: whether the profile has such a variable of its own, even if it cannot be deployed.
        secrets: those that it is built from, or else itself; ``own_secrets`` are those with the profile's own value.
        inherited, unset: the inputs, including settings, that a weaker profile provides, and that nothing does.
        shell: the caller's variables that it was resolved with.
    """

    outcome: ValueOutcome
    origin: ValueOrigin
    fingerprint: str | None
    places: Mapping[str, Sequence[ValueLocation]] = frozendict()
    is_own: bool = False
    secrets: Sequence[str] = ()
    own_secrets: Sequence[str] = ()
    inherited: Sequence[str] = ()
    unset: Sequence[str] = ()
    shell: Collection[str] = ()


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


def read_local_values(
    resolver: Resolver, names: Sequence[str], key: Fingerprints, from_shell: Collection[str] = ()
) -> Flow[dict[str, LocalValue]]:
    """Read declared variables and dotenv lines without a prompt. The caller wipes the values.

    The caller's shell counts only for a variable that would have no value otherwise. Its origin is ``environment``.

    Args:
        resolver: one without the caller's variables, as from `open_target_resolver`.
        from_shell: the variables for which the shell also replaces an inherited secret.
    """
    values = yield from _read_values(resolver, names, key)
    gaps = {name: _list_gaps(local, may_replace=name in from_shell) for name, local in values.items()}
    if not any(gaps.values()):
        return values

    with closing(_reopen_resolver(resolver)) as other:
        shell_names = {name: find_shell_variables(other, inputs) for name, inputs in gaps.items()}
        shell = {variable: other.environment[variable] for group in shell_names.values() for variable in group}
        if not shell:
            return values
        other.limit_environment(shell)
        filled = yield from _read_values(other, [name for name in names if shell_names[name]], key)

    for name, local in filled.items():
        unused = local
        if local.fingerprint not in (None, values[name].fingerprint):
            unused = values[name]
            values[name] = unused._replace(
                outcome=local.outcome,
                origin="environment",
                fingerprint=local.fingerprint,
                places=local.places,
                inherited=local.inherited,
                shell=list(shell),
            )
        wipe_outcomes({name: unused.outcome})
    return values


def unlock_values(resolver: Resolver, values: Mapping[str, LocalValue]) -> Flow[dict[str, ValueOutcome]]:
    """Resolve some results of `read_local_values` again, and unlock their protected secrets."""
    from_shell = [name for name, local in values.items() if local.shell]
    outcomes = yield from resolve_variables(resolver, [name for name in values if name not in from_shell], unlock=True)
    if from_shell:
        with closing(_reopen_resolver(resolver)) as other:
            other.limit_environment({name: other.environment[name] for name in values[from_shell[0]].shell})
            outcomes |= yield from resolve_variables(other, from_shell, unlock=True)
    return outcomes


def find_shell_variables(resolver: Resolver, names: Collection[str]) -> list[str]:
    """Return the caller's variables that could provide the values of the given variables."""
    manifest = resolver.manifest
    sources = resolver.open_sources()
    undeclared = []
    from_chains = []
    for name in names:
        declaration = manifest.declarations.get(name)
        if declaration is None:
            undeclared.append(name)
            continue

        # A declared variable is read by the `env` sources of its chain, which may add a prefix, as in CI_API_KEY.
        for item in declaration.chain:
            if manifest.sources[item.source]["kind"] != "env":
                continue
            source = sources[item.source]
            if isinstance(source, EnvironmentSource):
                from_chains.append(source.get_variable(declaration))
    return [name for name in (*undeclared, *from_chains) if name in resolver.environment]


def locate_values(resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> Flow[dict[str, LocalValue]]:
    """Return the origin and the places of each of these resolved variables."""
    origins = ValueOrigins(resolver, outcomes.values())
    yield from origins.locate_inputs()
    return {
        name: LocalValue(outcome, origins.find_origin(name), None, origins.list_places(name))
        for name, outcome in outcomes.items()
    }


def list_secret_inputs(resolver: Resolver, name: str) -> Collection[str]:
    """Return the declared secrets that a variable or a dotenv line is built from, and itself unless it is composed."""
    declared = resolver.manifest.declarations
    inputs = [declared[part] for part in collect_inputs(resolver, name) if part in declared]
    return [declaration.variable for declaration in inputs if declaration.secret and declaration.compose is None]


def list_input_entries(resolver: Resolver, name: str, origin: str) -> set[Ref]:
    """Return the entries that a variable with this origin may be made of."""
    manifest = resolver.manifest
    refs = {
        ref
        for declaration in map(manifest.declarations.__getitem__, list_secret_inputs(resolver, name))
        for item in declaration.chain
        if manifest.sources[item.source]["kind"] in ("store", STORE)
        for ref in manifest.list_refs(declaration, item.source, manifest.sources[item.source].get("service"))
    }
    return {ref for ref in refs if origin != "profile" or manifest.select_service(ref.service) == ref.service}


def _read_values(resolver: Resolver, names: Sequence[str], key: Fingerprints) -> Flow[dict[str, LocalValue]]:
    """A protected value's fingerprint is that of its ciphertext: it needs no passphrase, and helps nobody to guess."""
    outcomes = yield from resolve_variables(resolver, names, unlock=False)
    fingerprints = {
        name: key.compute_for_value(outcome.value) for name, outcome in outcomes.items() if outcome.value is not None
    }

    if locked := [name for name, outcome in outcomes.items() if outcome.is_protected]:
        with closing(resolver.with_operations(_CiphertextResolver, resolver.operations.stored())) as other:
            other.limit_environment(resolver.environment)
            stored = yield from resolve_variables(other, locked, unlock=False)
        for name, encrypted in stored.items():
            if encrypted.value is None:
                outcomes[name] = encrypted
            else:
                fingerprints[name] = _ENCRYPTED + key.compute_for_value(encrypted.value)
        wipe_outcomes(stored)

    origins = ValueOrigins(resolver, outcomes.values())
    yield from origins.locate_inputs()
    values = {}
    for name, outcome in outcomes.items():
        is_ambiguous = outcome.status is ValueStatus.RESOLVED and outcome.value is None
        origin = "dotenv" if is_ambiguous else origins.find_origin(name)
        values[name] = LocalValue(
            outcome,
            origin,
            None if origin == "dotenv" else fingerprints.get(name),
            origins.list_places(name),
            origins.is_own(name),
            secrets=origins.list_secrets(name),
            own_secrets=origins.list_own_secrets(name),
            inherited=origins.list_inherited(name),
            unset=origins.list_unset(name),
        )
    return values


def _list_gaps(local: LocalValue, *, may_replace: bool) -> list[str]:
    """Return the inputs of a variable that the shell may provide."""
    if local.origin == "dotenv":
        return []
    unset = local.unset if local.fingerprint is None else ()
    borrowed = [name for name in local.secrets if name not in local.own_secrets] if may_replace else ()
    return [*unset, *borrowed]


def _reopen_resolver(resolver: Resolver) -> Resolver:
    """Return a resolver of the same folder and profile that has the caller's variables."""
    return resolver.open_profiles(resolver.project.directory, resolver.manifest.profiles)
