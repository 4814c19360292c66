"""Find the apps of a monorepo that have no manifest, and whose plaintext ``.env`` has a value of its own."""

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.model.paths import get_current_directory
from factorywager.project.dotenv.syntax.file_names import USUAL_NAMES
from factorywager.project.dotenv.values import is_sample
from factorywager.project.location import has_manifest, is_within
lazy from factorywager.project.survey.app_loaders import is_loaded_by_app
lazy from factorywager.project.survey.scripts.modes import list_scripts
lazy from factorywager.project.survey.scripts.tested_apps import find_app

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.resolver import Resolver

    from .started_command import StartedCommand


def find_unimported_owners(root: Resolver, values: Mapping[str, str], command: StartedCommand) -> dict[str, list[str]]:
    """Return, by an app's folder, those of the root's plain variables that would replace a value of the app's."""
    owners: dict[str, list[str]] = {}
    for name, value in values.items():
        layout = root.dotenv.layout_by_variable.get(name)
        # If the root's file has a loader, that chooses between the lines. A selected profile's value is for every app.
        if layout is None or layout.loaders or layout.is_set_by_profile(name):
            continue
        for file in layout.find_rivals(name, layout.find_primary_file(name)):
            has_own_value = _is_unimported_app_s(root, layout, file, command) and _has_other_value(
                layout, file, name, value
            )
            if has_own_value and _can_go_without(name, file, command.argv):
                owners.setdefault(os.path.dirname(file.path), []).append(name)
    return owners


def _is_unimported_app_s(root: Resolver, layout: DotenvLayout, file: DotenvFile, command: StartedCommand) -> bool:
    folder = os.path.dirname(file.path)
    if not _is_chosen(layout, file, command) or file in layout.imported or layout.may_override(file):
        return False
    directory = root.project.directory
    if not is_within(folder, directory) or has_manifest(folder):
        return False
    return find_app(folder, directory) == folder


def _is_chosen(layout: DotenvLayout, file: DotenvFile, command: StartedCommand) -> bool:
    """Whether an app's loader would choose a file for this command. The router has decided on those of tests."""
    if file.mode is None:
        return os.path.basename(file.path) in USUAL_NAMES
    return file.mode == "development" or command.is_used_by_build(file)


def _can_go_without(name: str, file: DotenvFile, argv: Sequence[str]) -> bool:
    """Whether a loader sets a variable from an app's file, and the command line does not use it before that."""
    if any(name in text for text in (*argv, *list_scripts(argv, get_current_directory(), with_hooks=True))):
        return False
    return is_loaded_by_app(os.path.dirname(file.path), file.path)


def _has_other_value(layout: DotenvLayout, file: DotenvFile, name: str, value: str) -> bool:
    line = file.lines[name]
    return line.form == "value" and line.unquoted != value and not is_sample(layout, line)
