"""Find the variables for which tests have their own value. Only after an import does `fw run` leave those to them."""

import os
from collections.abc import Container, Iterator, Sequence
from functools import cache
from itertools import filterfalse
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.entries.hints import get_hint_builder
from factorywager.errors import ArgumentValueError
from factorywager.formats.structured.toml_editing import get_value, parse_document
from factorywager.model.paths import format_path, identify_path
from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
from factorywager.project.dotenv.syntax.file_names import USUAL_NAMES
from factorywager.project.dotenv.syntax.loaders import LOADERS, UNKNOWN
from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.manifest_file import find_manifest_in
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.project.survey.readers import RepositorySurvey
from factorywager.project.survey.scripts.modes import TEST, is_loaded_in, is_test_path

from .dotenv_import import is_plain_dotenv

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.migrate import Options
    from factorywager.project.project import Project
    from factorywager.project.value_files import ValueFile

    from .destination import MigrationDestination


class ValueForTests(NamedTuple):
    """A variable of a dotenv file, and the path of a file that gives tests another value, such as ``.env.test``.

    Attributes:
        file: empty if no dotenv file has the value.
    """

    file: str
    variable: str
    setter: str


def find_test_values(
    sources: Sequence[ValueFile], variables: Container[str], project: Project | None
) -> Iterator[ValueForTests]:
    """Those of these variables that tests set themselves, in the dotenv files that the project has not imported."""
    imported = _list_imported(project)
    for source in filter(_is_dotenv_file, sources):
        if source.path in imported:
            continue
        file = str(source.given_path)
        folder, name = os.path.split(os.path.abspath(file))
        layout = DotenvLayout(DotenvTable(folder, [name]), folder)
        for value in source.values:
            if value.key in variables:
                yield from (ValueForTests(file, value.key, path) for path in _list_setters(layout, value.key))


def find_copied_test_values(
    sources: Sequence[ValueFile], declared: Container[str], destination: MigrationDestination
) -> Iterator[ValueForTests]:
    """The same for a pipe or another format, which may repeat a value of the folder's files, as `cat .env |` does."""
    if destination.service != destination.base_service:  # a profile's values, which tests do not get
        return

    copies = [value for source in filterfalse(_is_dotenv_file, sources) for value in source.values]
    layout = DotenvLayout(DotenvTable(destination.folder, USUAL_NAMES), destination.folder)
    imported = _list_imported(destination.project)
    served = _list_served(destination.project, layout, declared)
    open_survey = cache(lambda: RepositorySurvey(destination.folder))
    for value in copies:
        variable = value.label or value.key
        if variable not in declared:
            continue
        base = layout.find_base_file(variable)
        if base is not None and base.lines[variable].unquoted == value.value:
            setters = () if identify_path(base.path) in imported else _list_setters(layout, variable)
            yield from (ValueForTests(format_path(base.path), variable, path) for path in setters)
        elif variable not in served:
            for rival in _list_test_rivals(layout, variable, value.value):
                if _loses_to_environment(open_survey(), rival):
                    yield ValueForTests("", variable, rival.path)


def _list_test_rivals(layout: DotenvLayout, name: str, value: str) -> list[DotenvFile]:
    """Return the files such as ``.env.test`` that give tests another value for a variable."""
    files = [file for file in layout.find_rivals(name, None) if is_loaded_in(file.path, layout.table.directory, {TEST})]
    return [file for file in files if file.lines[name].unquoted != value]


def _loses_to_environment(survey: RepositorySurvey, file: DotenvFile) -> bool:
    """Whether a known loader reads a file, and prefers a variable that is set already."""
    names = {reader.loader for reader in survey.find_readers(file.path)} - {UNKNOWN}
    loaders = filter(None, map(LOADERS.get, names))
    return any(not (loader.overrides or loader.ignores_environment) for loader in loaders)


def _list_served(project: Project | None, layout: DotenvLayout, declared: Container[str]) -> Container[str]:
    """Return the variables for which `fw run` will give tests the right value."""
    if project is None:
        return ()
    file = find_manifest_in(project.directory)
    tables = {} if file is None else get_value(parse_document(file.text), file.parent_tables)
    if "dotenv" in tables and "variables" not in tables["dotenv"]:  # it governs the new ones too
        return declared
    # A CI job has no file of its own, and stores the project's values in order to give them to its tests.
    if not layout.imported:
        return project.manifest.declarations
    return {name for dotenv in project.manifest.dotenvs for name in dotenv.variables}


def _is_dotenv_file(source: ValueFile) -> bool:
    return source.path is not None and source.format is not None and source.format.name == "dotenv"


def _list_imported(project: Project | None) -> set[str]:
    tables = () if project is None else project.manifest.dotenvs
    return {identify_path(os.path.join(table.directory, file)) for table in tables for file in table.files}


def _list_setters(layout: DotenvLayout, variable: str) -> list[str]:
    folder = layout.table.directory
    base = layout.find_base_file(variable)
    if base is None:  # the file is a profile's, which tests do not get
        return []

    paths = [file.path for file in _list_test_rivals(layout, variable, base.lines[variable].unquoted)]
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
    problem = f"under `fw run`, tests would get {names} from {file or 'the input'} instead of {format_path(setter)}"
    hint = f"use `{get_hint_builder(session).format_store_command('import', file or '.env')}`, which keeps them apart"
    if not file:
        hint = f"put {names} in .env and {hint}; for the other secrets, run this again with `--except NAME`"
    elif options.format is not None and not is_plain_dotenv(session, file):  # the import has no --format
        hint = f"give {file} a name that ends in .env and use `fw import` with it, which keeps them apart"
    if options.declare:
        raise ArgumentValueError(problem, hint=hint)
    undo = "undo this migration and " if options.treatment is FileTreatment.BLANK else ""
    session.output.warning(f"{problem}; {undo}{hint}")
