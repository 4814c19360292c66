"""Preview the changes that `fw store sync` would make.

Remotes are declared in the manifest as `[sync.NAME]`. Only values that changed since the last sync are read.
`--save` writes the plan to a file that contains no secret values. `fw store sync --plan` applies it later, and
fails if either side has changed since.
"""

import json
from typing import TYPE_CHECKING

from factorywager.cli.options import flag, option, parse_output_path
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.statuses import EXIT_FOUND
from factorywager.system.files.writing import write_atomically

from .apply import FORMAT
from .common import SyncOptions, build_plan_document, build_plan_table, list_notes, open_sync

if TYPE_CHECKING:
    from .documents import SyncPlanned


class Options(SyncOptions):
    save: str | None = option("--save", "FILE", "write the plan to FILE", read=parse_output_path)
    check: bool = flag("--check", help="exit with status 20 if the stores are out of sync")


def run(session: Session, options: Options) -> Result[SyncPlanned]:
    with open_sync(session, options.pairing) as syncs:
        saves = options.save is not None and not options.dry_run
        plan = session.run(syncs.plan_for_saving(options.consent) if saves else syncs.plan(options.consent))
        document = build_plan_document(session, syncs, plan, consent=options.consent)
        if options.save is not None and not options.dry_run:
            saved = {"format": FORMAT.number, **document}
            write_atomically(options.save, json.dumps(saved, indent=2).encode() + b"\n", 0o644)

        notes = [*list_notes(plan)]
        if options.save is not None:
            notes.append(f"{options.past_or_would('wrote', 'write').capitalize()} {options.save}.")
        elif not document["changes"]:
            notes.append("Already in sync.")
        return Result(
            lambda: document,
            table=build_plan_table(plan, {}),
            note=notes,
            status=EXIT_FOUND if options.check and document["changes"] else 0,
        )
