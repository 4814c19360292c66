"""What the project's file demands of an entry, for commands that change or delete it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..model.fields import InvalidError
from ..model.storable import require_storable
from . import current
from .manifest import delivered

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..cli.session import Session
    from ..model import Ref, Secret
    from .manifest.compiled import Declaration, Manifest


def declarations_of(session: Session, ref: Ref) -> Iterator[tuple[Manifest, Declaration]]:
    """The declarations whose values are looked for in this entry, with their manifest."""
    if (manifest := current.manifest(session)) is None:
        return
    for variable, declaration in manifest.declarations.items():
        is_own = declaration.kept_as is None and manifest.is_entry_of(declaration, ref.name)
        if is_own and ref.service in manifest.services_of(variable):
            yield manifest, declaration


def problem_of(declaration: Declaration, value: Secret) -> str | None:
    """The reason why a value is not valid, as a clause without any part of it; ``None`` if it is."""
    try:
        with value.bytes as view:
            raw = bytes(view)
        delivered.checked(declaration, delivered.extracted(declaration, raw))
    except InvalidError as error:
        return str(error)
    require_storable(value)
    return None


def warn_of_rules(session: Session, ref: Ref, value: Secret) -> None:
    """Warn of each variable for which `run` will refuse this value."""
    for _, declaration in declarations_of(session, ref):
        if (problem := problem_of(declaration, value)) is not None:
            session.output.warning(
                f"{declaration.variable} {problem}; `fw run` will fail until you fix the value or its rule in the "
                f"manifest"
            )


def warn_of_need(session: Session, ref: Ref) -> None:
    """Warn of each variable without which programs will not start once this entry is deleted."""
    for manifest, declaration in declarations_of(session, ref):
        if manifest.requires(declaration):
            session.output.warning(
                f"the manifest still requires {declaration.variable}; remove its declaration if you no longer need it"
            )
