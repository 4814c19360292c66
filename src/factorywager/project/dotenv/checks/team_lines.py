"""Find the lines of a member's untracked dotenv files that the team's changes do not reach.

A *typed* line has a plaintext value for a secret that the team shares. A *retired* variable is one that the team has
renamed or deleted.
"""

from collections.abc import Iterable, Sequence
from contextlib import ExitStack, closing, suppress
from functools import partial
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.app_lines import AppLine, find_app_lines
from factorywager.project.dotenv.editing.linking import is_fresh
from factorywager.project.dotenv.grouping import VariableWarning, state_fact
from factorywager.project.dotenv.values import has_plaintext_secret, is_sample, list_built_lines, list_used_variables
from factorywager.project.location import is_within
from factorywager.project.outcome import reveal_and_wipe
from factorywager.project.team.entries import list_team_refs
from factorywager.project.team.file import TeamFileIndex, select_retired
lazy from factorywager.project.hints import format_project_command

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver


def find_typed_lines(resolver: Resolver, layout: DotenvLayout) -> dict[str, AppLine]:
    """Return the typed lines, by variable. It reads no stored value."""
    lines = find_app_lines(layout) if resolver.manifest.reads_team else {}
    names = []
    for name in layout.table.variables:
        app_line = lines.get(name)
        if app_line is None or resolver.dotenv.layout_by_variable.get(name) is not layout:
            continue
        if app_line.file.mode and (
            app_line.file not in layout.imported or resolver.dotenv.replaces_inherited_entry(name)
        ):
            continue
        if app_line.is_plaintext and app_line.hides_store and not is_sample(layout, app_line.line):
            names.append(name)
    return {name: lines[name] for name in select_shared(resolver, names)}


def select_shared(resolver: Resolver, names: Iterable[str]) -> list[str]:
    """Return those of the declared variables that take a value from the team file."""
    manifest = resolver.manifest
    refs = {name: list_team_refs(manifest, manifest.declarations[name]) for name in names}
    entries = set(TeamFileIndex(resolver.project.locate_team_file()).list_entries() if refs else ())
    return [name for name in refs if entries.intersection(refs[name])]


def read_hidden_values(resolver: Resolver, names: Sequence[str]) -> Flow[dict[str, str]]:
    """Return the stored values behind lines and the shell's variables, except for unreadable and protected ones."""
    with suppress(FactoryWagerError), ExitStack() as stack:  # the program does not need them
        if any(name in resolver.environment for name in names):  # in the chain, the shell comes before the team
            resolver = stack.enter_context(closing(resolver.with_operations(type(resolver), resolver.operations)))
            resolver.limit_environment({})
        outcomes = yield from resolver.resolve_all(names, unlock=False, is_start=True)
        stored = [name for name in names if resolver.dotenv.is_stored(outcomes[name])]
        values = reveal_and_wipe(outcomes)
        return {name: values[name] for name in stored}
    return {}


def list_retired(resolver: Resolver, layout: DotenvLayout, files: Sequence[DotenvFile]) -> list[str]:
    """Return the retired variables for which these files have a comment or reference, or lack a line's part."""
    lines = [line for file in files for line in file.lines.values()]
    linked = [line.name for line in lines if line.refers_to_store]

    # `URL=db://app:${PASSWORD}@host` relies on the stored PASSWORD if no line has a value for that.
    assigned = _collect_assigned(layout, files)
    unassigned_parts = []
    for line in lines:
        unassigned_parts += [part for part in list_used_variables(line.text) if part not in assigned]

    candidates = dict.fromkeys([*linked, *unassigned_parts])
    return select_retired(resolver.project, candidates)


def _collect_assigned(layout: DotenvLayout, files: Sequence[DotenvFile]) -> set[str]:
    """Return the variables that have a line. ``PASSWORD=changeme`` in a copy of the example does not count."""
    samples = []
    for file in filter(is_fresh, files):
        samples += [line for line in file.lines.values() if is_sample(layout, line)]
    return {line.name for file in files for line in file.lines.values() if line not in samples}


def describe_retired_plaintext(resolver: Resolver, layout: DotenvLayout) -> dict[tuple[str, str], VariableWarning]:
    """Return a warning for each plaintext of a retired secret, by path and variable. It may be the only copy."""
    fact = (
        "in plaintext in {}, but renamed or deleted by the team; to keep your value, `fw set` it under its current "
        "name; then delete the old line, and run `fw setup`"
    )
    return {
        (file.path, name): state_fact(name, fact.format(format_path(file.path)))
        for file in layout.imported
        for name in select_retired(resolver.project, file.lines)
        if has_plaintext_secret(layout, file.lines[name])
    }


def report_team_lines(resolver: Resolver, layout: DotenvLayout, request: DeliveryRequest) -> Flow[list[str]]:
    """Warn of the lines that give a program other values than the team's, and return the variables dealt with."""
    _report_retired(resolver, layout, request)

    typed = find_typed_lines(resolver, layout)
    names = [name for name in typed if request.may_deliver(name) and not request.is_set_by_caller(resolver, name)]
    stored = yield from read_hidden_values(resolver, names)
    for name, value in stored.items():
        if typed[name].value == value:
            continue
        warning = describe_typed_line(typed[name])
        if typed[name].file in layout.imported:
            request.warn(warning)
        else:  # a member's own .env.local must not stop their tests under `-W error`
            request.warn_and_continue(warning)
    return [*list_retired(resolver, layout, layout.imported), *stored]


def _report_retired(resolver: Resolver, layout: DotenvLayout, request: DeliveryRequest) -> None:
    """Warn of the retired variables that the files of the selected profiles still use."""
    active = [file for file in layout.imported if file.mode in (None, *layout.profiles)]
    describe = partial(_describe_retired, resolver)
    for name in list_retired(resolver, layout, active):
        request.warn(VariableWarning(name, describe))

    # An old plaintext line affects the program only if another line is built from it.
    active_paths = [file.path for file in active]
    for (path, name), warning in describe_retired_plaintext(resolver, layout).items():
        if path in active_paths and list_built_lines(active, name):
            request.warn(warning)


def describe_typed_line(typed: AppLine) -> VariableWarning:
    """Return the warning for a typed line."""
    layout, file = typed.layout, typed.file
    advice = "run `fw setup` at a terminal to choose"
    if not layout.may_read_values(file):
        advice = f"replace that link with a copy of the file, then {advice}"
    elif not is_within(file.real_path, layout.search_root):
        advice = f"in the main worktree, {advice}"
    fact = f"set in {format_path(file.path)}, so your app does not follow the team's value"
    return state_fact(typed.line.name, f"{fact}; {advice}")


def _describe_retired(resolver: Resolver, names: Sequence[str]) -> str:
    # Without its profile, the command would give a server the example's settings.
    setup = format_project_command(resolver, "setup") if resolver.manifest.has_selected_profile else "fw setup"
    return f"your dotenv files still use {join_first(names)}, which the team has renamed or deleted; run `{setup}`"
