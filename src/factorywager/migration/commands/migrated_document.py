"""Build the JSON document that `migrate` and each kind of `import` print."""

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final, cast

from factorywager.cli.times import format_iso_seconds
from factorywager.records.fingerprints import SHOWN_DIGITS

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.plan import MigrationStep
    from factorywager.migration.transaction import MigrationProgress

    from .documents import Migrated

_OUTCOMES: Final = {"new": "migrated", "conflict": "replaced"}


def build_migration_document(
    session: Session,
    progresses: Iterable[MigrationProgress],
    *,
    source: str | None,
    service: str,
    treatment: str,
    files: Iterable[Mapping[str, Any]],
    entries: Iterable[Mapping[str, Any]],
    left: Iterable[Mapping[str, Any]],
) -> Migrated:
    """Return the document for one or more migrations.  The keyword arguments are keys of `Migrated`."""
    journal = next((progress.journal for progress in progresses if progress.journal is not None), None)
    document = {
        "source": source,
        "service": service,
        "store": session.store,
        "dry_run": session.dry_run,
        "treatment": treatment,
        "undo_until": None if journal is None else format_iso_seconds(journal.undo_until),
        "files": list(files),
        "entries": list(entries),
        "left": list(left),
    }
    return cast("Migrated", document)


def describe_step(
    progress: MigrationProgress, step: MigrationStep, reason: str | None, *, dry_run: bool
) -> dict[str, Any]:
    """Return one of the document's ``entries``."""
    return {
        "file": step.source.given_path,
        "variable": step.found.key,
        "name": step.name,
        "line": step.found.line,
        "fingerprint": step.fingerprint[:SHOWN_DIGITS],
        "looks_like": reason,
        "outcome": find_outcome(progress, step, dry_run=dry_run),
    }


def find_outcome(progress: MigrationProgress, step: MigrationStep, *, dry_run: bool) -> str:
    """Return what happened to one value, as in `MigratedEntry`."""
    if step.name in progress.stored and step.needs_write:
        return _OUTCOMES[step.state]
    return step.state if step.state != "new" or dry_run else "not-written"
