"""`StrayValues`: the exposed values that may be in use although this checkout's team files do not have them.

They are on another branch, in the user's own store, in a dotenv file, or on a host. `rotate --exposed` cannot replace
them, so it and `fw status` list each with the command that does.
"""

from contextlib import closing, suppress
from functools import partial
from itertools import zip_longest
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import CanceledError, CorruptError, FactoryWagerError, UnavailableError
from factorywager.model import Ref
from factorywager.model.paths import format_path
from factorywager.model.ref import describe_own_store
from factorywager.operations.leaks import LeakRecords, read_leak_records
from factorywager.operations.previous_versions import find_previous_versions
from factorywager.project.deployment.local_values import list_input_entries
from factorywager.project.deployment.pushed_copies import describe_record, locate_records, open_target_resolver
from factorywager.project.team.checkout import find_exposed_entries, find_exposed_values, find_replaced_values
from factorywager.project.team.copies import TeamCopies, find_exposed_in_store, read_entries, wipe_entries
from factorywager.records import keys
lazy from factorywager.migration.checkout import find_checkout
lazy from factorywager.migration.write_back import read_dotenvs, read_line_entries

from .copies import strip_profile
from .deployed_values import guess_entries

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from factorywager.flow import Flow
    from factorywager.model import Secret
    from factorywager.operations import Operations
    from factorywager.project.hints import HintBuilder
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver
    from factorywager.records.pushes import PushRecord
    from factorywager.stores.team.admin import TeamStatus


class StrayReport(NamedTuple):
    """What `StrayValues.find` has found. Each text is a clause with the next step.

    Attributes:
        stored: the entries with an exposed value on another branch, in the user's store or in a dotenv file.
        deployed: those whose exposed value a host has, and would keep.
        unchecked: the hosts with a value that may be exposed, each with its profile.
    """

    stored: dict[Ref, str]
    deployed: dict[Ref, str]
    unchecked: list[tuple[str, str]]


class StrayValues:
    """Finds the stray values without a prompt, and contacts no host.

    Args:
        own: the user's store, if there is one beside the team file.
        resolvers: one for each project and store whose push records count.
        own_store: the name of the user's store for ``--store``, if it is not the running command's.
    """

    def __init__(
        self,
        team: Operations,
        own: Operations | None,
        resolvers: Sequence[Resolver],
        hints: HintBuilder,
        own_store: str | None = None,
    ) -> None:
        self._team = team.internally("searched for exposed values")
        self._own = own and own.internally("searched for exposed values").unprompted()
        self._resolvers = resolvers
        self._hints = hints
        self._own_store = own_store

    def find(self, status: TeamStatus, held: Collection[Ref]) -> Flow[StrayReport]:
        """Return the stray values.

        Args:
            held: the entries whose exposed values a rotation has replaced, and not revoked yet.
        """
        report = StrayReport({}, {}, [])
        if not (status.former or status.profiles):
            return report

        entries = {*held, *(Ref(info.service, info.name) for info in (yield from self._team.list()))}
        own_values = yield from self._find_own_values(entries, {*status.exposed, *held})
        revoked = yield from self._find_revoked(status.exposed_elsewhere.keys() - own_values.keys())
        report.stored.update(own_values)
        report.stored.update(
            (ref, f"another branch has an exposed value, and {advice}")
            for ref, advice in status.exposed_elsewhere.items()
            if ref not in revoked
        )

        for resolver in self._resolvers:
            report.stored.update((yield from self._find_lines(resolver, {*status.exposed, *report.stored})))
            records: list[PushRecord] = []
            with suppress(CorruptError, UnavailableError):  # the checklist and `fw status` report that themselves
                records = (yield from locate_records(resolver)).read()
            for record in records:
                yield from self._check_host(resolver, record, entries, report)
        return report

    def _find_lines(self, resolver: Resolver, listed: Collection[Ref]) -> Flow[dict[Ref, str]]:
        """Find the exposed values that are in plaintext, as after `import --undo`. No rotation changes a line."""
        advice = {}
        for file in read_dotenvs(find_checkout(resolver.project.directory), (), {}):
            with suppress(CorruptError):  # `fw check` reports it
                values = dict(read_line_entries(file).values())
                for ref in (yield from find_exposed_values(self._team, values)).difference(listed):
                    advice[ref] = f"{format_path(file.path)} has an exposed value; replace or remove that line"
        return advice

    # --- the user's store -------------------------------------------------------------------------

    def _find_own_values(self, entries: Collection[Ref], listed: Collection[Ref]) -> Flow[dict[Ref, str]]:
        if self._own is None:
            return {}
        try:
            refs = yield from self._list_own_entries(self._own, entries)
        except UnavailableError:  # a CI job has no store of its own
            return {}
        exposed = yield from find_exposed_in_store(self._team, self._own, refs.difference(listed))

        by_service: dict[str, list[Ref]] = {}
        for ref in sorted(exposed):
            by_service.setdefault(ref.service, []).append(ref)
        advice: dict[Ref, str] = {}
        for group in by_service.values():
            advice |= yield from self._advise_on_own_values(self._own, group, entries, listed)
        return advice

    def _list_own_entries(self, own: Operations, entries: Collection[Ref]) -> Flow[set[Ref]]:
        """Return the project's entries, also those of a profile that only another branch has."""
        services = {ref.service for ref in entries}
        services.update(service for resolver in self._resolvers for service in resolver.manifest.document["services"])
        infos = []
        try:
            infos += yield from own.list(None)
        except CanceledError, UnavailableError:
            raise
        except FactoryWagerError:  # not every store lists its services
            for service in services:
                infos += yield from own.list(service)
        refs = (Ref(info.service, info.name) for info in infos)
        return {ref for ref in refs if ref.service in services or strip_profile(ref.service) in services}

    def _advise_on_own_values(
        self, own: Operations, refs: Sequence[Ref], entries: Collection[Ref], listed: Collection[Ref]
    ) -> Flow[dict[Ref, str]]:
        """For the entries of one service. An outdated copy is left out, because the team's value is used instead."""
        command = partial(self._hints.format_entry_command, store=self._own_store)
        subject = f"{describe_own_store(own.name)} has an exposed value"
        advice = {
            ref: f"{subject}; replace and revoke it with `{command('rotate', ref, '--leaked')}`, or revoke it "
            f"yourself and run `{command('delete', ref)}`"
            for ref in refs
        }
        project = self._find_project(refs)
        if project is None:
            return advice

        copies = TeamCopies(project.manifest, own, self._team, None)
        pairs = [pair for ref in refs if (pair := copies.find_pair(ref, in_team=False)) is not None]
        declarations = project.manifest.declarations

        # If the team has another value of a declared secret, the user can switch to that instead of rotating.
        declared = [declarations[pair.name] for pair in pairs if pair.name in declarations]
        differences = yield from copies.find_differences(declared)
        for difference in differences:
            if difference.is_outdated:
                advice.pop(difference.pair.own, None)
            elif difference.pair.own in advice:
                pull = copies.advice.format_copy_command(difference.pair, to_team=False)
                advice[difference.pair.own] = f"{subject}; to use the team's, run {pull}"

        # The copy of an undeclared secret is outdated if only the team's value has changed.
        undeclared = [pair for pair in pairs if pair.name not in declarations and pair.team in entries]
        changes = yield from copies.find_changes(undeclared)
        for pair, changed_side in changes.items():
            if changed_side == "team":
                advice.pop(pair.own, None)

        # The checklist may have the team's entry already, under another spelling: `api-key` for `API_KEY`.
        for pair in pairs:
            if pair.team in listed:
                advice.pop(pair.own, None)
        return advice

    def _find_project(self, refs: Sequence[Ref]) -> Project | None:
        """Return the project of the first of these entries that has a name in one."""
        for ref in refs:
            name = self._hints.find_name(ref, self._own_store)
            if name is not None:
                return name.project
        return None

    def _find_revoked(self, refs: Collection[Ref]) -> Flow[set[Ref]]:
        """Return the entries whose value on another branch the user has revoked."""
        if self._own is None or not refs:
            return set()
        versions = []
        with suppress(UnavailableError):
            records = yield from read_leak_records(self._own)
            versions = (yield from find_previous_versions(self._own, refs, records, revoked=True)).values

        revoked: set[Ref] = set()
        for batch in _split_into_batches([(version.ref, version.value) for version in versions if version.is_revoked]):
            exposed = yield from find_exposed_values(self._team, batch)
            revoked |= exposed - (yield from find_replaced_values(self._team, batch)).keys()
        for version in versions:
            wipe_entries({version.ref: version.value})
        return revoked

    # --- the hosts --------------------------------------------------------------------------------

    def _check_host(
        self, resolver: Resolver, record: PushRecord, entries: Collection[Ref], report: StrayReport
    ) -> Flow[None]:
        """Check the variables that are made of no entry of the team: the checklist itself updates the others."""
        open_resolver = partial(open_target_resolver, resolver, record)

        def describe_variables(names: Collection[str]) -> Flow[list[str]]:
            secrets = {name: record.secrets[name] for name in names}
            return (yield from describe_record(record._replace(secrets=secrets), open_resolver)) if names else []

        try:
            with closing(open_resolver()) as target:
                inputs = {
                    name: list_input_entries(target, name, pushed.origin) for name, pushed in record.secrets.items()
                }
                names = [name for name, refs in inputs.items() if not any(ref in entries for ref in refs)]
                if not (yield from describe_variables(names)):
                    return
                inputs = {name: inputs[name] or guess_entries(target, name) for name in names}
                refs = set[Ref]().union(*inputs.values())
                exposed, harmless = yield from self._judge_known_values(target, refs)
                once_shared = yield from find_exposed_entries(self._team, refs - {*entries})
        except CanceledError:
            raise
        except FactoryWagerError:  # the checklist and `fw status` report a target that they cannot read
            return

        unknown = []
        for name in names:
            fingerprint = record.secrets[name].fingerprint
            if fingerprint in harmless and fingerprint not in exposed:
                continue
            ref = exposed.get(fingerprint) or max(inputs[name] & once_shared, default=None)
            if ref is None:
                unknown.append(name)
                continue
            for advice in (yield from describe_variables([name])):
                report.deployed[ref] = f"an exposed value is deployed: {advice}"

        profile = record.target.profiles[-1] if record.target.profiles else ""
        for advice in (yield from describe_variables(unknown)):
            report.unchecked.append((profile, f"a deployed value may be exposed: {advice}"))

    def _judge_known_values(self, target: Resolver, refs: Collection[Ref]) -> Flow[tuple[dict[str, Ref], set[str]]]:
        """Return the push fingerprints of these entries' values and previous versions: the exposed ones, the rest."""
        exposed: dict[str, Ref] = {}
        harmless: set[str] = set()
        values: list[tuple[Ref, Secret | None]] = []
        if self._own is not None:
            with suppress(UnavailableError):
                values += (yield from read_entries(self._own, refs)).items()
                versions = yield from find_previous_versions(self._own, refs, LeakRecords())
                values += [(version.ref, version.value) for version in versions.values]

        key = yield from keys.find(target.operations)
        try:
            for batch in _split_into_batches(values):
                exposed_refs = yield from find_exposed_values(self._team, batch)
                fingerprints = {ref: key.compute_for_value(value) for ref, value in batch.items()} if key else {}
                exposed |= {fingerprint: ref for ref, fingerprint in fingerprints.items() if ref in exposed_refs}
                harmless.update(fingerprint for ref, fingerprint in fingerprints.items() if ref not in exposed_refs)
        finally:
            for ref, value in values:
                wipe_entries({ref: value})
            if key is not None:
                key.wipe()
        return exposed, harmless


def _split_into_batches(values: Sequence[tuple[Ref, Secret | None]]) -> list[dict[Ref, Secret]]:
    """Return the readable values, with at most one of each entry in a batch."""
    by_entry: dict[Ref, list[tuple[Ref, Secret]]] = {}
    for ref, value in values:
        if value is not None:
            by_entry.setdefault(ref, []).append((ref, value))
    return [dict(filter(None, batch)) for batch in zip_longest(*by_entry.values())]
