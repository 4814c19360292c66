"""The step that ends every command that has changed a project's values.

It updates the dotenv lines, and then asks the resolver what `run` delivers. If that is not the new value, it names the
variable and the next step. `Session.finish_changes` calls it with every entry that was written or deleted, so a new
command gets it without asking.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.cli.entries import naming
from factorywager.cli.project import current
from factorywager.cli.terminal.progress import track_steps
from factorywager.errors import FactoryWagerError
from factorywager.model.plurals import join_first
from factorywager.model.settings import Settings
from factorywager.model.standard_names import variable_for_name
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
lazy from factorywager.cli.project.inherited_links import link_inherited
lazy from factorywager.project.dotenv.checks.hiding import find_hidden_values
lazy from factorywager.project.dotenv.grouping import group_warnings

lazy from .app_variables import warn_of_app_values
lazy from .deleted_values import check_deleted, unlink_undeclared
lazy from .written_values import check_written

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref
    from factorywager.project.project import Project


def check_changes(session: Session, changes: Mapping[tuple[str, Ref], bool]) -> None:
    """Make the changes reach `fw run`, or say why they do not.  It raises nothing: the changes are made.

    Args:
        changes: see `ChangeLog.entries`.
    """
    if not session.intent.checks_itself:
        check_entries(session, changes)


def check_entries(session: Session, changes: Mapping[tuple[str, Ref], bool]) -> None:
    """The same as `check_changes`, for changes that a command with `Intent.checks_itself` has not checked."""
    in_projects = {
        key: is_deleted for key, is_deleted in changes.items() if naming.find_project(session, key[1].service)
    }
    try:
        _check_store(session, in_projects)
        if session.store_override is not None and any(store != session.store for store, _ in in_projects):
            _check_default_store(session, in_projects)
    except FactoryWagerError as error:
        names = join_first(sorted({naming.find_variable(session, ref) or ref.name for _, ref in in_projects}))
        session.output.warning(f"could not check what `fw run` passes for {names}: {error.message}; run `fw check`")


def _check_default_store(session: Session, changes: Mapping[tuple[str, Ref], bool]) -> None:
    """For a command that reads another store and writes to the user's own, as ``copy --to-store`` can."""
    name = Settings.current().store
    with closing(session.open_store(name)) as operations:
        try:
            session.run(operations.serving(operations.terms()))  # which gives the store its name
        except FactoryWagerError:  # a CI job has no store of its own
            return
        _check_store(session.switch_store(name, operations), changes)


def _check_store(session: Session, changes: Mapping[tuple[str, Ref], bool]) -> None:
    """Check the changes in the session's store, one folder and profile at a time."""
    by_service: dict[str, dict[Ref, bool]] = {}
    for (store, ref), is_deleted in changes.items():
        if store == session.store:
            by_service.setdefault(ref.service, {})[ref] = is_deleted
    for service, entries in track_steps(session.output, "checking the apps", by_service.items()):
        project = _reload_project(session, service)
        deleted = [ref for ref, is_deleted in entries.items() if is_deleted]
        written = [ref for ref, is_deleted in entries.items() if not is_deleted]
        if written and not session.dry_run:
            variables = _map_variables(project, written) | _map_unread_variables(session, project, written)
            check_written(session, project, variables, is_named=session.intent.names_secrets)
            _warn_of_apps(session, written)
            _update_app_lines(session, project, variables)
            if session.intent.runs("undeclared"):
                _warn_of_undeclared(session, project, set(written) - set(variables.values()))
        if deleted:
            check_deleted(session, project, _map_variables(project, deleted))
            unlink_undeclared(session, project, deleted)


def _reload_project(session: Session, service: str) -> Project:
    """The project of a service as it is now; the command may have changed its manifest."""
    project = naming.find_project(session, service)
    assert project is not None  # see `check_changes`
    profiles = [profile for profile in project.manifest.profiles if profile != DEFAULT_PROFILE]
    return current.load_project(session, profiles, project.directory)


def _map_variables(project: Project, refs: Collection[Ref]) -> dict[str, Ref]:
    """The variables that `run` looks for in these entries."""
    manifest, changed = project.manifest, frozenset(refs)
    return {
        name: ref
        for name, declaration in manifest.declarations.items()
        if declaration.foreign_entry is None
        for ref in manifest.list_refs(declaration, "store")
        if ref in changed
    }


def _map_unread_variables(session: Session, project: Project, refs: Sequence[Ref]) -> dict[str, Ref]:
    """The variable that the user has named, if its declaration reads another place than the entry of that name."""
    if len(refs) != 1 or _map_variables(project, refs):
        return {}
    declaration = naming.find_named_declaration(session, refs[0].name)
    if declaration is None or declaration.variable not in project.manifest.declarations:
        return {}
    return {declaration.variable: refs[0]}


def _warn_of_undeclared(session: Session, project: Project, refs: Collection[Ref]) -> None:
    """Name the restored entries that the manifest of an imported project no longer declares."""
    names = sorted(variable_for_name(ref.service, ref.name) for ref in refs if not ref.name.endswith(".base"))
    if names and project.manifest.dotenvs:
        session.output.warning(
            f"the manifest does not declare {join_first(names)}; run `fw project add NAME` for each one "
            "that your app needs"
        )


def _warn_of_apps(session: Session, refs: Sequence[Ref]) -> None:
    """In a monorepo, name the apps that do not take a variable from the root."""
    manifest = naming.find_manifest(session)
    if manifest is None or not manifest.members:
        return
    at_root = [ref for ref in refs if ref.service in manifest.services]
    for variable in filter(None, (naming.find_variable(session, ref) for ref in at_root)):
        warn_of_app_values(session, variable)


def _update_app_lines(session: Session, project: Project, variables: Collection[str]) -> None:
    """In a monorepo, link the apps' samples to the shared values, and name the lines that win over those."""
    if not project.manifest.members:
        return
    with closing(current.create_resolver(session, project)) as resolver:
        for member in resolver.open_imported_members():
            with closing(member):
                own = set(member.manifest.dotenvs[-1].variables)
                shared = [name for name in variables if name not in own]
                hiding = session.run(find_hidden_values(member, filter(member.dotenv.is_own, shared)))
                for warning in group_warnings(line.warning for line in hiding):
                    session.output.warning(warning)
                if member.dotenv.layouts[-1].is_set_up and not member.manifest.has_selected_profile:
                    link_inherited(session, member, shared)
