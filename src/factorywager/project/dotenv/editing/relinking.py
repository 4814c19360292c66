"""Turn a secret's comment into a reference once another dotenv file sets the variable too, or a reader needs one.

Only the loader knows which files a command loads, so only a reference preserves the precedence between the two values.
"""

from collections.abc import Callable, Collection
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.syntax.lines import index_lines, make_reference
from factorywager.project.dotenv.syntax.loaders import TURBO
from factorywager.system.files.reading import decode_losslessly

from .rewriting import replace_lines
from .untracked import edit_file, may_edit_file

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout


def relink_comments(layout: DotenvLayout, names: Collection[str], warn: Callable[[str], None]) -> Flow[None]:
    """Rewrite these variables' comments in the base files, and tell the user."""
    for file in layout.imported:
        own_names = [name for name in names if layout.find_base_file(name) is file]
        if not own_names or not (yield from _rewrite_file(layout, file, own_names)):
            continue
        # For a reader that needs references, the import would have written these lines, and no command loses by them.
        own_names = [name for name in own_names if layout.find_rivals(name, file)]
        if own_names:
            warn(
                f"another dotenv file now sets {join_first(own_names)}, so {format_path(file.path)} was updated to "
                "let your dotenv loader decide; "
                f"a command that does not load it needs `fw run --only {own_names[0]}`"
            )
    layout.reload()


def _rewrite_file(layout: DotenvLayout, file: DotenvFile, names: Collection[str]) -> Flow[bool]:
    """Rewrite these variables' comments, and return whether this call did."""

    def edit(raw: bytes) -> bytes:
        lines = index_lines(decode_losslessly(raw))
        comments = [name for name in names if name in lines and lines[name].form == "comment"]
        references = {name: make_reference(name, turbo=TURBO in layout.table.loaders) for name in comments}
        return replace_lines(raw, references) if references else raw

    return (yield from may_edit_file(layout, file)) and (yield from edit_file(file, edit))
