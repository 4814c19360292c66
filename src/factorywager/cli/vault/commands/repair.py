"""Recover what is readable from a damaged vault, and list the secrets that are lost.

Also repairs the data kept next to the vault: previous versions, and the records of migrations, rotations, syncs and
leaks. Damaged files are moved to the `damaged` directory. The exit status is 14 if anything was lost.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, flag
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.terminal.progress import make_step_progress
from factorywager.cli.vault import current, repairing
from factorywager.errors import CorruptError
from factorywager.model.home import default_vault_directory
from factorywager.model.plurals import format_count
from factorywager.model.ref import escape_text
from factorywager.records.vaults import has_vault, list_record_directories
from factorywager.stores.vault.examine import suggest_recovery
from factorywager.stores.vault.salvage import RepairResult

if TYPE_CHECKING:
    from factorywager.cli.vault.repairing import RecordsRepairResult

    from .documents import VaultRepair


class Options(DryRunOptions):
    start_anew: bool = flag(
        "--start-anew", help="if the vault cannot be opened at all, set it aside and start an empty one"
    )


def run(session: Session, options: Options) -> Result[VaultRepair]:
    vault, result = current.vault(session), RepairResult(0)
    # a user of the system keyring may have records but no vault
    repairs_vault = has_vault(default_vault_directory()) or not list_record_directories()
    if repairs_vault:
        with make_step_progress(session.output) as progress:
            result = session.run(vault.repair(start_anew=options.start_anew, progress=progress))
    records = session.run(
        repairing.repair(
            current.operations(session), session.settings, session.providers, start_anew=options.start_anew
        )
    )

    lines = [
        *_describe_lost_entries(result),
        *(line for repaired in records for line in _describe_lost_records(repaired)),
    ]
    failure = None
    if lines:
        hint = "run `fw store restore FILE` to restore it from a backup, or recover it from a team file or a remote"
        if any(repaired.failure for repaired in records) and not options.start_anew:
            hint = "run `fw store repair --start-anew` to set aside the files that cannot be opened"
        failure = CorruptError("some data could not be recovered", hint=hint, store="vault")

    entries = format_count(result.entries, "secret")
    summary = f"Would recover {entries}." if options.dry_run else f"The vault has {entries} intact."
    if not repairs_vault:
        summary = f"No vault found; {'some run records are unreadable' if lines else 'all run records are intact'}."
    if result.damaged_folder:
        summary += f" The damaged files were moved to {result.damaged_folder}."
    return Result(
        lambda: _document(result, records, dry_run=options.dry_run),
        summary=summary,
        text="\n".join(lines) if lines else None,
        failure=failure,
    )


def _describe_lost_entries(result: RepairResult) -> list[str]:
    """The losses of the vault, with remedies."""
    lines = [
        f"lost: {escape_text(str(lost.ref))}{f' ({suggest_recovery(lost)})' * bool(lost.versions)}"
        for lost in result.lost
    ]
    if result.pages:
        parts = format_count(result.pages, "page")
        lines.append(f"{parts} of the database cannot be read, so more secrets may be lost than are listed here")
    return lines


def _describe_lost_records(repaired: RecordsRepairResult) -> list[str]:
    name, result, failure = repaired.records.name, repaired.result, repaired.failure
    if failure is not None:
        return [f"{name}: {escape_text(failure.message)}"]
    if result is None or result.damaged_folder is None:  # an earlier repair listed these, and no user can set them
        return []
    return [f"{name}: lost {escape_text(lost.ref.name)}" for lost in result.lost]


def _document(result: RepairResult, records: list[RecordsRepairResult], *, dry_run: bool) -> VaultRepair:
    return {
        "entries": result.entries,
        "lost": [
            {"service": lost.ref.service, "name": lost.ref.name, "versions": list(lost.versions)}
            for lost in result.lost
        ],
        "unreadable_parts": result.pages,
        "damaged_files": result.damaged_folder,
        "records": [line for repaired in records for line in _describe_lost_records(repaired)],
        "dry_run": dry_run,
    }
