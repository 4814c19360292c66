"""Find the variables for which tests have their own value. Only after an import does `fw run` leave those to them."""

from __future__ import annotations

import os
from collections.abc import Container, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.entries.hints import get_hint_builder
from factorywager.errors import ArgumentValueError
from factorywager.model.paths import format_path, identify_path
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.project.survey.scripts.modes import TEST, is_loaded_in, is_test_path

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.migrate import Options
    from factorywager.project.project import Project
    from factorywager.project.value_files import ValueFile


class ValueForTests(NamedTuple):
    """A variable of a dotenv file, and the path of a file that gives tests another value, such as ``.env.test``."""

    file: str
    variable: str
    setter: str


def find_test_values(
    sources: Sequence[ValueFile], variables: Container[str], project: Project | None
) -> Iterator[ValueForTests]:
    """Those of these variables that tests set themselves, in the dotenv files that the project has not imported."""
    tables = () if project is None else project.manifest.dotenvs
    imported = {identify_path(os.path.join(table.directory, file)) for table in tables for file in table.files}
    for source in sources:
        if source.path in (None, *imported) or source.format is None or source.format.name != "dotenv":
            continue
        file = str(source.given_path)
        folder, name = os.path.split(os.path.abspath(file))
        layout = DotenvLayout(DotenvTable(folder, [name]), folder)
        for value in source.values:
            if value.key in variables:
                yield from (ValueForTests(file, value.key, path) for path in _list_setters(layout, value.key))


def _list_setters(layout: DotenvLayout, variable: str) -> list[str]:
    folder = layout.table.directory
    base = layout.find_base_file(variable)
    if base is None:  # the file is a profile's, which tests do not get
        return []

    rivals = [file for file in layout.find_rivals(variable, base) if is_loaded_in(file.path, folder, {TEST})]
    paths = [file.path for file in rivals if file.lines[variable].unquoted != base.lines[variable].unquoted]
    defaults = layout.nearby.find_default_setters(variable, in_tests=True)
    return [*paths, *(path for path in defaults if is_test_path(path, folder))]


def check_test_values(session: Session, options: Options, test_values: Sequence[ValueForTests]) -> None:
    """Warn that `fw run` would override these values.

    Raises:
        ArgumentValueError: the command is to set up a project that way.
    """
    if not test_values:
        return
    file, _, setter = test_values[0]
    names = ", ".join(
        dict.fromkeys(value.variable for value in test_values if (value.file, value.setter) == (file, setter))
    )
    problem = f"under `fw run`, tests would get {names} from {file} instead of {format_path(setter)}"
    hint = f"use `{get_hint_builder(session).format_store_command('import', file)}`, which keeps them apart"
    if options.declare:
        raise ArgumentValueError(problem, hint=hint)
    undo = "undo this migration and " if options.treatment is FileTreatment.BLANK else ""
    session.output.warning(f"{problem}; {undo}{hint}")
