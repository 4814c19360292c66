"""Give an app of a workspace a reference for each secret of the root that its dotenv file or example names."""

from collections.abc import Collection
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.editing.linking import list_editable_files, plan_links
from factorywager.project.dotenv.forms import find_reference_obstacle
from factorywager.project.dotenv.inherited import find_app_layout, list_unlinked_inherited
from factorywager.project.dotenv.syntax.loaders import TURBO
from factorywager.project.dotenv.turbo_filter import drops
from factorywager.project.manifest_file import lock_project_files
from factorywager.project.outcome import reveal_and_wipe
from factorywager.project.survey.turbo_config import find_root_config

from .linking import mark_for_profile

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.resolver import Resolver


def link_inherited(
    session: Session, app: Resolver, only: Collection[str] | None = None, *, is_for_deployment: bool = False
) -> bool:
    """Return whether a file changed. No question is needed, because an app's sample never overrides a shared secret.

    Args:
        only: the variables to consider; ``None`` for all.
        is_for_deployment: see `link_variables`.
    """
    layout = find_app_layout(app)
    if layout is None or not layout.loaders:
        return False
    names = [name for name in list_unlinked_inherited(app, layout) if only is None or name in only]
    values = _read_linkable(session, app, layout, [name for name in names if _should_link(app, layout, name)])
    if not values:
        return False

    # A reference in a base file gets the value of whichever profile is selected.
    with closing(app.open_profiles(app.project.directory, ())) as base:
        base_layout = base.dotenv.layouts[-1]
        files = session.run(list_editable_files(base_layout, base.manifest, session.start_deadline()))
        with session.run(lock_project_files(session.start_deadline(), dry_run=session.dry_run)):
            changes = plan_links(base_layout, base.manifest, files, values, values, replaces_samples=False)
            for change, _ in changes:
                (mark_for_profile(change) if is_for_deployment else change).write()

    for change, linked in changes:
        session.output.note(f"Updated {format_path(change.path)} to use the shared {join_first(linked)}.")
    del app.dotenv  # it has cached the old lines
    return bool(changes)


def list_inheriting_layouts(resolver: Resolver, name: str) -> list[DotenvLayout]:
    """Return the files of each app of the workspace that has a line for a variable which is declared above it."""
    manifest = resolver.manifest
    home = manifest.find_home_service(name)
    layouts = []
    for folder in resolver.project.list_apps():
        with suppress(FactoryWagerError), closing(resolver.open_directory(folder, profile=None)) as app:
            layout = find_app_layout(app)
            if layout is None or name not in app.manifest.declarations or name in layout.table.variables:
                continue
            line = layout.find_base_line(name)
            if line is not None and line.refers_to_store and app.manifest.find_home_service(name) == home:
                layouts.append(layout)
    return layouts


def _should_link(app: Resolver, layout: DotenvLayout, name: str) -> bool:
    """A new line makes a root with a loader stop setting the plain variable, on which other packages may rely."""
    above = app.dotenv.layout_by_variable.get(name)
    if layout.find_base_line(name) is not None or above is None or not above.loaders:
        return True
    if any(loader.ignores_environment for loader in layout.loaders):
        return True
    config = find_root_config(layout.table.directory, layout.search_root) if TURBO in layout.table.loaders else None
    return config is not None and drops(config, name, layout.table.directory)


def _read_linkable(session: Session, app: Resolver, layout: DotenvLayout, names: list[str]) -> dict[str, str]:
    """Return the stored values that a reference can deliver. A protected one stays locked, and counts as empty."""
    if not names:
        return {}
    outcomes = session.run(app.resolve_all(names, unlock=False, is_start=True))
    present = [name for name, outcome in outcomes.items() if app.dotenv.is_stored(outcome) or outcome.is_protected]
    values = dict.fromkeys(present, "") | reveal_and_wipe(outcomes)
    return {
        name: values[name]
        for name in present
        if find_reference_obstacle(layout.loaders, values[name], has_plain=False) is None
    }
