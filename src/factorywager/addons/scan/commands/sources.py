"""Choose the stores and the projects whose values `scan` and `prove` search for."""

from contextlib import ExitStack, closing
from typing import TYPE_CHECKING

from factorywager.addons.scan.other_values import OtherStore
from factorywager.addons.scan.project_values import add_projects, find_projects
from factorywager.model.paths import get_current_directory
from factorywager.model.settings import FORWARDED_STORE
from factorywager.project.exclusions import FWIGNORE, GITIGNORE
from factorywager.stores.forwarded.own_store import find_local_store
from factorywager.stores.registry import list_other_local_stores
from factorywager.system.repositories import find_worktree_root

if TYPE_CHECKING:
    from factorywager.addons.scan.other_values import OtherValues
    from factorywager.addons.scan.scan import Scope
    from factorywager.cli.session import Session
    from factorywager.flow import Flow
    from factorywager.operations import Operations


def open_main_store(session: Session) -> Operations:
    """Open the store for the keys of baselines and reports: under `fw project ssh`, this machine's own, if any."""
    own_store = find_local_store(session.settings)
    return session.operations if own_store is None else session.open_store(own_store)


def add_sources(session: Session, scope: Scope, others: OtherValues) -> Flow[None]:
    """Add this user's other stores, and the projects of the current directory and of what is scanned."""
    opened, main = session.get_cached(lambda _: ExitStack()), session.get_cached(open_main_store)
    if main is not session.operations:
        others.stores[FORWARDED_STORE] = OtherStore(FORWARDED_STORE, session.operations)
    if session.settings.named_store in (None, FORWARDED_STORE):
        for name in list_other_local_stores((yield from main.serving(main.terms())).name):
            others.stores[name] = OtherStore(name, opened.enter_context(closing(session.open_store(name))))
    is_git = scope.stage is not None
    current = [get_current_directory()] if get_current_directory() else []
    paths = [top for folder in current if (top := find_worktree_root(folder))] if is_git else scope.paths
    rule_files = [
        name for name, applies in ((FWIGNORE, scope.fwignore), (GITIGNORE, scope.gitignore or is_git)) if applies
    ]
    directories = [*current, *find_projects(paths, scope.exclude, rule_files)]
    yield from add_projects(others, directories, session.operations, session.settings, opened)
