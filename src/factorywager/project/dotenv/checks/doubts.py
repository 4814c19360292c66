"""Name the lines for which a command may give another value than the project's loaders do, or none."""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.model.plurals import join_with_and
from factorywager.project.dotenv.grouping import VariableWarning
from factorywager.project.dotenv.values import collect_dependencies, is_certain, list_line_loaders, needs_escapes
lazy from factorywager.project.dotenv.app_lines import AppLine, find_app_lines

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.resolver import Resolver


def describe_doubts(resolver: Resolver, names: Iterable[str], *, is_for_program: bool = False) -> Iterator[str]:
    """Yield a warning for each of these variables whose line is not certain, or is not the one that the app takes.

    Args:
        is_for_program: whether the values were escaped for a program's loader; see `needs_escapes`.
    """
    used_names: dict[DotenvLayout, list[str]] = {}
    for name in names:
        layout = resolver.dotenv.find_line_layout(name)
        file = None if layout is None else layout.find_primary_file(name)
        if layout is None or file is None or not layout.may_read_values(file):
            continue
        used_names.setdefault(layout, []).append(name)

        if not is_certain(layout, name, resolver.environment):
            template = "{loaders} may read {lines} differently from `fw`; check for quotes, #, $, \\ or a duplicate"
        elif is_for_program and needs_escapes(layout, name):
            template = "kept the backslash before $ in {lines}, which {loaders} needs; other programs see it too"
        else:
            continue
        titles = [loader.title for loader in list_line_loaders(layout, name, layout.loaders)]
        yield _describe(name, file, template, join_with_and(titles))

    for used_layout, layout_names in used_names.items():
        yield from _describe_overridden_lines(used_layout, layout_names)


def is_overridden_locally(resolver: Resolver, name: str) -> bool:
    """Whether the app takes a variable's line, or one of its parts, from a ``.env.local`` that was not imported."""
    layout = resolver.dotenv.find_line_layout(name)
    return layout is not None and any(_describe_overridden_lines(layout, [name]))


def _describe_overridden_lines(layout: DotenvLayout, names: Iterable[str]) -> Iterator[str]:
    """Name the lines behind these variables that a file such as ``.env.local`` overrides for the app.

    A file without secrets is not imported. Commands ignore it, because its personal settings would be deployed.
    """
    if not any(file.is_local and file not in layout.imported for file in layout.files):
        return
    app_lines = find_app_lines(layout)
    for name in sorted(collect_dependencies(layout, names) & app_lines.keys()):
        file, winner = layout.find_primary_file(name), app_lines[name]
        if file is None or not winner.file.overrides(file) or winner.file in layout.imported:
            continue
        # A selected profile wins over both files.
        if layout.is_set_by_profile(name):
            continue
        used = AppLine(layout, file, file.lines[name])
        is_same = used.line.text == winner.line.text or (used.value is not None and used.value == winner.value)
        if not is_same:
            yield _describe_override(name, file, winner.file)


def _describe_override(name: str, file: DotenvFile, local_file: DotenvFile) -> VariableWarning:
    fact = f"your app's loader prefers {format_path(local_file.path)}, which was not imported"
    return VariableWarning(name, lambda names: f"using {', '.join(names)} from {format_path(file.path)}, but {fact}")


def _describe(name: str, file: DotenvFile, template: str, loaders: str) -> VariableWarning:
    return VariableWarning(
        name,
        lambda names: template.format(loaders=loaders, lines=f"{', '.join(names)} ({file.format_location(*names)})"),
    )
