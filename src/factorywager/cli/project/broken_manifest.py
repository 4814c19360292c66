"""Keep shared entries readable in a directory whose manifest cannot be loaded."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model.ref import variable_to_entry_name

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session


def use_shared_service(session: Session, problem: FactoryWagerError, names: Sequence[str]) -> None:
    """Continue in the shared service, with a warning, if the manifest could not have led to another entry.

    Without the manifest, the project's service is unknown.  So the shared service must have one of the names, and no
    other service may have any.

    Args:
        problem: why the manifest cannot be loaded; raised if the shared service is not a safe answer.
        names: the entries that the command reads; none if it only lists entries.
    """
    shared = session.settings.service
    if names and not _is_only_in(session, shared, names):
        raise problem
    session.settings = session.settings.under(service=shared)
    session.output.warning(f"ignoring the project and using {shared}: {' '.join(str(problem).split())}")


def _is_only_in(session: Session, service: str, names: Sequence[str]) -> bool:
    spellings = set(map(variable_to_entry_name, names))
    with suppress(FactoryWagerError):  # the manifest's problem is the one to report
        alike = [
            info for info in session.run(session.operations.list()) if variable_to_entry_name(info.name) in spellings
        ]
        return any(info.name in names for info in alike) and all(info.service == service for info in alike)
    return False
