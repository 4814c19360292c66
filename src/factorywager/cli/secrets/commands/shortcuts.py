"""Choose the service for the secrets with fixed names: the API token, the signing key and the database credentials."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.naming import select_writable_service
from factorywager.model import standard_names

if TYPE_CHECKING:
    from factorywager.cli.session import Session


DATABASE_NAMES: Final = (*standard_names.DATABASE_ENTRIES, *standard_names.MIGRATED_DATABASE_ENTRIES)


def find_shortcut_service(session: Session, names: Sequence[str]) -> str:
    """The project's service if it has one of these entries, else the one that all projects share.

    So a command finds what another one has stored, and what `migrate` has moved.
    """
    if not session.in_project or session.shared_service is None:
        return session.service
    for service in session.services:
        values = session.run(session.operations.locked().get_readable(service, list(names)))
        for value in values.values():
            value.wipe()
        if values or values.unreadable:
            return service
    return session.shared_service


def choose_service_to_write(session: Session, names: Sequence[str]) -> str:
    """`find_shortcut_service`, but never that of an inherited profile."""
    return select_writable_service(session, find_shortcut_service(session, names))
