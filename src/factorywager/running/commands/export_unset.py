"""`fw export --unset`: the commands that remove an export's variables from a shell."""

import os
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.cli.project import current
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError
from factorywager.project.outcome import reveal_and_wipe
from factorywager.running.exports.registry import EXPORTS
from factorywager.running.exports.reserved_names import select_reserved
from factorywager.running.selection import VariableSelection
lazy from factorywager.project.dotenv.syntax.lines import is_reference_variable

from .export_warnings import (
    explain_empty_export,
)

if TYPE_CHECKING:
    from .export import Options


def unset_variables(
    session: Session, options: Options, selection: VariableSelection
) -> tuple[dict[str, str], str, list[str]]:
    unset = EXPORTS[options.format].unset if options.format in EXPORTS else None
    if unset is None:
        shells = ", ".join(name for name, export_format in EXPORTS.items() if export_format.unset is not None)
        raise ArgumentValueError(
            f"--unset is not supported with --format {options.format}", hint=f"use one of these formats: {shells}"
        )

    exported = _list_exported_names(session, options, selection)
    reserved = select_reserved(options.format, exported)
    names = [name for name in exported if name not in reserved]
    notes = [] if exported else [explain_empty_export(current.project(session).manifest)]
    return dict.fromkeys(names, ""), unset(names), notes


def _list_exported_names(session: Session, options: Options, selection: VariableSelection) -> list[str]:
    """Return the variables that an export with the same options may have set in this shell."""
    names = list(selection.declared)

    # A setting counts only while it has the file's value, so a line for PATH never removes the user's own.
    if selection.settings:
        settings = reveal_and_wipe(session.run(selection.read_settings(lambda _: None, unlock=False)))
        names += [name for name, value in settings.items() if os.environ.get(name) == value]
    if options.only or options.scope is not None:
        return names

    # A complete export also sets the FW_… variables of references, and at the root of a monorepo, those of its apps.
    names += filter(is_reference_variable, os.environ)
    for member in selection.resolver.open_imported_members():
        with closing(member):
            in_app = [name for name in member.manifest.declarations if name in os.environ]
        names += [name for name in in_app if name not in names and name not in options.besides]
    return names
