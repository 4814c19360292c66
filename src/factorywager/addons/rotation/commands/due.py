"""`rotate --due` and `--plan`, which follow the manifest's schedule, and `--resume`, which `--due` runs first."""

from __future__ import annotations

import time
from collections.abc import Collection, Sequence
from contextlib import closing, suppress
from datetime import datetime
from typing import TYPE_CHECKING, cast

from ....cli.project import current
from ....cli.results import Result, Table
from ....cli.secrets.hints import format_entry_command
from ....cli.secrets.labels import label_secret
from ....cli.statuses import EXIT_NEEDS_ATTENTION
from ....cli.times import format_iso, format_local
from ....errors import FactoryWagerError, NotFoundError
from ....model import Ref
from ....operations.leaks import list_leaks
from ....project.hints import format_project_command
from ....project.manifest.policy import has_policy
from ....project.team.file import find_in_team_file
from ....project.trust import Trust
from ....records.journal import Journal, Stage
from ..host_guard import HostInUseError
from ..record import RotationRecord
from ..schedule import ScheduledRotation
from ..schedule import plan_rotations as planned
from .host_question import HostQuestion
from .report import build_rotations_result, describe_rotation, warn_of_copies

if TYPE_CHECKING:
    from ....cli.session import Session
    from ..rotations import Rotations
    from .documents import RotationsShown


def show_plan(session: Session) -> Result[RotationsShown]:
    """Show the policies of the project's values, and their dates."""
    found = _load_plans(session)
    rows = [
        (
            each.variable,
            str(each.ref),
            "-" if each.task is None else each.task.driver,
            format_local(each.due and each.due.at),
            each.person or "-",
        )
        for each in found
    ]
    document = {
        "store": session.store,
        "rotations": [],
        "planned": [
            {
                "variable": each.variable,
                "service": each.ref.service,
                "name": each.ref.name,
                "driver": None if each.task is None else each.task.driver,
                "due": format_iso(each.due and each.due.at),
                "person": each.person,
            }
            for each in found
        ],
        "dry_run": False,
    }
    return Result(
        lambda: cast("RotationsShown", document),
        table=Table(("VARIABLE", "SECRET", "DRIVER", "DUE", "NEEDS ATTENTION"), rows, ("SECRET",)) if rows else None,
        note=() if rows else "No secret in this project has a rotation schedule or driver.",
    )


def rotate_due(session: Session, rotations: Rotations, *, dry_run: bool) -> Result[RotationsShown]:
    """Continue open rotations, then rotate the values that are due.

    Values that need a person are left as they are, and reported by the exit status.
    """
    plans = _load_plans(session)
    services = {*session.services, session.shared_service, *(each.ref.service for each in plans)}
    journals = [each for each in session.run(rotations.journals()) if each.is_unfinished]
    unfinished = [each for each in journals if each.items[0].service in services]
    _warn_of_other_profiles(session, services, [each.items[0] for each in journals])
    leaked = {each.ref for each in plans if each.task is not None and each.task.leaked}
    busy = {each.items[0].ref for each in unfinished} - leaked
    wanted = [each for each in plans if each.is_due(datetime.now().astimezone()) and each.ref not in busy]
    skipped = []
    if session.can_prompt_at_terminal:
        session.allow_protected(ref for each in wanted if each.task and not each.person for ref in _list_refs(each))
    else:  # a scheduled job must not open a dialog
        wanted = [_flag_protected(session, each) for each in wanted]
        skipped = [each for each in unfinished if _is_protected(session, each.items[0].service, each.items[0].names)]
        unfinished = [each for each in unfinished if each not in skipped]
    idle = "No secrets can be rotated automatically" if wanted or skipped else "No secrets are due in this profile"
    if dry_run:
        notes = [f"Would resume the rotation of {label_secret(session, each.items[0].ref)}." for each in unfinished]
        notes += [f"Would rotate {each.variable}." for each in wanted if each.person is None]
        report_hosts(session, [(journal, rotations) for journal in unfinished])
        for task in (each.task for each in wanted if each.task is not None and each.person is None):
            session.run(rotations.preview_hosts(task))
        return build_rotations_result(
            session,
            [],
            notes or f"{idle}; nothing would change.",
            status=_warn_needs_attention(session, wanted, skipped),
        )
    resumed, failure = _resume_each(session, [(journal, rotations) for journal in unfinished], ended=leaked)
    notes = [describe_rotation(session, each) for each in resumed]
    done = []
    for each in wanted:
        if each.task is None or each.person is not None:
            continue
        try:
            warn_of_copies(session, rotations, each.task)
            done.append(session.run(rotations.rotate(each.task)))
        except HostInUseError:
            notes.append(f"{each.variable} was not rotated.")
        except FactoryWagerError as error:
            failure = _keep_latest_error(session, failure, error)
        else:
            notes.append(describe_rotation(session, done[-1]))
    # These may wait for open connections, and those of a host's app never end without a push.
    overdue = [
        each for each in (*resumed, *done) if each.stage is Stage.ACTING and each.items[0].is_overdue(time.time())
    ]
    report_hosts(session, [(journal, rotations) for journal in overdue])
    done += [each for each in resumed if each.items[0].ref in session.get_cached(HostQuestion).waiting]
    status = _warn_needs_attention(session, wanted, skipped)
    return build_rotations_result(session, done, notes or f"{idle}.", status=status, failure=failure)


def resume_rotations(
    session: Session, journals: Sequence[tuple[Journal[RotationRecord], Rotations]], *, waits: bool, force: bool
) -> Result[RotationsShown]:
    """Continue each of these rotations, even if others fail. Each comes with the rotations of its store."""
    done, failure = _resume_each(session, journals, waits=waits, force=force)
    return build_rotations_result(session, done, [describe_rotation(session, each) for each in done], failure=failure)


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


def _load_plans(session: Session) -> list[ScheduledRotation]:
    try:
        project = current.project(session)
    except NotFoundError:
        return []
    leaks = session.run(list_leaks(session.operations))
    found = session.run(planned(current.resolver(session), lambda: Trust().is_allowed(project), leaks=leaks))
    if project.manifest.reads_team and session.store != "team":
        declared, here = project.manifest.declarations, {each.variable for each in found}
        others = [name for name, each in declared.items() if name not in here and has_policy(each)]
        if shared := find_in_team_file(project.manifest, others):
            session.output.warning(
                f"skipped {', '.join(shared)} (stored in the team file); run this command again with `--store team`"
            )
    return found


def _warn_of_other_profiles(
    session: Session, services: Collection[str | None], unfinished: Sequence[RotationRecord]
) -> None:
    """Name what is due or waiting in the profiles that are not selected."""
    try:
        project = current.project(session)
    except NotFoundError:
        return
    for profile in (each for each in project.profiles if each not in project.manifest.profiles):
        with (
            suppress(FactoryWagerError),  # such as a profile that the user is not a member of
            closing(current.resolver(session).open_profiles(project.directory, (profile,))) as resolver,
        ):
            manifest = resolver.manifest
            names = [name for name, each in manifest.declarations.items() if has_policy(each)]
            plans = session.run(planned(resolver, lambda: True, names)) if names else []
            now = datetime.now().astimezone()
            due = [
                each.variable for each in plans if each.due and each.due.at <= now and each.ref.service not in services
            ]
            problems = [f"{name} is due" for name in due]
            service = manifest.select_service(manifest.service)
            if service not in services and any(each.service == service for each in unfinished):
                problems.append("a rotation is not finished")
            if problems:
                command = format_project_command(resolver, "rotate", "--due")
                session.output.warning(f"in the profile {profile}, {' and '.join(problems)}; run `{command}`")


def _list_refs(planned: ScheduledRotation) -> list[Ref]:
    return [planned.ref, *(Ref(planned.ref.service, name) for name in (planned.task.also if planned.task else ()))]


def _is_protected(session: Session, service: str, names: Sequence[str]) -> bool:
    return bool(session.run(session.operations.find_protected(service, names)))


def _flag_protected(session: Session, planned: ScheduledRotation) -> ScheduledRotation:
    if planned.person or not _is_protected(session, planned.ref.service, [ref.name for ref in _list_refs(planned)]):
        return planned
    command = format_entry_command(session, "rotate", planned.ref)
    return planned._replace(person=f"it is protected; run `{command}` in a terminal")


def _warn_needs_attention(
    session: Session, wanted: Sequence[ScheduledRotation], skipped: Sequence[Journal[RotationRecord]]
) -> int:
    """Report the values that need a person; returns the exit status."""
    waiting = [each for each in wanted if each.person is not None]
    for each in waiting:
        session.output.warning(f"{each.variable} is due for rotation and needs attention: {each.person}")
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
