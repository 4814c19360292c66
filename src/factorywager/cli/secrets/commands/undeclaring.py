"""`DeclarationRemoval`: remove a variable from the manifest when its secret is deleted, so that `run` stops
requiring it.
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from ....errors import ArgumentValueError, ConflictError, FactoryWagerError
from ...project import current
from .. import naming
from ..declaration_rules import warn_if_required
from ..remaining_values import find_used_place, has_any_value

if TYPE_CHECKING:
    from ....model import Ref
    from ....project.manifest_file import ManifestChange
    from ...session import Session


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
        from ....project.permission_keeping import keep_permission

        with keep_permission(self.variable, session.settings.profiles):
            self.change.write(dry_run=session.dry_run)
        removed = "would remove" if session.dry_run else "removed"
        rest = f"; also remove its line from {', '.join(self.files)}" if self.files else ""
        return [f"{removed} {self.variable} from {os.path.relpath(self.change.path)}{rest}"]


def plan_declaration_removal(session: Session, name: str) -> DeclarationRemoval:
    """Prepare the removal of the variable that a name means.

    Raises:
        ArgumentValueError: it is not declared.
        ConflictError: the manifests mention it elsewhere too, or cannot be edited.
    """
    from ....project.manifest.writing import UneditableManifestError, remove_declaration
    from ....project.manifest_file import read_manifest_file

    project, declaration = current.project(session), naming.find_named_declaration(session, name)
    if declaration is None:
        raise ArgumentValueError("no variable with this name is declared in the manifest", hint="omit --undeclare")
    project.require_checked_out()
    variable, hint = declaration.variable, "edit the manifest by hand, and omit --undeclare"
    files = [read_manifest_file(path) for path in project.present if path.endswith(".toml")]
    file = next((each for each in files if variable in _read_table(each.text, each.below).get("secrets", {})), None)
    if file is None:
        raise ConflictError(f"cannot find the declaration of {variable}", hint=hint)
    try:
        text = remove_declaration(file.text, variable, file.below)
    except UneditableManifestError as error:
        raise ConflictError(f"{file.display_path}: {error}", hint=hint) from None
    for each in files:  # a scope, a composed value or an override would be left without it
        if re.search(rf"\b{variable}\b", repr(_read_table(text if each is file else each.text, each.below))):
            raise ConflictError(f"{variable} is also used elsewhere in {each.display_path}", hint=hint)
    imported = (each for layout in current.resolver(session).dotenv.layouts for each in layout.imported)
    marked = [each.path for each in imported if (line := each.lines.get(variable)) and line.form != "value"]
    return DeclarationRemoval(variable, file.plan_change(text), list(map(os.path.relpath, marked)))


def offer_declaration_removal(session: Session, ref: Ref, *, may_ask: bool) -> DeclarationRemoval | None:
    """After a deletion, ask whether to remove a required variable that has no value left; if it stays, warn of it."""
    variable = naming.find_declared_variable(session, ref)
    if variable is not None and not session.dry_run:
        manifest = current.project(session).manifest
        with suppress(FactoryWagerError):  # the warning's command explains it
            if (used := find_used_place(session, variable)) is not None and used.kind != "env":
                return None  # `run` keeps working
            asks = may_ask and session.at_terminal and manifest.requires(manifest.declarations[variable])
            if asks and not has_any_value(session, variable):
                plan = plan_declaration_removal(session, variable)
                file = os.path.relpath(plan.change.path)
                if session.prompts.confirm(f"`fw run` requires {variable}. Also remove it from {file}?"):
                    return plan
    warn_if_required(session, ref)
    return None


def _read_table(text: str, table_path: Sequence[str]) -> Any:
    import tomllib

    table: Any = tomllib.loads(text.replace("\r\n", "\n"))
    for name in table_path:
        table = table.get(name, {})
    return table
