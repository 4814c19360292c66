"""Warn when a line in a dotenv file overrides or disables a stored value."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import closing
from typing import TYPE_CHECKING

from ...flow import Flow
from ..inventory import take_inventory
from .values import is_sample, list_used_variables

if TYPE_CHECKING:
    from ..resolver import Resolver


def describe_hiding_line(resolver: Resolver, variable: str) -> str | None:
    """A warning with advice, for a variable that has a stored value; ``None`` if no line hides it.  Reads no store."""
    if not resolver.manifest.dotenvs or (layout := resolver.dotenv.layout_by_variable.get(variable)) is None:
        return None
    consequence = "so `fw run` does not pass the stored value"
    if (disabled := resolver.dotenv.find_disabling_file(variable)) is not None:
        return (
            f"{variable} is commented out in {disabled.format_location(variable)}, {consequence}; "
            "remove one # to use it again"
        )
    file, primary = resolver.dotenv.find_overriding_file(variable), layout.find_primary_file(variable)
    if file is None and primary is not None:
        overriding = (each for each in layout.find_other_files(variable, primary) if each.overrides(primary))
        file = next(
            (each for each in overriding if not each.lines[variable].refers_to_store and not layout.may_override(each)),
            None,
        )
    if file is None:
        return None
    line = file.lines[variable]
    can_link = file is primary and is_sample(layout, line) and not list_used_variables(line.text)
    fix = f"run `fw setup {variable}`" if can_link else "remove that line"
    if file is primary and not can_link and any(each.ignores_environment for each in layout.loaders):
        fix += f" and run `fw setup {variable}`"
    state = "set" if line.text.strip("'\"") else "empty"
    return f"{variable} is {state} in {file.format_location(variable)}, {consequence}; {fix} to use it"


def find_hiding_lines(resolver: Resolver, names: Iterable[str]) -> Flow[list[str]]:
    """A warning for each of these variables that has a stored value, which a line keeps from the program."""
    warnings = {name: text for name in names if (text := describe_hiding_line(resolver, name))}
    if not warnings:
        return []
    with closing((yield from take_inventory(resolver, warnings, everywhere=False))) as inventory:
        stored = {place.variable for place in inventory.places if place.kind == "store" and place.error is None}
    return [text for name, text in warnings.items() if name in stored]
