"""The dotenv part of `fw check`: the searches that `fw import` does, beside the warnings of `run`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...project.dotenv.defaults import SetterWarning
from ...project.dotenv.grouping import VariableWarning
from ..importing.dotenv_warnings import find_dotenv_warnings

if TYPE_CHECKING:
    from ...flow import Flow
    from ...project.resolver import Resolver


def collect_warnings(resolver: Resolver, run_warnings: Sequence[str], *, offline: bool) -> Flow[list[str]]:
    """The warnings of the searches, and those of `run` about variables that the searches do not name."""
    found = yield from find_dotenv_warnings(resolver, offline=offline)
    named = {each.variable for each in found if isinstance(each, VariableWarning)}
    named |= {name for each in found if isinstance(each, SetterWarning) for name in each.variables}
    others = [each for each in run_warnings if not (isinstance(each, VariableWarning) and each.variable in named)]
    return list(dict.fromkeys([*found, *others]))
