"""Warn of a secret with ``$`` that another line is built from, for `import` and for the commands that store one."""

from typing import TYPE_CHECKING

from factorywager.project.dotenv.values import list_built_lines

from .dollars import is_cut_in_line

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout


def describe_cut_part(layout: DotenvLayout, name: str, value: str) -> str | None:
    """Next.js and others expand a value again inside a line that is built from it, however it is escaped."""
    if "$" not in value:  # so that an import does not search all lines for each secret
        return None
    cut = [line for line in list_built_lines(layout.imported, name) if is_cut_in_line(layout, line, name, value)]
    if not cut:
        return None
    return (
        f"{cut[0].name} is built from {name}, and your dotenv loader may cut it at the $; "
        "use a value without $, or write it as %24 if only a URL uses the value"
    )
