"""Find the dotenv line that shows that a value was stored, although it may be gone, as after a keyring reset."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from factorywager.project.resolver import Resolver

    from .layout import DotenvFile


def find_referring_file(resolver: Resolver, name: str) -> DotenvFile | None:
    """Return the strongest file with a line for a variable, if that line stands for a stored value."""
    layout = resolver.dotenv.layout_by_variable.get(name)
    file = layout.find_primary_file(name) if layout else None
    return file if file is not None and file.lines[name].refers_to_store else None
