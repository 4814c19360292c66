"""`import` of files that are encrypted with sops."""

import os
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from factorywager.cli.results import Result
from factorywager.cli.statuses import EXIT_FOUND
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.migration.commands.migrated_document import build_migration_document, describe_step
from factorywager.migration.commands.ownership import check_service, claim_services
from factorywager.migration.importing.batch import undo_batch
from factorywager.migration.importing.cautions import join_names
from factorywager.migration.importing.encrypted import EncryptedPlan, check_encrypted, plan_encrypted, require_flat
from factorywager.migration.importing.finding import find_app_folder, is_app, locate_file
from factorywager.migration.importing.public_names import describe_published_tokens
from factorywager.migration.importing.targets import find_project, find_target
from factorywager.migration.transaction import MigrationProgress
from factorywager.model.dangerous_variables import is_dangerous
from factorywager.model.paths import format_path, identify_path
from factorywager.model.plurals import format_count
from factorywager.project.sops_decryption import decrypt_file

from .import_jobs import run_jobs
from .import_prompts import confirm_overwriting, confirm_step
from .import_report import describe_current_store, describe_manifests, describe_replaced, format_summary
from .import_starts import format_run

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.documents import Migrated
    from factorywager.migration.importing.choosing import ImportSelection
    from factorywager.migration.importing.targets import ServiceDefaults
    from factorywager.migration.migrations import Migrator
    from factorywager.project.value_files import ValueFile


def decrypt_all(session: Session, sources: Sequence[ValueFile]) -> list[ValueFile]:
    """The files with their decrypted values, each once."""
    timeout, unique = session.options.timeout, {source.path: source for source in sources}
    return [
        require_flat(session.run(decrypt_file(source, timeout, at_terminal=session.can_prompt_at_terminal)))
        for source in unique.values()
    ]


def import_encrypted(
    session: Session,
    migrations: Migrator,
    sources: Sequence[ValueFile],
    services: ServiceDefaults,
    selection: ImportSelection,
    *,
    profile: str | None,
    force: bool,
    may_ask: bool,
) -> Result[Any]:
    """Store the variables of decrypted files, and declare them."""
    target = find_target(_find_folder(sources), (), services, ())
    check_service(session, target.folder, target.service)
    plan = session.run(
        plan_encrypted(session.operations, target, sources, selection, profile, session.settings.service)
    )
    _print_findings(session, plan, sources)

    if (
        may_ask
        and plan.jobs
        and not (selection.include_all or selection.only)
        and not confirm_step(session, f"Copy them to {describe_current_store(session)}?")
    ):
        return Result(text="Nothing was imported.")

    force = confirm_overwriting(session, migrations, list(plan.jobs.values()), may_ask=may_ask and not force) or force
    jobs = [job._replace(force=force) for job in plan.jobs.values()]
    session.new_services.update(job.service for job in jobs)

    job_progresses = [MigrationProgress() for _ in jobs]
    failure = None
    try:
        run_jobs(session, migrations, jobs, job_progresses)
        if not session.dry_run:
            try:
                session.run(check_encrypted(session.operations, plan, session.output.warning))
            except FactoryWagerError as error:
                session.run(undo_batch(migrations, job_progresses, error))
                raise
            claim_services([target])
    except BaseException as error:  # Ctrl-C too: the report must say what was written
        if all(job_progress.plan is None for job_progress in job_progresses):
            raise
        failure = error

    lines = [] if failure is not None else _summarize(session, plan, sources, job_progresses)
    return Result(
        lambda: _make_document(session, plan, sources, job_progresses),
        text=format_summary(session, lines),
        failure=failure,
        status=EXIT_FOUND if any(skipped.was_requested for skipped in plan.skipped) else 0,
    )


def _find_folder(sources: Sequence[ValueFile]) -> str:
    """The folder of the manifest.

    Raises:
        ArgumentValueError: the files belong to several apps.
    """
    cwd = identify_path(os.curdir)
    project = find_project(cwd)
    root = cwd if project is None else project.directory
    folders = {find_app_folder(locate_file(source.given_path or ""), cwd) for source in sources}
    if len(folders) > 1:
        raise ArgumentValueError("these sops files belong to different apps", hint="import each app's files separately")
    folder = folders.pop()
    return folder if is_app(folder) else root


def _print_findings(session: Session, plan: EncryptedPlan, sources: Sequence[ValueFile]) -> None:
    output, names = session.output, [value.found.key for value in plan.chosen]
    if names:
        output.note(f"Found {format_count(len(names), 'variable')} in {_name_files(sources)} (encrypted with sops):")
        output.note(f"  {join_names(names)}")

    reasons: dict[str, list[str]] = {}
    for skipped in plan.skipped:
        if skipped.was_requested:
            reasons.setdefault(skipped.skip_reason, []).append(skipped.found.key)
    for reason, stuck in reasons.items():
        output.warning(f"skipped {join_names(stuck)}: {reason}")

    for warning in describe_published_tokens(value.found for value in plan.chosen):
        output.warning(warning)
    if risky := [name for name in names if is_dangerous(name)]:
        output.warning(
            f"{join_names(risky)} can change which commands run or where they connect; review the manifest and run "
            f"`fw allow` before `fw run`"
        )


def _summarize(
    session: Session, plan: EncryptedPlan, sources: Sequence[ValueFile], job_progresses: Sequence[MigrationProgress]
) -> Iterator[str]:
    files = _name_files(sources)
    if not any(job_progress.plan is not None and job_progress.plan.has_changes for job_progress in job_progresses):
        yield f"No new values to copy from {files}. Nothing was changed."
        return
    summary = f"{format_count(len(plan.chosen), 'variable')} to {describe_current_store(session)}"
    yield f"Copied {summary}, and left {files} unchanged."
    yield from describe_replaced(plan.jobs.values(), job_progresses)
    yield from describe_manifests(filter(None, [plan.manifest]))
    option, folder = session.store_option, format_path(plan.target.folder)
    profile = "" if None in plan.jobs else f" --profile {next(iter(plan.jobs))}"
    where = "" if set(folder.split(os.sep)) <= {os.curdir, os.pardir} else f"  (in {folder})"
    yield ""
    yield f"Start your app:      {format_run(session, [plan.target.folder])}{profile} -- COMMAND{where}"
    yield f"Undo:                fw import --undo{option}"


def _name_files(sources: Sequence[ValueFile]) -> str:
    return join_names(source.given_path or "" for source in sources)


def _make_document(
    session: Session, plan: EncryptedPlan, sources: Sequence[ValueFile], job_progresses: Sequence[MigrationProgress]
) -> Migrated:
    return build_migration_document(
        session,
        job_progresses,
        source=sources[0].given_path if len(sources) == 1 else None,
        service=next((job.service for job in plan.jobs.values()), plan.target.service),
        treatment="keep",
        files=[
            {"file": source.given_path, "format": source.format and source.format.name, "outcome": "kept"}
            for source in sources
        ],
        entries=[
            describe_step(job_progress, step, "the file's format", dry_run=session.dry_run)
            for job_progress in job_progresses
            if job_progress.plan is not None
            for step in job_progress.plan.steps
        ],
        left=[
            {
                "file": skipped.source.given_path,
                "variable": skipped.found.key,
                "line": None,
                "looks_like": None,
                "why": skipped.skip_reason,
            }
            for skipped in plan.skipped
        ],
    )
