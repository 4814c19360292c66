"""Find the files of a deployment, such as ``.env.prod.db``, that are imported as development's.

Versions before 2.0 imported them so, and recorded no profile. They work that way until they are imported again.
"""

import os
from typing import TYPE_CHECKING, NamedTuple

from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.model.shell import quote_argument
from factorywager.project.dotenv.syntax.file_names import USUAL_NAMES, find_file_mode
from factorywager.project.dotenv.syntax.profile_names import suggest_deployment

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout


class MisfiledFile(NamedTuple):
    """One such file.

    Attributes:
        listed_path: its path in the manifest.
        profile: the one that its name suggests, or `UNCLEAR`.
        names: the stored secrets that it has a line for.
        exclusive: those of them that no file of development has.
    """

    file: DotenvFile
    listed_path: str
    profile: str
    names: list[str]
    exclusive: list[str]

    def advise(self) -> str:
        """Return the clause that says how to give the file its profile."""
        command = f"fw import {quote_argument(format_path(self.file.path))}"
        move = f"to move them to {self.profile}, run `{command}`"
        if not self.profile:
            move = f"to move them to a profile, run `{command} --profile NAME`"
        return f"{move}; if they are development's, run `{command} --profile default`"

    def describe(self) -> str:
        """Return the warning of `check`."""
        return (
            f"{format_path(self.file.path)} was imported as development's, so every command and teammate may get "
            f"{join_first(self.names)}; {self.advise()}"
        )


def find_misfiled(layout: DotenvLayout, named: str | None = None) -> list[MisfiledFile]:
    """Return a layout's misfiled files that have stored secrets.

    Args:
        named: a profile that the user has named, which makes a name such as ``.env.eu.db`` clear.
    """
    suggested = _suggest_profiles(layout, named)
    if not suggested:
        return []

    base_files = [file for file in layout.imported if file.mode is None]
    for_development = {name for file in base_files if file.path not in suggested for name in _list_stored(layout, file)}
    misfiled = []
    for file in base_files:
        if file.path in suggested and (names := _list_stored(layout, file)):
            exclusive = [name for name in names if name not in for_development]
            misfiled.append(MisfiledFile(file, *suggested[file.path], names, exclusive))
    return misfiled


def describe_misfiled(layout: DotenvLayout) -> list[str]:
    """Return the warnings of `check`. A clone that lacks such a file cannot tell which secrets were in it."""
    absent = [path for path in _suggest_profiles(layout, None) if not os.path.lexists(path)]
    return [file.describe() for file in find_misfiled(layout)] + [
        f"{path} was imported as development's, so every teammate may get its secrets, and a server may lack them; "
        f"have whoever has that file run `fw import {quote_argument(path)}`"
        for path in map(format_path, absent)
    ]


def _suggest_profiles(layout: DotenvLayout, named: str | None) -> dict[str, tuple[str, str]]:
    """Return the listed path and the profile of each file whose name is a deployment's, by its absolute path."""
    modes = [find_file_mode(layout.table, path) for path in layout.table.files]
    profiles = set(filter(None, [*modes, named]))
    suggested = {}
    for path in layout.table.files:
        if path in USUAL_NAMES or path in layout.table.profiles:
            continue
        if (profile := suggest_deployment(path, profiles)) is not None:
            suggested[layout.resolve_path(path)] = path, profile
    return suggested


def _list_stored(layout: DotenvLayout, file: DotenvFile) -> list[str]:
    return [name for name, line in file.lines.items() if line.form != "value" and name in layout.table.variables]
