"""Finds copies of your stored values below PATHS, in plain text or encoded.

It searches for the values themselves, in all usual encodings, in one pass, and never prints one.  It also searches for
old values, until `revoke` or a rotation has ended them.  Without PATHS it searches the current directory, and also
shell histories, logs, editors' files, the trash and, on Linux, processes and systemd's journal.  It writes nothing to
the store, except with `--write-baseline`.

The last line names everything that was left out.  The exit status is 20 if a copy was found.  It is 21 if none was
found, but one may be left: something below PATHS could not be searched, or a secret is too short to be searched for.
What you leave out yourself does not count (`--exclude`, `--except`).
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any, Final, cast

from ...cli.options import RehearsedOptions, file_to_write, flag, option, remaining, repeated
from ...cli.results import Result
from ...cli.session import Session
from ...cli.spans import before_now
from ...cli.statuses import FOUND, UNSEARCHED
from ...cli.terminal import progress as line
from ...errors import ArgumentValueError, NotFoundError
from ...ledger import leaks
from ...project import current
from ...project.naming import entry_of
from .. import baseline, document
from ..files import Limits
from ..finding import seen_by_others
from ..hook import STAGES
from ..scan import PLACES, Report, Scope, scan, scan_to_accept
from . import hooks as scan_hooks
from .report import count, notes_of, result_of, table_of

if TYPE_CHECKING:
    from .documents import Scanned


def _places(text: str) -> frozenset[str]:
    if text in ("all", "none"):
        return frozenset(PLACES if text == "all" else ())
    places = frozenset(text.split(","))
    if not places <= set(PLACES):
        raise ArgumentValueError(f"expected all, none, or some of {','.join(PLACES)}")
    return places


def _bytes(text: str) -> int:
    if not text.isdecimal() or not 0 < int(text) < 1 << 62:
        raise ArgumentValueError("expected a number of bytes")
    return int(text)


class ScopeOptions(RehearsedOptions):
    """The options for targets and values; `prove` takes the same."""

    paths: tuple[str, ...] = remaining(
        "PATHS", "files and directories; - is standard input (default: ., and all places)"
    )
    places: frozenset[str] | None = option(
        "--places", "LIST", f"any of {', '.join(PLACES)}; or all, or none", read=_places
    )
    unknown: bool = flag("--unknown", help="also report values that look like secrets and are not in the store")
    only: tuple[str, ...] = repeated("--only", "NAME", "only entries with this name; * and ? are wildcards")
    excepted: tuple[str, ...] = repeated("--except", "NAME", "leave out entries with this name")
    earlier: bool = flag("--earlier", help="also search for revoked values, and ask a server for all earlier ones")
    since: float | None = option(
        "--since", "WHEN", "only files and commits since this date or span: 2026-01-31, 12h, 7d, 4w", read=before_now
    )
    exclude: tuple[str, ...] = repeated(
        "--exclude", "PATTERN", "leave out files that match this pattern, in the syntax of .gitignore"
    )
    gitignore: bool = flag("--gitignore", help="leave out files that .gitignore excludes")
    largest: int | None = option("--largest", "BYTES", "leave out larger files", read=_bytes)


_ABOUT_FILES: Final = ("places", "since", "gitignore", "largest")


class Options(ScopeOptions):
    EXCLUSIVE = (
        *(("baseline", "write_baseline"), ("staged", "paths"), ("staged", "hook")),
        *(("write_baseline", name) for name in ("staged", "hook", "install_hook")),
        *(("hook", name) for name in ("install_hook", *_ABOUT_FILES)),
    )
    IGNORED = (
        ("install_hook", "paths", "staged", "sarif", *_ABOUT_FILES),
        ("staged", *_ABOUT_FILES),
        ("sarif", "json"),
    )

    no_fwignore: bool = flag("--no-fwignore", help="do not follow .fwignore files")
    staged: bool = flag("--staged", help="search only staged changes")
    install_hook: bool = flag(
        "--install-hook", help="install git hooks that search before each commit and push, with these options"
    )
    hook: str | None = option(
        "--hook",
        "STAGE",
        f"for git hooks: {', '.join(STAGES)}; PATHS are the hook's arguments",
        choices=STAGES,
    )
    baseline: str | None = option(
        "--baseline", "FILE", "leave out the findings listed in FILE, even if their line has moved"
    )
    write_baseline: str | None = option(
        "--write-baseline",
        "FILE",
        "accept all findings: write them to FILE, for --baseline, and exit with 0",
        read=file_to_write,
    )
    sarif: bool = flag("--sarif", help="print SARIF 2.1.0")


def run(session: Session, options: Options) -> Result[Scanned]:
    if options.install_hook:
        return scan_hooks.install(session, options)
    if options.write_baseline is not None:
        session.run(baseline.rehearse(options.write_baseline))  # before anything is searched
    known = session.run(baseline.read(options.baseline)) if options.baseline is not None else None
    wanted = scope(session, options)._replace(baseline=known, fwignore=not options.no_fwignore)
    if options.hook is not None or options.staged:
        stage = scan_hooks.stage_of(session, options)
        wanted = wanted._replace(paths=(), stage=stage, staged=stage is None)
    search = scan if options.write_baseline is None else scan_to_accept
    with line.of_a_scan(session.output) as on_progress:
        report = session.run(search(session.operations, wanted, on_progress))
    status = FOUND if report.findings else UNSEARCHED if _is_partial(report, options) else 0
    made = notes_of(session, report) if options.hook is None else scan_hooks.summary(session, report)
    notes = [] if options.sarif or options.json else list(made)
    if options.write_baseline is not None:
        if report.unsearched:
            first = report.unsearched[0]
            raise NotFoundError(
                f"{first.path} was not searched ({first.why}): no baseline was written",
                hint="name paths that exist and that you may read",
            )
        if not options.dry_run:
            session.run(baseline.write(options.write_baseline, report))
        wrote = options.done("wrote", "write")
        notes.append(f"{wrote} {options.write_baseline}, which accepts {count(len(report.findings), 'finding')}")
        status = 0
    elif options.dry_run:
        notes.append("a search changes nothing, so this was the real run")
    else:
        notes += _due_at_once(session, report)
    if options.sarif:
        return Result(lambda: _sarif(report, status), json=True, note=notes, status=status)
    return Result(
        lambda: cast("Scanned", document.document(report)),
        table=table_of(report.findings) if report.findings else None,
        note=notes,
        status=status,
    )


def _is_partial(report: Report, options: Options) -> bool:
    """Whether a copy may be left although none was found.

    What is staged is searched before every commit, and an entry that can never be searched for must not stop each.
    """
    if options.hook is not None:
        return bool(report.unsearched)
    return bool(report.unsearched or report.unreadable) if options.staged else report.is_idle or not report.is_clean


def _due_at_once(session: Session, report: Report) -> list[str]:
    """Write down what a project's file wants replaced as soon as others may have seen it."""
    found = seen_by_others(report.findings)
    if not found:
        return []
    from ...rotation.planned import due_then

    try:
        wanted = due_then(current.resolver(session))
    except NotFoundError:  # outside of a project
        return []
    if not wanted.isdisjoint(found):
        noted = {ref: where for ref, where in found.items() if ref in wanted}
        session.run(leaks.note(session.operations, noted, int(time.time())))
        return [f"{ref} is due now (on_leak): `fw rotate --due` replaces it" for ref in sorted(noted)]
    return []


def scope(session: Session, options: ScopeOptions) -> Scope:
    """The scope that the options ask for."""
    everywhere = PLACES if not options.paths else ("git", "archive")
    is_all = options.places is None or options.places | {"trash"} == set(PLACES)  # earlier releases had no `trash`
    return Scope(
        options.paths or ["."],
        places=frozenset(everywhere) if options.places is None else options.places,
        demanded=frozenset() if is_all else options.places or frozenset(),
        unknown=options.unknown,
        service=options.service,
        only=[entry_of(session, name) for name in options.only],
        excepted=[entry_of(session, name) for name in options.excepted],
        earlier=options.earlier,
        exclude=options.exclude,
        gitignore=options.gitignore,
        limits=Limits(options.since, options.largest),
    )


def _sarif(report: Report, status: int) -> Any:
    from ... import __version__
    from ..sarif import sarif

    return sarif(__version__, _home(), document.document(report), status, result_of(report))


def _home() -> str:
    """This project's home page, as its package's metadata names it; a URN if it names none."""
    from importlib.metadata import PackageNotFoundError, metadata

    try:
        urls = metadata("factorywager").get_all("Project-URL") or []
    except PackageNotFoundError:  # run from a source tree
        urls = []
    named = dict(url.split(", ", 1) for url in urls)
    return named.get("Homepage") or named.get("Repository") or "urn:factorywager"
