"""Choose the settings that a program gets as plain variables. `delivery` defines the terms."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from factorywager.project.dotenv.settings import expand_settings, is_left_to_compose, is_left_to_loader, is_restricted

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest

    from .routing import VariableRouter


def choose_settings(
    request: DeliveryRequest, router: VariableRouter, candidates: Mapping[str, DotenvLayout], secrets: Mapping[str, str]
) -> dict[str, str]:
    """Return those of the settings on which no loader could disagree, with the variables in their values expanded.

    Args:
        secrets: those that the program gets. A setting may be built from them.
    """
    caller_variables = request.environment if request.callers_first else request.kept
    chosen = {}
    for name, layout in candidates.items():
        if name in caller_variables or is_restricted(name):
            continue
        is_composes = request.is_for_run and name not in request.requested and is_left_to_compose(layout, name)
        if is_composes and not router.reads_variable(name):
            continue
        if name in request.requested or (
            router.allows_setting(layout, name) and not is_left_to_loader(layout, name, caller_variables, secrets)
        ):
            chosen[name] = layout
    return expand_settings(chosen, caller_variables, secrets)
