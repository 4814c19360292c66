"""Advise the users of direnv and mise, which read a dotenv file before `fw run` starts, and so without its secrets."""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.survey.files import read_text, remove_comments
from factorywager.project.survey.loaders.tools import MISE, Tool

from .side_notes import SideNote
from .start_warnings import add_profile_option

if TYPE_CHECKING:
    from factorywager.project.survey.readers import RepositorySurvey

    from .planning import SecretMove

# The hook helps only above the first line that may load a dotenv file.
_HOOK_OR_LOADING: Final = r"\buse[ _]factorywager\b|\bdotenv|(?:\bsource|(?<!\S)\.) +\S*\.env\b"
# `$NAME` and `env_vars_required NAME` for direnv, and `{{env.NAME}}` for mise.
_USED: Final = r"(?:\$\{?|\benv\.)(\w+)|\benv_vars_required (.+)"


def describe_shell_settings(
    survey: RepositorySurvey, moves: Iterable[SecretMove], run_command: str, profile: str | None
) -> Iterator[str | SideNote]:
    """A side note for each ``.envrc`` or ``mise.toml`` that loads these secrets; a warning if `fw run` is not enough.

    Args:
        profile: the one that files without a mode are imported into.
    """
    find_settings = cache(survey.find_shell_settings)
    moves_by_settings: dict[tuple[str, Tool], list[SecretMove]] = {}
    for move in moves:
        for settings in find_settings(move.file.path).items():
            moves_by_settings.setdefault(settings, []).append(move)

    for (path, tool), loaded in moves_by_settings.items():
        text = remove_comments(read_text(path))
        if _has_hook(text):
            continue
        files = join_first(list(dict.fromkeys(move.file.display_path for move in loaded)))
        names = join_first(list(dict.fromkeys(move.found.key for move in loaded)))
        warning = (
            f"{format_path(path)}: {tool.title} reads {files} before `fw run` starts, so your app and the values that "
            f"{tool.title} builds may lack {names}; {_advise_on_start(path, tool, run_command, profile)}"
        )
        yield warning if _fails_under_run(text, loaded) else SideNote(warning, [format_path(path)], tool.title)


def _has_hook(text: str) -> bool:
    first = re.search(_HOOK_OR_LOADING, text)
    return first is not None and first[0].startswith("use")


def _fails_under_run(text: str, moves: Sequence[SecretMove]) -> bool:
    """`fw run` repairs the empty variables of ``.env``, but not those of a mode's file, or what was made of them."""
    used = " ".join(map("".join, re.findall(_USED, text))).split()
    return any(move.file.mode is not None or move.found.key in used for move in moves)


def _advise_on_start(path: str, tool: Tool, run_command: str, profile: str | None) -> str:
    run = add_profile_option(run_command, profile)
    folder = format_path(os.path.dirname(path))
    where = "" if folder == os.curdir else f" in {folder}"
    if tool is MISE:
        return f"start your app with `{run} -- mise exec -- COMMAND`{where}"
    hook = "use factorywager" if profile is None else f"use factorywager {profile}"
    return (
        f"start your app with `{run} -- direnv exec . COMMAND`{where}, or make `{hook}` the file's first line, "
        "which `fw help hook` explains"
    )
