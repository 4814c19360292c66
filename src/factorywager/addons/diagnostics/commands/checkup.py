"""Show what a malicious package could read, and how to fix it.

Lists the plaintext credentials in your projects, tools' settings, shell profiles and histories, and other small files,
SSH keys without a passphrase, secrets in the environment, and stored secrets that are not protected. Each row has the
command that fixes it, or the manual steps. It changes nothing, never prompts and never prints a value. It skips most
source code, dependencies, caches, and files that are committed in other people's repositories.

With a PATH that does not contain your home directory, only the files in PATH are checked. The search stops after
`--timeout` seconds.

Exits with 20 if it found plaintext credentials, or with 21 if it found none but could not check everything. Unprotected
secrets in the store do not affect the exit status.
"""

import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.addons.diagnostics.checkup.advice import MANUAL_PREFIX, list_fixes
from factorywager.addons.diagnostics.checkup.findings import CheckupGap, Exposure, ExposureFix
from factorywager.addons.diagnostics.checkup.reading import examine_environment
from factorywager.addons.diagnostics.checkup.scope import NOT_SEARCHED
from factorywager.addons.diagnostics.checkup.search import search_files
from factorywager.addons.diagnostics.checkup.store import examine_store
from factorywager.cli.options import CommonOptions, remaining
from factorywager.cli.output import BOLD, STDOUT, adapt_program_name, colorize
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.statuses import EXIT_FOUND, EXIT_SCAN_INCOMPLETE
from factorywager.cli.terminal.progress import make_scan_progress
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model.home import shorten_path, user_home
from factorywager.model.plurals import format_count
from factorywager.model.ref import describe_store, escape_text
from factorywager.model.settings import has_display
from factorywager.system.terminal.width import display_width, terminal_width, wrap_lines

if TYPE_CHECKING:
    from factorywager.model import Ref

    from .documents import Checkup

_MAX_GAPS: Final = 10
_COLUMN_GAP: Final = 2
_WIDE_CELL_INDENT: Final = 4  # of a cell that fits in no column
_ARGUMENT: Final = re.compile(r"""(?:'[^']*'|"[^"]*"|\\.|[^ ])+""")  # of a POSIX shell


class Options(CommonOptions):
    paths: tuple[str, ...] = remaining("PATH", "directories or files to check (default: your home directory)")


def run(session: Session, options: Options) -> Result[Checkup]:
    paths = _resolve_paths(options.paths)
    with make_scan_progress(session.output) as progress:
        may_wait = session.interactive and has_display()
        exposures, gaps, files, covers_home = search_files(
            paths, os.environ, options.timeout, progress, may_wait=may_wait
        )

    store = ""
    protected: set[Ref] = set()
    if covers_home:
        exposures += examine_environment(os.environ)
        session.disable_prompts()
        try:
            with session.output.showing_warnings(mark_seen=False, fallback_notice=""):
                unprotected, protected = session.run(examine_store(session.operations))
            exposures += unprotected
        except FactoryWagerError as error:
            gaps.append(CheckupGap(describe_store(session.store), error.message))
        store = describe_store(session.store)

    places = {"environment": "environment", "store": store}
    session.output.progress("checking that each fix would work")
    try:
        fixes = list_fixes(exposures, session.store_option, protected)
    finally:
        session.output.progress(None)

    rows = [
        (exposure.files or (places[exposure.kind],), exposure, fix)
        for exposure, fix in zip(exposures, fixes, strict=True)
    ]
    plaintext = sum(exposure.kind != "store" for exposure in exposures)
    notes = [f"Not checked: {shorten_path(gap.where)}: {gap.why}" for gap in gaps[:_MAX_GAPS]]
    if len(gaps) > _MAX_GAPS:
        notes.append(f"Not checked: {len(gaps) - _MAX_GAPS:,} more (see --json)")
    notes.append(f"Not searched: {', '.join(NOT_SEARCHED)}. For those, run `fw scan --unknown PATH`.")

    return Result(
        lambda: {
            "paths": paths,
            "files_checked": files,
            "findings": [
                {
                    "kind": exposure.kind,
                    "where": where[0],
                    "files": list(exposure.files),
                    "tool": exposure.tool,
                    "what": exposure.what,
                    "names": list(exposure.names),
                    "command": fix.command and adapt_program_name(fix.command),
                    "steps": [adapt_program_name(step.replace("NAME", fix.variable or "NAME")) for step in fix.steps],
                }
                for where, exposure, fix in rows
            ],
            "unchecked": [{"where": gap.where, "why": gap.why} for gap in gaps],
            "not_searched": list(NOT_SEARCHED),
        },
        summary=_summarize(plaintext, files, is_complete=not gaps),
        text="\n".join(_format_table(rows)) if rows else None,
        note=notes,
        status=EXIT_FOUND if plaintext else EXIT_SCAN_INCOMPLETE if gaps else 0,
    )


def _resolve_paths(arguments: Sequence[str]) -> list[str]:
    paths = arguments or list(filter(None, [user_home()]))
    if not paths:
        raise ArgumentValueError("the current user has no home directory", hint="run `fw checkup PATH`")
    return list(dict.fromkeys(map(os.path.abspath, paths)))


def _summarize(findings: int, files: int, *, is_complete: bool) -> str:
    checked = format_count(files, "file")
    if findings:
        return f"Found plaintext credentials in {format_count(findings, 'place')} ({checked} checked)."
    return f"Found no plaintext credentials in the {checked} checked{'' if is_complete else '; some could not be'}."


def _break_cell(text: str, available: int, *, is_command: bool) -> list[str]:
    """Break a text at spaces.  A command is broken between arguments, with backslashes, so that it can be pasted."""
    if not is_command:
        return wrap_lines(text, available)
    if display_width(text) <= available or text.startswith("#") or sys.platform == "win32":  # no common continuation
        return [text]
    lines: list[str] = []
    for argument in _ARGUMENT.findall(text):
        if lines and display_width(f"{lines[-1]} {argument} \\") <= available:
            lines[-1] += f" {argument}"
        else:
            lines.append(f"  {argument}" if lines else argument)
    return [*(f"{line} \\" for line in lines[:-1]), lines[-1]]


def _format_table(rows: Sequence[tuple[Sequence[str], Exposure, ExposureFix]]) -> Iterator[str]:
    """The table, and below it each manual step once.  A cell that does not fit starts a new line."""
    width = terminal_width()
    steps = dict.fromkeys(step.removeprefix(MANUAL_PREFIX) for _, _, fix in rows for step in fix.steps)
    note_numbers = {step: number for number, step in enumerate(steps, 1)}

    cells = [(["WHERE"], "WHAT", ["FIX"])]
    for where, exposure, fix in rows:
        paths = [escape_text(shorten_path(path)) for path in where]
        cells.append((paths, escape_text(exposure.what), _format_fix(fix, note_numbers)))

    # WHERE takes at most 45% of the terminal, and WHAT 30%.
    what_column = _measure_column((path for paths, _, _ in cells for path in paths), width * 9 // 20)
    fix_column = what_column + _measure_column((what for _, what, _ in cells), width * 3 // 10)

    for row_number, (paths, what, fixes) in enumerate(cells):
        lines = _place_cell(paths, what, (what_column,), width, is_command=False)
        for text in fixes:
            lines = _place_cell(lines, text, (fix_column, what_column), width, is_command=True)
        yield from (colorize(line, BOLD) if row_number == 0 else line for line in lines)

    if note_numbers:
        yield ""
    for step, number in note_numbers.items():
        yield from wrap_lines(f"{number}. {escape_text(adapt_program_name(step))}", width, len(f"{number}. "))


def _format_fix(fix: ExposureFix, note_numbers: Mapping[str, int]) -> list[str]:
    """Return the lines of a FIX cell: the command, and a pointer to the manual steps."""
    lines = [escape_text(adapt_program_name(fix.command))] if fix.command else []
    if fix.steps:
        numbers = " and ".join(str(note_numbers[step.removeprefix(MANUAL_PREFIX)]) for step in fix.steps)
        variable = f" (NAME is {fix.variable})" if fix.variable else ""
        # The pointer is a shell comment, so that nobody takes it for a part of the command.
        lines.append(f"# {'then ' if fix.command else ''}see note {numbers}{variable}")
    return lines


def _measure_column(texts: Iterable[str], limit: int) -> int:
    """Return a column's width, with the gap after it. A text that is wider than the limit does not widen it."""
    return _COLUMN_GAP + max(size for size in map(display_width, texts) if size <= limit)


def _place_cell(row: Sequence[str], text: str, columns: Sequence[int], width: int, *, is_command: bool) -> list[str]:
    """Return the lines of a row with one more cell, which starts at the first of the columns where it fits."""
    start = next((column for column in columns if column + display_width(text) <= width), _WIDE_CELL_INDENT)
    head, *rest = _break_cell(text, width - start, is_command=is_command) if os.isatty(STDOUT) else [text]

    lines = list(row)
    if display_width(lines[-1]) + _COLUMN_GAP > start:
        lines.append("")
    padding = " " * (start - display_width(lines[-1]))
    lines[-1] += padding + head
    return lines + [" " * start + line for line in rest]
