"""`DeclarationRemoval`: remove a variable from the manifest, so that `run` stops requiring it."""

import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple
lazy import tomllib

from factorywager.errors import ConflictError
from factorywager.model.paths import format_path
from factorywager.project.location import is_within
lazy from factorywager.formats.structured.toml_editing import UneditableTomlError
lazy from factorywager.project.manifest.writing import remove_declaration
lazy from factorywager.project.manifest_file import lock_project_files, read_manifest_file
lazy from factorywager.project.permission_keeping import keep_permission

from . import current
lazy from .inherited_links import list_inheriting_layouts
lazy from .unlinking import describe_removal, remove_links

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.manifest_file import ManifestChange, ManifestFile


class DeclarationRemoval(NamedTuple):
    """The removal of a declaration, not yet written.

    Attributes:
        layout: the dotenv files, which lose the variable's comment or reference.
        keys: the declaration, as the manifest has it.
    """

    variable: str
    change: ManifestChange
    layout: DotenvLayout | None
    keys: Mapping[str, Any]

    def list_files(self) -> list[str]:
        """Return the files that `apply` changes, for a message."""
        files = self.layout.imported if self.layout else ()
        lines = [(file, file.lines.get(self.variable)) for file in files]
        linked = [format_path(file.path) for file, line in lines if line is not None and line.refers_to_store]
        return [format_path(self.change.path), *linked]

    def apply(self, session: Session) -> str:
        """Write the manifest and the dotenv files, and return a note about that."""
        name = self.variable
        with session.run(lock_project_files(session.start_deadline(), dry_run=session.dry_run)):
            change = plan_removal(session, name, hint="try again").change  # another command may have come first
            change.write(dry_run=True)
            # The lines go first: only a variable that is still declared can be removed again after a kill.
            files = [] if self.layout is None else remove_links(session, self.layout, name, every_profile=True)
            if current.project(session).manifest.members:
                for layout in list_inheriting_layouts(current.resolver(session), name):
                    files += remove_links(session, layout, name)
            with keep_permission(name, session.settings.profiles):
                change.write(dry_run=session.dry_run)
        return describe_removal(session, name, [format_path(change.path), *files])


def require_only_in(session: Session, variable: str, profiles: Sequence[str]) -> str:
    """Let all other profiles do without a variable, and return a note.

    Raises:
        ConflictError: the manifest cannot be edited.
    """
    file = _find_declaring_file(_read_manifests(session, variable), variable, hint="")
    with keep_permission(variable, session.settings.profiles):
        file.plan_keys(variable, {"required": list(profiles) or False}).write(dry_run=session.dry_run)
    stays = f"{variable} {'would stay' if session.dry_run else 'stays'} declared"
    if profiles:
        return f"{stays} for {', '.join(profiles)}. To finish, repeat the command with `--profile {profiles[0]}`."
    return f"{stays} as optional. To remove it, run `fw project remove {variable}`."


def plan_removal(session: Session, variable: str, *, hint: str) -> DeclarationRemoval:
    """Prepare the removal of a declared variable.

    Args:
        hint: what to do if it cannot be removed.

    Raises:
        ConflictError: the manifests mention it elsewhere too, or cannot be edited.
    """
    files = _read_manifests(session, variable)
    file = _find_declaring_file(files, variable, hint=hint)
    try:
        text = remove_declaration(file.text, variable, file.parent_tables)
    except UneditableTomlError as error:
        raise ConflictError(f"{file.display_path}: {error}", hint=hint) from None

    for other in files:  # a scope, a composed value or an override would be left without it
        if re.search(rf"\b{variable}\b", repr(_read_table(text if other is file else other.text, other.parent_tables))):
            raise ConflictError(f"{variable} is also used elsewhere in {other.display_path}", hint=hint)

    layout = current.resolver(session).dotenv.layout_by_variable.get(variable)
    keys = _read_table(file.text, file.parent_tables)["secrets"][variable]
    return DeclarationRemoval(variable, file.plan_change(text), layout, keys)


def _read_manifests(session: Session, variable: str) -> list[ManifestFile]:
    """Return the project's manifests, but not those above an app that has its own variable of the same name."""
    project = current.project(session)
    project.require_checked_out()
    files = [read_manifest_file(path) for path in project.existing_paths if path.endswith(".toml")]
    own_files = [file for file in files if is_within(file.path, project.directory)]
    other_files = [file for file in files if file not in own_files]

    if not _is_declared_in(other_files, variable):
        return files
    if not _is_declared_in(own_files, variable):
        return files

    # Both declare the name. They mean two variables only if the app has its own entries for it.
    is_app = project.directory != project.root
    if is_app and project.manifest.is_home_of(variable):
        return own_files
    return files


def _is_declared_in(files: Sequence[ManifestFile], variable: str) -> bool:
    return any(_declares(file, variable) for file in files)


def _declares(file: ManifestFile, variable: str) -> bool:
    return variable in _read_table(file.text, file.parent_tables).get("secrets", {})


def _find_declaring_file(files: Sequence[ManifestFile], variable: str, *, hint: str) -> ManifestFile:
    for file in files:
        if _declares(file, variable):
            return file
    raise ConflictError(f"cannot find the declaration of {variable}", hint=hint)


def _read_table(text: str, table_path: Sequence[str]) -> Any:
    table: Any = tomllib.loads(text.replace("\r\n", "\n"))
    for name in table_path:
        table = table.get(name, {})
    return table
