"""How messages name a secret: in a project, `AUTH_SECRET` instead of `local.shop/auth-secret`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .naming import find_manifest, find_variable

if TYPE_CHECKING:
    from ...model import Ref
    from ..session import Session


def label_secret(session: Session, ref: Ref) -> str:
    """A secret's name for a message.  The service is included unless it is the project's main service."""
    manifest = find_manifest(session)
    if manifest is None or ref.service == session.shared_service or (variable := find_variable(session, ref)) is None:
        return str(ref)
    return variable if ref.service == manifest.service else f"{variable} ({ref.service})"
