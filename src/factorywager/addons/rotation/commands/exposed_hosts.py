"""Find the hosts that may still have an old value of the team's entries, from this computer's push records."""

from contextlib import ExitStack, closing
from typing import TYPE_CHECKING, NamedTuple

from factorywager.addons.push.plan import PushRequest
from factorywager.addons.push.sending import update_target
from factorywager.addons.rotation.deployed_values import advise_skipped, find_deployed_values
from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.entries.naming import find_project
from factorywager.cli.project import current
from factorywager.errors import CanceledError, FactoryWagerError, UnavailableError
from factorywager.project.deployment.local_values import list_secret_inputs
from factorywager.project.deployment.pushed_copies import locate_records, open_target_resolver
from factorywager.project.team.copies import TeamCopies
from factorywager.stores.team.file import STORE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from factorywager.cli.session import Session
    from factorywager.model import Ref, Secret
    from factorywager.operations import Operations
    from factorywager.project.resolver import Resolver
    from factorywager.records.pushes import PushRecord

    from .team_mirror import TeamStores


class HostTarget(NamedTuple):
    """A recorded target, with a resolver of its project for the store from which it was pushed."""

    record: PushRecord
    resolver: Resolver


class OldCopy(NamedTuple):
    """A host that may have an old value.

    Attributes:
        refs: the team's entries that the value is made of.
        variable: its name on the host, if a push can update it.
        advice: a clause that describes the problem, with the next step.
        is_unchecked: whether the whole target could not be compared.
    """

    target: HostTarget
    refs: Collection[Ref]
    variable: str | None
    advice: str
    is_unchecked: bool = False


class RecordedHosts:
    """The targets of the projects that the team's entries belong to. Only `push` contacts them. Close it after use.

    Attributes:
        resolvers: one for each project and store.
        targets: as `find_old_copies` last read them.
    """

    def __init__(self, session: Session, stores: TeamStores, refs: Collection[Ref]) -> None:
        self._session = session
        self._stores = stores
        self._cleanup = ExitStack()
        self.resolvers = list(self._open_resolvers(refs))
        self.targets: list[HostTarget] = []

    def close(self) -> None:
        self._cleanup.close()

    def find_old_copies(self, refs: Collection[Ref], old_values: Mapping[Ref, Secret]) -> list[OldCopy]:
        """Return the hosts that are not known to have the current values of these entries.

        Raises:
            CorruptError, UnavailableError: the push records cannot be read.
        """
        records = {resolver: self._session.run(locate_records(resolver)).read_all() for resolver in self.resolvers}
        self.targets = [HostTarget(record, resolver) for resolver in records for record in records[resolver]]

        copies = []
        for target in self.targets:
            try:
                with closing(open_target_resolver(target.resolver, target.record)) as resolver:
                    copies += self._compare_target(target, resolver, refs, old_values)
            except CanceledError:
                raise
            except FactoryWagerError as error:
                hint = error.hint or f"run `{self._format_push(target, '--check')}`"
                advice = f"{target.record.label} may have old values ({error.message}); {hint}"
                copies.append(OldCopy(target, refs, None, advice, is_unchecked=True))
        return copies

    def push(self, copies: Sequence[OldCopy], *, yes: bool, force: bool) -> None:
        """Update these values. A host that fails or is declined does not stop the others."""
        for target in self.targets:
            names = [copy.variable for copy in copies if copy.target is target and copy.variable is not None]
            try:
                if names:
                    request = PushRequest(names, force=force, prune=False, is_rotation=True)
                    update_target(self._session, target.resolver, target.record.target, request, yes=yes)
            except CanceledError:
                self._session.output.note(f"Nothing was pushed to {target.record.label}.")
            except FactoryWagerError as error:
                self._session.output.error(error)

    def _open_resolvers(self, refs: Collection[Ref]) -> Iterator[Resolver]:
        session, stores = self._session, self._stores
        candidates = [find_project(session, session.service)]  # also if the team has no entry left
        candidates += map(stores.find_project, {ref.service: ref for ref in refs}.values())
        projects = {project.manifest.document["services"][0]: project for project in candidates if project is not None}

        views = [stores.view_team()]
        if stores.own is not None and self._is_available(stores.own):
            views.append(session.switch_store(stores.own.name, stores.own))
        for view in views:
            for project in projects.values():
                yield self._cleanup.enter_context(closing(current.create_resolver(view, project)))

    def _is_available(self, own: Operations) -> bool:
        """A CI job has no store of its own."""
        try:
            self._session.run(own.serving(own.terms()))
        except UnavailableError:
            if not self._stores.is_team_selected:
                raise
            return False
        return True

    def _compare_target(
        self, target: HostTarget, resolver: Resolver, refs: Collection[Ref], old_values: Mapping[Ref, Secret]
    ) -> list[OldCopy]:
        session, record = self._session, target.record
        values = session.run(find_deployed_values(resolver, record, refs, old_values))
        overrides = self._find_overrides(resolver, [deployed.name for deployed in values if deployed.local is not None])

        copies = []
        for deployed in values:
            name = deployed.name
            entries = deployed.inputs | deployed.same
            overridden = sorted(deployed.inputs & overrides.keys())
            if overridden:
                advice = f"{record.label} gets your own value: {overrides[overridden[0]]}"
                copies.append(OldCopy(target, entries, None, advice))
            elif name in record.skipped:
                advice = f"{record.label} may have the old value: {advise_skipped(resolver, record, [name])}"
                copies.append(OldCopy(target, entries, name if deployed.may_send else None, advice))
            elif deployed.is_changed and deployed.may_send:
                advice = f"{record.label} still has the old value of {name}; run `{self._format_push(target)}`"
                copies.append(OldCopy(target, entries, name, advice))
            elif deployed.is_changed or deployed.same or deployed.local is None:
                advice = (
                    f"{record.label} may still have the old value in {name}, which no push would replace; see why "
                    f"with `{self._format_push(target, '--check')}`"
                )
                copies.append(OldCopy(target, entries, None, advice))
        return copies

    def _find_overrides(self, resolver: Resolver, names: Collection[str]) -> dict[Ref, str]:
        """Return the team's entries in whose place a push would send another value of the user's, with the advice."""
        stores = self._stores
        if not names or stores.own is None or resolver.operations is stores.team:
            return {}
        manifest = resolver.manifest
        copies = TeamCopies(manifest, stores.own, stores.team, stores.own_store)
        inputs = {variable for name in names for variable in list_secret_inputs(resolver, name)}
        differences = self._session.run(copies.find_differences(manifest.declarations[name] for name in inputs))
        return {difference.pair.team: difference.detail for difference in differences if not difference.is_outdated}

    def _format_push(self, target: HostTarget, *arguments: str) -> str:
        store = STORE if target.resolver.operations is self._stores.team else None
        return get_hint_builder(self._session).format_command("push", *arguments, store=store)
