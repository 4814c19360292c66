"""Shows the entries that need attention: due, leaked, different in the team file, refused to a request, or unused.

An entry is due if it expires within two weeks, or by the date in the project's file.  Copies in plain text are searched
for only in the PATHs that you name; the exit status is 21 if something there cannot be searched.  Unused entries are
known only if the audit log is on.  Entries without a date for their replacement are counted; `--json` lists them.

`--html` also writes all entries into a page for others, without a value.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from ...cli.options import ReadingOptions, RehearsedOptions, file_to_write, flag, option, remaining
from ...cli.output import shown
from ...cli.results import Result, Table
from ...cli.session import Session
from ...cli.spans import iso, span
from ...cli.statuses import UNSEARCHED
from ...overview.current import UNUSED, gathering
from ...overview.wording import answer, notes, unknown
from ...scan.document import coverage, stated
from ..attention import AttentionReason, Needy

if TYPE_CHECKING:
    from ...history.commands.documents import Standing

_MOST: Final = 8  # rows of one kind, so that all fits on a screen


class Options(RehearsedOptions, ReadingOptions):
    paths: tuple[str, ...] = remaining("PATH", "search here for copies in plain text")
    all: bool = flag("--all", help="report on the entries of every service")
    unused: int = option(
        "--unused",
        "SPAN",
        "report entries that no program has read for this long (default: 90d)",
        read=span,
        default=UNUSED,
    )
    html: str | None = option(
        "--html", "FILE", "also write a page with all entries to FILE, without a value", read=file_to_write
    )


def run(session: Session, options: Options) -> Result[Standing]:
    found = gathering(session, everywhere=options.all, unused=options.unused, paths=options.paths)
    overview = session.run(found.all())
    needy, report = overview.needy, overview.report
    written = []
    if options.html is not None:
        from ...overview.page import html, rehearse, write

        page = html(overview, shown)
        session.run(rehearse(options.html) if options.dry_run else write(options.html, page))
        written = [f"{options.done('wrote', 'write')} {options.html}"]
    elif options.dry_run:
        written = ["this would change nothing: it only looks"]
    return Result(
        lambda: {
            "store": overview.store,
            "entries": len(overview.entries),
            "found": [
                {"why": each.why.value, "service": each.ref.service, "name": each.ref.name, "detail": each.detail}
                for each in overview.found
            ],
            "unknown": unknown(overview),
            "backup": iso(overview.saved),
        },
        answer=answer(overview) if report is None else stated(answer(overview), coverage(report)),
        table=Table(("WHY", "ENTRY", "DETAIL"), _rows(needy)) if needy else None,
        note=[*notes(overview), *written],
        status=UNSEARCHED if report is not None and report.has_gaps else 0,
    )


def _rows(found: Sequence[Needy]) -> list[tuple[str, str, str]]:
    rows = []
    for why in AttentionReason:
        these = [each for each in found if each.why is why]
        rows += [(why.value, str(each.ref), each.detail) for each in these[:_MOST]]
        if len(these) > _MOST:
            rows.append((why.value, f"and {len(these) - _MOST} more", "--json shows all"))
    return rows
