"""The dotenv part of `fw check`: the searches that `fw import` does, beside the warnings of `run`."""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.cli.project import current
from factorywager.cli.terminal.progress import show_search_progress
from factorywager.errors import ConflictError
from factorywager.migration.importing.dotenv_warnings import find_dotenv_warnings
from factorywager.migration.importing.turbo_edits import find_turbo_problem
from factorywager.model.home import default_vault_directory
from factorywager.model.paths import format_path
from factorywager.model.shell import chain_commands, quote_argument
from factorywager.project.dotenv.checks.other_setters import SetterWarning
from factorywager.project.dotenv.grouping import VariableWarning
from factorywager.project.survey.readers import RepositorySurvey
from factorywager.records.vaults import has_vault

from .temporary_vault import TEMPORARY_VAULT, is_vault_temporary

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.dotenv.layout import DotenvLayout


def check_turborepo(session: Session) -> ConflictError | None:
    """The error for an entry that the turbo.json of the project, or of one of its apps, lacks."""
    layouts = _list_layouts(session)
    return find_turbo_problem([layout.table for layout in layouts], layouts[0].search_root) if layouts else None


def check_borrowed_files(session: Session, survey: Callable[[str], RepositorySurvey]) -> Iterator[ConflictError]:
    """The error for each app that loads another package's imported file, which its manifest does not record."""
    for layout in _list_layouts(session):
        paths = survey(layout.search_root).find_foreign_files(layout.table.directory)
        for file in filter(None, map(layout.read_file, paths)):
            if not layout.is_listed(file) and any(line.refers_to_store for line in file.lines.values()):
                folder = format_path(layout.table.directory)
                command = chain_commands("fw import", directory="" if folder == os.curdir else quote_argument(folder))
                yield ConflictError(
                    f"the app in {folder} loads {format_path(file.path)}, but does not get its secrets",
                    hint=f"run `{command}`",
                )


def _list_layouts(session: Session) -> list[DotenvLayout]:
    resolver = current.resolver(session)
    layouts = list(resolver.dotenv.layouts)
    for member in resolver.open_imported_members():
        with closing(member):
            layouts += member.dotenv.layouts[-1:]
    return layouts


def collect_warnings(
    session: Session, run_warnings: Sequence[str], survey: Callable[[str], RepositorySurvey], *, offline: bool
) -> list[str]:
    """The warnings of the searches, and those of `run` about variables that the searches do not name."""
    with show_search_progress(session.output):
        search_warnings = session.run(find_dotenv_warnings(current.resolver(session), survey, offline=offline))
    named = {warning.variable for warning in search_warnings if isinstance(warning, VariableWarning)}
    named |= {name for warning in search_warnings if isinstance(warning, SetterWarning) for name in warning.variables}
    others = [
        warning for warning in run_warnings if not (isinstance(warning, VariableWarning) and warning.variable in named)
    ]
    is_temporary = not offline and is_vault_temporary(session, [current.project(session).directory])
    if is_temporary and has_vault(default_vault_directory(session.settings)):  # a CI job has none
        others.append(TEMPORARY_VAULT)
    return list(dict.fromkeys([*search_warnings, *others]))
