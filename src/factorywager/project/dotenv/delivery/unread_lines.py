"""Name the lines that `load` does not read, where that leaves the program with another value, or with none.

`load` replaces a loader that may or may not have read such a file, so no value is always right.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.model.shell import quote_argument
from factorywager.project.dotenv.grouping import VariableWarning, state_fact

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.resolver import Resolver

    from .routing import VariableRouter


def describe_unread_lines(
    resolver: Resolver, router: VariableRouter, variables: Mapping[str, str]
) -> list[VariableWarning]:
    """Return a warning for each such line.

    Args:
        variables: what `load` sets.
    """
    settled = router.reported
    warnings: list[VariableWarning] = []
    for layout in resolver.dotenv.layouts:
        warnings += _describe_local_file(layout, settled, variables)
        warnings += _describe_mode_files(layout, router, {*settled, *variables})
    return warnings


def _describe_local_file(
    layout: DotenvLayout, settled: Collection[str], variables: Mapping[str, str]
) -> Iterator[VariableWarning]:
    """Name the stored secrets to which a ``.env.local`` that was not imported gives another value."""
    file = layout.read_other_dotenv()
    if file is None or not file.is_local or layout.may_override(file):
        return

    path = format_path(file.path)
    for name, line in file.lines.items():
        base = layout.find_base_line(name)
        if base is None or not base.refers_to_store:
            continue
        if name in settled or layout.is_set_by_profile(name) or variables.get(name) == line.unquoted:
            continue
        result = "the stored value" if name in variables else "no value"
        # Beside a reference, `import` leaves a secret in a file that no loader reads.
        can_import = base.form == "comment" or layout.find_other_loaded_dotenv() is not None
        command = f"fw import {quote_argument(path)}" if can_import else "fw set"
        yield _describe_line(name, path, result, f"store that value with `{command}`, or remove the line")


def _describe_mode_files(
    layout: DotenvLayout, router: VariableRouter, settled: Collection[str]
) -> Iterator[VariableWarning]:
    """Name the variables that are left to a file such as ``.env.test``, although no code loads that file."""
    names = dict.fromkeys(name for file in layout.imported if file.mode is None for name in file.lines)
    for name in names:
        if name in settled:
            continue
        rivals = layout.find_other_files(name, layout.find_base_file(name))
        files = [file for file in rivals if file.mode is not None and router.is_loaded(layout, file)]
        if files and not any(map(layout.is_named_in_code, files)):
            advice = "load that file after load(), for example with load_dotenv()"
            yield _describe_line(name, format_path(files[0].path), "no value", advice)


def _describe_line(name: str, path: str, result: str, advice: str) -> VariableWarning:
    return state_fact(name, f"set in {path}, which load() does not read, so it sets {result}; {advice}")
