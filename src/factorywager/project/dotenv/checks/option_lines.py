"""Warn of a ``NODE_OPTIONS`` or ``RUBYOPT`` line that a loader ignores, because a preload needs that variable."""

import os
from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.project.dotenv.node_shim import can_use_shim
from factorywager.project.dotenv.preload import NODE_OPTIONS, OPTION_VARIABLES
from factorywager.project.dotenv.syntax.loaders import NODE, UNKNOWN

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader


def describe_ignored_lines(
    layout: DotenvLayout, loaders: Sequence[DotenvLoader], delivered: Collection[str]
) -> Iterator[str]:
    """Yield a warning for each such line that one of these loaders ignores, given the variables that `run` sets."""
    for variable in OPTION_VARIABLES:
        files = layout.find_rivals(variable, None) if variable in delivered else []
        titles = [loader.title for loader in loaders if _keeps_preload(loader, variable)]
        if files and titles:
            yield (
                f"{titles[0]} ignores {variable} in {format_path(files[0].path)}, because `fw run` has to set that "
                "variable; set it in your shell instead"
            )


def _keeps_preload(loader: DotenvLoader, variable: str) -> bool:
    if loader.overrides or loader.ignores_environment or loader.name == UNKNOWN:
        return False
    if variable != NODE_OPTIONS or loader.runtime != NODE:
        return True
    # The preload hides from the loaders that run in Node. Node reads its own --env-file earlier, which takes the shim.
    return loader.reads_before_preload and not can_use_shim(os.environ.get("PATH", ""))
