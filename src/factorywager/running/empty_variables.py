"""Warn where something has read a dotenv file without the secrets, and a program may get a wrong value from that."""

import os
import re
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.model.settings import DELIVERED_VARIABLE
from factorywager.project.dotenv.values import MAKEFILE, find_who_emptied, is_in_environment, name_script_reader
from factorywager.project.start_hooks.switches import list_loaded

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.resolver import Resolver

# uv and the editors read a dotenv file too, but build nothing from it. These show that one has started the program.
_READER_VARIABLES: Final = ("UV_ENV_FILE", "VSCODE_PID", "PYCHARM_HOSTED")
_READER_WORDS: Final = (b"\0--env-file", b"debugpy")


def describe_ignored_variables(resolver: Resolver) -> Iterator[str]:
    """Yield a warning for each folder whose secrets replace empty variables that the caller may have set on purpose."""
    environment = resolver.environment
    for layout in resolver.dotenv.layouts:
        replaced = filter(resolver.dotenv.is_stale, _list_empty(layout, environment))
        names = {name for name in replaced if find_who_emptied(layout, name, environment) == "unknown"}
        if names:
            shown = join_first(sorted(names))
            yield (
                f"ignoring the empty {shown}, which may come from reading the dotenv file without "
                "the secrets; to turn a secret off, comment out its line"
            )


def describe_emptied_profile_secrets(resolver: Resolver) -> Iterator[str]:
    """Yield a warning for each file such as ``.env.dev`` that was read before `fw run`, which does not repair it."""
    environment = resolver.environment
    for layout in resolver.dotenv.layouts:
        read_files = [file for file in layout.imported if _was_read(layout, file, environment)]
        # A base file's reference explains the empty variable too, and `fw run` replaces that.
        repaired = {name for file in read_files if file.mode is None for name in _list_references(file)}
        for file in read_files:
            names = [name for name in _list_references(file) if environment.get(name) == "" and name not in repaired]
            if names := sorted({*names} - {*list_loaded(environment)}):
                yield (
                    f"{format_path(file.path)} was read before `fw run`, without the stored {join_first(names)}; "
                    "put `fw run --` before the command that reads it"
                )


def _was_read(layout: DotenvLayout, file: DotenvFile, environment: Mapping[str, str]) -> bool:
    if is_in_environment(file, environment):
        return True
    # A file with only secrets leaves no other trace.
    assigned = [name for name, line in file.lines.items() if line.form != "comment"]
    return name_script_reader(layout, environment) is not None and all(name in environment for name in assigned)


def _list_references(file: DotenvFile) -> list[str]:
    return [name for name, line in file.lines.items() if line.form == "reference"]


def describe_script_readers(resolver: Resolver, read_commands: Callable[[], Iterable[bytes]]) -> Iterator[str]:
    """Yield a warning for each folder whose files a Makefile or script may have read without the secrets.

    Args:
        read_commands: returns the command lines of the program and its ancestors, with a NUL before each word.
    """
    environment = resolver.environment
    for layout in resolver.dotenv.layouts:
        script = name_script_reader(layout, environment)
        if script is None or (script != MAKEFILE and _has_other_reader(environment, read_commands())):
            continue
        lacking = _list_empty(layout, environment) | _list_skipped(layout, environment)
        # The hook serves the program, so only a makefile's own use of a secret goes without it.
        if script == MAKEFILE:
            lacking &= set(re.findall(r"\$[$({]*(\w+)", "\n".join(layout.nearby.read_makefiles().values())))
        if lacking:
            yield f"{script} did not get {join_first(sorted(lacking))}; start it with `fw run`"


def _list_empty(layout: DotenvLayout, environment: Mapping[str, str]) -> set[str]:
    """Return the secrets whose variables are empty, unless a start hook above had delivered them."""
    lines = [line for file in layout.imported for line in file.lines.values() if line.form != "value"]
    return {line.name for line in lines if environment.get(line.name) == ""} - {*list_loaded(environment)}


def _list_skipped(layout: DotenvLayout, environment: Mapping[str, str]) -> set[str]:
    """Return the secrets whose comments a reader has skipped, unless that was the loader of an outer program."""
    if DELIVERED_VARIABLE in os.environ:
        return set()
    files = [file for file in layout.imported if is_in_environment(file, environment)]
    return {name for file in files for name, line in file.lines.items() if line.form == "comment"} - environment.keys()


def _has_other_reader(environment: Mapping[str, str], outer_commands: Iterable[bytes]) -> bool:
    if any(name in environment for name in _READER_VARIABLES):
        return True
    return any(word in command for command in outer_commands for word in _READER_WORDS)
