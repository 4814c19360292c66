"""Which start hooks suit a project, and what would keep them from giving it its secrets."""

import os
from contextlib import closing
from functools import cache
from typing import TYPE_CHECKING, Final

from factorywager.model.home import user_home
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.delivery import list_deliverable
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.dotenv.syntax.loaders import LOADERS, RUNNERS
from factorywager.project.outcome import ValueOutcome, ValueStatus, wipe_outcomes
from factorywager.project.start_hooks.node_hook import has_node_shim
from factorywager.project.survey.files import (
    read_text,
)
from factorywager.project.survey.loaders.node_options import drops_preload, list_overwriting_files
from factorywager.project.survey.packages import read_scripts
from factorywager.project.survey.readers import RepositorySurvey
from factorywager.system.repositories import find_worktree_root

from .checkout import load_project
from .importing.start_warnings import list_moved_secrets

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from factorywager.flow import Flow
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver

_OTHER_MANAGERS: Final = ("bun.lock", "bun.lockb", "pnpm-lock.yaml", "pnpm-workspace.yaml")


def map_runtimes(resolver: Resolver) -> dict[str | None, list[str]]:
    """The folders of a project and its apps, by the hook that their loaders need; ``None`` if no hook covers one."""
    tables = list(resolver.manifest.dotenvs)
    for member in resolver.open_imported_members():
        with closing(member):
            tables.append(member.manifest.dotenvs[-1])
    folders: dict[str | None, list[str]] = {}
    for table in tables:
        loaders = [LOADERS.get(name) for name in table.loaders if name not in RUNNERS]
        runtimes = {None if loader is None else loader.runtime for loader in loaders}
        for runtime in runtimes:
            folders.setdefault(runtime, []).append(table.directory)
    return folders


def list_app_folders(project: Project) -> list[str]:
    """The folders of a project, its monorepo and its apps."""
    return list(dict.fromkeys([project.root, project.directory, *project.list_member_folders()]))


def find_unloadable(resolver: Resolver) -> Flow[dict[str, str]]:
    """The variables of a project and its apps that only `fw run` can deliver, each with the reason. It never asks."""
    outcomes = yield from _resolve_deliverable(resolver)
    for member in resolver.open_imported_members():
        with closing(member):
            outcomes += yield from _resolve_deliverable(member)
    return {outcome.name: reason for outcome in outcomes if (reason := _explain_unloadable(outcome))}


def _resolve_deliverable(resolver: Resolver) -> Flow[list[ValueOutcome]]:
    outcomes = yield from resolver.resolve_all(
        list_deliverable(resolver.manifest, "run"), unlock=False, files_first=True, is_start=True
    )
    wipe_outcomes(outcomes)
    return list(outcomes.values())


def _explain_unloadable(outcome: ValueOutcome) -> str | None:
    if outcome.is_protected:
        return "protected"
    if outcome.status is ValueStatus.WOULD_LEASE:
        return "leased"
    if outcome.status is ValueStatus.WOULD_ASK:
        return "prompted for"
    return "passed as a file" if outcome.is_present and outcome.declaration.file is not None else None


def describe_unloadable(reasons: Mapping[str, str], run_command: str) -> str:
    """The warning for the result of `find_unloadable`."""
    clauses = [f"{name} is {reason}" for name, reason in reasons.items()]
    return (
        f"the start hooks cannot load every secret, because {join_first(clauses)}; "
        f"start your programs with `{run_command}`"
    )


def describe_shell_readers(project: Project) -> str | None:
    """The warning about Makefiles and scripts that load an imported file themselves, which no hook serves."""
    members = filter(None, map(load_project, project.list_member_folders()))
    tables = [*project.manifest.dotenvs, *(table for member in members for table in member.manifest.dotenvs[-1:])]
    top = find_worktree_root(project.root) or project.root
    survey = cache(RepositorySurvey)  # one walk serves all apps
    readers: set[str] = set()
    for layout in (DotenvLayout(table, top) for table in tables):
        for file in list_moved_secrets(layout):
            readers.update(survey(layout.search_root).find_shell_readers(file.path))
    if not readers:
        return None
    names = join_first(sorted(map(format_path, readers)))
    return f"make and shells have no start hook, so you still need `fw run --` for {names}"


def describe_overwritten_options(folders: Sequence[str]) -> Iterator[str]:
    """A warning for each file that drops the Node hook."""
    # Only a package manager that runs in Node can keep the hook. Bun does not, nor does pnpm's own executable.
    has_other_manager = any(
        os.path.exists(os.path.join(folder, name)) for folder in folders for name in _OTHER_MANAGERS
    )
    has_shim = has_node_shim() and not has_other_manager

    for searched in dict.fromkeys(filter(None, [*folders, user_home()])):
        for path in () if has_shim else list_overwriting_files(searched, read_text):
            yield (
                f"{format_path(path)} overwrites NODE_OPTIONS, so the Node hook gives your scripts no secrets; "
                'write NODE_OPTIONS="$NODE_OPTIONS …" in the scripts instead'
            )
    for folder in folders:
        scripts = read_scripts(folder)
        if names := [name for name, script in scripts.items() if drops_preload(script, has_shim=has_shim)]:
            yield (
                f"{format_path(os.path.join(folder, 'package.json'))} overwrites NODE_OPTIONS in "
                f"{join_first(names)}, so the Node hook gives no secrets there; "
                f'write NODE_OPTIONS="$NODE_OPTIONS …" instead, or use `fw run`'
            )
