"""`Sources`: the sources that a manifest names, each opened when it is first asked."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ...errors import ArgumentValueError, BestPracticeWarning, FactoryWagerError, NotFoundError, warn
from ...flow import Deadline, Flow
from ...model import Ref, Secret
from ...model.dangerous_variables import is_dangerous
from ...model.reference import is_reference
from ...model.settings import Settings
from ...operations import Operations
from ..manifest.compiled import KEEP_NOTHING, Declaration
from ..outcome import ValueStatus
from .source import AbsentSource, EnvironmentSource, FailedSource, PromptSource, Source, SourceAttempt
from .store_source import StoreSource

if TYPE_CHECKING:
    from ...leases.leases import Leases
    from ...transports.programs import Programs
    from ..project import Project
    from .search import ChainWalk


class Sources:
    """Opens a project's sources on demand.  The arguments are those of `Resolver`."""

    def __init__(
        self,
        project: Project,
        operations: Operations,
        environment: Mapping[str, str],
        ask: Callable[[Declaration], Secret] | None,
        allowed: Callable[[], bool],
        settings: Settings | None,
        leases: Leases | None,
    ) -> None:
        self._project = project
        self._manifest = project.manifest
        self._operations = operations
        self._environment = environment
        self._ask = ask
        self._allowed = allowed
        self._settings = settings
        self._leases = leases
        self._stores: dict[str, StoreSource] = {}
        self.served: str | None = None  # see `Resolver.serve`

    def opened(self, *, ask: bool, keeps: bool = False) -> Mapping[str, Source]:
        """Every source by name.  Nothing is connected yet.

        Args:
            ask: whether prompts are allowed.
            keeps: whether values of sources with a ``max_age`` are cached.
        """
        return _Opened(self, ask, keeps)

    def close(self) -> None:
        for source in self._stores.values():
            if source.operations.store is not self._operations.store:
                source.operations.close()

    def source(self, name: str, *, ask: bool, keeps: bool = False) -> Source:
        """The source of that name, of any kind."""
        source = self._source(name, ask)
        age = self._manifest.sources[name].get("max_age")
        if age is None:
            return source
        from ..manifest.policy import span
        from .cached_source import CachedSource

        service = f"{self._manifest.services[0]}/kept/{name}"
        return CachedSource(source, self._operations.declared(), service, span(age).total_seconds(), writes=keeps)

    def _source(self, name: str, ask: bool) -> Source:
        said = self._manifest.sources[name]
        match said["kind"]:
            case "env":
                return EnvironmentSource(name, said.get("prefix", ""), self._environment)
            case "prompt":
                return self._prompt(name, ask)
            case "file":
                return self._file(name)
            case "command":
                from .command_source import CommandSource

                if not said.get("command"):
                    raise ArgumentValueError(f"[sources.{name}] is missing the key 'command'")
                return CommandSource(name, said["command"], self._programs("sources", name))
            case "lease":
                return self._lease(name, said)
        return self.store(name)

    def store(self, name: str) -> StoreSource:
        """A source that is a store: the one in use, or that of a provider."""
        if name not in self._stores:
            said = self._manifest.sources[name]
            service = said.get("service")
            if said["kind"] == "store":
                operations = self._operations
            elif said["kind"] == "openbao" and not said.keys().isdisjoint(("address", "path", "auth")):
                from .openbao_source import opened

                credential, profile = partial(self._credential, name), self._manifest.profiles[-1]
                store, below = opened(name, said, profile, self._environment, credential, self._allowed)
                operations, service = self._operations.on(store), service or below
            else:
                operations = self._of_provider(name, said["kind"])
            self._stores[name] = StoreSource(name, operations.declared(), self._manifest, service, self._reaches)
        return self._stores[name]

    def unlock_values(self, walks: Collection[ChainWalk], deadline: Deadline) -> Flow[None]:
        """Read the protected secrets at which searches have ended, with one prompt for all of them."""
        from .references import list_referred

        unlocker = self._operations.unlocker
        if unlocker.ask is None and not unlocker.keys:
            return
        locked: dict[StoreSource, list[ChainWalk]] = {}
        refs: list[Ref] = []
        for walk in walks:
            error, source = walk.failure, self._stores.get(walk.source.name) if walk.source else None
            if source and error is not None and error.is_protected:
                locked.setdefault(source, []).append(walk)
                refs += [Ref(error.service, error.name)] if error.service and error.name else []
        unlocker.announce(lambda: [*refs, *list_referred(walks)])
        for source, own in locked.items():
            answer = yield from source.read([walk.declaration for walk in own], deadline, unlock=True)
            for walk in own:
                name = walk.declaration.variable
                walk.value = answer.values.get(name)
                walk.failure = None if walk.value is not None else answer.failures.get(name, walk.failure)

    def compare_with_team(self, walks: Mapping[str, ChainWalk], deadline: Deadline) -> Flow[list[str]]:
        """Warn of values from the store in use that differ from the team file's; returns their variables.

        An outdated copy is replaced by the team's value.
        """
        kinds = {name: said["kind"] for name, said in self._manifest.sources.items()}
        own = [
            each.declaration
            for each in walks.values()
            if each.source and kinds[each.source.name] == "store" and (not each.failure or each.failure.is_protected)
        ]
        if not own or self._operations.name == "team":
            return []
        from ..team_copies import TeamCopies

        store = (self._settings or Settings.current()).named_store
        try:
            team = self.store(next(name for name, kind in kinds.items() if kind == "team"))
            shared = team.operations.until(deadline)
            copies = TeamCopies(self._manifest, self._operations.until(deadline), shared, store)
            found = yield from copies.find_differences(own)
        except FactoryWagerError:  # a user who is no member works with values of their own
            return []
        for each in found:
            warn(each.detail, BestPracticeWarning)
            walk = walks[each.pair.name]
            if each.is_outdated:
                if walk.value is not None:
                    walk.value.wipe()
                walk.tried.append(SourceAttempt(walk.place or "", "has an outdated copy of the team's value"))
                walk.value = yield from shared.require(each.pair.team)
                walk.source, walk.place, walk.failure = team, team.place(walk.declaration), None
        return [each.pair.name for each in found]

    def may_reach(self, ref: Ref) -> bool:
        """Whether references in the manifest and in the environment may lead there.

        They reach the project's own services, and those that its sources name; in a project that the user has allowed,
        all services.
        """
        return self._reaches(ref.service)

    def _reaches(self, service: str) -> bool:
        named = {said["service"] for said in self._manifest.sources.values() if "service" in said}
        return service in named or service in self._manifest.services or self._allowed()

    def may_set(self, declaration: Declaration, value: Secret | None = None) -> bool:
        """Whether a program may get this value in its variable.

        Some variables decide what programs run, or where they send credentials.  A manifest sets them only if the user
        has allowed the project; without that, they stay as they are in the environment.  A value from a store is no
        exception: the manifest chooses the entry, and may have had it generated.

        Args:
            value: ``None`` if it would be generated.
        """
        variable = declaration.file.variable if declaration.file is not None else declaration.variable
        if not is_dangerous(variable):
            return True
        there = self._environment.get(variable)
        same = value is not None and there is not None and value == Secret(os.fsencode(there))
        return same or self._allowed()

    def can_make(self, declaration: Declaration) -> bool:
        """Whether a value that is missing can be generated and stored."""
        from ..generation import is_made_in

        return is_made_in(declaration, list(self._manifest.profiles)) and self.destination(declaration) is not None

    def destination(self, declaration: Declaration) -> StoreSource | None:
        """The store to which a new value goes: the first of its chain that may be written."""
        keeper = self._manifest.keeper(declaration)
        return None if keeper is None else self.store(keeper)

    def at_each_run(self, declaration: Declaration) -> ValueStatus | None:
        """The status of a value that is new at each run: one that is asked for, or a lease; ``None`` for any other."""
        kinds = {self._manifest.sources[link.source]["kind"] for link in declaration.chain}
        if "prompt" in kinds and self._manifest.may_prompt:
            return ValueStatus.WOULD_ASK
        return ValueStatus.WOULD_LEASE if "lease" in kinds and self._leases is None else None

    def make(self, declaration: Declaration) -> Flow[tuple[Secret, str]]:
        """Generate a value and store it at once; returns it in its stored form, and where it is."""
        from ...operations.checked import made
        from ..generation import make

        destination = self.destination(declaration)
        assert destination is not None
        ref = yield from destination.new(declaration)
        programs = self._programs("secrets", declaration.variable)
        deadline = Deadline(self._operations.timeout)
        fresh = yield from make(declaration, lambda argv: programs.printed(argv, deadline))
        try:
            stored = yield from made(destination.operations, ref, lambda: Secret(fresh.bytes))
        finally:
            fresh.wipe()
        return stored, f"{destination.place(declaration)}, generated"

    def _programs(self, table: str, name: str) -> Programs:
        """The programs that a manifest names, in its directory."""
        from ...transports.programs import Programs

        directory = self._manifest.directory(table, name) or self._project.root
        return Programs(directory, self._environment, self._allowed)

    def _file(self, name: str) -> Source:
        from ...transports.repositories import top_of
        from .file_source import FileSource

        path, root = self._project.file_of(name), self._project.root
        if path is None:
            raise ArgumentValueError(f"[sources.{name}] is missing the key 'path'")
        if os.path.realpath(path) == self.served:
            return AbsentSource(name, path)
        opener = self._manifest.sources[name].get("auth", {}).get("identity", _IDENTITY)
        identity = partial(self._credential, name, opener)
        return FileSource(name, path, top_of(root) or root, self._environment, self._allowed, identity)

    def _lease(self, name: str, said: Mapping[str, Any]) -> Source:
        from ...leases.lease import ISSUERS, lease_of
        from ..manifest.policy import span
        from .lease_source import LeaseSource

        def auth(key: str, deadline: Deadline) -> Flow[Secret | None]:
            at = said.get("auth", {}).get(key)
            if at is None:
                return None
            found, place = yield from self._credential(name, at, deadline)
            if found is None:
                raise NotFoundError(f"source {name} needs {at.rpartition(':')[2]}, which was not found in {place}")
            return found

        directory = self._manifest.directory("sources", name) or self._project.root
        for issuer in ISSUERS:
            if "duration" in said.get(issuer, {}):
                seconds = int(span(said[issuer]["duration"]).total_seconds())
                said = {**said, issuer: {**said[issuer], "duration": seconds}}
        lease = lease_of(name, self._manifest.project, said, directory, self._environment)
        return LeaseSource(name, lease, self._leases, self._allowed, auth)

    def _credential(self, name: str, said: str, deadline: Deadline) -> Flow[tuple[Secret | None, str]]:
        """The credential that opens a source, and its place.

        Args:
            location: an entry of another source, ``SOURCE:ENTRY``; or a reference.
        """
        if is_reference(said):
            source, declaration = self.source("store", ask=False), Declaration(name, {"from": said})
        else:
            at, _, entry = said.partition(":")
            source, declaration = self.source(at, ask=False), Declaration(entry, {"name": entry})
        read = partial(source.read, unlock=True) if isinstance(source, StoreSource) else source.read
        answer = yield from read([declaration], deadline)
        for error in answer.failures.values():
            raise error
        return answer.values.get(declaration.variable), source.place(declaration)

    def _prompt(self, name: str, ask: bool) -> PromptSource:
        if not self._manifest.may_prompt:
            return PromptSource(name, None, "is disabled in this profile")
        if self._ask is None:
            return PromptSource(name, None, "is unavailable without an interactive terminal")
        return PromptSource(name, self._ask if ask else None, "would ask for the value")

    def _of_provider(self, name: str, kind: str) -> Operations:
        from ...stores.provider import place_of
        from ...stores.registry import PROVIDERS, open_named
        from ..manifest.problem import nearest

        kinds = ["store", *sorted(KEEP_NOTHING), *PROVIDERS.names()]
        if kind not in kinds:
            hint = nearest(kind, kinds) or f"choose from: {', '.join(kinds)}"
            raise ArgumentValueError(f"source {name} has the unknown kind {kind!r}", hint=hint)
        settings = self._settings or Settings.current()
        if kind == "team" and not place_of(kind, settings):
            from ...stores.team import place

            where = place.name_store(self._project.directory)
            if self._project.branch:  # the file is on that branch too, so no search finds it
                where = f"{kind}://{self._project.root}"
            settings = settings.under(store=where)
        return self._operations.on(open_named(kind, f"the source {name}", settings))


_IDENTITY: Final = "store:age-identity"  # decrypts an age file whose source sets no identity


class _Opened(dict[str, Source]):
    """Sources by name, each made when it is first looked up."""

    def __init__(self, sources: Sources, ask: bool, keeps: bool) -> None:
        super().__init__()
        self._keeps = keeps
        self._sources = sources
        self._ask = ask

    def __missing__(self, name: str) -> Source:
        source: Source
        try:
            source = self._sources.source(name, ask=self._ask, keeps=self._keeps)
        except FactoryWagerError as error:
            source = FailedSource(name, error)
        self[name] = source
        return source
