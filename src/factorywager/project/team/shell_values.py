"""Keep a stray shell variable from replacing the team's value, where a copy in the user's store would win over it."""

from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import BestPracticeWarning, FactoryWagerError, warn_and_continue
from factorywager.project.hints import format_project_command
from factorywager.project.sources.team_precedence import replace_with_team_values
from factorywager.project.survey.scripts.modes import TEST, normalize_modes

from .copies import open_team_source, read_entries, wipe_entries
from .entries import find_source, list_team_refs
from .sharing import is_inherited

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Ref
    from factorywager.project.manifest.compiled import Declaration, Manifest
    from factorywager.project.resolver import Resolver
    from factorywager.project.sources.search import ChainLookup, ChainSearch


def replace_shell_values(
    resolver: Resolver, search: ChainSearch, lookups: Iterable[ChainLookup], *, is_start: bool
) -> Flow[None]:
    """Give the team's value to these lookups, which have ended in the environment. It never prompts."""
    replaced: dict[str, ChainLookup] = {}
    kept = []
    for lookup in lookups:
        declaration = lookup.declaration
        ref = (yield from _find_other_value(resolver, lookup)) if _is_stray(resolver, declaration, is_start) else None
        if ref is not None and gives_way_to_team(resolver, declaration, ref, is_start=is_start):
            replaced[declaration.variable] = lookup
        elif ref is not None and _is_meant_for_profile(resolver.manifest, ref):
            kept.append(declaration.variable)

    reasons = dict.fromkeys(replaced, "differs from the team's value")
    yield from replace_with_team_values(resolver.manifest, search, replaced, reasons)
    if kept:
        pull = format_project_command(resolver, "team pull", *kept)
        problem = f"your shell's {', '.join(kept)} is used in place of the team's value"
        warn_and_continue(BestPracticeWarning(f"{problem}; unset it, or run `{pull}`"))


def gives_way_to_team(resolver: Resolver, declaration: Declaration, team: Ref, *, is_start: bool) -> bool:
    """Whether the team's entry wins over the shell's variable, although it comes later in the chain."""
    # An imported variable had its value in a file. For any other, the manifest alone sets the order.
    if declaration.variable not in resolver.dotenv.layout_by_variable:
        return False
    return _is_stray(resolver, declaration, is_start) and _is_meant_for_profile(resolver.manifest, team)


def _is_stray(resolver: Resolver, declaration: Declaration, is_start: bool) -> bool:
    """Whether a copy in the user's store would win over the shell's variable."""
    manifest = resolver.manifest
    if not resolver.doubts_shell:
        return False
    if find_source(manifest, declaration, "store", "env") != find_source(manifest, declaration, "store"):
        return False  # the manifest puts the environment first
    return not is_start or _prefers_file(resolver, declaration.variable)


def _is_meant_for_profile(manifest: Manifest, team: Ref) -> bool:
    """A production secret in the shell must not give way to the development value that the profile inherits."""
    is_local = not normalize_modes(manifest.profiles[-1:]).isdisjoint({TEST, "development"})
    return is_local or not is_inherited(manifest, team)


def _find_other_value(resolver: Resolver, lookup: ChainLookup) -> Flow[Ref | None]:
    """Return the team's entry, if it can be read and has another value than the one that was found."""
    team = open_team_source(resolver, lookup.declaration)
    if team is None:
        return None
    refs = list_team_refs(resolver.manifest, lookup.declaration)
    with suppress(FactoryWagerError):  # whoever has every value in the environment needs no team key
        values = yield from read_entries(team, refs)
        ref = next((ref for ref in refs if ref in values), None)
        differs = ref is not None and values[ref] is not None and values[ref] != lookup.value
        wipe_entries(values)
        return ref if differs else None
    return None


def _prefers_file(resolver: Resolver, name: str) -> bool:
    """Whether a plaintext line would win over the shell. Otherwise, ``NAME=value fw run`` does what the user means."""
    layout = resolver.dotenv.layout_by_variable.get(name)
    return layout is not None and any(loader.overrides or loader.ignores_environment for loader in layout.loaders)
