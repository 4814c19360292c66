"""Warn of the files that also set a secret's variable, and whose value `fw run` may override."""

import os
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.model.shell import quote_argument
from factorywager.project.dotenv.forms import find_reference_obstacle, is_store_first
from factorywager.project.survey.defaults import find_default_files_by_name
from factorywager.project.survey.scripts.workspaces import has_package

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.syntax.lines import DotenvLine
    from factorywager.project.survey.files import Survey


class SetterWarning(str):
    """The text of a warning that a file sets some of the project's `variables` too."""

    __slots__ = ("variables",)
    variables: list[str]

    def __new__(cls, path: str, variables: list[str], fix: str) -> SetterWarning:
        fact = f"{format_path(path)} also sets {join_first(variables)}"
        warning = super().__new__(cls, f"{fact}, and `fw run` may override that with the stored value; {fix}")
        warning.variables = variables
        return warning


def list_setter_warnings(
    layout: DotenvLayout, names: Collection[str], survey: Survey | None = None
) -> list[SetterWarning]:
    """A warning for each file whose value may lose to one of these secrets under `run`.  This walks the folder."""
    loaders = layout.loaders
    lines = _select_stored_lines(layout, names)
    if not lines:
        return []
    can_expand_references = bool(loaders) and find_reference_obstacle(loaders, "", has_plain=False) is None

    # With a loader such as env-cmd, the file won over every default before the import too.
    setters: dict[str, str] = {}
    if not is_store_first(loaders):
        imported = [*map(layout.resolve_path, layout.table.files)]
        setters = find_default_files_by_name(layout.table.directory, lines, imported, survey)

    names_by_path: dict[str, list[str]] = {}
    for name, line in lines.items():
        # A file such as .env.test keeps its value if `run` can turn the secret's comment into a reference.
        losing_paths = [] if can_expand_references else _list_competing_paths(layout, name)

        # A default in code keeps its value if the line is a working reference, and `run` knows of a default.
        known_to_run = layout.nearby.find_default_setters(name)
        is_default_kept = can_expand_references and line.form == "reference" and known_to_run
        if name in setters and not is_default_kept:
            losing_paths.append(setters[name])

        for path in losing_paths:
            if path not in map(layout.resolve_path, layout.table.hides):
                names_by_path.setdefault(path, []).append(name)

    warnings = []
    for path, hidden in names_by_path.items():
        if can_expand_references:
            fix = "run `fw import` to prevent it"
        elif path in setters.values() and path not in layout.nearby.find_default_setters(hidden[0], in_tests=True):
            fix = "run `fw import`, so that `fw run` takes that file into account"
        elif path not in setters.values() and has_package(os.path.dirname(path)) and _is_below(layout, path):
            fix = f"to keep the app's own value in every start, run `fw import {quote_argument(format_path(path))}`"
        else:
            fix = "to accept this, add the file to `hides` under [dotenv] in factorywager.toml"
        warnings.append(SetterWarning(path, hidden, fix))
    return warnings


def _select_stored_lines(layout: DotenvLayout, names: Iterable[str]) -> dict[str, DotenvLine]:
    """Return the lines that stand for stored values, except where a selected profile is meant to override all files."""
    lines = {}
    for name in names:
        line = layout.find_base_line(name)
        if line is not None and line.refers_to_store and not layout.is_set_by_profile(name):
            lines[name] = line
    return lines


def _list_competing_paths(layout: DotenvLayout, name: str) -> list[str]:
    """Return the other dotenv files that set a secret, except for ``.env`` and ``.env.local``, whose order is known."""
    primary = layout.find_primary_file(name)
    assert primary is not None
    # An app's own stored secret is not overridden in its folder, and `run` warns of a start above it.
    rivals = [file for file in layout.find_rivals(name, primary) if not _is_apps_secret(layout, file, name)]
    return [file.path for file in rivals if not (primary.overrides(file) or file.overrides(primary))]


def _is_apps_secret(layout: DotenvLayout, file: DotenvFile, name: str) -> bool:
    return _is_below(layout, file.path) and file not in layout.imported and file.lines[name].form != "value"


def _is_below(layout: DotenvLayout, path: str) -> bool:
    return os.path.dirname(path).startswith(layout.table.directory + os.sep)
