"""Plan `fw team push` and `fw team pull`: choose the project's secrets, and explain why any is skipped."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ....cli.project import current
from ....cli.secrets.hints import format_command
from ....errors import ArgumentValueError, NotFoundError
from ....model import Ref
from ....model.ref import variable_to_entry_name
from ....project.dotenv.lines import get_shadowed_entry_name
from ....project.team_checkout import find_readers
from ....project.team_copies import EntryPair, TeamCopies
from ....stores.team.file import STORE, TEAM_FILE_NAME
from ..merging import EntryChange
from ..one_way import Transfer, Verdict
from ..remote import SyncRemote, read_remotes
from ..side import ABSENT
from ..syncer import Syncer
from .common import list_project_names

if TYPE_CHECKING:
    from ....cli.session import Session
    from ....project.known_copies import ChangedSide
    from ....project.manifest.compiled import Manifest
    from ....stores.team.checkout import Readers


class PlannedSecret(NamedTuple):
    """One secret of a push or pull.

    Attributes:
        syncer: for its service.
        change: as the merge found it.
        reason: why it is skipped, and what to do about it; ``None`` if it is not.
    """

    pair: EntryPair
    syncer: Syncer
    change: EntryChange
    verdict: Verdict
    reason: str | None = None


class TeamPlanner:
    """Compares the user's store with the team file, in every service that `fw run` reads here.

    Args:
        resources: closes the stores and the records.

    Attributes:
        syncers: one for each service, strongest first.
        undeclared: after `plan_secrets`, the entries that were excluded because no variable uses them.
    """

    def __init__(self, session: Session, transfer: Transfer, resources: ExitStack) -> None:
        self._session, self._transfer = session, transfer
        project = current.project(session)
        self._manifest = manifest = project.manifest
        session.require_not_foreign(manifest.services[0])
        team = resources.enter_context(closing(session.open_store(STORE)))
        self._copies = copies = TeamCopies(manifest, session.operations, team, session.settings.named_store)
        names, now = list_project_names(manifest), int(time.time())
        self.syncers = [
            resources.enter_context(closing(Syncer(session.operations, team, remote, now, names, copies, project)))
            for remote in _list_remotes(manifest, copies)
        ]
        self.undeclared: list[str] = []

    def plan_secrets(self, names: Sequence[str]) -> list[PlannedSecret]:
        """Plan the named secrets, or all declared ones.

        Raises:
            NotFoundError: neither store has a named secret.
            ArgumentValueError: the manifest does not share a named secret.
        """
        found: dict[str, PlannedSecret] = {}
        for syncer in self.syncers:
            stronger = {*found}  # a profile's value hides the one that it inherits
            for each in self._compare_service(syncer):
                if each.pair.name not in stronger:
                    found.setdefault(each.pair.name, each)
        if names:
            chosen = [found[name] for name in dict.fromkeys(self._match_name(name, found) for name in names)]
        else:
            chosen = [each for each in found.values() if each.verdict != "missing" and self._is_included(each)]
        return [each._replace(reason=each.reason or self._explain_skip(each)) for each in chosen]

    def find_readers(self, secrets: Sequence[PlannedSecret]) -> list[Readers]:
        """Return the team's files that hold these secrets; without any, the one for the selected profile."""
        services = {each.pair.team.service for each in secrets} or {self.syncers[0].pairing.there}
        found = (self._session.run(find_readers(self._copies.team, service)) for service in sorted(services))
        return list({each.path: each for each in found}.values())

    def _compare_service(self, syncer: Syncer) -> Iterator[PlannedSecret]:
        session, copies, remote = self._session, self._copies, syncer.pairing
        plan = session.run(syncer.plan() if session.dry_run else syncer.plan_for_saving())
        changes = {
            pair: change
            for change in plan.changes
            if (change.here, change.there) != (ABSENT, ABSENT)
            and (pair := copies.find_pair(Ref(remote.here, change.name), in_team=False)) is not None
            and pair.team.service == remote.there
        }
        never_synced = [pair for pair, change in changes.items() if change.name not in plan.synced]
        overrides = session.run(copies.find_overrides(never_synced))
        verdicts = {
            pair: self._transfer.judge_change(change, is_override=pair in overrides) for pair, change in changes.items()
        }
        changed_sides = session.run(copies.find_changes([pair for pair in changes if verdicts[pair] == "protected"]))
        for pair, change in changes.items():
            verdict = verdicts[pair]
            if verdict == "protected":
                verdict = self._judge_protected(change, changed_sides[pair])
            elif not pair.has_matching_names or change.name in plan.twins or pair.name in plan.twins.values():
                verdict = "ambiguous"
            elif verdict == "missing" and self._transfer.prune and self._is_deleted_copy(pair):
                verdict = "delete"
            advice = plan.older_checkout.get(change.name)
            if advice is not None and self._transfer.is_held_when_older(verdict):
                yield PlannedSecret(pair, syncer, change, "conflict", advice)
            else:
                yield PlannedSecret(pair, syncer, change, verdict)

    def _judge_protected(self, change: EntryChange, changed: ChangedSide) -> Verdict:
        """Compare a protected entry by its dates, because its value is locked."""
        if change.there == ABSENT:
            return "protected" if self._transfer.is_push else "missing"
        return "unchanged" if changed == "neither" else "protected"

    def _is_deleted_copy(self, pair: EntryPair) -> bool:
        """Whether the source once had the target's current value, although no push or pull has copied it."""
        changed = self._session.run(self._copies.find_changes([pair]))[pair]
        return changed == ("own" if self._transfer.is_push else "team")

    def _is_included(self, secret: PlannedSecret) -> bool:
        """Whether a command without names covers a secret. A deletion is reported after its declaration is gone."""
        name = secret.pair.name
        if name in self._manifest.declarations or secret.verdict == "deleted":
            return True
        if self._transfer.choose_action(secret.verdict) and not name.endswith(get_shadowed_entry_name("")):
            self.undeclared.append(name)
        return False

    def _match_name(self, name: str, found: dict[str, PlannedSecret]) -> str:
        declared = self._manifest.declarations.get(name)
        if name in found:
            return name
        if declared is None:
            for label, each in found.items():
                if variable_to_entry_name(name) in (variable_to_entry_name(label), each.change.name):
                    return label
        elif not self._copies.list_pairs(declared):
            raise ArgumentValueError(
                f"{name} is not shared, because it is not read from both your store and the team file",
                hint=f"run `{format_command(self._session, 'project explain', name)}` to see where it comes from",
            )
        raise NotFoundError(
            f"{name} is neither in your store nor in {TEAM_FILE_NAME}",
            hint="run `fw list` to see the project's secrets",
        )

    def _explain_skip(self, secret: PlannedSecret) -> str | None:
        pair, is_push = secret.pair, self._transfer.is_push
        if secret.verdict in ("add", "update", "overwrite", "delete", "unchanged"):
            return None
        push = partial(format_command, self._session, "team push", pair.name)
        pull = partial(format_command, self._session, "team pull", pair.name)
        has_own, has_team = secret.change.here != ABSENT, secret.change.there != ABSENT
        keep_yours = f"`{push('--force') if has_own else push('--prune', '--force')}`"
        keep_theirs = f"`{pull(*(() if has_team else ('--prune',)), *(('--force',) if has_own else ()))}`"
        if secret.verdict == "protected":
            command = self._copies.format_copy_command(pair, to_team=is_push, is_protected=True, force=has_team)
            return f"your copy is protected; to {'share' if is_push else 'replace'} it, run {command}"
        if secret.verdict == "ambiguous":
            explain = format_command(self._session, "project explain", pair.name)
            return f"it is stored under more than one name; see `{explain}`"
        if secret.verdict in ("deleted", "behind") and not (has_own and has_team):
            if has_team:
                delete = f"to delete it for the team, run `{push('--prune')}`"
                return f"you deleted it; {delete}; to restore it, run `{pull()}`"
            return f"the team deleted it; to delete your copy, run `{pull('--prune')}`; to share it, run {keep_yours}"
        return {
            "missing": f"it is not in {'your store' if is_push else TEAM_FILE_NAME}",
            "behind": f"the team has a newer value; run `{pull()}`"
            if is_push
            else f"you changed it; to share it, run `{push()}`; to discard it, run {keep_theirs}",
            "conflict": f"{_describe_conflict(has_own=has_own, has_team=has_team)}; to keep yours, run {keep_yours}; "
            f"to keep the team's, run {keep_theirs}",
            "unreadable": "your value is empty or unreadable; set it again"
            if secret.change.here.unreadable
            else "the team's value has a merge conflict or is unreadable; run `fw team list`",
        }.get(secret.verdict)


def _describe_conflict(*, has_own: bool, has_team: bool) -> str:
    if has_own and has_team:
        return "your value conflicts with the team's"
    return "you changed it and the team deleted it" if has_own else "you deleted it and the team changed it"


def _list_remotes(manifest: Manifest, copies: TeamCopies) -> list[SyncRemote]:
    """Pair each of the user's services with the team's.

    A ``[sync]`` table for the same pair lends its name, so that `fw store sync` shares the last synced state. It never
    decides where a secret goes.
    """
    pairs = [pair for each in manifest.declarations.values() for pair in copies.list_pairs(each)]
    services = dict.fromkeys((pair.own.service, pair.team.service) for pair in pairs) or [(manifest.services[0],) * 2]
    ranks = {service: rank for rank, service in enumerate(manifest.services)}
    remotes = []
    for here, there in sorted(services, key=lambda each: [ranks.get(service, 0) for service in each]):
        declared = (
            each
            for each in read_remotes(manifest, here).values()
            if (each.store, each.there, each.prefix) == (STORE, there, "")
        )
        remotes.append(
            next(
                declared, SyncRemote(TEAM_FILE_NAME, f"{manifest.project}/{TEAM_FILE_NAME}/{there}", STORE, here, there)
            )
        )
    return remotes
