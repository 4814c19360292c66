"""`DeclarationRemoval`: remove a variable from the manifest, so that `run` stops requiring it."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from ...errors import ConflictError
from . import current

if TYPE_CHECKING:
    from ...project.manifest_file import ManifestChange
    from ..session import Session


class DeclarationRemoval(NamedTuple):
    """The removal of a declaration, not yet written.

    Attributes:
        files: the imported files that have a comment or a reference for the variable.
    """

    variable: str
    change: ManifestChange
    files: Sequence[str]

    def apply(self, session: Session) -> list[str]:
        """Write the manifest, and return the notes about it."""
        from ...project.permission_keeping import keep_permission

        with keep_permission(self.variable, session.settings.profiles):
            self.change.write(dry_run=session.dry_run)
        removed = "Would remove" if session.dry_run else "Removed"
        rest = f" Also remove its line from {', '.join(self.files)}." if self.files else ""
        return [f"{removed} {self.variable} from {os.path.relpath(self.change.path)}.{rest}"]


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
    imported = (each for layout in current.resolver(session).dotenv.layouts for each in layout.imported)
    marked = [each.path for each in imported if (line := each.lines.get(variable)) and line.form != "value"]
    return DeclarationRemoval(variable, file.plan_change(text), list(map(os.path.relpath, marked)))


def _read_table(text: str, table_path: Sequence[str]) -> Any:
    import tomllib

    table: Any = tomllib.loads(text.replace("\r\n", "\n"))
    for name in table_path:
        table = table.get(name, {})
    return table
