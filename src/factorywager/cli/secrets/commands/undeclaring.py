"""Remove a variable from the manifest when its secret is deleted, so that `run` stops requiring it."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING

from ....errors import ArgumentValueError, FactoryWagerError
from ...project import current
from ...project.declaration_removal import DeclarationRemoval, plan_removal
from .. import naming
from ..declaration_rules import warn_if_required
from ..remaining_values import find_used_place, has_any_value

if TYPE_CHECKING:
    from ....model import Ref
    from ...session import Session


def plan_declaration_removal(session: Session, name: str) -> DeclarationRemoval:
    """Prepare the removal of the variable that a name means.

    Raises:
        ArgumentValueError: it is not declared.
        ConflictError: the manifests mention it elsewhere too, or cannot be edited.
    """
    declaration = naming.find_named_declaration(session, name)
    if declaration is None:
        raise ArgumentValueError("no variable with this name is declared in the manifest", hint="omit --undeclare")
    return plan_removal(session, declaration.variable, hint="edit the manifest by hand, and omit --undeclare")


def offer_declaration_removal(session: Session, ref: Ref, *, may_ask: bool) -> DeclarationRemoval | None:
    """After a deletion, ask whether to remove a required variable that has no value left; if it stays, warn of it."""
    variable = naming.find_declared_variable(session, ref)
    if variable is not None and not session.dry_run:
        manifest = current.project(session).manifest
        with suppress(FactoryWagerError):  # the warning's command explains it
            if (used := find_used_place(session, variable)) is not None and used.kind != "env":
                return None  # `run` keeps working
            asks = may_ask and session.can_prompt_at_terminal and manifest.requires(manifest.declarations[variable])
            if asks and not has_any_value(session, variable):
                plan = plan_declaration_removal(session, variable)
                file = os.path.relpath(plan.change.path)
                if session.prompts.confirm(f"`fw run` requires {variable}. Also remove it from {file}?"):
                    return plan
    warn_if_required(session, ref)
    return None
