"""Read the values to forward into a `Snapshot`."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import suppress

from ..errors import AccessDeniedError, AmbiguousError, ArgumentValueError
from ..flow import Flow
from ..model import Ref, Secret
from ..model.ref import HELPERS
from ..operations import Operations
from ..operations.follow import check_reachable, follow
from ..project.dotenv.delivery import Request, limit_names
from ..project.dotenv.lines import name_shadowed_entry
from ..project.manifest.delivered import is_whole
from ..project.outcome import ValueOutcome, ValueStatus
from ..project.resolver import Resolver
from ..running.declared import chosen, declared
from ..stores.forwarded.protocol import name_variables_service
from ..tools.helpers.question import place_and_user
from ..tools.registry import ANSWERED
from .snapshot import Snapshot


class _RecordingResolver(Resolver):
    """Adds what it resolves to a snapshot, including the values of a monorepo's apps and of files like `.env.test`."""

    def __init__(self, plain: Resolver, snapshot: Snapshot) -> None:
        super().__init__(
            plain.project,
            plain.operations,
            environment=os.environ,
            timeout=plain.operations.timeout,
            allowed=plain.is_allowed,
            settings=plain._settings,
        )
        self._snapshot = snapshot

    def open_other(self, directory: str, profile: str | None) -> Resolver:
        return _RecordingResolver(super().open_other(directory, profile), self._snapshot)

    def resolve_all(self, names: Sequence[str] | None = None, **options: bool) -> Flow[dict[str, ValueOutcome]]:
        outcomes = yield from super().resolve_all(names, **options)
        for service in self.manifest.services:
            yield from list_stored(self._snapshot, self.operations, service)
        for name, outcome in outcomes.items():
            variable = Ref(name_variables_service(self.manifest.services), name)
            entry = self._find_entry(outcome)
            self._snapshot.origins[variable] = entry or Ref(self.manifest.home_of(name), outcome.declaration.entry)
            if outcome.status is ValueStatus.RESOLVED and outcome.value is not None:
                self._snapshot.add_value(variable, outcome.value)
                if entry is not None:
                    self._snapshot.add_value(entry, outcome.value)
            if self.manifest.dotenvs:
                yield from self._add_shadowed(name, outcome.declaration.entry)
        return outcomes

    def _find_entry(self, outcome: ValueOutcome) -> Ref | None:
        """Return the entry that holds exactly this value, so that the library and references can read it by name."""
        declaration = outcome.declaration
        if not is_whole(declaration) or declaration.kept_as is not None:
            return None
        stored = self._snapshot.stored
        for source in self.list_stores(declaration):
            if source.operations.store is self.operations.store and (outcome.source or "").startswith(
                source.place(declaration)
            ):
                refs = source.refs(declaration)
                return next((ref for ref in refs if ref.service not in stored or ref.name in stored[ref.service]), None)
        return None

    def _add_shadowed(self, variable: str, entry: str) -> Flow[None]:
        """Add the value of a dotenv file that another one overrides, which `run` also reads."""
        for service in self.manifest.services_of(variable):
            ref = Ref(service, name_shadowed_entry(entry))
            if ref.name in self._snapshot.stored.get(service, ()):
                yield from add_entry(self._snapshot, self.operations, ref)


def choose_variables(
    resolver: Resolver, scope: str | None, only: Sequence[str], besides: Sequence[str], warn: Callable[[str], None]
) -> list[str]:
    """Return the variables to forward: those that `run` or `get` would deliver, except leases."""
    manifest = resolver.manifest
    if not manifest.members:  # otherwise a name may belong to an app
        paths = {each.file.variable for each in manifest.declarations.values() if each.file is not None}
        resolver.check_names([name for name in (*only, *besides) if name not in paths])
    for name in only:
        if name in manifest.declarations and not manifest.declarations[name].reaches("get"):
            raise ArgumentValueError(f"{name} cannot be forwarded, because the manifest does not let programs read it")
    names = []
    for name in chosen(manifest, scope, only, besides, "get"):
        if any(manifest.sources[link.source]["kind"] == "lease" for link in manifest.declarations[name].chain):
            warn(f"{name} is a lease, and is not forwarded")
        else:
            names.append(name)
    return names


def add_variables(
    snapshot: Snapshot,
    plain: Resolver,
    names: Sequence[str],
    only: Sequence[str],
    besides: Sequence[str],
    *,
    is_scoped: bool,
) -> Flow[None]:
    """Add the values that `run` would read for these variables. Raises what `run` raises if one is missing."""
    resolver, imported = _RecordingResolver(plain, snapshot), None
    manifest = resolver.manifest
    if manifest.dotenvs or manifest.members:
        admits = limit_names(manifest, names, only, besides, is_scoped=is_scoped)
        # Warnings about the dotenv files are left to `run` on the other side, which has its own files.
        imported = Request(os.environ, lambda _: None, named=only, admits=admits, callers_first=False)
    try:
        found = yield from declared(resolver, names, ask=False, imported=imported)
        resolver.check_names([name for name in only if os.fsencode(name) not in found.known])
    finally:
        resolver.close()


def find_login(operations: Operations, name: str) -> Flow[Ref | None]:
    """Return the entry of a tool's credentials, such as ``git:https://github.com``; ``None`` for any other name.

    Raises:
        AmbiguousError: the name has no user, and several users have credentials for that place.
    """
    tool = name.partition(":")[0]
    wanted = place_and_user(tool, name) if tool in ANSWERED else None
    if wanted is None:
        return None
    place, user = wanted
    stored = {info.name: place_and_user(tool, info.name) for info in (yield from operations.list(HELPERS))}
    matches = [each for each, at in stored.items() if at is not None and at[0] == place and user in ("", at[1])]
    if name in stored or not matches:
        return Ref(HELPERS, name)
    if len(matches) > 1:
        raise AmbiguousError(f"{name} matches {len(matches)} secrets", hint=f"specify one of: {', '.join(matches)}")
    return Ref(HELPERS, matches[0])


def add_entry(snapshot: Snapshot, operations: Operations, ref: Ref) -> Flow[None]:
    """Add one entry. If it is a reference, the other side gets the value that it refers to."""
    check_reachable(operations, ref.service)
    value: Secret = yield from follow(operations, (yield from operations.require(ref)))
    snapshot.add_value(ref, value)
    value.wipe()
    yield from list_stored(snapshot, operations, ref.service)


def list_stored(snapshot: Snapshot, operations: Operations, service: str) -> Flow[None]:
    """Note which names exist in a service, if the store can list them."""
    if service not in snapshot.stored:
        with suppress(ArgumentValueError, AccessDeniedError):
            snapshot.stored[service] = {info.name for info in (yield from operations.list(service))}
