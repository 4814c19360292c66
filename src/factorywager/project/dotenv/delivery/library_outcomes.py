"""Give `resolve` and the settings classes the values that `load` takes from further files, such as ``.env.test``."""

import os
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from factorywager.model import Secret
from factorywager.project.dotenv.syntax.file_names import is_example
from factorywager.project.manifest.compiled import Declaration
from factorywager.project.outcome import ValueOutcome, ValueStatus, wipe_outcomes
from factorywager.system.files.reading import encode_variable
lazy from factorywager.formats.classification import find_suspicion
lazy from factorywager.model.paths import format_path

lazy from .library_lines import LibraryLines
lazy from .loading import make_request

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.resolver import Resolver


def open_library_lines(resolver: Resolver) -> LibraryLines | None:
    """Return the further lines for a call that returns values, or ``None`` if there are none."""
    if not any(map(_may_have_further_files, resolver.dotenv.layouts)):  # most projects; it saves the imports
        return None
    request = make_request(resolver, resolver.environment, override=False)
    lines = LibraryLines(resolver, request._replace(level="get"))
    return lines if lines.names else None


def _may_have_further_files(layout: DotenvLayout) -> bool:
    read_paths = {file.path for file in layout.imported if file.mode is None}
    for folder in {os.path.dirname(layout.resolve_path(path)) for path in layout.table.files}:
        for path in layout.nearby.list_folder(folder):
            if ".env" in os.path.basename(path) and not is_example(path) and path not in read_paths:
                return True
    return False


def resolve_with_lines(
    resolver: Resolver,
    lines: LibraryLines,
    names: Sequence[str],
    resolve: Callable[[Sequence[str]], Flow[dict[str, ValueOutcome]]],
    *,
    is_store_first: bool,
) -> Flow[dict[str, ValueOutcome]]:
    """Return the outcomes of variables, some of which may get their value from ``lines``.

    Args:
        resolve: returns the outcomes that the project has without those lines.
        is_store_first: whether a stored value wins over a line, as a test's fake value does.
    """
    parts = lines.collect_parts(names)
    unreadable = _list_unreadable(resolver, parts - {*names})
    needed = _select_needed(resolver, lines, parts - unreadable, is_store_first=is_store_first)
    in_order = dict.fromkeys([*names, *sorted(parts)])
    outcomes = yield from resolve([name for name in in_order if name in needed])

    result: dict[str, ValueOutcome] = {}
    try:
        if is_store_first:
            lines.exclude(_list_stored(resolver, outcomes))
        values = yield from _read_replaced(resolver, lines, names, outcomes, unreadable)
        result = {name: outcomes[name] for name in names if name in outcomes and name not in values}
        result |= {name: _make_outcome(resolver, lines, name, text) for name, text in values.items()}
    finally:
        wipe_outcomes({name: outcome for name, outcome in outcomes.items() if result.get(name) is not outcome})
    return {name: result[name] for name in names if name in result}


def _select_needed(resolver: Resolver, lines: LibraryLines, names: set[str], *, is_store_first: bool) -> set[str]:
    """Return those of the variables that the project has to resolve before the lines are read."""
    known = names & {*resolver.manifest.declarations, *resolver.list_settings()}
    # A stored value or a profile's entry may win over the line.
    if is_store_first or resolver.manifest.has_selected_profile:
        return known
    return known - lines.list_independent()  # no need to unlock a secret that is replaced anyway


def _list_stored(resolver: Resolver, outcomes: dict[str, ValueOutcome]) -> list[str]:
    declared = resolver.manifest.declarations
    return [name for name, outcome in outcomes.items() if name in declared and resolver.dotenv.is_stored(outcome)]


def _read_replaced(
    resolver: Resolver,
    lines: LibraryLines,
    names: Sequence[str],
    outcomes: dict[str, ValueOutcome],
    unreadable: set[str],
) -> Flow[dict[str, str | None]]:
    """Return the values that ``lines`` has for any of these variables, with their parts taken from ``outcomes``."""
    replaced = [name for name in lines.names if name in names]
    others: dict[str, str | None] = {**resolver.environment, **dict.fromkeys(unreadable)}
    others |= _reveal_parts(outcomes, lines.collect_parts(replaced))
    return (yield from lines.read_values(replaced, others))


def _list_unreadable(resolver: Resolver, names: set[str]) -> set[str]:
    declared = resolver.manifest.declarations
    return {name for name in names & declared.keys() if not declared[name].allows_delivery("get")}


def _reveal_parts(outcomes: dict[str, ValueOutcome], parts: set[str]) -> dict[str, str | None]:
    """Return the text of each part that has a value, and ``None`` for one that could not be read."""
    texts: dict[str, str | None] = {}
    for name in parts & outcomes.keys():
        outcome = outcomes[name]
        if outcome.value is not None:
            texts[name] = os.fsdecode(bytes(outcome.value.bytes))
        elif outcome.is_error:
            texts[name] = None
    return texts


def _make_outcome(resolver: Resolver, lines: LibraryLines, name: str, text: str | None) -> ValueOutcome:
    declared = resolver.manifest.declarations
    declaration = declared.get(name)
    if declaration is None:
        has_secret_part = any(declared[part].secret for part in lines.collect_parts([name]) & declared.keys())
        is_secret = has_secret_part or find_suspicion(name, text or "") is not None
        declaration = Declaration(name, {"required": True, "secret": is_secret, "deliver": "run", "chain": []})

    path = lines.get_path(name)
    if text is None:
        problem = f"its line in {format_path(path)} needs a secret that has no value here"
        return ValueOutcome(declaration, ValueStatus.INVALID, problem=problem)
    return ValueOutcome(declaration, ValueStatus.RESOLVED, Secret(encode_variable(text)), path)
