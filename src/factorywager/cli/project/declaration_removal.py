"""`DeclarationRemoval`: remove a variable from the manifest, so that `run` stops requiring it."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from ...errors import ConflictError, FactoryWagerError
from ...project.location import is_within
from . import current

if TYPE_CHECKING:
    from ...project.dotenv.layout import DotenvLayout
    from ...project.manifest_file import ManifestChange
    from ..session import Session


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

    def apply(self, session: Session) -> list[str]:
        """Write the manifest and the dotenv files, and return the notes about them."""
        from ...project.permission_keeping import keep_permission

        with keep_permission(self.variable, session.settings.profiles):
            self.change.write(dry_run=session.dry_run)
        removed = "Would remove" if session.dry_run else "Removed"
        note = f"{removed} {self.variable} from {os.path.relpath(self.change.path)}."
        if self.layout is None:
            return [note]
        return [note, *remove_links(session, self.layout, self.variable, every_profile=True)]


def remove_links(session: Session, layout: DotenvLayout, variable: str, *, every_profile: bool = False) -> list[str]:
    """Remove a variable's comments and references from the imported files, and return a note for each file."""
    from ...project.dotenv.linking import plan_unlink

    notes = []
    for file in layout.imported:
        if not is_within(file.real_path, layout.search_root) or (file.mode is not None and not every_profile):
            continue
        path = os.path.relpath(file.path)
        try:
            change = plan_unlink(file, variable)
            if change is not None:
                change.write(dry_run=session.dry_run)
                notes.append(f"{'Would remove' if session.dry_run else 'Removed'} the line of {variable} from {path}.")
        except FactoryWagerError as error:
            session.output.warning(f"could not remove the line of {variable} from {path}: {error.message}")
    return notes


def plan_removal(session: Session, variable: str, *, hint: str) -> DeclarationRemoval:
    """Prepare the removal of a declared variable.

    Args:
        hint: what to do if it cannot be removed.

    Raises:
        ConflictError: the manifests mention it elsewhere too, or cannot be edited.
    """
    from ...project.manifest.writing import UneditableManifestError, remove_declaration
    from ...project.manifest_file import read_manifest_file

    project = current.project(session)
    project.require_checked_out()
    files = [read_manifest_file(path) for path in project.existing_paths if path.endswith(".toml")]
    file = next(
        (each for each in files if variable in _read_table(each.text, each.parent_tables).get("secrets", {})), None
    )
    if file is None:
        raise ConflictError(f"cannot find the declaration of {variable}", hint=hint)
    try:
        text = remove_declaration(file.text, variable, file.parent_tables)
    except UneditableManifestError as error:
        raise ConflictError(f"{file.display_path}: {error}", hint=hint) from None
    for each in files:  # a scope, a composed value or an override would be left without it
        if re.search(rf"\b{variable}\b", repr(_read_table(text if each is file else each.text, each.parent_tables))):
            raise ConflictError(f"{variable} is also used elsewhere in {each.display_path}", hint=hint)
    layout = current.resolver(session).dotenv.layout_by_variable.get(variable)
    keys = _read_table(file.text, file.parent_tables)["secrets"][variable]
    return DeclarationRemoval(variable, file.plan_change(text), layout, keys)


def _read_table(text: str, table_path: Sequence[str]) -> Any:
    import tomllib

    table: Any = tomllib.loads(text.replace("\r\n", "\n"))
    for name in table_path:
        table = table.get(name, {})
    return table
