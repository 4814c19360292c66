"""Find the secrets that a deployment builds from a line of its ``.local`` file, which no other checkout gets.

Elsewhere, the line of ``.env`` takes its place, and gives production's password development's host.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.project.dotenv.syntax.file_names import LOCAL_SUFFIX
from factorywager.project.manifest.required_profiles import list_imported_deployments

from .variable_inputs import collect_inputs, find_deciding_file, is_built_by_line, is_secret

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.resolver import Resolver


def explain_local_lines(resolver: Resolver) -> Iterator[tuple[str, str]]:
    """Yield each such secret of the selected profile, with the reason and the way to share it."""
    for name, layout in resolver.dotenv.layout_by_variable.items():
        if not is_secret(resolver, name) or not is_built_by_line(resolver, name):
            continue
        for part in collect_inputs(resolver, name):
            # A password that was typed into the file must not be committed.
            if is_secret(resolver, part) and not is_built_by_line(resolver, part):
                continue
            file = find_deciding_file(resolver, part)
            if file is not None and _is_only_here(layout, file, part):
                shared = format_path(file.path.removesuffix(LOCAL_SUFFIX))
                advice = f"move that line to {shared}, and commit that file if it has no secret"
                yield name, f"it is built by {file.format_location(part)}, which only you have; {advice}"
                break


def _is_only_here(layout: DotenvLayout, file: DotenvFile, name: str) -> bool:
    if not file.is_local or file.mode not in list_imported_deployments(layout.table):
        return False
    others = (other for other in layout.list_loaded_files() if not other.is_local and name in other.lines)
    replacement = next(others, None)
    if replacement is None:
        return True
    # Over the profile's own line, it is a personal value, such as a tunnel's address.
    return replacement.mode is None and replacement.lines[name].text != file.lines[name].text
