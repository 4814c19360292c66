"""Read the secrets that have a line in a dotenv file, but no declaration.

Such a secret was imported on another git branch: the untracked dotenv file has its line, and the manifest of this
branch does not know it.
"""

from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model import Ref
from factorywager.model.ref import variable_to_entry_name
from factorywager.project.dotenv.grouping import state_fact
from factorywager.project.dotenv.settings import is_restricted
from factorywager.project.dotenv.values import list_built_lines
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
lazy from factorywager.project.profile_inheritance import excludes_development

from .line_reader import read_first

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.lines import DotenvLine
    from factorywager.project.resolver import Resolver


def read_undeclared(
    resolver: Resolver,
    layout: DotenvLayout,
    lines: Iterable[DotenvLine],
    request: DeliveryRequest,
    reported: set[str],
) -> Flow[dict[str, str]]:
    """Return the stored values behind these lines, as far as the program may get them.

    Args:
        reported: the variables that have a warning already. It adds those that it warns of.
    """
    declared_entries = set(resolver.list_entries(resolver.manifest.declarations))
    manifest = resolver.manifest
    services = manifest.services
    if manifest.has_selected_profile:
        if excludes_development(resolver):
            services = [service for service in services if manifest.find_profile(service) != DEFAULT_PROFILE]

    values = {}
    for line in lines:
        name = line.name
        # A line may reach only this project's entries, like a manifest without `fw allow`. It may not reach the entry
        # of a declared variable, because that declaration may withhold the value.
        entries = []
        for service in services:
            entries += [Ref(service, variable_to_entry_name(name)), Ref(service, name)]
        entries = [entry for entry in entries if entry not in declared_entries]

        if line.form != "reference":
            if request.has_caller_value(layout, name):
                continue
            entries = list(filter(line.names_entry, entries))

        if entries and request.may_deliver(name):
            value = yield from _read_line(resolver, layout, line, entries, request, reported)
            if value is not None:
                values[name] = value
    return values


def _read_line(
    resolver: Resolver,
    layout: DotenvLayout,
    line: DotenvLine,
    entries: Sequence[Ref],
    request: DeliveryRequest,
    reported: set[str],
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

        built = list_built_lines([file for file in layout.imported if file.mode in (None, *layout.profiles)], line.name)
        if value is None and built and line.name not in reported:
            reported.add(line.name)
            request.warn(
                f"{built[0].name} lacks its part {line.name}, which is {problem}; merge the branch that declares it, "
                "or use this branch's name for it in the file"
            )

    # `LineReader.read_lines` reports an undeclared reference later.
    if value is None and line.form != "reference" and line.name not in reported:
        request.advise(state_fact(line.name, f"{problem}; run `fw import` to declare it, or remove the line"))
    return value
