"""The environment that the shell and CI formats of `fw export` change, with what is set in it already."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ..project.delivery_record import KIND_EXPLICIT, KIND_SETTING

if TYPE_CHECKING:
    from ..project.resolver import Resolver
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
    inheritance, manifest = resolver.inheritance, resolver.manifest
    paths = {each.file.variable for each in manifest.declarations.values() if each.file}
    mentioned = inheritance.list_replaced(resolver)
    selected = {*selection.declared, *selection.settings}
    earlier = []
    for name in sorted(inheritance.replaceable - paths):
        kind, service, _, _ = inheritance.origins[name]
        if kind == KIND_EXPLICIT or not (name in mentioned or service == manifest.service):
            continue
        declaration = manifest.declarations.get(name)
        is_setting = kind == KIND_SETTING if declaration is None else not declaration.secret
        is_selected = name in selected or (declaration is None and selection.is_complete)
        if is_selected and (with_secrets or is_setting) and name in os.environ:
            earlier.append(name)
    return earlier
