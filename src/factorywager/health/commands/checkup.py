"""Show what a malicious package could read, and how to fix it.

Lists the plaintext credentials in your projects' .env files, MCP configuration files, shell profiles and tools' logins,
SSH keys without a passphrase, secrets in the environment, and stored secrets that are not protected. Each row has the
command that fixes it, or the manual steps. It changes nothing, never prompts and never prints a value.

With a PATH that does not contain your home directory, only the files in PATH are checked. The search stops after
`--timeout` seconds.

Exits with 20 if it found plaintext credentials, or with 21 if it found none but could not check everything. Unprotected
secrets in the store do not affect the exit status.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from ...cli.options import CommonOptions, remaining
from ...cli.output import BOLD, STDOUT, name_program, painted, shown
from ...cli.results import Result
from ...cli.session import Session
from ...cli.statuses import FOUND, UNSEARCHED
from ...cli.terminal.progress import of_a_scan
from ...cli.terminal.width import columns, width, wrapped
from ...errors import ArgumentValueError, FactoryWagerError
from ...model.home import user_home
from ...model.plurals import format_count
from ...model.ref import describe_store
from ..checkup.advice import list_fixes
from ..checkup.findings import Exposure, Fix, Gap, shorten_path
from ..checkup.reading import examine_environment
from ..checkup.search import search_files
from ..checkup.store import examine_store

if TYPE_CHECKING:
    from ...model import Ref
    from .documents import Checkup

_MOST_GAPS: Final = 10


class Options(CommonOptions):
    paths: tuple[str, ...] = remaining("PATH", "directories or files to check (default: your home directory)")


def run(session: Session, options: Options) -> Result[Checkup]:
    paths = _resolve_paths(options.paths)
    with of_a_scan(session.output) as progress:
        exposures, gaps, files, covers_home = search_files(paths, os.environ, options.timeout, progress)
    store = ""
    protected: set[Ref] = set()
    if covers_home:
        exposures += examine_environment(os.environ)
        session.stop_asking()
        try:
            with session.output.showing_warnings(mark=False, fallback=""):
                unprotected, protected = session.run(examine_store(session.operations))
            exposures += unprotected
        except FactoryWagerError as error:
            gaps.append(Gap(describe_store(session.store), error.message))
        store = describe_store(session.store)
    places = {"environment": "environment", "store": store}
    session.output.progress("checking that each fix would work")
    try:
        fixes = list_fixes(exposures, session.store_option, protected)
    finally:
        session.output.progress(None)
    rows = [(each.files or (places[each.kind],), each, fix) for each, fix in zip(exposures, fixes, strict=True)]
    plaintext = sum(each.kind != "store" for each in exposures)
    notes = [f"Not checked: {shorten_path(gap.where)}: {gap.why}" for gap in gaps[:_MOST_GAPS]]
    if len(gaps) > _MOST_GAPS:
        notes.append(f"Not checked: {len(gaps) - _MOST_GAPS:,} more (see --json)")
    return Result(
        lambda: {
            "paths": paths,
            "files_checked": files,
            "findings": [
                {
                    "kind": each.kind,
                    "where": where[0],
                    "files": list(each.files),
                    "tool": each.tool,
                    "what": each.what,
                    "names": list(each.names),
                    "command": fix.command and name_program(fix.command),
                    "steps": list(fix.steps),
                }
                for where, each, fix in rows
            ],
            "unchecked": [{"where": gap.where, "why": gap.why} for gap in gaps],
        },
        answer=_summarize(plaintext, files, is_complete=not gaps),
        text="\n".join(_format_table(rows)) if rows else None,
        note=notes,
        status=FOUND if plaintext else UNSEARCHED if gaps else 0,
    )


def _resolve_paths(given: Sequence[str]) -> list[str]:
    paths = given or list(filter(None, [user_home()]))
    if not paths:
        raise ArgumentValueError("the current user has no home directory", hint="run `fw checkup PATH`")
    return list(dict.fromkeys(map(os.path.abspath, paths)))


def _summarize(findings: int, files: int, *, is_complete: bool) -> str:
    checked = f"{format_count(files, 'file')} checked"
    if findings:
        return f"Found plaintext credentials in {format_count(findings, 'place')} ({checked})."
    return f"No plaintext credentials found ({checked}){'' if is_complete else ', but the checkup was incomplete'}."


def _format_table(rows: Sequence[tuple[Sequence[str], Exposure, Fix]]) -> Iterator[str]:
    """The table.  A command is never broken: if one does not fit beside its row, all fixes go below theirs."""
    cells = [([shown(shorten_path(path)) for path in where], shown(each.what), fix) for where, each, fix in rows]
    cells.insert(0, (["WHERE"], "WHAT", Fix("FIX")))
    first = max(width(path) for where, _, _ in cells for path in where) + 2
    second = max(width(what) for _, what, _ in cells) + 2
    is_in_ui = "COLUMNS" in os.environ and os.isatty(2)  # `fw ui` reads stdout through a pipe
    room = columns() if os.isatty(STDOUT) or is_in_ui else None
    longest = max(30, *(width(fix.command or "") for _, _, fix in cells))
    is_stacked = room is not None and first + second + longest > room
    if room is not None and first + second > room:
        first = max(room - second, 8)
    indent = 4 if is_stacked else first + second
    for number, (where, what, fix) in enumerate(cells):
        fixes = [shown(name_program(fix.command))] if fix.command else []
        for step in fix.steps:  # as comments, so that nobody takes them for commands
            text = shown(name_program(step))
            fixes += [f"# {line}" for line in ([text] if room is None else wrapped(text, max(room - indent - 2, 20)))]
        left = [_pad(where[0], first) + what, *where[1:]]
        if is_stacked:
            lines = [f"{left[0]} / FIX"] if number == 0 else [*left, *(" " * indent + line for line in fixes)]
        else:
            size = max(len(left), len(fixes))
            pairs = zip(left + [""] * (size - len(left)), fixes + [""] * (size - len(fixes)), strict=True)
            lines = [_pad(start, indent) + end if end else start for start, end in pairs]
        yield from (painted(line, BOLD) if number == 0 else line for line in lines)


def _pad(text: str, size: int) -> str:
    return text + " " * max(2, size - width(text))
