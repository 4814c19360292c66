"""Make git, Docker or npm use the store, or start Node and Python apps without `fw run`.

The changes to the tool's configuration files are shown. Plaintext credentials in those files are moved to the store.
If the tool then fails to retrieve any of them, nothing is changed. Use PLACE to set up only certain hosts, URLs or
profiles. Run the command again to move credentials that the tool has written since. `--undo` removes the setup and
writes the stored credentials back, wherever the tool has none of its own.

With `node` or `python`, the programs in your checkout get its secrets as they start, without `fw run`. Installers get
none. For `python`, PLACE is a virtual environment.

For a coding agent, use `fw agent install`.
"""

import os
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.addons.integrations.registry import AGENTS
from factorywager.addons.integrations.start_hooks.hook import RUNTIMES, load_hook
from factorywager.addons.integrations.verification_report import describe_verifications, make_unverified_prompt
from factorywager.cli.options import DryRunOptions, flag, optional, remaining
from factorywager.cli.output import STDOUT, adapt_program_name
from factorywager.cli.project import current
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, FactoryWagerError, join_hint
from factorywager.model.credential_request import INTEGRATION_TOOLS
from factorywager.model.home import shorten_path
from factorywager.model.paths import get_current_directory
from factorywager.model.ref import escape_text
from factorywager.model.settings import SOCKET, Settings
from factorywager.model.shell import quote_argument
from factorywager.model.suggestions import suggest_name
from factorywager.project.start_hooks.switches import TESTS_NOTICE
from factorywager.stores.forwarded.own_store import find_local_store
from factorywager.system.repositories import find_worktree_root
lazy from factorywager.addons.integrations.setup.agents import check_server
lazy from factorywager.addons.integrations.setup.integrations import Integrations
lazy from factorywager.addons.integrations.setup.states import list_integration_states
lazy from factorywager.migration.hook_fit import describe_shell_readers

if TYPE_CHECKING:
    from factorywager.addons.integrations.setup.integrations import IntegrationOutcome
    from factorywager.addons.integrations.setup.states import IntegrationState

    from .documents import Integrable, Integrated, IntegratedFile

_TOOLS: Final = (*INTEGRATION_TOOLS, *RUNTIMES, *AGENTS)


class Options(DryRunOptions):
    tool: str | None = optional("TOOL", f"tool to configure: {', '.join((*INTEGRATION_TOOLS, *RUNTIMES))}")
    places: tuple[str, ...] = remaining("PLACE", "host, URL or profile to set up")
    undo: bool = flag("--undo", help="remove the setup, and write the credentials back")
    list: bool = flag("--list", help="list the tools and whether each uses the store")


def run(session: Session, options: Options) -> Result[Integrated | list[Integrable]]:
    if options.list:
        options.reject_other_options("--list")
        return _list_tools(session)

    tool = options.tool
    if tool not in _TOOLS:
        near = suggest_name(tool or "", _TOOLS)
        raise ArgumentValueError(
            "unknown tool" if tool else "specify the tool to configure",
            hint=f"did you mean `fw integrate {near}`?" if near else f"use one of: {', '.join(_TOOLS)}",
        )
    if options.service is not None:
        raise ArgumentValueError(
            "--service cannot be used with `fw integrate`, which always uses com.factorywager.helpers",
            hint="remove --service; to use another service, "
            "add --service to the helper command in the tool's configuration",
        )
    if tool in RUNTIMES:
        return change_start_hook(session, options, tool, mentions_tests=True)

    root = None
    if tool in AGENTS:
        root = (_find_project(session) or _find_checkout()) if options.undo else current.project(session).root
    session.allow_protected()
    integrations = _open_integrations(session, tool, root)
    if options.undo:
        if options.places:
            raise ArgumentValueError(
                "--undo applies to the whole tool, not to individual hosts or profiles",
                hint=f"run `fw integrate {tool} --undo`",
            )
        outcome = session.run(integrations.undo(tool))
        for name, reason in outcome.omitted:
            session.output.warning(escape_text(f"cannot write {name} back: {reason}"))
        return _report_outcome(session, tool, options, outcome)

    outcome = session.run(integrations.integrate(tool, options.places))
    result = _report_outcome(session, tool, options, outcome)

    default_choice = session.providers.select_store(Settings.current())
    if session.store_override is not None and session.store_override != default_choice.find_name(
        session.operations.terms()
    ):
        session.output.warning(
            f"{tool} will use the default store "
            f"unless you set FACTORYWAGER_STORE={session.store_override} in its environment"
        )
    return result


def change_start_hook(
    session: Session, options: Options, runtime: str, *, mentions_tests: bool
) -> Result[Integrated | list[Integrable]]:
    """Turn a hook on or off. `import` and `setup` call it too, and mention tests before they ask."""
    hook = load_hook(runtime)
    change = (hook.remove_hook if options.undo else hook.install_hook)(session, options.places)
    notes = list(change.notes)
    if not options.undo:
        update_start_hooks(session)  # the hooks of 1.6.0 do not work below this one
        if change.files:
            notes += _describe_shell_readers(session)
            notes += [TESTS_NOTICE] if mentions_tests else []

    shown = () if os.isatty(STDOUT) and not options.dry_run else change.files  # the user never edits them
    return Result(
        lambda: {
            "tool": runtime,
            "files": [{"path": path, "difference": [line]} for path, line in change.files],
            "stored": [],
            "restored": [],
            "omitted": [],
            "asked": [],
            "undone": options.undo,
            "dry_run": options.dry_run,
        },
        text="\n".join(escape_text(line) for file in shown for line in file) or None,
        note=notes,
    )


def update_start_hooks(session: Session) -> None:
    """Replace the hooks that an earlier version has installed. `running.changes` calls it when one of them asks."""
    if session.dry_run:
        return
    for runtime in RUNTIMES:
        try:
            load_hook(runtime).update_hooks()
        except FactoryWagerError as error:
            session.output.warning(
                f"an outdated start hook could not be updated: {error.message}; "
                f"run `fw integrate {runtime}` where it is used"
            )


def _describe_shell_readers(session: Session) -> list[str]:
    with suppress(FactoryWagerError):  # Node's hook needs no project
        if caveat := describe_shell_readers(current.project(session)):
            return [f"{caveat}."]
    return []


def _open_integrations(session: Session, tool: str = "", root: str | None = None) -> Integrations:
    # Under `fw project ssh`, the setup must outlast the connection.
    own_store = find_local_store(session.settings, create=bool(tool))
    return Integrations(
        session.operations if own_store is None else session.get_cached(lambda _: session.open_store(own_store)),
        int(time.time()),
        {name: value for name, value in os.environ.items() if name != SOCKET.variable} if own_store else os.environ,
        store=session.store_override,
        accept=make_unverified_prompt(session, tool),
        root=root,
    )


def _find_project(session: Session) -> str | None:
    with suppress(FactoryWagerError):  # there is none, or its files are wrong
        return current.project(session).root
    return None


def _find_checkout() -> str:
    """An agent's files outlast a manifest that `fw import --undo` has removed."""
    return find_worktree_root(get_current_directory()) or get_current_directory()


def _report_outcome(
    session: Session, tool: str, options: Options, outcome: IntegrationOutcome
) -> Result[Integrated | list[Integrable]]:
    for warning in outcome.warnings:
        session.output.warning(escape_text(warning))

    files: list[IntegratedFile] = [
        {"path": file.path, "difference": file.difference(back=options.undo)} for file in outcome.files
    ]
    lines = [
        escape_text(line)
        for file in outcome.files
        for line in (file.path, *file.difference(back=options.undo, punctuate=True))
    ]

    if not files:
        notes = [f"{tool} is already set up."]
    elif options.undo:
        done = f"{options.past_or_would('restored', 'restore').capitalize()} the {tool} configuration"
        notes = [f"{done}. Secrets remain in the store."]
    elif tool in AGENTS:
        added = options.past_or_would("added", "add").capitalize()
        notes = [f"{added} the FactoryWager MCP server to this project's {tool} configuration."]
    elif options.dry_run:
        notes = [f"Would configure {tool} to get its credentials from the store."]
    else:
        notes = [f"{tool} now gets its credentials from the store."]

    moved, wrote = (
        options.past_or_would("moved", "move").capitalize(),
        options.past_or_would("wrote", "write").capitalize(),
    )
    notes += [f"{moved} {escape_text(name)} from plaintext to the store." for name in outcome.stored]
    notes += [f"{escape_text(name)} had another value, which its history keeps." for name in outcome.replaced]
    notes += [f"{wrote} {escape_text(name)} back in plaintext." for name in outcome.restored]
    notes += describe_verifications(tool, outcome, options.dry_run)
    if outcome.entry:
        store = f"--store {quote_argument(options.store)} " if options.store else ""
        line = f"fw set {store}--service com.factorywager.helpers {quote_argument(escape_text(outcome.entry))}"
        notes.append(f"No credentials are stored for it yet; run `{line}`.")
    if outcome.advice:
        notes.append(escape_text(outcome.advice))

    return Result(
        lambda: {
            "tool": tool,
            "files": files,
            "stored": [*outcome.stored],
            "restored": [*outcome.restored],
            "omitted": [name for name, _ in outcome.omitted],
            "asked": [
                {"login": check.login, "command": check.command, "answered": check.answered} for check in outcome.asked
            ],
            "undone": options.undo,
            "dry_run": options.dry_run,
        },
        text="\n".join(lines) or None,
        note=notes,
    )


def _list_tools(session: Session) -> Result[Integrated | list[Integrable]]:
    states = _list_configurations(session)
    # All agents start the same MCP server, so one check covers them.
    if any(state.tool in AGENTS and state.integrated for state in states):
        try:
            session.run(check_server(os.environ))
        except FactoryWagerError as error:
            session.output.warning(join_hint(error))
            states = [state._replace(startable=False) if state.tool in AGENTS else state for state in states]
    for runtime in RUNTIMES:
        states += load_hook(runtime).list_states(session)

    show_path = shorten_path if os.isatty(STDOUT) else str
    rows = [
        (state.tool, _describe_state(state.tool, state.integrated, state.startable), show_path(state.path))
        for state in states
    ]
    table = Table(("TOOL", "USES THE STORE", "FILE"), rows)
    return Result(lambda: [state._asdict() for state in states], table=table)  # type: ignore[misc]


def _list_configurations(session: Session) -> list[IntegrationState]:
    """Return the state of each tool and agent here, and then the other files that were set up."""
    root = _find_project(session)
    states = list_integration_states(root=root or _find_checkout())
    try:
        recorded = session.run(_open_integrations(session).list_recorded())
    except FactoryWagerError as error:
        recorded = []
        session.output.warning(f"cannot list the integrations in other projects: {error.message}")

    # Only the journals know of another project's agent, or of a file that `KUBECONFIG` no longer names.
    states_here = {state.tool: state for state in states}
    for tool, path in recorded:
        if path != states_here[tool].path:
            states.append(states_here[tool]._replace(path=path, integrated=True))

    if root:
        return states
    # Outside a project no agent can be set up, so only those that already are get a row.
    return [state for state in states if state.integrated or state.tool not in AGENTS]


def _describe_state(tool: str, integrated: bool, startable: bool) -> str:
    if not integrated:
        return "no"
    if startable:
        return "yes"
    if tool in AGENTS:
        return "yes, but the MCP server does not start"
    return adapt_program_name("yes, but it does not work; run `fw doctor`")
