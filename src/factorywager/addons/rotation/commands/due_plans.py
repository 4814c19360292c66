"""The schedule that `rotate --due` and `--plan` follow: that of the command's folder, and those of its apps."""

from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.addons.rotation.schedule import ScheduledRotation, is_scheduled, plan_rotations
from factorywager.cli.project import current
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.cli.terminal.progress import track_steps
from factorywager.errors import CanceledError, FactoryWagerError, NotFoundError, join_hint
from factorywager.model.paths import format_path
from factorywager.operations.leaks import list_leaks
from factorywager.project.manifest.policy import has_policy
from factorywager.project.team.file import find_in_team_file
from factorywager.project.trust import Trust
from factorywager.project.workspace import find_copy_error

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session
    from factorywager.operations.leaks import Leak
    from factorywager.project.manifest.compiled import Manifest
    from factorywager.project.resolver import Resolver


def load_plans(session: Session) -> tuple[list[ScheduledRotation], int]:
    """Return the scheduled rotations in the selected profile, and an exit status that shows a skipped app."""
    try:
        project = current.project(session)
    except NotFoundError:
        return [], 0

    leaks = session.run(list_leaks(session.operations))
    plans = _plan_folder(session, current.resolver(session), leaks)
    status = 0
    for folder in track_steps(session.output, "reading the apps' schedules", project.list_member_folders()):
        try:
            plans += _plan_app(session, folder, leaks)
        except CanceledError:
            raise
        except FactoryWagerError as error:
            session.output.warning(f"skipped {format_path(folder)}: {join_hint(error)}")
            status = EXIT_NEEDS_ATTENTION
    return plans, status


def _plan_app(session: Session, folder: str, leaks: Sequence[Leak]) -> list[ScheduledRotation]:
    root = current.resolver(session)
    with closing(root.open_directory(folder, profile=None)) as app:
        # An app that lacks the selected profile is opened in the default one.
        if app.manifest.profiles[-1] != root.manifest.profiles[-1]:
            return []
        own = app.list_own_variables(root.manifest)
        names = [name for name in own if is_scheduled(app.manifest.declarations[name])]
        if not names:
            return []
        if (error := find_copy_error(app.project)) is not None:
            raise error
        return _plan_folder(session, app, leaks, names, format_path(folder))


def _plan_folder(
    session: Session,
    resolver: Resolver,
    leaks: Sequence[Leak],
    names: Sequence[str] | None = None,
    app: str | None = None,
) -> list[ScheduledRotation]:
    manifest = resolver.manifest
    plans = session.run(plan_rotations(resolver, lambda: Trust().is_allowed(resolver.project), names, leaks))

    if manifest.reads_team and session.store != "team":
        planned = {plan.variable for plan in plans}
        unplanned = [name for name in names or manifest.declarations if name not in planned]
        _warn_of_team_secrets(session, manifest, unplanned, app)
    return [plan._replace(app=app) for plan in plans]


def _warn_of_team_secrets(session: Session, manifest: Manifest, unplanned: Sequence[str], app: str | None) -> None:
    """Name the variables that have a rotation policy, but got no plan because they are in the team file."""
    with_policy = [name for name in unplanned if has_policy(manifest.declarations[name])]
    if not with_policy:
        return

    if shared := find_in_team_file(manifest, with_policy):
        prefix = "" if app is None else f"{app}: "
        session.output.warning(
            f"skipped {prefix}{', '.join(shared)} (stored in the team file); run this command again with `--store team`"
        )
