"""Preview the changes that `fw sync apply` would make.

Remotes are declared in the manifest as `[sync.NAME]`. Only values that changed since the last sync are read.
`--save` writes the plan to a file that contains no secret values. `fw sync apply --plan` applies it later, and
fails if either side has changed since.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from ...cli.options import file_to_write, flag, option
from ...cli.results import Result
from ...cli.session import Session
from ...cli.statuses import FOUND
from ...transports.files.writing import write_over
from .apply import FORMAT
from .parts import SyncOptions, document_of, list_notes, syncing, table_of

if TYPE_CHECKING:
    from .documents import SyncPlanned


class Options(SyncOptions):
    save: str | None = option("--save", "FILE", "write the plan to FILE", read=file_to_write)
    check: bool = flag("--check", help="exit with status 20 if the stores are out of sync")


def run(session: Session, options: Options) -> Result[SyncPlanned]:
    with syncing(session, options.pairing) as syncs:
        saves = options.save is not None and not options.dry_run
        plan = session.run(syncs.plan_to_keep(options.consent) if saves else syncs.plan(options.consent))
        document = document_of(session, syncs, plan, consent=options.consent)
        if options.save is not None and not options.dry_run:
            saved = {"format": FORMAT.number, **document}
            write_over(options.save, json.dumps(saved, indent=2).encode() + b"\n", 0o644)
        notes = [*list_notes(plan)]
        if options.save is not None:
            notes.append(f"{options.done('wrote', 'write')} {options.save}")
        elif not document["changes"]:
            notes.append("already in sync")
        return Result(
            lambda: document,
            table=table_of(plan, {}),
            note=notes,
            status=FOUND if options.check and document["changes"] else 0,
        )
