"""The dotenv part of `fw check`: the searches that `fw import` does, beside the warnings of `run`."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.cli.project import current
from factorywager.cli.terminal.progress import show_search_progress
from factorywager.migration.importing.dotenv_warnings import find_dotenv_warnings
from factorywager.migration.importing.turbo_edits import find_turbo_problem
from factorywager.model.home import default_vault_directory
from factorywager.project.dotenv.checks.other_setters import SetterWarning
from factorywager.project.dotenv.grouping import VariableWarning
from factorywager.records.vaults import has_vault

from .temporary_vault import TEMPORARY_VAULT, is_vault_temporary

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.errors import ConflictError


def check_turborepo(session: Session) -> ConflictError | None:
    """The error for an entry that the turbo.json of the project, or of one of its apps, lacks."""
    resolver = current.resolver(session)
    layouts = list(resolver.dotenv.layouts)
    for member in resolver.open_imported_members():
        with closing(member):
            layouts += member.dotenv.layouts[-1:]
    return find_turbo_problem([layout.table for layout in layouts], layouts[0].search_root) if layouts else None


def collect_warnings(session: Session, run_warnings: Sequence[str], *, offline: bool) -> list[str]:
    """The warnings of the searches, and those of `run` about variables that the searches do not name."""
    with show_search_progress(session.output):
        search_warnings = session.run(find_dotenv_warnings(current.resolver(session), offline=offline))
    named = {warning.variable for warning in search_warnings if isinstance(warning, VariableWarning)}
    named |= {name for warning in search_warnings if isinstance(warning, SetterWarning) for name in warning.variables}
    others = [
        warning for warning in run_warnings if not (isinstance(warning, VariableWarning) and warning.variable in named)
    ]
    is_temporary = not offline and is_vault_temporary(session, [current.project(session).directory])
    if is_temporary and has_vault(default_vault_directory(session.settings)):  # a CI job has none
        others.append(TEMPORARY_VAULT)
    return list(dict.fromkeys([*search_warnings, *others]))
