"""`rotate --due` and `--plan`, which follow the manifest's schedule, and `--resume`, which `--due` runs first."""

import time
from collections.abc import Collection, Sequence
from contextlib import closing, suppress
from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple, cast

from factorywager.addons.rotation.copies import list_protected
from factorywager.addons.rotation.host_guard import HostInUseError
from factorywager.addons.rotation.record import RotationRecord
from factorywager.addons.rotation.schedule import ScheduledRotation
from factorywager.addons.rotation.schedule import plan_rotations as planned
from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.project import current
from factorywager.cli.results import Result, Table
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.cli.times import format_iso, format_local
from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.model import Ref
from factorywager.project.hints import format_project_command
from factorywager.project.manifest.policy import has_policy
from factorywager.records.journal import Journal, Stage

from .app_entries import add_app_entries, add_declared_overlap, list_app_services
from .due_plans import load_plans
from .host_question import HostQuestion
from .report import build_rotations_result, describe_rotation, warn_of_copies

if TYPE_CHECKING:
    from factorywager.addons.rotation.rotations import Rotations, RotationTask
    from factorywager.cli.session import Session

    from .documents import RotationsShown


class _DueWork(NamedTuple):
    """What one run of ``--due`` has to do.

    Attributes:
        due: the values to rotate, including those that need a person.
        resumable: the open rotations to continue.
        skipped: the open rotations of protected values, which have to wait for a terminal.
    """

    due: Sequence[ScheduledRotation]
    resumable: Sequence[Journal[RotationRecord]]
    skipped: Sequence[Journal[RotationRecord]]

    def list_automatic(self) -> list[tuple[ScheduledRotation, RotationTask]]:
        """Return the due values that need no person, each with its task."""
        return [(plan, plan.task) for plan in self.due if plan.task is not None and plan.person is None]

    def explain_idle_run(self) -> str:
        """Say why a run has neither resumed nor rotated anything."""
        if self.due or self.skipped:
            return "No secrets can be rotated automatically"
        return "No secrets are due in this profile"


def show_plan(session: Session) -> Result[RotationsShown]:
    """Show the policies of the project's values, and their dates."""
    plans, status = load_plans(session)
    rows = [
        (
            plan.label,
            str(plan.ref),
            "-" if plan.task is None else plan.task.driver,
            format_local(plan.due and plan.due.at),
            plan.person or "-",
        )
        for plan in plans
    ]

    document = {
        "store": session.store,
        "rotations": [],
        "planned": [
            {
                "variable": plan.variable,
                "service": plan.ref.service,
                "name": plan.ref.name,
                "driver": None if plan.task is None else plan.task.driver,
                "due": format_iso(plan.due and plan.due.at),
                "person": plan.person,
            }
            for plan in plans
        ],
        "dry_run": False,
    }

    return Result(
        lambda: cast("RotationsShown", document),
        table=Table(("VARIABLE", "SECRET", "DRIVER", "DUE", "NEEDS ATTENTION"), rows, ("SECRET",)) if rows else None,
        note=() if rows else "No secret in this project has a rotation schedule or driver.",
        status=status,
    )


def rotate_due(session: Session, rotations: Rotations, *, dry_run: bool) -> Result[RotationsShown]:
    """Continue open rotations, then rotate the values that are due.

    Values that need a person are left as they are, and reported by the exit status.
    """
    plans, status = load_plans(session)
    services = {*session.services, *list_app_services(session), session.shared_service}
    services.update(plan.ref.service for plan in plans)
    journals = [journal for journal in session.run(rotations.journals()) if journal.is_unfinished]
    unfinished = [journal for journal in journals if journal.items[0].changes_any(services)]
    _warn_of_other_profiles(session, services, [journal.items[0] for journal in journals])

    leaked = {plan.ref for plan in plans if plan.task is not None and plan.task.leaked}
    due = _select_due(plans, unfinished, leaked)

    if session.can_prompt_at_terminal:
        work = _DueWork(due, resumable=unfinished, skipped=[])
        session.allow_protected(ref for plan, _ in work.list_automatic() for ref in _list_refs(plan))
    else:
        # A scheduled job must not open a dialog to unlock a value.
        work = _postpone_protected(session, due, unfinished)

    if dry_run:
        return _preview_work(session, rotations, work, status)
    return _perform_work(session, rotations, work, leaked, status)


def _select_due(
    plans: Sequence[ScheduledRotation], unfinished: Sequence[Journal[RotationRecord]], leaked: set[Ref]
) -> list[ScheduledRotation]:
    # A value with an open rotation is only resumed. If it has leaked, it needs a new rotation as well.
    busy = {ref for journal in unfinished for ref in journal.items[0].refs} - leaked
    return [plan for plan in plans if plan.is_due(datetime.now().astimezone()) and plan.ref not in busy]


def _postpone_protected(
    session: Session, due: Sequence[ScheduledRotation], unfinished: Sequence[Journal[RotationRecord]]
) -> _DueWork:
    """Return the work in which every protected value is left to a person."""
    flagged = [_flag_protected(session, plan) for plan in due]
    resumable = []
    skipped = []
    for journal in unfinished:
        if _is_protected(session, journal.items[0].refs):
            skipped.append(journal)
        else:
            resumable.append(journal)
    return _DueWork(flagged, resumable, skipped)


def _preview_work(session: Session, rotations: Rotations, work: _DueWork, status: int) -> Result[RotationsShown]:
    labels = [label_secret(session, journal.items[0].ref) for journal in work.resumable]
    notes = [f"Would resume the rotation of {label}." for label in labels]
    report_hosts(session, [(journal, rotations) for journal in work.resumable])

    failure = None
    for plan, planned_task in work.list_automatic():
        try:
            task = _complete_task(session, planned_task)
            session.run(rotations.check_overlap(task))
            session.run(rotations.preview_hosts(task))
        except FactoryWagerError as error:
            failure = _keep_latest_error(session, failure, error)
        else:
            notes.append(f"Would rotate {plan.label}.")

    status = _warn_needs_attention(session, work.due, work.skipped) or status
    note = notes or f"{work.explain_idle_run()}; nothing would change."
    return build_rotations_result(session, [], note, status=status, failure=failure)


def _complete_task(session: Session, planned: RotationTask) -> RotationTask:
    return add_declared_overlap(session, add_app_entries(session, planned))


def _perform_work(
    session: Session, rotations: Rotations, work: _DueWork, leaked: Collection[Ref], status: int
) -> Result[RotationsShown]:
    """Resume, then rotate. A value that fails does not stop the others."""
    resumed, failure = _resume_each(session, [(journal, rotations) for journal in work.resumable], ended=leaked)
    notes = [describe_rotation(session, journal) for journal in resumed]

    started: list[Journal[RotationRecord]] = []
    for plan, planned_task in work.list_automatic():
        if any(plan.ref in journal.items[0].refs for journal in started):
            continue
        try:
            task = _complete_task(session, planned_task)
            warn_of_copies(session, rotations, task)
            started.append(session.run(rotations.rotate(task)))
        except HostInUseError:
            # An account with only one password keeps it while a host may use it.
            notes.append(f"{plan.label} was not rotated.")
        except FactoryWagerError as error:
            failure = _keep_latest_error(session, failure, error)
        else:
            notes.append(describe_rotation(session, started[-1]))

    # An overdue rotation may be waiting for open connections, and those of a host's app never end without a push.
    overdue = [
        (journal, rotations)
        for journal in (*resumed, *started)
        if journal.stage is Stage.ACTING and journal.items[0].is_overdue(time.time())
    ]
    report_hosts(session, overdue)

    awaiting_push = [journal for journal in resumed if journal.items[0].ref in session.get_cached(HostQuestion).waiting]
    status = _warn_needs_attention(session, work.due, work.skipped) or status
    note = notes or f"{work.explain_idle_run()}."
    return build_rotations_result(session, [*started, *awaiting_push], note, status=status, failure=failure)


def resume_rotations(
    session: Session, journals: Sequence[tuple[Journal[RotationRecord], Rotations]], *, waits: bool, force: bool
) -> Result[RotationsShown]:
    """Continue each of these rotations, even if others fail. Each comes with the rotations of its store."""
    done, failure = _resume_each(session, journals, waits=waits, force=force)
    return build_rotations_result(
        session, done, [describe_rotation(session, rotation) for rotation in done], failure=failure
    )


def report_hosts(session: Session, journals: Sequence[tuple[Journal[RotationRecord], Rotations]]) -> None:
    """Name the hosts that these rotations will wait for, also if they still wait for something else."""
    for journal, rotations in journals:
        if journal.items[0].is_stored and journal.items[0].ref not in session.get_cached(HostQuestion).waiting:
            session.run(rotations.check_hosts(journal))


def _resume_each(
    session: Session,
    journals: Sequence[tuple[Journal[RotationRecord], Rotations]],
    *,
    waits: bool = True,
    force: bool = False,
    ended: Collection[Ref] = (),
) -> tuple[list[Journal[RotationRecord]], BaseException | None]:
    """Return the rotations as far as they went, and the last error.

    Args:
        ended: entries whose rotations do not wait, because a new one has to begin.
    """
    done, failure = [], None
    for journal, rotations in journals:
        try:
            is_leaked = journal.items[0].ref in ended
            done.append(session.run(rotations.resume(journal, waits=waits, force=force, leaked=is_leaked)))
        except HostInUseError:
            done.append(journal)
        except FactoryWagerError as error:
            failure = _keep_latest_error(session, failure, error)
    return done, failure


def _warn_of_other_profiles(
    session: Session, services: Collection[str | None], unfinished: Sequence[RotationRecord]
) -> None:
    """Warn about the rotations that are due or unfinished in the profiles that are not selected."""
    try:
        project = current.project(session)
    except NotFoundError:
        return

    for profile in (name for name in project.profiles if name not in project.manifest.profiles):
        with (
            suppress(FactoryWagerError),  # such as a profile that the user is not a member of
            closing(current.resolver(session).open_profiles(project.directory, (profile,))) as resolver,
        ):
            manifest = resolver.manifest
            names = [name for name, declaration in manifest.declarations.items() if has_policy(declaration)]
            plans = session.run(planned(resolver, lambda: True, names)) if names else []

            now = datetime.now().astimezone()
            due = [
                plan.variable for plan in plans if plan.due and plan.due.at <= now and plan.ref.service not in services
            ]
            problems = [f"{name} is due" for name in due]
            service = manifest.select_service(manifest.service)
            if service not in services and any(rotation.service == service for rotation in unfinished):
                problems.append("a rotation is not finished")

            if problems:
                command = format_project_command(resolver, "rotate", "--due")
                session.output.warning(f"in the profile {profile}, {' and '.join(problems)}; run `{command}`")


def _list_refs(planned: ScheduledRotation) -> list[Ref]:
    if planned.task is None:
        return [planned.ref]
    return planned.task.refs


def _is_protected(session: Session, refs: Sequence[Ref]) -> bool:
    return bool(session.run(list_protected(session.operations, refs)))


def _flag_protected(session: Session, planned: ScheduledRotation) -> ScheduledRotation:
    if planned.person or not _is_protected(session, _list_refs(planned)):
        return planned
    command = format_entry_command(session, "rotate", planned.ref)
    return planned._replace(person=f"it is protected; run `{command}` in a terminal")


def _warn_needs_attention(
    session: Session, wanted: Sequence[ScheduledRotation], skipped: Sequence[Journal[RotationRecord]]
) -> int:
    """Report the values that need a person; returns the exit status."""
    waiting = [plan for plan in wanted if plan.person is not None]
    for plan in waiting:
        session.output.warning(f"{plan.label} is due for rotation and needs attention: {plan.person}")
    for rotated in (journal.items[0] for journal in skipped):
        session.output.warning(
            f"{label_secret(session, rotated.ref)} is protected, so its rotation was not resumed; run "
            f"`{format_entry_command(session, 'rotate', rotated.ref, '--resume')}` in a terminal"
        )
    return EXIT_NEEDS_ATTENTION if waiting or skipped else 0


def _keep_latest_error(session: Session, before: BaseException | None, error: FactoryWagerError) -> FactoryWagerError:
    """Report the previous error now, and return the latest one to exit with."""
    if isinstance(before, FactoryWagerError):
        session.output.error(before)
    return error
