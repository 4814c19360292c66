"""How messages name a secret: in a project, `AUTH_SECRET` instead of `local.shop/auth-secret`."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from ..errors import FactoryWagerError
from ..model.ref import entry_name

if TYPE_CHECKING:
    from ..cli.session import Session
    from ..model import Ref
    from ..project.manifest.compiled import Manifest


def find_manifest(session: Session) -> Manifest | None:
    """The manifest whose services this command uses; None outside a project, with `--service`, or if it is invalid."""
    with suppress(FactoryWagerError):
        if session.in_project:
            from ..project.current import manifest

            return manifest(session)
    return None


def find_variable(session: Session, ref: Ref) -> str | None:
    """The variable that is stored in one of the project's secrets: a declared one, or the one that the user typed."""
    manifest = find_manifest(session)
    if manifest is None or ref.service not in manifest.services:
        return None
    from ..project.naming import is_variable

    variables = [
        each.variable
        for each in manifest.declarations.values()
        if manifest.is_entry_of(each, ref.name)
        and each.kept_as is None
        and ref.service in manifest.services_of(each.variable)
    ]
    for typed in (getattr(session.options, field, None) for field in ("name", "target")):
        if isinstance(typed, str) and (
            typed in variables or (is_variable(typed) and ref.name in (typed, entry_name(typed)))
        ):
            return typed
    return next(iter(variables), None)


def label_secret(session: Session, ref: Ref) -> str:
    """A secret's name for a message.  The service is included unless it is the project's main service."""
    manifest, variable = find_manifest(session), find_variable(session, ref)
    if manifest is None or variable is None:
        return str(ref)
    return variable if ref.service == manifest.service else f"{variable} ({ref.service})"
