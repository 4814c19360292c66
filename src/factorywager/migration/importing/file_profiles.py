"""Choose the profile of an imported file whose name is not just ``.env.PROFILE``."""

import os
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from factorywager.model.paths import make_relative_path
from factorywager.model.shell import quote_argument
from factorywager.project.dotenv.syntax.file_names import LOCAL_SUFFIX, parse_mode
from factorywager.project.dotenv.syntax.profile_names import UNCLEAR, suggest_profile

if TYPE_CHECKING:
    from .reading import ImportFile
    from .targets import ImportTarget


def assign_profiles(
    target: ImportTarget, files: Sequence[ImportFile], nearby: Iterable[str], selected: str | None
) -> list[ImportFile]:
    """Return the files with their profiles. One whose profile is unclear keeps its secrets.

    Args:
        nearby: the paths of the repository's dotenv files.
        selected: the profile that the user has named, which may be the default one.
    """
    folders = {os.path.dirname(file.path) for file in files}
    modes = [parse_mode(os.path.basename(path)) for path in nearby if os.path.dirname(path) in folders]
    known = {*filter(None, modes), *(() if target.project is None else target.project.profiles)}
    return [_assign_profile(target, file, known, selected) for file in files]


def format_listed_path(path: str, folder: str) -> str:
    """Return a path as a folder's manifest has it."""
    return make_relative_path(path, folder).replace(os.sep, "/")


def _assign_profile(target: ImportTarget, file: ImportFile, known: set[str], selected: str | None) -> ImportFile:
    table = target.dotenv_table
    path = format_listed_path(file.path, target.folder)

    # The entries of an imported file are where they are, and its .local file goes with it.
    for listed in (path, path.removesuffix(LOCAL_SUFFIX), path + LOCAL_SUFFIX):
        if listed in table.files:
            return file._replace(profile=table.profiles.get(listed))

    profile = suggest_profile(path, known)
    if profile is None:
        return file
    if selected is not None or profile != UNCLEAR:
        return file._replace(profile=selected or profile)
    command = f"fw import {quote_argument(file.display_path)}"
    return file._replace(
        exclusion=f"its name does not show its profile; run `{command} --profile NAME`, where `default` is development"
    )
