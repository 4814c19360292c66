"""Restore damaged lines of the team files from the last git commit.

Intact lines are not changed, and a missing file is restored whole. If anything cannot be restored, the command lists it
and exits with status 14.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.team import current
from factorywager.errors import CorruptError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_with_and
from factorywager.model.ref import escape_text
from factorywager.model.shell import quote_argument

if TYPE_CHECKING:
    from .documents import TeamRepaired


class Options(DryRunOptions):
    pass


def run(session: Session, options: Options) -> Result[TeamRepaired]:
    repair = session.run(current.team(session).repair())
    failure = repair.failure
    if repair.lost and failure is None and not options.dry_run:
        failure = CorruptError(
            "some lines of the team file could not be restored",
            hint="look for them with `git log -p`, or set the listed secrets again; "
            "another member may still have their values",
            store="team",
        )

    files = join_with_and([*map(format_path, repair.paths)])
    notes = [f"{options.past_or_would('repaired', 'repair').capitalize()} {files}."]
    for profile, path in repair.skipped.items():
        notes.append(
            f"Only a member of {profile or 'the team'} can check its file. "
            f"If you have changed it by mistake, run `git restore {quote_argument(format_path(path))}`."
        )

    return Result(
        lambda: {"damaged": list(repair.lost), "dry_run": options.dry_run},
        text="\n".join(map(escape_text, repair.lost)) or None,
        note=notes,
        failure=failure,
    )
