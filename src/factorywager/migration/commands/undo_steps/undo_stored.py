"""Find the stored values that an undo may leave in no file."""

from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.migration.undo_files import find_remote_only_entries
from factorywager.model import Ref

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Set

    from factorywager.cli.session import Session
    from factorywager.migration.checkout import Checkout

    from .undo_report import UndoReport


def list_stored_entries(session: Session, services: Set[str]) -> list[Ref]:
    """The entries of these services, except for the one that all projects share."""
    entries = []
    for service in sorted(services - {session.settings.service}):
        try:
            entries += [Ref(service, info.name) for info in session.run(session.operations.list(service))]
        except FactoryWagerError:  # a store that cannot list must not prevent the undoing
            session.output.warning(f"could not check {service} for secrets that are only in the store")
    return entries


def report_remote_entries(
    session: Session, checkout: Checkout, contents: Iterable[bytes], report: UndoReport, excluded: Container[Ref] = ()
) -> None:
    """Report the entries in the team file and in remote sources for which none of these dotenv files has a line."""
    by_store = session.run(find_remote_only_entries(session.operations, session.store, checkout, contents))
    for store, refs in by_store.items():
        report.add_store_only_entries([ref for ref in refs if ref not in excluded], store)
