"""Check an entry against its declarations in the manifest, before a command stores it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from factorywager.model.fields import InvalidValueError
from factorywager.model.storable import require_storable
from factorywager.project.manifest import conversion

from .naming import list_declarations
from .remaining_values import make_reported_variables

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref, Secret
    from factorywager.project.manifest.compiled import Declaration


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


def warn_of_invalid_value(session: Session, ref: Ref, value: Secret) -> None:
    """Warn about each variable for which `run` will reject this value."""
    for declaration in list_declarations(session, ref):
        if (problem := find_value_problem(declaration, value)) is not None:
            session.get_cached(make_reported_variables).add(declaration.variable)
            session.output.warning(
                f"{declaration.variable} {problem}; "
                "`fw run` will fail until you fix the value or its rule in the manifest"
            )
