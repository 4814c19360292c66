"""Detect a shell's ``> .env``, which empties the file before the command can read its settings."""

from __future__ import annotations

import os
import stat
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from ..cli.output import STDOUT
from ..errors import ArgumentValueError
from ..model.paths import format_path

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..project.resolver import Resolver


def reject_redirection_to_input(resolver: Resolver, output_option: str) -> None:
    """Check that standard output is not a file from which the project's values are read.

    Args:
        output_option: what to use instead, with ``{}`` for the file.

    Raises:
        ArgumentValueError: it is such a file.
    """
    try:
        output = os.fstat(STDOUT)
    except OSError:
        return
    if not stat.S_ISREG(output.st_mode) or (path := _find_input(resolver, output)) is None:
        return
    name = format_path(path)
    instead = f"use `{output_option.format(name)}` instead of redirecting"
    if output.st_size:
        raise ArgumentValueError(f"cannot append to {name}, because the values are read from it", hint=instead)
    raise ArgumentValueError(
        f"the shell emptied {name} before fw could read its settings, so nothing was written",
        hint=f"if it had settings, restore them first (your stored secrets are unchanged); then {instead}",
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
        yield from (file.path for file in layout.select_modes(resolver.manifest.profiles).imported)
    for member in resolver.open_members():
        with closing(member):
            yield from (file.path for file in member.dotenv.layouts[-1].imported)
