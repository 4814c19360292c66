"""How messages name a secret: in a project, `AUTH_SECRET` instead of `local.shop/auth-secret`."""

from typing import TYPE_CHECKING

from factorywager.model.paths import format_path
lazy from factorywager.project.manifest.compiled import DEFAULT_PROFILE

from .naming import find_manifest, find_project, find_variable

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref


def label_secret(session: Session, ref: Ref) -> str:
    """A secret's name for a message: ``API_KEY``, or outside the default profile ``API_KEY (production)``."""
    manifest = find_manifest(session)
    if manifest is None or ref.service == session.shared_service or (variable := find_variable(session, ref)) is None:
        return str(ref)
    return variable if ref.service == manifest.service else f"{variable} ({label_service(session, ref.service)})"


def label_for_prompt(session: Session, ref: Ref) -> str:
    """A secret's name for a prompt. It names the default profile too, so that nobody pastes a live key there."""
    label = label_secret(session, ref)
    project = find_project(session, ref.service)
    if project is None:
        return label
    has_others = any(profile != DEFAULT_PROFILE for profile in project.profiles)
    is_default = project.manifest.find_profile(ref.service) == DEFAULT_PROFILE
    return f"{label} in the default profile" if is_default and has_others else label


def label_service(session: Session, service: str) -> str:
    """A service's name for a message: ``production``; in a monorepo also ``apps/web`` or ``shared, production``."""
    manifest = find_manifest(session)
    project = None if manifest is None else find_project(session, service)
    if manifest is None or project is None:
        return service
    profile = project.manifest.find_profile(service)
    base = service.removesuffix(f"/{profile}")
    if base == manifest.service:
        return profile
    folder = format_path(project.directory) if base == project.manifest.service else "shared"
    return folder if base == service else f"{folder}, {profile}"
