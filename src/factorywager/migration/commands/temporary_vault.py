"""Warn if secrets leave files that outlive a container, for a vault that does not."""

from typing import TYPE_CHECKING, Final

from factorywager.project.migrated.file_records import FileTreatment
from factorywager.stores.container_volumes import outlives_vault

if TYPE_CHECKING:
    from collections.abc import Iterable

    from factorywager.cli.session import Session
    from factorywager.migration.migrations import MigrationJob

TEMPORARY_VAULT: Final = (
    "rebuilding or removing this container will delete the vault, and the only copy of the secrets in it; import on "
    "the host, or with FACTORYWAGER_HOME set to a folder on a volume (if they have moved, first run "
    "`fw import --undo --all`)"
)


def is_vault_temporary(session: Session, paths: Iterable[str | None]) -> bool:
    """Whether the store ends with this container, while one of these files does not."""
    return any(path and outlives_vault(path, session.settings) for path in set(paths)) and session.store == "vault"


def warn_of_temporary_vault(session: Session, jobs: Iterable[MigrationJob]) -> bool:
    """Warn if these jobs leave the only copy of a secret in such a vault, and return whether they do."""
    sources = (value.source for job in jobs if job.treatment is not FileTreatment.KEEP for value in job.chosen)
    paths = (source.path for source in sources if not source.is_encrypted)  # sops files keep their values
    if is_temporary := is_vault_temporary(session, paths):
        session.output.warning(TEMPORARY_VAULT)
    return is_temporary
