"""Show the secrets that need attention.

A secret needs attention if it is due for rotation, has leaked, differs from the team file, was used in a request that
the broker blocked, or is unused. It is due when it expires within two weeks or has reached the rotation date set in
factorywager.toml. Unused secrets are only detected while the audit log is on (`fw audit on`).

In a project, it covers every profile, app and source, such as the team file, and names the missing variables. It also
gives the warnings of `fw check` about imported dotenv files. Pass one or more PATHs to also scan them for plaintext
copies. Exits with 21 if a source could not be read, or part of a PATH could not be scanned.

It warns when a backup timer has saved nothing for three days.

`--html` writes a report that you can share: it has names and dates, but no values. `--json` also lists the secrets
that have no expiry or rotation date.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...cli.options import ReadingOptions, RehearsedOptions, file_to_write, flag, option, remaining
from ...cli.output import shown
from ...cli.results import Result, Table
from ...cli.session import Session
from ...cli.spans import iso, span
from ...cli.statuses import UNSEARCHED
from ...overview.current import UNUSED, gathering
from ...overview.wording import LABELS, answer, notes, unknown
from ...scan.document import coverage, left_out
from ..attention import AttentionReason

if TYPE_CHECKING:
    from ...overview.overview import Overview
    from .documents import StatusReport

_MOST: Final = 8  # rows of one kind, so that all fits on a screen


class Options(RehearsedOptions, ReadingOptions):
    paths: tuple[str, ...] = remaining("PATH", "files or directories to scan for plaintext copies")
    all: bool = flag("--all", help="include the secrets of all services")
    verbose: bool = flag("--verbose", help="explain what was not checked, and how to check it")
    unused: int = option(
        "--unused",
        "DURATION",
        "report secrets that have not been read for this long (default: 90d)",
        read=span,
        default=UNUSED,
    )
    html: str | None = option(
        "--html", "FILE", "also write an HTML report, without values, to FILE", read=file_to_write
    )


def run(session: Session, options: Options) -> Result[StatusReport]:
    found = gathering(session, everywhere=options.all, unused=options.unused, paths=options.paths)
    overview = session.run(found.all())
    needy, report = overview.needy, overview.report
    for warning in overview.warnings:
        session.output.warning(warning)
    gaps = [] if report is None else left_out(coverage(report))
    scanned = [f"The scan skipped {', '.join(gaps)}."] if gaps else []
    written = []
    if options.html is not None:
        from ...overview.page import html, rehearse, write

        page = html(overview, shown)
        session.run(rehearse(options.html) if options.dry_run else write(options.html, page))
        written = [f"{options.done('wrote', 'write').capitalize()} {options.html}"]
    elif options.dry_run:
        written = ["Nothing would change: this command is read-only."]
    return Result(
        lambda: {
            "store": overview.store,
            "entries": len(overview.entries),
            "found": [
                {"why": each.why.value, "service": each.ref.service, "name": each.ref.name, "detail": each.detail}
                for each in overview.found
            ],
            "missing": list(overview.missing),
            "warnings": list(overview.warnings),
            "unknown": unknown(overview),
            "backup": iso(overview.saved),
        },
        answer=answer(overview),
        table=Table(("SECRET", "PROBLEM", "DETAILS"), _rows(overview)) if needy else None,
        note=[*scanned, *notes(overview, verbose=options.verbose), *written],
        status=UNSEARCHED if overview.failures or (report is not None and report.has_gaps) else 0,
    )


def _rows(overview: Overview) -> list[tuple[str, str, str]]:
    rows = []
    for why in AttentionReason:
        these = [each for each in overview.needy if each.why is why]
        rows += [(overview.get_label(each.ref), LABELS[why], each.detail) for each in these[:_MOST]]
        if len(these) > _MOST:
            rows.append((f"and {len(these) - _MOST} more", LABELS[why], "use --json to see all"))
    return rows
