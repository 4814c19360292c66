"""`HostGuard`: before a value stops working, ask the records of `fw push` whether a host may still use it."""

import os
from contextlib import closing, suppress
from itertools import accumulate
from typing import TYPE_CHECKING, Literal, NamedTuple

from factorywager.errors import CanceledError, ConflictError, FactoryWagerError, UnavailableError
from factorywager.model import __version__
from factorywager.records.pushes import UNKNOWN, PushRecords
lazy from factorywager.project.deployment.pushed_copies import (
    format_forget_command,
    locate_records,
    needs_naming,
    open_target_resolver,
)
lazy from factorywager.project.hints import HintBuilder, format_project_command
lazy from factorywager.project.project import load_project
lazy from factorywager.project.resolver import Resolver

from .copies import Copies, find_password_copies
lazy from .deployed_values import advise_skipped, find_deployed_values

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from factorywager.flow import Flow
    from factorywager.model import Ref, Secret
    from factorywager.model.settings import Settings
    from factorywager.operations import Operations
    from factorywager.records.pushes import PushRecord

    from .deployed_values import DeployedValue

# `revoke` ends a value that the entries no longer have, while `replace` and `undo` end the stored one, so no push can
# come first. `plan` is any other dry run.
type Action = Literal["revoke", "plan", "replace", "undo"]


class HostInUseError(ConflictError):
    """The stored value would stop working while a host may use it; nothing was changed."""


class Revocation(NamedTuple):
    """A step after which values stop working.

    Attributes:
        refs: the entries, the named one first.
        old_values: for ``undo``, these are the values that come back.
        is_begun: whether the step belongs to a rotation that exists already.
    """

    action: Action
    refs: Sequence[Ref]
    old_values: Mapping[Ref, Secret]
    is_begun: bool = False


class AffectedHost(NamedTuple):
    """A host that may use such a value.

    Attributes:
        label: its name, or why that is unknown.
        advice: how to release it, as a clause.
    """

    label: str
    advice: str


class HostGuard:
    """Finds the affected hosts of every project that has been pushed, from any folder.

    Args:
        stores: those from which the entries may have been pushed, each with its name for ``--store`` if it needs one.
        decide: whether to go on although these hosts are affected.
    """

    def __init__(
        self,
        stores: Sequence[tuple[Operations, str | None]],
        settings: Settings,
        decide: Callable[[Revocation, Sequence[AffectedHost]], bool],
    ) -> None:
        self._stores = stores
        self._settings = settings
        self.decide = decide

    def allows(self, revocation: Revocation) -> Flow[bool]:
        """Whether the step may be taken now."""
        hosts = yield from self.find_hosts(revocation)
        return not hosts or self.decide(revocation, hosts)

    def require(self, revocation: Revocation) -> Flow[None]:
        """Like `allows`, for a step that cannot wait.

        Raises:
            HostInUseError: it may not be taken.
        """
        hosts = yield from self.find_hosts(revocation)
        if hosts and not self.decide(revocation, hosts):
            raise HostInUseError(
                f"the stored value would stop working, and may be in use on {join_labels(hosts)}; nothing was changed",
                service=revocation.refs[0].service,
                name=revocation.refs[0].name,
            )

    def find_hosts(self, revocation: Revocation) -> Flow[list[AffectedHost]]:
        """Return the affected hosts. A record of the entry's own project that cannot be checked is one of them."""
        hosts: list[AffectedHost] = []
        for operations, option in self._stores:
            settings = self._settings if option is None else self._settings.under(store=option)
            with suppress(UnavailableError):  # a CI job has no store of its own
                store = yield from operations.serving(operations.terms())
                if PushRecords.list_all(store.name):
                    hosts += yield from self._search_store(operations, store.name, settings, revocation)
        return list(dict.fromkeys(hosts))

    def _search_store(
        self, operations: Operations, store: str, settings: Settings, revocation: Revocation
    ) -> Flow[list[AffectedHost]]:
        service = revocation.refs[0].service
        owners = set(accumulate(service.split("/"), "{}/{}".format))  # a profile's and an app's are below the root's
        local: list[PushRecord] = []  # checked in this checkout, since the one that pushed may be gone
        with suppress(FactoryWagerError), closing(_open_resolver(operations, settings, None)) as here:
            if service in here.manifest.services:
                owners.add(here.manifest.document["services"][0])
            local = (yield from locate_records(here)).read_all()

        hosts, related, others = [], [], []
        for owner in sorted(owners):
            try:
                related += PushRecords.locate(store, owner).read_all()
            except FactoryWagerError as error:
                hosts.append(AffectedHost(f"an unknown host ({error.message})", error.hint or "repair the record"))
        for records in PushRecords.list_all(store):  # another project may read the entry too
            with suppress(FactoryWagerError):
                others += [record for record in records.read_all() if record not in related]

        copies = yield from find_password_copies(
            [searched for searched, _ in self._stores],
            revocation.refs,
            revocation.old_values,
            is_replaced=revocation.action == "revoke",
        )

        for record in (*related, *others):
            try:
                with closing(
                    _open_resolver(operations, settings, None if record in local else record.root)
                ) as resolver:
                    hosts += yield from _check_target(resolver, record, revocation, copies)
            except CanceledError:
                raise
            except FactoryWagerError as error:
                if record in related:
                    advice = error.hint or "run `fw push --check` in its project"
                    hosts.append(AffectedHost(f"{record.label} (not checked: {error.message})", advice))
        return hosts


def join_labels(hosts: Sequence[AffectedHost]) -> str:
    return " and ".join(dict.fromkeys(host.label for host in hosts))


def _open_resolver(operations: Operations, settings: Settings, directory: str | None) -> Resolver:
    project = load_project(directory, (), os.environ, __version__)
    return Resolver(project, operations, environment=os.environ, settings=settings)


def _check_target(
    resolver: Resolver, record: PushRecord, revocation: Revocation, copies: Copies
) -> Flow[list[AffectedHost]]:
    with closing(open_target_resolver(resolver, record)) as target:
        refs = {*revocation.refs, *copies.stale, *copies.updated}
        deployed = yield from find_deployed_values(target, record, refs, revocation.old_values)
        affected = [
            variable
            for variable in deployed
            if _is_affected(variable, revocation) or _list_used(variable, copies.stale)
        ]
        stale = {ref: variable.name for variable in affected for ref in _list_used(variable, copies.stale)}

        hints = HintBuilder(target.settings)
        advice = [
            f"{name} contains the same password, so change it with `{hints.format_entry_command('secret edit', ref)}`"
            for ref, name in stale.items()
        ]
        return [AffectedHost(record.label, clause) for clause in (*advice, *_advise_update(target, record, affected))]


def _advise_update(target: Resolver, record: PushRecord, affected: Sequence[DeployedValue]) -> Iterator[str]:
    """Yield a clause for each way in which these variables get their new values."""
    skipped = []
    sendable = []
    unsendable = []
    for variable in affected:
        if variable.name in record.skipped:
            skipped.append(variable.name)
        elif variable.may_send:
            sendable.append(variable)
        else:
            unsendable.append(variable)

    if skipped:
        yield advise_skipped(target, record, skipped)
    if sendable:
        # A plain `fw push` leaves out some values, such as inherited ones.
        only = _format_only(sendable) if any(needs_naming(variable.local) for variable in sendable) else ()
        yield f"run `{format_project_command(target, 'push', *only)}`"
    if unsendable:
        names = ", ".join(variable.name for variable in unsendable)
        yield (
            f"this checkout cannot update {names}, so push and finish the rotation "
            f"in one that has its dotenv file or declaration, or update or delete it on the host yourself and run "
            f"`{format_forget_command(target, record, *_format_only(unsendable))}`"
        )


def _format_only(variables: Sequence[DeployedValue]) -> list[str]:
    return [word for variable in variables for word in ("--only", variable.name)]


def _list_used(deployed: DeployedValue, refs: Collection[Ref]) -> list[Ref]:
    """Return those of these entries that a push would use for the variable."""
    groups = () if deployed.local is None else deployed.local.places.values()
    return [place.ref for group in groups for place in group if place.is_used and place.ref and place.ref in refs]


def _is_affected(deployed: DeployedValue, revocation: Revocation) -> bool:
    local, pushed = deployed.local, deployed.pushed
    if deployed.same:
        return revocation.action != "undo"
    if local is None or pushed.fingerprint == UNKNOWN:
        return True
    if deployed.is_changed:  # a plain value from a shell would be the `same`
        return pushed.origin != "environment" or list(local.secrets) != [deployed.name]
    return revocation.action != "revoke" and bool(_list_used(deployed, revocation.refs))
