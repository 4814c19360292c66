"""Check an entry against its declarations in the manifest, for commands that change or delete it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...model.fields import InvalidValueError
from ...model.storable import require_storable
from ...project.manifest import conversion
from .naming import find_declared_variable, find_project, list_declarations

if TYPE_CHECKING:
    from ...model import Ref, Secret
    from ...project.manifest.compiled import Declaration
    from ..session import Session


def find_value_problem(declaration: Declaration, value: Secret) -> str | None:
    """Return why a value is invalid, as a clause that reveals no part of it; ``None`` if it is valid."""
    try:
        with value.bytes as view:
            raw = bytes(view)
        conversion.validate_value(declaration, conversion.extract_value(declaration, raw))
    except InvalidValueError as error:
        return str(error)
    require_storable(value)
    return None


def warn_if_invalid(session: Session, ref: Ref, value: Secret) -> None:
    """Warn about each variable for which `run` will reject this value."""
    for declaration in list_declarations(session, ref):
        if (problem := find_value_problem(declaration, value)) is not None:
            session.output.warning(
                f"{declaration.variable} {problem}; `fw run` will fail until you fix the value or its rule in the "
                f"manifest"
            )


def warn_if_required(session: Session, ref: Ref) -> None:
    """Warn of each variable without which programs will not start once this entry is deleted."""
    project = find_project(session, ref.service)
    for declaration in list_declarations(session, ref):
        if project is not None and project.manifest.requires(declaration):
            is_here = find_declared_variable(session, ref) == declaration.variable
            command = f"run `fw delete {declaration.variable}{session.profile_option} --undeclare`"
            session.output.warning(
                f"the manifest still requires {declaration.variable}; if you no longer need it, "
                f"{command if is_here else 'remove its declaration'}"
            )
