"""Read the secrets that have a line in a dotenv file, but no declaration.

Such a secret was imported on another git branch: the untracked dotenv file has its line, and the manifest of this
branch does not know it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...errors import FactoryWagerError
from ...model import Ref
from ...model.ref import variable_to_entry_name
from .grouping import state_fact
from .line_reader import read_first
from .settings import is_restricted

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ...flow import Flow
    from ..resolver import Resolver
    from .delivery import DeliveryRequest
    from .layout import DotenvLayout
    from .lines import DotenvLine


def read_undeclared(
    resolver: Resolver,
    layout: DotenvLayout,
    lines: Iterable[DotenvLine],
    request: DeliveryRequest,
    reported: Collection[str],
) -> Flow[dict[str, str]]:
    """Return the stored values behind these lines, as far as the program may get them.

    Args:
        reported: the variables that have a warning already.
    """
    declared_entries = set(resolver.list_entries(resolver.manifest.declarations))
    values = {}
    for line in lines:
        name = line.name
        # A line may reach only this project's entries, like a manifest without `fw allow`. It may not reach the entry
        # of a declared variable, because that declaration may withhold the value.
        entries = []
        for service in resolver.manifest.services:
            entries += [Ref(service, variable_to_entry_name(name)), Ref(service, name)]
        entries = [entry for entry in entries if entry not in declared_entries]
        if line.form != "reference":
            if request.has_caller_value(layout, name):
                continue
            entries = list(filter(line.names_entry, entries))
        if entries and request.may_deliver(name):
            value = yield from _read_line(resolver, line, entries, request, is_reported=name in reported)
            if value is not None:
                values[name] = value
    return values


def _read_line(
    resolver: Resolver, line: DotenvLine, entries: Sequence[Ref], request: DeliveryRequest, *, is_reported: bool
) -> Flow[str | None]:
    """Return the value of the first entry that exists, or tell the user how to fix the line and return ``None``.

    Nothing is read for the shell hook, or for a restricted variable, which is one that decides what programs run.
    """
    value = None
    problem = "in the dotenv file, but not declared in the manifest"
    if not request.is_hook and not is_restricted(line.name):
        try:
            value = yield from read_first(resolver.operations, entries)
        except FactoryWagerError as error:
            problem += f", and could not be read: {error.message}"
    # `LineReader.read_lines` reports an undeclared reference later.
    if value is None and line.form != "reference" and not is_reported:
        request.advise(state_fact(line.name, f"{problem}; run `fw import` to declare it, or remove the line"))
    return value
