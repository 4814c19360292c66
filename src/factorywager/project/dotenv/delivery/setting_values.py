"""Choose the settings that a program gets as plain variables. `delivery` defines the terms."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from factorywager.project.dotenv.settings import (
    expand_settings,
    find_settings,
    is_left_to_compose,
    is_left_to_loader,
    is_restricted,
)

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
        if is_composes and not router.command.reads_variable(name):
            continue
        if name in request.requested or (
            router.allows_setting(layout, name) and not is_left_to_loader(layout, name, caller_variables, secrets)
        ):
            chosen[name] = layout
    return expand_settings(chosen, caller_variables, secrets)


def read_test_values(request: DeliveryRequest, layout: DotenvLayout, given: Mapping[str, str]) -> dict[str, str]:
    """Return the lines of ``.env.test``, for tests in a folder where `fw run` has taken the place of the loader.

    Args:
        given: the variables that the program gets already.
    """
    for_tests = layout.select_profiles(["test", "testing"])
    caller_variables = request.environment if request.callers_first else request.kept
    names = {name for file in for_tests.selected for name in file.lines}.difference(given, caller_variables)
    settings = {name: owner for name, owner in find_settings([for_tests], ()).items() if name in names}
    allowed = {name: settings[name] for name in settings if request.may_deliver(name) and not is_restricted(name)}
    return expand_settings(allowed, caller_variables, given)
