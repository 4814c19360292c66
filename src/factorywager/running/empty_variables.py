"""Warn where something has read a dotenv file without the secrets, and a program may get a wrong value from that."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from ..model.settings import DELIVERED_VARIABLE
from ..project.dotenv.values import find_who_emptied, is_in_environment, list_cleared

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..project.dotenv.layout import DotenvLayout
    from ..project.resolver import Resolver

_MAX_NAMES: Final = 4
# uv and the editors read a dotenv file too, but build nothing from it. These show that one has started the program.
_READER_VARIABLES: Final = ("UV_ENV_FILE", "VSCODE_PID", "PYCHARM_HOSTED")
_READER_WORDS: Final = (b"\0--env-file", b"debugpy")


def describe_empty_variables(resolver: Resolver, outer_commands: Sequence[bytes]) -> Iterator[str]:
    """Yield at most one warning for each folder.

    Args:
        outer_commands: the command lines of the program and its ancestors, with a NUL before each word.
    """
    environment = resolver.environment
    for layout in resolver.dotenv.layouts:
        lines = [line for file in layout.imported for line in file.lines.values() if line.form != "value"]
        empty = {line.name for line in lines if environment.get(line.name) == ""} - {*list_cleared(environment)}
        lacking = empty | _list_skipped(layout, environment)
        script = _find_script(layout, environment, outer_commands) if lacking else None
        replaced = filter(resolver.dotenv.is_stale, empty)
        unexplained = {name for name in replaced if find_who_emptied(layout, name, environment) == "unknown"}
        if script:
            yield (
                f"if {script} has read the dotenv file, it got no {_join_names(lacking)}, and what it built from that "
                "is wrong; start it with `fw run`"
            )
        elif unexplained:
            yield (
                f"ignoring the empty {_join_names(unexplained)}, which may come from reading the dotenv file without "
                "the secrets; to turn a secret off, comment out its line"
            )


def _list_skipped(layout: DotenvLayout, environment: Mapping[str, str]) -> set[str]:
    """Return the secrets whose comments a reader has skipped, unless that was the loader of an outer program."""
    if DELIVERED_VARIABLE in os.environ:
        return set()
    files = [file for file in layout.imported if is_in_environment(file, environment)]
    return {name for file in files for name, line in file.lines.items() if line.form == "comment"} - environment.keys()


def _join_names(names: set[str]) -> str:
    shown = ", ".join(sorted(names)[:_MAX_NAMES])
    return shown if len(names) <= _MAX_NAMES else f"{shown} and {len(names) - _MAX_NAMES} more"


def _find_script(layout: DotenvLayout, environment: Mapping[str, str], outer_commands: Sequence[bytes]) -> str | None:
    """Return the kind of script that may have read the files before the program started."""
    if "make" in layout.table.loaders and "MAKELEVEL" in environment:
        return "a Makefile"
    if "shell" not in layout.table.loaders or any(name in environment for name in _READER_VARIABLES):
        return None
    has_other_reader = any(word in command for command in outer_commands for word in _READER_WORDS)
    return None if has_other_reader else "a shell script"
