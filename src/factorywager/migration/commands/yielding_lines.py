"""What `import`, `setup` and `check` do about the lines that a start with a profile has made yield."""

from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError
from factorywager.project.dotenv.editing.untracked import edit_file
from factorywager.project.dotenv.editing.yielding import (
    find_misread_files,
    make_misread_error,
    remove_variables,
    restore_for_reader,
)
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.manifest.compiled import DotenvTable

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.errors import ConflictError
    from factorywager.project.resolver import Resolver


def restore_for_import(session: Session, paths: Sequence[str]) -> None:
    """Put every literal back, so that no journal has a yielding line, and no new loader has to read one."""
    with suppress(FactoryWagerError):  # the import reports a file that is too large
        files = list(filter(None, map(DotenvLayout(DotenvTable(""), "").read_file, paths)))
        with suppress(FactoryWagerError):  # there is no project yet, or the import reports it
            project = current.load_project(session, ())
            with closing(current.create_resolver(session, project)) as resolver:
                files += [file for layout in _list_layouts(resolver) for file in layout.base_files]
        for file in files:
            if file.yielding:
                session.run(edit_file(file, remove_variables))


def restore_misread(session: Session, resolver: Resolver) -> None:
    """Put the literals back in each file that has got a reader which would misread them."""
    for layout in _list_layouts(resolver):
        for file, reader in list(find_misread_files(layout)):
            session.run(restore_for_reader(layout, file, reader, session.output.note))


def find_misread_errors(resolver: Resolver) -> Iterator[ConflictError]:
    """Yield an error for each file that `restore_misread` would change."""
    for layout in _list_layouts(resolver):
        for file, reader in find_misread_files(layout):
            yield make_misread_error(file, reader, "run `fw setup` to put their plain values back")


def _list_layouts(resolver: Resolver) -> list[DotenvLayout]:
    layouts = list(resolver.dotenv.layouts)
    with suppress(FactoryWagerError):  # the command reports an app's invalid manifest
        for member in resolver.open_imported_members():
            with closing(member):
                layouts += member.dotenv.layouts[-1:]
    return layouts
