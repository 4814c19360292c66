"""Notice that a profile inherits a value, although its own dotenv file refers to one, as after a keyring reset."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from factorywager.errors import UnreadableWarning, warn
from factorywager.model.paths import format_path

if TYPE_CHECKING:
    from factorywager.project.resolver import Resolver
    from factorywager.project.sources.search import ChainLookup

    from .layout import DotenvFile


def find_referring_file(resolver: Resolver, name: str) -> DotenvFile | None:
    """Return the strongest file with a line for a variable, if that line stands for a stored value."""
    layout = resolver.dotenv.layout_by_variable.get(name)
    file = layout.find_primary_file(name) if layout else None
    return file if file is not None and file.lines[name].refers_to_store else None


def find_lost_entries(resolver: Resolver, lookups: Mapping[str, ChainLookup]) -> dict[str, str]:
    """Return the variables that were found in a weaker profile than that of their line, each with that line's file."""
    strongest_first = list(reversed(resolver.manifest.profiles))
    lost = {}
    for name, lookup in lookups.items():
        file = find_referring_file(resolver, name)
        if file is None or file.mode not in strongest_first:
            continue
        profile_by_service = resolver.manifest.map_service_profiles(name)
        weaker_profiles = strongest_first[strongest_first.index(file.mode) + 1 :]
        if profile_by_service.get(lookup.service or "") in weaker_profiles:
            lost[name] = file.path
    return lost


def warn_of_lost_entries(resolver: Resolver, lost: Mapping[str, str]) -> None:
    """Warn once for the result of `find_lost_entries`."""
    from factorywager.project.hints import format_project_command

    files = ", ".join(map(format_path, dict.fromkeys(lost.values())))
    warn(
        f"using the inherited value of {', '.join(lost)}, because the one that {files} refers to is not stored; "
        f"run `{format_project_command(resolver, 'setup')}` to enter it, or remove the line",
        UnreadableWarning,
    )
