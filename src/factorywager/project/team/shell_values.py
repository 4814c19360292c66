"""Warn of a shell variable that replaces the team's value, although a copy in the user's store would win over it."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import BestPracticeWarning, FactoryWagerError, warn_and_continue
from factorywager.project.hints import format_project_command

from .copies import open_team_source, read_entries, wipe_entries
from .entries import find_source, list_team_refs

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.resolver import Resolver
    from factorywager.project.sources.search import ChainLookup


def warn_of_shell_values(resolver: Resolver, lookups: Iterable[ChainLookup], *, is_start: bool) -> Flow[None]:
    """Compare the values that came from the environment with the team's. It never prompts."""
    manifest = resolver.manifest
    names = []
    for lookup in lookups:
        declaration = lookup.declaration
        if find_source(manifest, declaration, "store", "env") != find_source(manifest, declaration, "store"):
            continue  # the manifest puts the environment first
        team = open_team_source(resolver, declaration)
        if team is None or (is_start and not _prefers_file(resolver, declaration.variable)):
            continue

        refs = list_team_refs(manifest, declaration)
        with suppress(FactoryWagerError):  # whoever has every value in the environment needs no team key
            values = yield from read_entries(team, refs)
            team_value = next((values[ref] for ref in refs if ref in values), None)
            if team_value is not None and team_value != lookup.value:
                names.append(declaration.variable)
            wipe_entries(values)

    if names:
        pull = format_project_command(resolver, "team pull", *names)
        problem = f"your shell's {', '.join(names)} is used in place of the team's value"
        warn_and_continue(BestPracticeWarning(f"{problem}; unset it, or run `{pull}`"))


def _prefers_file(resolver: Resolver, name: str) -> bool:
    """Whether a plaintext line would win over the shell. Otherwise, ``NAME=value fw run`` does what the user means."""
    layout = resolver.dotenv.layout_by_variable.get(name)
    return layout is not None and any(loader.overrides or loader.ignores_environment for loader in layout.loaders)
