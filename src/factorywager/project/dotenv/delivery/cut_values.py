"""Warn of a plain variable that a loader may cut at its ``$``, or refuse the command where that is certain."""

from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.project.dotenv.checks.dollars import list_cutting_loaders
from factorywager.project.dotenv.checks.refusals import refuse_cut_value
from factorywager.project.dotenv.forms import keeps_dollar
from factorywager.project.dotenv.grouping import state_fact
from factorywager.project.dotenv.values import needs_escapes
from factorywager.project.survey.scripts.modes import TEST

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver

    from .routing import VariableRouter


def report_cut_value(
    resolver: Resolver, layout: DotenvLayout, request: DeliveryRequest, router: VariableRouter, name: str, value: str
) -> None:
    """Warn if a loader may expand the ``$`` in a plain variable.

    Raises:
        ConflictError: the command is dotenv-cli, which would do so.
    """
    if keeps_dollar(layout, name, value) or router.command.is_tooling:
        return
    is_escaped = needs_escapes(layout, name) and not layout.is_overridden_by_entry(name)
    expands_all = name in layout.table.variables and any(loader.expands_environment for loader in layout.loaders)
    if expands_all and not is_escaped:
        refuse_cut_value(resolver, layout, request, name, value)

    base = layout.find_base_line(name)
    if layout.is_set_by_profile(name) and base is not None and base.form == "value":
        return  # `report_undelivered` names it

    loaders = list_cutting_loaders(layout, layout.loaders, value, request.argv)
    files = _list_loadable_files(layout, router, name)
    if files and loaders and not is_escaped:
        fact = f"also set in {format_path(files[0].path)}, so your dotenv loader may cut the value at its $"
        request.warn_and_continue(
            state_fact(name, f"{fact}; remove that line if it is not needed, or use a value without $")
        )
    elif expands_all and any(loader.expands_environment for loader in loaders):  # dotenv-cli needs no line for that
        request.warn_and_continue(
            state_fact(name, "passed with a $, at which your dotenv loader may cut it; use a value without $")
        )


def _list_loadable_files(layout: DotenvLayout, router: VariableRouter, name: str) -> list[DotenvFile]:
    """Return the files with a line for a variable that the command may load."""
    files = [file for file in layout.find_other_files(name, None) if router.command.may_load(layout, file)]
    return [file for file in files if file.mode != TEST or TEST in router.command.modes]
