"""The dotenv part of `fw check`: the searches that `fw import` does, beside the warnings of `run`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...cli.project import current
from ...cli.terminal.progress import show_search_progress
from ...project.dotenv.defaults import SetterWarning
from ...project.dotenv.grouping import VariableWarning
from ..importing.dotenv_warnings import find_dotenv_warnings

if TYPE_CHECKING:
    from ...cli.session import Session


def collect_warnings(session: Session, run_warnings: Sequence[str], *, offline: bool) -> list[str]:
    """The warnings of the searches, and those of `run` about variables that the searches do not name."""
    with show_search_progress(session.output):
        found = session.run(find_dotenv_warnings(current.resolver(session), offline=offline))
    named = {each.variable for each in found if isinstance(each, VariableWarning)}
    named |= {name for each in found if isinstance(each, SetterWarning) for name in each.variables}
    others = [each for each in run_warnings if not (isinstance(each, VariableWarning) and each.variable in named)]
    return list(dict.fromkeys([*found, *others]))
