"""Keep `import` and `migrate` out of another repository's service, and record who owns the one that they fill."""

import os
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.project.folder_services import list_folder_services
from factorywager.project.manifest_file import find_manifest_in
from factorywager.project.ownership.claims import build_foreign_error, claim_service, release_service, share_service
from factorywager.project.ownership.guard import find_ownership
from factorywager.project.ownership.owners import can_be_owned, strip_profile

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.importing.targets import ImportTarget
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal


def check_service(session: Session, folder: str, service: str, *, may_share: bool = True) -> None:
    """Reject the service of another repository for a folder's values, unless the user has named it.

    Args:
        may_share: whether naming it also shares it with the folder, whose manifest will name it from now on.

    Raises:
        AccessDeniedError: it is another repository's.
    """
    ownership = find_ownership(folder, service)
    if ownership.relation != "foreign":
        return
    if session.has_named_service and strip_profile(session.service) == strip_profile(service):
        if may_share and not session.dry_run:
            share_service(folder, service)
    elif find_manifest_in(folder) is None:
        hint = f"to share them, add `--service {strip_profile(service)}`; to keep them apart, specify another service"
        raise build_foreign_error(service, ownership.owner, hint)
    else:
        hint = "to share them, run `fw allow`; to keep them apart, change `service` in factorywager.toml"
        raise build_foreign_error(service, ownership.owner, hint)


def check_journals(session: Session, journals: Iterable[Journal[FileRecord]]) -> None:
    """Reject migrations whose folder now holds another repository, which must not get or remove the owner's secrets."""
    places = {(os.path.dirname(file.path), file.service) for journal in journals for file in journal.items if file.path}
    for folder, service in sorted(places):
        check_service(session, folder, service, may_share=False)


def claim_services(targets: Iterable[ImportTarget]) -> None:
    """Record the owners after an import."""
    for target in targets:
        claim_service(target.folder, target.service)


@contextmanager
def release_undone_services(session: Session) -> Iterator[None]:
    """Wrap an undo. A service that it takes from a folder and leaves empty has no owner afterwards."""
    before = set(list_folder_services())
    yield
    undone = [(folder, service) for folder, service in before - set(list_folder_services()) if can_be_owned(service)]
    if undone:
        with suppress(FactoryWagerError):  # a store that cannot list keeps its owners
            used = {strip_profile(entry.service) for entry in session.run(session.operations.list())}
            for folder, service in undone:
                if strip_profile(service) not in used:
                    release_service(folder, service)
