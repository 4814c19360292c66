"""Delete old audit log files and compress the rest.

A file is deleted if all its records are older than WHEN. The deletion is itself logged, so the remaining records can
still be verified and compared with earlier checkpoints.
"""

from typing import TYPE_CHECKING

from factorywager.cli.audit_log import find_log_and_seed
from factorywager.cli.options import DryRunOptions, argument
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.times import parse_past_time
from factorywager.middleware.audit import pruning

if TYPE_CHECKING:
    from .documents import AuditPruned


class Options(DryRunOptions):
    when: float = argument("WHEN", "a duration or date: 90d, 52w or 2027-01-31", read=parse_past_time)


def run(session: Session, options: Options) -> Result[AuditPruned]:
    log, seed = find_log_and_seed(session)
    old = pruning.find_prunable(log.directory, seed, options.when)
    if old.segments and not options.dry_run:
        session.run(pruning.prune(log.directory, old))
    files = [segment.name for segment in old.segments]
    compressed = [
        name for name in pruning.compress_segments(log.directory, dry_run=options.dry_run) if name not in files
    ]

    what = ", ".join(files) or "nothing: no log file is that old"
    notes = [f"{options.past_or_would('removed', 'remove').capitalize()} {what}."]
    if compressed:
        notes.append(f"{options.past_or_would('compressed', 'compress').capitalize()} {', '.join(compressed)}.")
    return Result(
        lambda: {
            "removed": files,
            "compressed": compressed,
            "records": old.tree.size,
            "dry_run": options.dry_run,
        },
        note=notes,
    )
