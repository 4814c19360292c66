"""The part of `fw check` at a workspace's root: each app in its own folder, and then all of them from the root."""

from contextlib import closing
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.project import current
from factorywager.cli.terminal.progress import make_step_progress
from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.flow.progress import Progress
from factorywager.model import Ref
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.checks.hiding import find_hidden_values, is_users_choice
from factorywager.project.dotenv.delivery.dry_run import try_delivery, try_workspace
from factorywager.project.dotenv.inherited import find_app_layout
from factorywager.project.hints import HintBuilder, format_project_command
from factorywager.project.outcome import wipe_outcomes
from factorywager.project.workspace import find_copy_error
lazy from factorywager.project.team.file import list_deleted_entries
lazy from factorywager.project.team.known_copies import list_unrecorded

from .app_errors import is_about_store
from .check_profile import check_clone, describe_other_profiles, describe_withheld, find_inherited

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.resolver import Resolver


class CheckedApp(NamedTuple):
    """The result for one app.

    Attributes:
        errors: their messages do not name the app.
        inherited: see `find_inherited`.
        notes: about the selected deployment.
        lacking: see `describe_other_profiles`.
    """

    folder: str
    errors: list[FactoryWagerError]
    inherited: dict[str, str]
    notes: list[str]
    lacking: list[str]


def check_apps(session: Session, warnings: list[str], *, offline: bool, has_failed: bool) -> list[CheckedApp]:
    """Return the result for each app below the current folder.

    Args:
        warnings: receives those that `fw run` would show.
        has_failed: whether the root's own check has found a problem.
    """
    root = current.resolver(session)
    folders = root.project.list_member_folders()
    results = {folder: _start_result(folder) for folder in folders}
    with make_step_progress(session.output) as progress:
        for done, (folder, result) in enumerate(results.items()):
            progress(Progress("checking the apps", done, len(folders)))
            try:
                with closing(root.open_directory(folder, profile=None)) as app:
                    # The root's files include those of every app, so they are read only once.
                    app.dotenv.reuse_files(root.dotenv)
                    _check_app(session, app, warnings, result, offline=offline)
            except FactoryWagerError as error:
                result.errors.insert(0, error)
                if is_about_store(error):
                    offline = True

        if not offline:
            progress(Progress("checking the start from the root", len(folders), len(folders)))
            try:
                _check_start_from_root(session, results, warnings)
            except FactoryWagerError:
                # Otherwise, the report has its cause.
                if not (has_failed or any(result.errors for result in results.values())):
                    raise
    return list(results.values())


def _start_result(folder: str) -> CheckedApp:
    return CheckedApp(format_path(folder), errors=[], inherited={}, notes=[], lacking=[])


def _check_app(session: Session, app: Resolver, warnings: list[str], result: CheckedApp, *, offline: bool) -> None:
    """Raise what keeps an app from getting its own values in its own folder, and put the rest into ``result``."""
    if error := find_copy_error(app.project):
        raise error
    if offline:
        return

    warnings += describe_ignored_entries(session, app)
    outcomes = session.run(app.predict_run(app.list_own_variables(current.project(session).manifest)))
    try:
        result.inherited.update(find_inherited(session, app, outcomes))
        result.notes.extend(describe_withheld(app, outcomes, result.folder))
        result.lacking.extend(describe_other_profiles(session, app, outcomes))
        if clone := check_clone(session, app, outcomes):
            result.notes.extend(clone.describe_unshared())
            result.errors.extend(filter(None, [clone.find_error()]))

        app.require(outcomes, is_for_run=False)
        if app.manifest.dotenvs and (conflict := session.run(try_delivery(app, outcomes, warnings, is_check=True))):
            raise conflict
        _require_linked(session, app)
    except FactoryWagerError as error:
        error.hint = error.hint or f"run `{format_project_command(app, 'check')}` for details"
        raise
    finally:
        wipe_outcomes(outcomes)


def _require_linked(session: Session, app: Resolver) -> None:
    """Raise if a line that was copied from the example hides one of an app's stored values."""
    layout = find_app_layout(app)
    if layout is None:
        return
    names = [name for name in layout.table.variables if name not in app.environment]
    hidden = session.run(find_hidden_values(app, names, ["sample"]))
    if lacking := [line.variable for line in hidden if not is_users_choice(app, layout, line)]:
        raise NotFoundError(
            f"an empty or example line hides the stored {join_first(lacking)}",
            hint=f"run `{HintBuilder(app.settings).format_command('setup', *lacking, project=app.project)}`",
        )


def describe_ignored_entries(session: Session, app: Resolver) -> list[str]:
    """Return a warning for each of an app's entries that the root's value replaces, except for a deleted one's copy."""
    manifest = app.manifest
    if not (manifest.members and manifest.reads_team):
        return []
    own_service = manifest.services[0]
    refs = {
        Ref(own_service, declaration.entry): name
        for name, declaration in manifest.declarations.items()
        if manifest.services_of(name)[0] != own_service and own_service in manifest.services_of(name)
    }
    try:
        stored = {info.name for info in session.run(session.operations.list(own_service))} if refs else set()
    except FactoryWagerError:  # not every store lists its entries
        return []
    ignored = {ref for ref in refs if ref.name in stored}
    if copies := ignored - list_unrecorded(session.operations.name, ignored):
        ignored -= copies.intersection(list_deleted_entries(app.project))
    folder = format_path(app.project.directory)
    return [
        f"the root's {name} comes before your value in {folder}; to use yours, declare it there with `own = true`; "
        f"otherwise, run `{HintBuilder(app.settings).format_exact_command('delete', ref)}`"
        for ref, name in refs.items()
        if ref in ignored
    ]


def _check_start_from_root(session: Session, results: dict[str, CheckedApp], warnings: list[str]) -> None:
    """Add an error for each app that lacks a value if one command at the root starts them all."""
    root = current.resolver(session)
    names: dict[tuple[str, str], list[str]] = {}
    for folder, name, remedy in session.run(try_workspace(root, warnings)):
        names.setdefault((folder, remedy), []).append(name)
    for (folder, remedy), lacking in names.items():
        result = results.setdefault(folder, _start_result(folder))
        result.errors.append(_make_undelivered_error(root, remedy, join_first(lacking)))


def _make_undelivered_error(root: Resolver, remedy: str, names: str) -> NotFoundError:
    if remedy == "loader":
        return NotFoundError(
            f"from the root, it gets the shared {names} in place of its own",
            hint="rename the app's variable in its code and with `fw secret move` in its folder; or, with "
            'python-dotenv, call `load_dotenv(override=True)` and set `loaders = ["python-dotenv-override"]` in its '
            "manifest. If it always starts in its own folder, run `fw check` there instead",
        )
    command = format_project_command(root, "setup") if remedy == "setup" else "fw import"
    hint = f"run `{command}`"
    return NotFoundError(f"from the root, it cannot get {names} without a reference", hint=hint)
