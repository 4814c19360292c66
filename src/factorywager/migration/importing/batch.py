"""`ImportBatch`: one `fw import`, with a migration for each folder and profile.

It succeeds as a whole, or is undone.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from ...errors import FactoryWagerError, LockedError
from ...model.shell import quote_argument
from ...project.dotenv.layout import DotenvLayout
from ...project.folder_services import plan_service_record
from ...project.location import is_within
from ...project.migrated.file_records import FileTreatment
from ...project.start_hooks.checkouts import plan_checkout_record
from ..migrations import MigrationJob, Migrator
from ..plan import PrecomputedEdit
from ..runs import MigrationSelector
from ..selection import ChosenValue
from ..transaction import MigrationProgress
from .finding import can_manifest_cover, find_repository_root, is_active_dotenv
from .manifests import draft_manifest
from .planning import FolderPlan, ImportContext, SecretMove, plan_folder
from .verifying import check_contents, check_delivery

if TYPE_CHECKING:
    from ...flow import Flow
    from ...project.manifest_file import ManifestChange
    from .reading import ImportFile
    from .targets import ImportTarget


class ImportBatch(NamedTuple):
    """The plan of an import.

    Attributes:
        root: the folder that lists the others as its members, or the only one.
        manifests: those that change, by folder.
    """

    root: ImportTarget
    plans: Sequence[FolderPlan]
    manifests: Mapping[str, ManifestChange]
    jobs: Sequence[MigrationJob]


def plan_batch(
    context: ImportContext,
    root: ImportTarget,
    folders: Sequence[tuple[ImportTarget, Sequence[ImportFile]]],
    shared: str,
) -> Flow[ImportBatch]:
    """Plan the import of these folders.

    Args:
        shared: the service of all projects, which no folder is recorded for.

    Raises:
        ConflictError: it would change a value, or a manifest cannot be updated.
    """
    plans = []
    others = _index_apps(context, root) if any(target is not root for target, _ in folders) else {}
    for target, files in folders:
        siblings = [names for path, names in others.items() if not is_within(path, target.folder)]
        shared_names = {name for names in siblings for name in names} if siblings and target is not root else None
        plan = yield from plan_folder(context, target, files, shared_names)
        check_contents(plan)
        plans.append(plan)
    active = [plan for plan in plans if plan.moves or plan.waiting]
    members = [plan.target.folder for plan in active if plan.target is not root]
    members = [folder for folder in members if can_manifest_cover(root.folder, folder)]
    root_plan = next((plan for plan in active if plan.target is root), None)
    drafts = {root.folder: draft_manifest(root, root_plan, members=members) if root_plan or members else None}
    for plan in active:
        if plan.target is not root:
            is_member = plan.target.folder in members and find_repository_root(root.folder) is None
            drafts[plan.target.folder] = draft_manifest(plan.target, plan, is_member=is_member)
    manifests = {folder: change for folder, change in drafts.items() if change is not None}
    return ImportBatch(root, plans, manifests, _make_jobs(context, root, active, manifests, shared))


def _index_apps(context: ImportContext, root: ImportTarget) -> dict[str, Collection[str]]:
    """The variables of each dotenv file in the folders below a monorepo's root."""
    layout = DotenvLayout(root.dotenv_table, context.top)
    paths = [path for path in context.dotenv_files if is_within(path, root.folder) and is_active_dotenv(path)]
    files = [layout.read_file(path) for path in paths if os.path.dirname(path) != root.folder]
    return {file.path: file.lines for file in files if file is not None}


def _advise_keeping(target: ImportTarget, moves: Sequence[SecretMove], profile: str | None) -> str:
    """Say how a stored value replaces a line's. `setup` only knows the variables and profiles of the manifest."""
    project = target.project
    is_declared = all(move.found.key in target.declarations for move in moves)
    if project is None or not is_declared or profile not in (None, *project.profiles):
        service = quote_argument(target.get_profile_service(profile))
        return f"copy it into the file from `fw get NAME --service {service}`, and import again"
    option = "" if profile is None else f" --profile {profile}"
    return f"empty its line and run `fw setup NAME{option}` in that file's folder"


def _make_jobs(
    context: ImportContext,
    root: ImportTarget,
    plans: Sequence[FolderPlan],
    manifests: Mapping[str, ManifestChange],
    shared: str,
) -> list[MigrationJob]:
    batch, unwritten, jobs = os.urandom(8).hex(), dict(manifests), []
    for plan in plans:
        target = plan.target
        changing = [move for move in plan.moves if move.replacement]
        if not changing and (target.folder in unwritten or root.folder in unwritten):
            changing = [_pick_unchanged_line(plan)]  # only a manifest changes, and that needs a journal too
        for mode in dict.fromkeys(move.file.mode for move in changing):
            moves = [move for move in changing if move.file.mode == mode]
            lists_members = root.folder in unwritten and all(each.target is not root for each in plans)
            side_files = [unwritten.pop(folder) for folder in (root.folder, target.folder) if folder in unwritten]
            if lists_members:  # the start hooks check the top's service too
                side_files += filter(None, [plan_checkout_record(root.folder, root.service)])
            if side_files and target.manifest_file is None and target.service != shared:
                side_files += filter(None, [plan_service_record(target.folder, target.service)])
            elif target.manifest_file is not None and mode == changing[0].file.mode:  # as in a teammate's clone
                side_files += filter(None, [plan_checkout_record(target.folder, target.service)])
            relinked = {
                (move.file.source.path, move.found.key) for move in moves if not (move.is_new or move.is_displaced)
            }
            paths = {move.file.source.path for move in moves}
            contents = {path: raw for path, raw in plan.contents.items() if path in paths}
            options_hint = "overwrite the stored values (force=True), or keep a variable in the file (without=NAME)"
            options_hint += (
                f"; to use a stored value instead, {_advise_keeping(target, moves, mode or context.profile)}"
            )
            jobs.append(
                MigrationJob(
                    target.get_profile_service(mode or context.profile),
                    [ChosenValue(move.file.source, move.found, move.entry) for move in moves],
                    FileTreatment.REPLACE,
                    provider=context.provider,
                    manifest_changes=side_files,
                    conflict_hint=options_hint
                    if target.manifest_file is not None
                    else f"use a separate service for this project (service=NAME), {options_hint}",
                    edit=PrecomputedEdit(batch, contents, plan.replaceable_entries, frozenset(relinked)),
                )
            )
    return jobs


def _pick_unchanged_line(plan: FolderPlan) -> SecretMove:
    """A line that ties a journal to its file.  One that waits for a secret has no entry."""
    if plan.moves:
        return plan.moves[0]
    return SecretMove(plan.waiting[0].file, plan.waiting[0].found, "", "", "", is_new=False)


def verify_batch(
    migrations: Migrator,
    context: ImportContext,
    batch: ImportBatch,
    job_progresses: Sequence[MigrationProgress],
    warn: Callable[[str], None],
) -> Flow[None]:
    """Verify what `run` delivers, once the migrations have run.

    Raises:
        FactoryWagerError: the verification failed, and the import is undone.
    """
    plans = {plan.target.folder: plan for plan in batch.plans if plan.moves}
    profiles = [context.profile] if context.profile else []
    try:
        for folder in dict.fromkeys([*plans, batch.root.folder]):
            yield from check_delivery(context.operations.unprompted(), folder, plans.get(folder), profiles, warn)
    except FactoryWagerError as error:
        yield from undo_batch(migrations, job_progresses, error)
        raise


def undo_batch(
    migrations: Migrator, job_progresses: Sequence[MigrationProgress], error: FactoryWagerError
) -> Flow[None]:
    """Undo an import that failed its verification, and say so in the error."""
    for job_progress in reversed(job_progresses):
        if job_progress.journal is not None:
            try:
                yield from migrations.undo(MigrationSelector(run=job_progress.journal.identity), keep_shared=False)
            except LockedError:  # it replaced a protected value
                error.hint = "run `fw import --undo` in a terminal to undo the import"
                return
            job_progress.journal, job_progress.stored, job_progress.changed = None, set(), set()
    error.message += "; the import was undone"
