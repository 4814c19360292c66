"""Configures another program to get its credentials from the store, and shows the changes to its files.

PLACE is a host, a URL or a profile, for programs that know several.  Credentials that the program's files hold in
plain text for these places move to the store.  The program has to get each of them from there; otherwise nothing
changes.  `--undo` restores the files.

claude, codex and cursor are set up for this directory's project: they get `fw mcp`, and no values.
"""

from __future__ import annotations

import os
import time
from contextlib import suppress
from shlex import quote
from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, flag, optional, remaining
from ...cli.output import shown
from ...cli.results import Result, Table
from ...cli.session import Session
from ...errors import ArgumentValueError, FactoryWagerError
from ...project import current
from ..registry import AGENTS, SET_UP

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..integrations.integrations import IntegrationOutcome
    from .documents import Integrable, Integrated, IntegratedFile


class Options(RehearsedOptions):
    tool: str | None = optional("TOOL", f"the program: {', '.join((*SET_UP, *AGENTS))}")
    places: tuple[str, ...] = remaining("PLACE", "a host, a URL or a profile")
    undo: bool = flag("--undo", help="undo every change to this program's files")
    list: bool = flag("--list", help="show which programs get their credentials from the store")


def run(session: Session, options: Options) -> Result[Integrated | list[Integrable]]:
    from ..integrations.integrations import Integrations

    if options.list:
        options.alone("--list")
        return _listed(session)
    tool = options.tool
    if tool not in (*SET_UP, *AGENTS):
        raise ArgumentValueError(f"expected a program: {', '.join((*SET_UP, *AGENTS))}", hint="`fw integrate --list`")
    if options.service is not None:
        raise ArgumentValueError(
            "the program's entries are in the service com.factorywager.helpers",
            hint="leave --service out; the program's own configuration may name another one",
        )
    integrations = Integrations(
        session.operations,
        int(time.time()),
        store=session.other_store,
        accept=accepting(session, tool),
        root=current.project(session).root if tool in AGENTS else None,
    )
    if options.undo:
        if options.places:
            raise ArgumentValueError("--undo takes back all places", hint="name none")
        return _reported(tool, options, session.run(integrations.undo(tool)))
    outcome = session.run(integrations.integrate(tool, options.places))
    result = _reported(tool, options, outcome)
    for warning in outcome.warnings:
        session.output.warning(shown(warning))
    if session.other_store is not None:
        session.output.warning(
            f"{tool} asks the store of its own environment: set FACTORYWAGER_STORE={session.other_store} where it runs"
        )
    return result


def accepting(session: Session, tool: str) -> Callable[[str], bool]:
    """Ask a person whether a login may move although the tool cannot show that it gets it."""

    def accept(login: str) -> bool:
        why = f"{tool} cannot be asked for {shown(login)}, because the store opens only for a person."
        return session.at_terminal and session.prompts.confirm(f"{why} Move it all the same?")

    return accept


def asked(tool: str, outcome: IntegrationOutcome, dry_run: bool = False) -> list[str]:
    """The logins that the tool has got from the store, a line for each way in which it asks."""
    ways: dict[tuple[str, bool], list[str]] = {}
    for each in outcome.asked:
        ways.setdefault((shown(each.command), each.answered), []).append(shown(each.login))
    lines = []
    for (command, answered), names in ways.items():
        logins = ", ".join(names)
        if dry_run:
            lines.append(f"this would ask `{command}` for {logins}, and change nothing without the right answer")
        elif answered:
            lines.append(f"`{command}` gets {logins} from the store")
        else:
            lines.append(f"{tool} was not asked for {logins}: the store opens only for a person")
    return lines


def _reported(tool: str, options: Options, outcome: IntegrationOutcome) -> Result[Integrated | list[Integrable]]:
    files: list[IntegratedFile] = [
        {"path": each.path, "difference": each.difference(back=options.undo)} for each in outcome.files
    ]
    lines = [shown(line) for file in files for line in (file["path"], *file["difference"])]
    if not files:
        notes = [f"{tool} asks the store already"]
    elif options.undo:
        notes = [options.done(f"{tool} is as it was before", f"set {tool} back") + "; the store's entries stay"]
    else:
        notes = [options.done(f"{tool} asks the store from now on", f"make {tool} ask the store")]
    notes += [f"{options.done('stored', 'store')} {shown(name)}, which was in plain text" for name in outcome.stored]
    notes += asked(tool, outcome, options.dry_run)
    if outcome.entry:
        store = f"--store {quote(options.store)} " if options.store else ""
        line = f"factorywager set {store}--service com.factorywager.helpers {_quote_name(shown(outcome.entry))}"
        notes.append(f"the store has no credential for it yet: `{line}`")
    if outcome.advice:
        notes.append(shown(outcome.advice))
    return Result(
        lambda: {
            "tool": tool,
            "files": files,
            "stored": [*outcome.stored],
            "asked": [
                {"login": each.login, "command": each.command, "answered": each.answered} for each in outcome.asked
            ],
            "undone": options.undo,
            "dry_run": options.dry_run,
        },
        text="\n".join(lines) or None,
        note=notes,
    )


def _quote_name(name: str) -> str:
    """Double quotes work in sh, cmd.exe and PowerShell."""
    return f'"{name}"' if any(each in name for each in " &'()") else name


def _listed(session: Session) -> Result[Integrated | list[Integrable]]:
    from ..integrations.agents import check_server
    from ..integrations.states import states

    root = None
    with suppress(FactoryWagerError):  # there is none, or its files are wrong
        root = current.project(session).root
    found = states(root=root)
    if any(each.tool in AGENTS and each.integrated for each in found):
        try:
            session.run(check_server(os.environ))
        except FactoryWagerError as error:
            session.output.warning(f"{error.message}; {error.hint}" if error.hint else error.message)
            found = [each._replace(startable=False) if each.tool in AGENTS else each for each in found]
    rows = [(each.tool, _state(each.tool, each.integrated, each.startable), each.path) for each in found]
    return Result(lambda: [each._asdict() for each in found], table=Table(("TOOL", "ASKS THE STORE", "FILE"), rows))  # type: ignore[misc]


def _state(tool: str, integrated: bool, startable: bool) -> str:
    if not integrated:
        return "no"
    if startable:
        return "yes"
    return "yes, but the MCP server does not start" if tool in AGENTS else "yes, but our program is not in PATH"
