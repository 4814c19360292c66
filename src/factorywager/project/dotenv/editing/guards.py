"""Decide which references get the guard that stops Compose without `run`, and what `run` does about it.

A guard has a variable of its own, which `run` sets to nothing.  podman-compose and docker-compose 1 read the file with
python-dotenv, which would lose the secret in ``${FW_KEY_…?message}``, but takes a separate guard for an empty text.
"""

import os
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import format_path
from factorywager.project.dotenv.syntax.lines import GUARD, GUARD_VARIABLE
from factorywager.project.dotenv.syntax.loaders import LOADERS
lazy from factorywager.project.survey.defaults import list_compose_defaults

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest

GUARD_EFFECT: Final = "every Compose command now needs `fw run`, also `ps`, `logs`, `exec` and `down`"


def find_names_to_guard(path: str, loaders: Collection[str]) -> set[str]:
    """The variables of a dotenv file that a Compose file beside it gives a default, if Compose is its only loader."""
    folder, name = os.path.split(path)
    if name != ".env" or not loaders or _list_other_loaders(loaders):
        return set()
    return list_compose_defaults(folder)


def lift_guards(layout: DotenvLayout, request: DeliveryRequest, delivered: Collection[str]) -> dict[str, str]:
    """The variable that lets Compose read these files, if one has a guard, even on a line that a later one overrides.

    Args:
        delivered: the variables that are set.  `run` sets every reference's, but a shell gets no protected secret.
    """
    files = [file for file in layout.imported if GUARD in file.text]
    for file in files:
        if warning := describe_misread_guards(file, layout.table.loaders):
            request.warn(warning)
    guarded = [file.lines[name].text for file in files for name in list_guarded(file)]
    is_complete = all(variable in delivered or variable in request.environment for variable in guarded)
    return {GUARD_VARIABLE: ""} if files and is_complete else {}


def describe_misread_guards(file: DotenvFile, loaders: Iterable[str]) -> str | None:
    """A warning if a file has guards although Compose is no longer its only loader."""
    names = list_guarded(file)
    if not names or not _list_other_loaders(loaders):
        return None
    return (
        f"{format_path(file.path)} has {', '.join(names)} in a form that is only for Compose, and another dotenv "
        "loader may misread it; run `fw import` to update the file"
    )


def list_guarded(file: DotenvFile) -> list[str]:
    """The variables whose references have a guard."""
    return [name for name, line in file.lines.items() if line.is_guarded]


def _list_other_loaders(loaders: Iterable[str]) -> list[str]:
    return [name for name in loaders if name not in LOADERS or not LOADERS[name].is_compose]
