"""The text output of `scan`: a table of findings, advice, and everything that was skipped."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.addons.scan.document import append_gaps, coverage, describe_places, describe_reason
from factorywager.addons.scan.exposure import Exposure
from factorywager.addons.scan.finding import (
    NOT_STORES,
    PARTIAL_CLONE,
    SEEN_BY_OTHERS,
    SHALLOW_CLONE,
    Finding,
    SkippedPath,
)
from factorywager.addons.scan.stored_values import (
    CONFIGURATION_ONLY,
    DEFAULT_PASSWORD,
    FORGOTTEN,
    FROM_COMMAND,
    KEY_IN_COMMIT,
    KEY_IN_EXAMPLE,
    MIN_VALUE_LENGTH,
    ORDINARY,
    PROTECTED,
    SAMPLE,
    TOO_SHORT,
    UNREADABLE,
    SkippedEntry,
)
from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_manifest
from factorywager.cli.results import Table
from factorywager.model.plurals import format_count, join_first
from factorywager.model.settings import FORWARDED_STORE
from factorywager.model.shell import quote_argument
from factorywager.system.files.descriptor import BLOCKED_BY_MACOS

from .sources import open_main_store

if TYPE_CHECKING:
    from factorywager.addons.scan.scan import ScanReport
    from factorywager.cli.session import Session
    from factorywager.model import Ref

_MAX_NAMED: Final = 10  # entries in one note
_MAX_GAPS: Final = 3  # skipped paths that are named without --verbose

_READERS: Final = {Exposure.PUSHED: "pushed", Exposure.USERS: "all users"}

# These leave the status at 0, because CI systems clone that way by default.
_ABSENT_HISTORY: Final = {
    SHALLOW_CLONE: "older commits not searched in a shallow clone",
    PARTIAL_CLONE: "older files not searched in a partial clone",
}


def build_findings_table(session: Session, report: ScanReport) -> Table:
    """The copies, and who can read each."""
    heads = ["WHERE", "KIND", "EXPOSURE", "SECRET", "FINGERPRINT"]
    return Table(heads, [_row(session, report, finding) for finding in report.findings], ("FINGERPRINT",))


def _row(session: Session, report: ScanReport, finding: Finding) -> list[str]:
    where = finding.target.path if finding.line is None else f"{finding.target.path}:{finding.line}"
    commit = f" ({finding.commits[0][:12]})" if finding.commits else ""
    more = f" (and {finding.more} more)" if finding.more else ""
    secrets = _label_entries(session, report, finding) or "-"
    return [where + commit + more, finding.kind, describe_exposure(finding), secrets, finding.fingerprint]


def describe_exposure(finding: Finding) -> str:
    """The kind of place, and who can read it besides the owner."""
    place = finding.target.place
    readers = "" if finding.exposure is None else _READERS.get(Exposure(finding.exposure), "")
    return ", ".join(filter(None, (place, readers)))


def _label_entry(session: Session, report: ScanReport, ref: Ref, member: str = "") -> str:
    """Like `label_secret`, but also for the other profiles and projects that were searched."""
    label = label_secret(session, ref)
    if label == str(ref) and ref in report.variables:
        label = f"{report.variables[ref]} ({ref.service})"
    return f"{label} · {member}" if member else label


def _label_entries(session: Session, report: ScanReport, finding: Finding) -> str:
    listing = ", ".join(_label_entry(session, report, ref, member) for ref, member, _ in finding.list_entries())
    old = "revoked value" if finding.is_revoked else "previous version"
    return listing + f" ({old})" * finding.is_replaced


def summarize_scan(report: ScanReport, *, is_partial: bool, verbose: bool) -> str:
    """The result in one line, which counts everything that was not searched."""
    searched = f"searched {describe_places(report.searched)}"
    gaps = ", ".join(count_gaps(report))
    gaps += ", see --verbose" if gaps and not verbose else ""
    if gaps and not report.findings and not any(report.searched.values()):
        return f"Nothing was scanned ({gaps})."
    details = "; ".join(filter(None, (searched, gaps)))
    accepted = f"; {format_count(report.accepted, 'known finding')} accepted" if report.accepted else ""
    return f"{state_outcome(report, is_partial=is_partial)} ({details}{accepted})."


def state_outcome(report: ScanReport, *, is_partial: bool = False) -> str:
    """What was found, without what was searched."""
    copies = 0
    unknown = 0
    copied_refs: set[Ref] = set()
    for finding in report.findings:
        if finding.refs:
            copies += 1 + finding.more
            copied_refs.update(finding.refs)
        else:
            unknown += 1 + finding.more

    counts = []
    if copies:
        noun = "copy" if copies == 1 else "copies"
        counts.append(f"{copies:,} plaintext {noun} of {format_count(len(copied_refs), 'secret')}")
    if unknown:
        counts.append(format_count(unknown, "possible secret"))
    if counts:
        return f"Found {' and '.join(counts)}"

    # The copies that a baseline accepts are still there.
    new = "new " if report.accepted else ""
    secrets = f" of {format_count(len(report.searched_for), 'secret')}" if report.searched_for else ""
    caveat = ", but the scan is incomplete" if is_partial else ""
    return f"No {new}plaintext copies{secrets} found{caveat}"


def count_gaps(report: ScanReport) -> Iterator[str]:
    """The numbers of paths and secrets that were not searched, whatever the reason."""
    yield from _count_path_gaps(report)

    if secrets := {left.ref for left in report.left_out if not left.is_replaced}:
        yield f"{format_count(len(secrets), 'secret')} skipped"
    if report.earlier or any(left.is_replaced for left in report.left_out):
        yield "some previous versions skipped"


def _count_path_gaps(report: ScanReport) -> Iterator[str]:
    reasons = [skipped.why for skipped in report.skipped]
    for reason, gap in _ABSENT_HISTORY.items():
        if reason in reasons:
            yield gap
    if paths := sum(reason not in _ABSENT_HISTORY for reason in reasons):
        yield f"{format_count(paths, 'path')} skipped"

    if excluded := sum(count.files + count.directories for count in report.excluded):
        yield f"{format_count(excluded, 'path')} excluded"
    if any(count.by.startswith("--since") for count in report.excluded):
        yield "older files and commits excluded"


def list_notes(
    session: Session, report: ScanReport, *, verbose: bool = False, is_accepted: bool = False
) -> Iterator[str]:
    """What to do about the findings, unless they go into a baseline, and what was not searched."""
    advice = list(_advise(session, report))
    if advice:
        yield from advice
    elif not is_accepted and any(finding.refs and finding.target.place == "file" for finding in report.findings):
        yield "Remove the values from these files. For a .env file, run `fw import`."

    yield from _describe_samples(session, report)
    warn_of_keys_in_examples(session, report)
    _warn_of_secrets(session, report)
    warn_of_unsearched(session, report)

    warned_paths = {unsearched.path for unsearched in report.unsearched}
    skipped = [skip for skip in report.skipped if skip.path not in warned_paths]
    if verbose:
        yield from _list_details(session, report, skipped)
    else:
        yield from _summarize_skipped(skipped)


def _summarize_skipped(skipped: Sequence[SkippedPath]) -> Iterator[str]:
    """A line for each of the first gaps, and one for all the paths that macOS blocks."""
    gaps = [skip for skip in skipped if skip.is_gap and skip.why != BLOCKED_BY_MACOS]
    yield from map(_describe_skipped, gaps[:_MAX_GAPS])

    blocked_paths = list(dict.fromkeys(skip.path for skip in skipped if skip.why == BLOCKED_BY_MACOS))
    if blocked_paths:
        yield f"Not searched: {join_first(blocked_paths, _MAX_NAMED)} ({BLOCKED_BY_MACOS})"


def _describe_samples(session: Session, report: ScanReport) -> Iterator[str]:
    """Name the secrets whose copies are not reported, in case one is real."""
    if names := _list_skipped(session, report, SAMPLE):
        yield f"Not reported, because a committed example has the same value: {names}. If one is real, rotate it."
    if names := _list_skipped(session, report, DEFAULT_PASSWORD):
        yield f"Not reported, because the value is a well-known default password: {names}."


def warn_of_keys_in_examples(session: Session, report: ScanReport) -> None:
    """Warn of the values in committed files that look real, and are no findings."""
    if names := _list_skipped(session, report, KEY_IN_EXAMPLE, KEY_IN_COMMIT):
        session.output.warning(
            f"a committed file already has the value of {names}, which may be a real key; run `fw scan .` to see "
            "where, and rotate it if it is real"
        )
    manifest = find_manifest(session)
    settings = (
        set()
        if manifest is None
        else {name for name, declaration in manifest.declarations.items() if not declaration.secret}
    )
    for path, variables in report.keys_in_examples.items():
        if keys := [name for name in variables if name not in settings]:
            session.output.warning(
                f"{path} is committed with what may be a real key for {join_first(keys)}; rotate it if "
                "it is real, or else list the file in .fwignore"
            )


def _list_skipped(session: Session, report: ScanReport, *why: str) -> str:
    labels = dict.fromkeys(_label_entry(session, report, left.ref) for left in report.left_out if left.why in why)
    return join_first(list(labels), _MAX_NAMED) if labels else ""


def warn_of_unsearched(session: Session, report: ScanReport) -> None:
    for unsearched in report.unsearched:
        session.output.warning(f"cannot search {unsearched.path}: {describe_reason(unsearched.why)}")


def _advise(session: Session, report: ScanReport) -> Iterator[str]:
    seen: set[tuple[Ref, str]] = set()
    replaced: set[tuple[Ref, str]] = set()
    ends: set[tuple[str, str]] = set()
    main = session.get_cached(open_main_store).name if report.findings and session.store == FORWARDED_STORE else ""
    for finding in report.findings:
        entries = [(ref, source or main) for ref, _, source in finding.list_entries()]
        if finding.is_replaced:
            replaced.update(() if finding.is_revoked else entries)
            continue
        seen.update(entries if finding.target.place in SEEN_BY_OTHERS else ())
        if finding.revoke is not None:
            ends.add((_label_entries(session, report, finding) or f"the {finding.kind}", finding.revoke))

    for ref, source in sorted(seen)[:_MAX_NAMED]:
        step = _advise_step(session, ref, source, "replace", "rotate", "--leaked")
        yield f"{_label_entry(session, report, ref)} may have leaked; {step}."
    for subject, sentence in sorted(ends):
        yield f"To revoke {subject}: {sentence}"
    for ref, source in sorted(replaced)[:_MAX_NAMED]:
        step = _advise_step(session, ref, source, "revoke", "secret revoke")
        yield f"A previous version of {_label_entry(session, report, ref)} may still be valid; {step}."


def _advise_step(session: Session, ref: Ref, source: str, verb: str, command: str, *arguments: str) -> str:
    if source in NOT_STORES:
        return f"{verb} it {NOT_STORES[source]}"
    return f"run `{_format_command(session, command, ref, source, *arguments)}` to {verb} it"


def _format_command(session: Session, command: str, ref: Ref, source: str, *arguments: str) -> str:
    return format_entry_command(session, command, ref, *arguments, store=source or None)


def _describe_skipped(skipped: SkippedPath) -> str:
    return f"Skipped {skipped.path}: {describe_reason(skipped.why)}"


def _list_details(session: Session, report: ScanReport, skipped: Sequence[SkippedPath]) -> Iterator[str]:
    """Everything that the summary only counts."""
    yield from map(_describe_skipped, skipped)
    for excluder, files, directories in report.excluded:
        yield f"Excluded by {excluder}: {format_count(files, 'file')}, {format_count(directories, 'folder')}"
    for left in report.left_out:
        what = "a previous version of " * left.is_replaced + _label_entry(session, report, left.ref, left.member)
        advice = f"; use --only {report.variables.get(left.ref, left.ref.name)} to include it" * (
            left.why == CONFIGURATION_ONLY
        )
        yield f"Did not search for {what}: {describe_reason(left.why)}{advice}"

    if report.earlier:
        secrets = format_count(report.earlier, "secret")
        yield f"Did not search for previous versions of {secrets}; use --earlier to include them."
    if report.findings and report.key_id is None:
        yield "Fingerprints are valid for this run only, because the store has no fingerprint key yet."
    yield f"Searched {report.bytes / 1e6:,.1f} MB for {format_count(report.values, 'value')} in {report.seconds:.1f} s."


def describe_result(report: ScanReport) -> str:
    """The result with the reasons for every gap, for output that has no ``--verbose``."""
    accepted = f"; {format_count(report.accepted, 'known finding')} accepted" if report.accepted else ""
    return append_gaps(
        f"{state_outcome(report)} (searched {describe_places(report.searched)}{accepted})", coverage(report)
    )


def _format_exceptions(report: ScanReport, entries: Sequence[SkippedEntry]) -> str:
    names = dict.fromkeys(report.variables.get(left.ref, left.ref.name) for left in entries)
    return " ".join(f"--except {quote_argument(name)}" for name in names)


def _warn_of_secrets(session: Session, report: ScanReport) -> None:
    """Warn of the secrets that cannot be searched for."""
    by_reason: dict[str, list[SkippedEntry]] = {}
    for left in report.left_out:
        if left.is_secret or not left.is_replaced:
            by_reason.setdefault(left.why, []).append(left)

    for why, entries in by_reason.items():
        names = list(dict.fromkeys(_label_entry(session, report, left.ref, left.member) for left in entries))
        listing = join_first(names, _MAX_NAMED)
        if why == TOO_SHORT:
            session.output.warning(
                f"did not search for {listing}: values shorter than {MIN_VALUE_LENGTH} characters match too "
                "much by chance"
            )
        elif why == ORDINARY:
            session.output.warning(
                f"did not search for {listing}: common words match too much by chance "
                "(use --only NAME to search anyway)"
            )
        elif why == PROTECTED:
            session.output.warning(
                f"did not search for {listing} (protected); add --protected to search for protected secrets too"
            )
        elif why.startswith(UNREADABLE):
            session.output.warning(f"did not search for {listing}: the value {why}")
        elif why == FROM_COMMAND:
            session.output.warning(
                f"did not search for {listing}: a scan does not run the command that prints the value; add "
                f"`{_format_exceptions(report, entries)}` to accept that"
            )
        elif why == FORGOTTEN:
            revoke = _format_command(session, "secret revoke", entries[0].ref, entries[0].source)
            session.output.warning(
                f"did not search for the leaked value of {listing} because it is no longer stored; once it is revoked, "
                f"run `{revoke}` to record that"
            )

    if report.needs_values and report.has_no_secrets:
        session.output.warning("there are no secrets to search for; run `fw list --all` to see what is stored")
