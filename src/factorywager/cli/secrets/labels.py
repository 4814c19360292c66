"""How messages name a secret: in a project, `AUTH_SECRET` instead of `local.shop/auth-secret`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .naming import find_manifest, find_variable

if TYPE_CHECKING:
    from ...model import Ref
    from ..session import Session


def label_secret(session: Session, ref: Ref) -> str:
    """A secret's name for a message: ``API_KEY``, or outside the default profile ``API_KEY (production)``."""
    manifest = find_manifest(session)
    if manifest is None or ref.service == session.shared_service or (variable := find_variable(session, ref)) is None:
        return str(ref)
    return variable if ref.service == manifest.service else f"{variable} ({label_service(session, ref.service)})"


def label_service(session: Session, service: str) -> str:
    """A service's name for a message: this folder's profile, such as ``production``, or else the service itself."""
    manifest = find_manifest(session)
    if manifest is None:
        return service
    return manifest.profiles[0] if service == manifest.service else service.removeprefix(f"{manifest.service}/")
