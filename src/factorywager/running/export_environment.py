"""The environment that the shell and CI formats of `fw export` change, with what is set in it already."""

import os
from typing import TYPE_CHECKING

from factorywager.project.nested_runs.delivery_record import KIND_EXPLICIT, KIND_SETTING

if TYPE_CHECKING:
    from factorywager.project.resolver import Resolver

    from .selection import VariableSelection


def list_callers_settings(resolver: Resolver, selection: VariableSelection) -> list[str]:
    """Return the selected settings, declared or not, that the caller has set, and not an earlier export."""
    declared = [name for name in selection.declared if not resolver.manifest.declarations[name].secret]
    names = [
        *(name for name in declared if resolver.dotenv.read_caller_value(name) is not None),
        *(name for name in selection.settings if name in resolver.environment),
    ]
    return [name for name in names if not (resolver.is_nested and name in resolver.inheritance.origins)]


def list_earlier_variables(resolver: Resolver, selection: VariableSelection, *, with_secrets: bool) -> list[str]:
    """Return the project's variables that an earlier `fw` has set, and that this export must replace or remove.

    They may be another profile's.
    """
    if not resolver.is_nested:
        return []
    inheritance = resolver.inheritance
    manifest = resolver.manifest
    mentioned = inheritance.list_replaced(resolver)
    selected = {*selection.declared, *selection.settings}

    # An export writes no files, so it leaves the variables that hold their paths.
    path_variables = {declaration.file.variable for declaration in manifest.declarations.values() if declaration.file}

    earlier = []
    for name in sorted(inheritance.replaceable - path_variables):
        # A value that the user has asked for, as with an fw:// reference, stays. So does another project's variable.
        kind, service, _, _ = inheritance.origins[name]
        belongs_to_project = name in mentioned or service == manifest.service
        if kind == KIND_EXPLICIT or not belongs_to_project:
            continue

        declaration = manifest.declarations.get(name)
        if declaration is None:
            # A complete export also removes what only another profile has, such as a line of .env.staging.
            is_selected = name in selected or selection.is_complete
            is_setting = kind == KIND_SETTING
        else:
            is_selected = name in selected
            is_setting = not declaration.secret

        if is_selected and (with_secrets or is_setting) and name in os.environ:
            earlier.append(name)
    return earlier
