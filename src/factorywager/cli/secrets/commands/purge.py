"""Delete a secret, its history and its undo data, and list the places where the value may still exist.

Some remote stores (AWS, Azure, OpenBao) can recover a secret after `fw delete`, but not after `fw secret purge`.
Purging also removes the undo data that imports, rotations, syncs and integrations keep for the secret. Those imports,
rotations and syncs can no longer be undone.

To find plaintext copies, run `fw scan` first: it cannot search for a value that has been purged.
"""

from typing import TYPE_CHECKING

from factorywager.cli.changes.reference_warnings import warn_of_referring_files
from factorywager.cli.changes.remaining_values import warn_of_other_entry
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import resolve_for_changing
from factorywager.cli.intent import Intent
from factorywager.cli.options import ConfirmedOptions, argument
from factorywager.cli.results import Result
from factorywager.cli.secrets.deleting import describe_reach, reject_empty_selection
from factorywager.cli.secrets.purging import PURGE_LIMITATIONS, purge
from factorywager.cli.session import Session
from factorywager.model.plurals import format_count
from factorywager.model.ref import describe_store, escape_text

if TYPE_CHECKING:
    from .documents import Purged


class Options(ConfirmedOptions):
    name: str = argument("NAME", "name of the secret")

    def get_intent(self) -> Intent:
        return Intent(purges=True)


def run(session: Session, options: Options) -> Result[Purged]:
    reject_empty_selection(options)
    ref = resolve_for_changing(session, options.name)
    warn_of_referring_files(session, ref)
    label = label_secret(session, ref)
    if session.may_confirm(ref):
        what = f"{escape_text(label)} and its history from {describe_reach(session, ref.service)}"
        session.confirm(ref, f"Permanently delete {what}? `fw scan` will no longer find copies of it.")

    purged = session.run(purge(session.operations, ref, dry_run=options.dry_run))
    warn_of_other_entry(session, options.name, ref)

    runs = "".join(f", undo data for {number} of its {name}" for name, number in purged.runs.items())
    versions = format_count(purged.versions, "version")
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "versions": purged.versions,
            "runs": dict(purged.runs),
            "unreached": list(PURGE_LIMITATIONS),
            "dry_run": options.dry_run,
        },
        text="\n".join(
            ["Purging does not reach everything:", *(f"  {limitation}" for limitation in PURGE_LIMITATIONS)]
        ),
        summary=f"{options.past_or_would('removed', 'remove').capitalize()} {label} "
        f"from {describe_store(session.store)}: {versions}{runs}.",
    )
