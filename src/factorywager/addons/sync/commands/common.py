"""Code shared by the ``sync`` commands: their options, opening the remote, and displaying a plan."""

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final, cast

from factorywager.addons.sync.execution import ChangePlan
from factorywager.addons.sync.merging import PROTECTED, EntryChange, SyncAction, SyncConsent
from factorywager.addons.sync.remote import SyncRemote, read_remotes, select_remote
from factorywager.addons.sync.spellings import ProjectNames
from factorywager.addons.sync.syncer import Syncer
from factorywager.cli.entries.labels import label_service
from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, ProjectOptions, flag, option, optional, repeated
from factorywager.cli.output import write_stderr
from factorywager.cli.project import current
from factorywager.cli.results import Table
from factorywager.errors import ArgumentValueError, CanceledError, FactoryWagerError
from factorywager.model.ref import escape_text
from factorywager.project.team.copies import TeamCopies
from factorywager.project.trust import Trust

if TYPE_CHECKING:
    from typing import Literal

    from factorywager.cli.session import Session
    from factorywager.project.manifest.compiled import Manifest

    from .documents import SyncAllowed, SyncPlanned


DEFAULT_CONSENT: Final = SyncConsent()  # only the changes that are always made


def _parse_count(text: str) -> int:
    if not (text.isascii() and text.isdecimal() and len(text) < 10):
        raise ArgumentValueError("expected the number of deletions as an integer")
    return int(text)


class SyncOptions(ProjectOptions, DryRunOptions):
    """The options of commands that plan: the changes that the user allows."""

    pairing: str | None = optional("REMOTE", "name of the remote, if the manifest declares more than one")
    prune: bool = flag("--prune", help="also delete secrets that were deleted on the other side")
    deletions: int | None = option(
        "--deletions",
        "N",
        "like --prune, but confirm exactly N deletions; required for bulk deletions",
        read=_parse_count,
    )
    adopt: tuple[str, ...] = repeated(
        "--adopt", "NAME", "allow changes to a secret that was created on the remote outside this sync (repeatable)"
    )
    here: tuple[str, ...] = repeated(
        "--here", "NAME", "keep the local value in a conflict, or share a personal one (repeatable)"
    )
    there: tuple[str, ...] = repeated("--there", "NAME", "resolve a conflict by keeping the remote value (repeatable)")

    newer: tuple[str, ...] = repeated(
        "--newer", "NAME", "resolve a conflict by keeping the value with the later timestamp (repeatable)"
    )

    @property
    def consent(self) -> SyncConsent:
        return SyncConsent(
            prune=self.prune,
            deletions=self.deletions,
            adopt=self.adopt,
            here=self.here,
            there=self.there,
            newer=self.newer,
        )

    def get_intent(self) -> Intent:
        return Intent(cause="sync")


def list_remotes(session: Session) -> Mapping[str, SyncRemote]:
    """The remotes of the manifest, by name."""
    manifest = current.project(session).manifest
    return read_remotes(manifest, manifest.services[0])


@contextmanager
def open_sync(session: Session, name: str | None) -> Iterator[Syncer]:
    """The remote of that name, or the only one, with its other store open.

    Raises:
        AccessDeniedError: the project is not allowed: its file would decide where this user's secrets go.
        ArgumentValueError: the remote would sync a service with itself.
    """
    remote = select_remote(list_remotes(session), name)
    session.require_not_foreign(remote.here)
    Trust().require(current.project(session), "its secrets cannot be synced with a remote")

    session.purpose = f"sync {remote.name}"
    other = session.open_store(remote.store)
    try:
        if remote.store in (session.settings.store, session.store) and remote.here == remote.there:
            raise ArgumentValueError(
                f"sync.{remote.name} would sync a service with itself",
                hint="set a different `store` or `service` for this remote",
            )

        manifest = current.project(session).manifest
        project = list_project_names(manifest)
        is_team = remote.store == "team" and manifest.reads_team
        copies = TeamCopies(manifest, session.operations, other, session.settings.named_store) if is_team else None
        syncs = Syncer(
            operations=session.operations,
            other=other,
            remote=remote,
            now=int(time.time()),
            project=project,
            copies=copies,
            checkout=current.project(session),
        )
        try:
            yield syncs
        finally:
            syncs.close()
    finally:
        other.close()


def list_project_names(manifest: Manifest) -> ProjectNames:
    """The names that a manifest declares, for matching the spellings of two stores."""
    labels = {
        declaration.entry: name
        for name, declaration in manifest.declarations.items()
        if declaration.foreign_entry is None
    }
    return ProjectNames(manifest.variable_names, labels | {**manifest.variable_names})


def confirm_changes(session: Session, changes: Sequence[tuple[str, str]], question: str) -> None:
    """List changes, each an action and a name, and ask whether to make them.

    Raises:
        CanceledError: the answer was not yes.
    """
    width = max(len(action) for action, _ in changes)
    for action, name in changes:  # a part of the question, so `--quiet` does not hide it
        write_stderr(escape_text(f"  {action:{width}}  {name}"))
    if not session.prompts.confirm(question):
        raise CanceledError("canceled; nothing was changed")


def build_plan_table(
    plan: ChangePlan, failed: Mapping[str, FactoryWagerError], shown: Collection[str] = ()
) -> Table | None:
    """The changes of a plan, planned or made, without the entries that are in sync or that were already ``shown``."""
    rows = [
        (plan.label(change.name), describe_change(plan, change), explain_skip(change, failed) or "-")
        for change in _visible_changes(plan)
        if change.name not in shown
    ]
    if any(reason != "-" for _, _, reason in rows):
        return Table(("NAME", "CHANGE", "SKIPPED BECAUSE"), rows)
    return Table(("NAME", "CHANGE"), [row[:2] for row in rows]) if rows else None


def describe_change(plan: ChangePlan, change: EntryChange) -> str:
    """The change of an entry, for people."""
    return change.action.value if change.renamed is None else f"rename to {plan.label(change.renamed)}"


def build_plan_document(
    session: Session,
    syncs: Syncer,
    plan: ChangePlan,
    done: Collection[str] = (),
    failed: Mapping[str, FactoryWagerError] | None = None,
    consent: SyncConsent = DEFAULT_CONSENT,
) -> SyncPlanned:
    """A plan as JSON."""
    shown = _visible_changes(plan)
    return {
        "pairing": syncs.pairing.name,
        "store": session.store,
        "other": syncs.pairing.store,
        "in_step": len(plan.changes) - len(shown),
        "changes": [
            {
                "name": change.name,
                "action": change.action.value,
                "held": explain_skip(change, failed or {}),
                "renamed": change.renamed,
                "done": change.name in done,
            }
            for change in shown
        ],
        "allowed": cast("SyncAllowed", consent.as_json),
        "seal": plan.seal,
        "older": cast("Literal['here', 'there', 'both'] | None", plan.older),
        "dry_run": session.dry_run,
    }


def list_notes(plan: ChangePlan) -> tuple[str, ...]:
    """Lines about variables that are stored twice, and about a store that was restored from a copy."""
    duplicate_notes = tuple(
        f"{variable} is also stored as {entry}, and the two are synced separately; `fw run` uses {entry}. Store the "
        f"right value in {variable}, delete {entry} (both with --service), then run `fw store sync --prune`."
        for entry, variable in plan.duplicates.items()
    )
    if plan.older is None:
        return duplicate_notes
    who = {"here": "Your store appears", "there": "The remote appears", "both": "Both stores appear"}[plan.older]
    return (
        *duplicate_notes,
        f"{who} to have been restored from a backup. Older values will not overwrite newer ones.",
    )


def describe_other_profiles(session: Session, remote: SyncRemote) -> list[str]:
    """A line that names the project's other profiles in the user's store, because a sync covers one profile."""
    project = current.project(session)
    inventory = current.find_inventory(session) if set(project.profiles) - {"default"} else None
    if inventory is None:
        return []
    others = {
        place.ref.service
        for place in inventory.places
        if place.ref and place.operations and place.operations.store is session.operations.store
        if place.resolver.project.directory == project.directory and place.ref.service != remote.here
    }
    labels = sorted(label_service(session, service) for service in others)
    return [f"Not synced: {', '.join(labels)}."] if labels else []


def needs_attention(plan: ChangePlan) -> bool:
    """Whether something is left that only a person can decide."""
    return any(change.held not in (None, PROTECTED) or change.action is SyncAction.CONFLICT for change in plan.changes)


def _visible_changes(plan: ChangePlan) -> list[EntryChange]:
    return [change for change in plan.changes if change.held is not None or change.action is not SyncAction.NONE]


def explain_skip(change: EntryChange, failed: Mapping[str, FactoryWagerError]) -> str | None:
    """Return why a change is not made, or ``None`` if it is."""
    if change.name in failed:
        return failed[change.name].message
    if change.action is SyncAction.CONFLICT and change.held is None:
        return "changed on both sides; resolve with --here, --there or --newer"
    return change.held
