"""Remove or rename a variable's comments and references in the imported dotenv files."""

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_with_and
from factorywager.project.dotenv.editing.linking import plan_edit
from factorywager.project.dotenv.editing.rewriting import remove_link, rename_link, rename_uses
from factorywager.project.dotenv.values import list_built_lines
from factorywager.project.location import is_within

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout


def remove_links(session: Session, layout: DotenvLayout, variable: str, *, every_profile: bool = False) -> list[str]:
    """Remove a variable's lines from the selected profile's files, and return those that had one, for a message."""
    files = layout.imported if every_profile else layout.list_profile_files()
    edited = [file for file in files if _remove_line(session, layout, file, variable)]
    layout.reload()
    if any(file.mode is None for file in edited):  # else a profile inherits the variable
        _warn_of_uses(session, layout.imported, variable)
    return [format_path(file.path) for file in edited]


def describe_removal(session: Session, variable: str, files: Sequence[str]) -> str:
    """Say that a variable was taken out of these files."""
    return f"{'Would remove' if session.dry_run else 'Removed'} {variable} from {join_with_and(files)}."


def rename_links(
    session: Session, layout: DotenvLayout, old: str, new: str, entry: str, kept: Collection[str | None]
) -> None:
    """Rename a variable in the files of every profile but the kept ones, and name the lines that are built from it.

    Raises:
        FactoryWagerError: a file cannot be changed.
    """
    for file in layout.imported:
        if file.mode in kept or old not in file.text or not is_within(file.real_path, layout.search_root):
            continue
        if change := plan_edit(file, lambda raw: rename_uses(rename_link(raw, old, new, entry), old, new)):
            change.write(dry_run=session.dry_run)
        edited = layout.read_file(file.path) or file
        for line in list_built_lines([file], old):
            verb = "would use" if session.dry_run else "now uses"
            session.output.note(f"{line.name} in {edited.format_location(line.name)} {verb} {new}.")
    layout.reload()
    _warn_of_uses(session, [file for file in layout.imported if file.mode in kept and old not in file.lines], old)


def _remove_line(session: Session, layout: DotenvLayout, file: DotenvFile, variable: str) -> bool:
    """Take a variable's line out of a file, and return whether it had one."""
    if variable not in file.text or not is_within(file.real_path, layout.search_root):
        return False
    try:
        change = plan_edit(file, lambda raw: remove_link(raw, variable))
        if change is None:
            return False
        change.write(dry_run=session.dry_run)
    except FactoryWagerError as error:
        session.output.warning(f"could not change the line of {variable} in {format_path(file.path)}: {error.message}")
        return False
    return True


def _warn_of_uses(session: Session, files: Sequence[DotenvFile], variable: str) -> None:
    for file in files:
        for line in list_built_lines([file], variable):
            location = file.format_location(line.name)
            session.output.warning(f"{line.name} is still built from {variable}; update {location}")
