"""Detect a shell's ``> .env``, which empties the file before the command can read its settings."""

import os
import stat
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from factorywager.cli.output import STDOUT
from factorywager.model.paths import format_path

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from factorywager.project.resolver import Resolver


def stat_redirected_file() -> os.stat_result | None:
    """Return the status of standard output, if that is a regular file."""
    try:
        output = os.fstat(STDOUT)
    except OSError:
        return None
    return output if stat.S_ISREG(output.st_mode) else None


def warn_of_emptied_input(resolver: Resolver, warn: Callable[[str], None]) -> None:
    """Warn if standard output is an empty file from which the project's values are read.

    It may also be a new file, as in a fresh clone, and then nothing is lost.
    """
    output = stat_redirected_file()
    if output and not output.st_size and (path := _find_input(resolver, output)):
        warn(
            f"the shell emptied {format_path(path)} before fw could read it, so any settings that it had are lost; "
            "to keep them, use `-o FILE --force` instead of `>`"
        )


def _find_input(resolver: Resolver, output: os.stat_result) -> str | None:
    for path in _list_inputs(resolver):
        with suppress(OSError):
            if os.path.samestat(output, os.stat(path)):
                return path
    return None


def _list_inputs(resolver: Resolver) -> Iterator[str]:
    yield from resolver.project.source_files
    for layout in resolver.dotenv.layouts:
        yield from (file.path for file in layout.select_modes().imported)
    for member in resolver.open_imported_members():
        with closing(member):
            yield from (file.path for file in member.dotenv.layouts[-1].imported)
