"""The part of `fw check` at a workspace's root: each app in its own folder, and then all of them from the root."""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.project import current
from factorywager.cli.terminal.progress import make_step_progress
from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.flow.progress import Progress
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.delivery.dry_run import try_delivery, try_workspace
from factorywager.project.hints import format_project_command
from factorywager.project.outcome import wipe_outcomes
from factorywager.project.workspace import find_copy_error

from .app_errors import is_about_store

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.resolver import Resolver


class CheckedApp(NamedTuple):
    """One app's folder, and its problems. Their messages do not name the app."""

    folder: str
    errors: list[FactoryWagerError]


def check_apps(session: Session, warnings: list[str], *, offline: bool, has_failed: bool) -> list[CheckedApp]:
    """Return the result for each app below the current folder.

    Args:
        warnings: receives those that `fw run` would show.
        has_failed: whether the root's own check has found a problem.
    """
    root = current.resolver(session)
    folders = root.project.list_member_folders()
    errors: dict[str, list[FactoryWagerError]] = {}
    with make_step_progress(session.output) as progress:
        for done, folder in enumerate(folders):
            progress(Progress("checking the apps", done, len(folders)))
            errors[folder] = []
            try:
                with closing(root.open_directory(folder, profile=None)) as app:
                    # The root's files include those of every app, so they are read only once.
                    for layout, above in zip(app.dotenv.layouts, root.dotenv.layouts, strict=False):
                        layout.reuse_files(above)
                    _check_app(session, app, warnings, offline=offline)
            except FactoryWagerError as error:
                errors[folder].append(error)
                if is_about_store(error):
                    offline = True

        if not offline:
            progress(Progress("checking the start from the root", len(folders), len(folders)))
            try:
                _check_start_from_root(session, errors, warnings)
            except FactoryWagerError:
                if not (has_failed or any(errors.values())):  # otherwise, the report has its cause
                    raise
    return [CheckedApp(format_path(folder), errors[folder]) for folder in errors]


def _check_app(session: Session, app: Resolver, warnings: list[str], *, offline: bool) -> None:
    """Raise what keeps an app from getting its own values in its own folder."""
    if error := find_copy_error(app.project):
        raise error
    if offline:
        return

    outcomes = session.run(app.predict_run(app.list_own_variables(current.project(session).manifest)))
    try:
        app.require(outcomes, is_for_run=False)
        if app.manifest.dotenvs and (conflict := session.run(try_delivery(app, outcomes, warnings))):
            raise conflict
    except FactoryWagerError as error:
        error.hint = error.hint or f"run `{format_project_command(app, 'check')}` for details"
        raise
    finally:
        wipe_outcomes(outcomes)


def _check_start_from_root(session: Session, errors: dict[str, list[FactoryWagerError]], warnings: list[str]) -> None:
    """Add an error for each app that lacks a value if one command at the root starts them all."""
    root = current.resolver(session)
    names: dict[tuple[str, str], list[str]] = {}
    for folder, name, command in session.run(try_workspace(root, warnings)):
        names.setdefault((folder, command), []).append(name)
    commands = {"setup": format_project_command(root, "setup"), "import": "fw import"}
    for (folder, command), lacking in names.items():
        message = f"from the root, it cannot get {join_first(lacking)} without a reference"
        errors.setdefault(folder, []).append(NotFoundError(message, hint=f"run `{commands[command]}`"))
