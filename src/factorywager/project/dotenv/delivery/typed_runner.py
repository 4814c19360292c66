"""Count a Procfile runner that the command starts among a folder's loaders, although no script names it."""

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.model.paths import get_current_directory
from factorywager.project.dotenv.syntax.loaders import LOADERS
from factorywager.project.survey.recorded_loaders import PROCFILE_COMMAND, PROCFILE_LOADERS
from factorywager.project.survey.scripts.command_steps import strip_launchers

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout


def add_typed_runner(layout: DotenvLayout, argv: Sequence[str]) -> None:
    """Add the runner's loader to the layout of the current folder, whose ``.env`` it reads."""
    program, *arguments = strip_launchers(argv)
    name = PROCFILE_LOADERS.get(program)
    if name is None or not re.search(PROCFILE_COMMAND, " ".join([program, *arguments])):
        return
    if layout.table.directory != get_current_directory() or ".env" not in layout.table.files:
        return
    if not any(loader.is_procfile_runner for loader in layout.loaders):
        layout.add_loader(LOADERS[name])
