"""Let the selected profile's values win in make and foreman, whose ``.env`` would replace the environment's."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest

    from .routing import VariableRouter


def override_base_file(
    layout: DotenvLayout,
    request: DeliveryRequest,
    router: VariableRouter,
    delivered: Mapping[str, str],
    variables: dict[str, str],
) -> dict[str, Collection[str]]:
    """Return the variables for which that works, by loader.

    Args:
        delivered: the variables that the command gets from `fw`.
        variables: receives those that configure the two tools.
    """
    taken_by: dict[str, Collection[str]] = {}
    if not request.is_for_run:
        return taken_by
    available = {**request.environment, **delivered} if request.callers_first else delivered

    if any(loader.is_make for loader in layout.loaders):
        from .make import MakeOverrides

        overrides = MakeOverrides(layout, router)
        overrides.add_profile(available)
        variables |= overrides.build_variables(request.environment, variables)
        taken_by["make"] = overrides.names

    if any(loader.has_ruby_preload for loader in layout.loaders):
        from .foreman import build_variables, list_contested

        names = list_contested(layout, request.argv, available)
        variables |= build_variables(layout, names, request.environment, variables)
        taken_by["foreman"] = names
    return taken_by
