"""Name the lines that `load` does not read, where that leaves the program with another value, or with none.

Nothing shows whether the loader that `load` replaces read such a file, so no value is always right.
"""

import os
from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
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


def list_secrets_beside_unread_file(layout: DotenvLayout) -> list[str]:
    """Return the stored secrets that a ``.env.local`` sets too, if nothing is known to load that file."""
    file = layout.read_other_dotenv()
    if file is None or not file.is_local:
        return []
    names = [name for name in file.lines if (base := layout.find_base_line(name)) and base.form == "comment"]
    return names if names and layout.find_other_loaded_dotenv() is None else []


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
        advice = f'add "{os.path.basename(file.path)}" to `others` under [dotenv] in the manifest, or remove the line'
        yield _describe_line(name, path, result, advice)


def _describe_mode_files(
    layout: DotenvLayout, router: VariableRouter, settled: Collection[str]
) -> Iterator[VariableWarning]:
    """Name the variables that are left to a file such as ``.env.test``, although no code loads that file."""
    names = dict.fromkeys(name for file in layout.imported if file.mode is None for name in file.lines)
    for name in names:
        if name in settled:
            continue
        rivals = layout.find_other_files(name, layout.find_base_file(name))
        files = [file for file in rivals if file.mode is not None and router.command.is_loaded(layout, file)]
        if files and not any(map(layout.is_named_in_code, files)):
            advice = "load that file after load(), for example with load_dotenv()"
            yield _describe_line(name, format_path(files[0].path), "no value", advice)


def _describe_line(name: str, path: str, result: str, advice: str) -> VariableWarning:
    return state_fact(name, f"set in {path}, which load() does not read, so it sets {result}; {advice}")
