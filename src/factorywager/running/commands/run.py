"""Runs a command with the secrets that it needs in its environment.

Put options before COMMAND; everything after it belongs to the command.  The command gets the values that this
directory's project declares, and the values of references (`fw://SERVICE/NAME`) in the environment or in a file of
`--env-file`.  `@NAME` runs a command that the project's file defines.  The exit status is the command's, or 127 if
there is no such command, and 126 if it cannot be run.

Imported secrets keep the precedence that they had in `.env`: your own variables and files such as `.env.test` still
override them.  `--only NAME` always sets the variable itself.

With `--broker`, the command gets placeholders, and the values go into its requests.  `rule add` allows a request.

The process becomes the command, unless it has to stay: for `--mask` and `--watch`, for leases, and for values that
are delivered as files.  Without a folder in memory, as on Windows, it asks before it writes such a file;
`--allow-disk` or `FACTORYWAGER_ALLOW_DISK=1` agrees in advance.
"""

from __future__ import annotations

import os
import sys

from ...cli.options import ScopedOptions, command, flag, option, repeated
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError, PlatformError
from ..execution import carry_out
from ..plan import RunPlan, build_plan
from ..resources import RunRequest, RunResources


class Options(ScopedOptions):
    only: tuple[str, ...] = repeated("--only", "NAME", "give the command only this variable (repeatable)")
    besides: tuple[str, ...] = repeated("--except", "NAME", "hide this variable from the command (repeatable)")
    no_inherit: bool = flag("--no-inherit", help="start with an empty environment, except for PATH, HOME and the like")
    env_file: tuple[str, ...] = repeated("--env-file", "FILE", "give the command the variables of this .env file")
    mask: bool = flag("--mask", help="hide the secret values in the command's output")
    mask_with: str | None = option("--mask-with", "TEXT", "the text that replaces them (default: [masked:NAME])")
    mask_report: bool = flag("--mask-report", help="report at the end which values were hidden, where, and how often")
    watch: bool = flag("--watch", help="restart the command when its values change")
    broker: bool = flag("--broker", help="give it placeholders, and put the values into the requests that rules allow")
    give: tuple[str, ...] = repeated("--give", "NAME", "with --broker: give it this value itself (repeatable)")
    contain: bool = flag("--contain", help="with --broker: let it see only its project, and only the broker lead out")
    files: str = option(
        "--files",
        "WHERE",
        "where to put values that are delivered as files: memory or folder",
        choices=("memory", "folder"),
        default="memory",
    )
    allow_disk: bool = flag(
        "--allow-disk", help="without a folder in memory, as on Windows: use private temporary files on disk"
    )
    command: tuple[str, ...] = command("COMMAND", "the command and its arguments, or @NAME")


def run(session: Session, options: Options) -> Result[None]:
    request = _read_options(options)
    session.purpose = os.path.basename(options.command[0])
    if sys.platform == "win32":
        from ...transports.supervision.windows_folder import delete_leftovers

        delete_leftovers()
    broker = None
    if options.broker:
        from .run_broker import BrokeredRun

        broker = BrokeredRun(session, options)
    resources = RunResources(
        session,
        request,
        broker,
        build_plan,
        confirm_disk=lambda names, reason: _confirm_disk(session, options, names, reason),
        show_text=_show_at_console,
    )
    try:
        if options.watch:
            resources.start_watch("restart", "SIGTERM")
        plan = build_plan(resources)
        _advise(session, plan)
        return Result(status=carry_out(plan, resources))
    finally:
        resources.close()


def _read_options(options: Options) -> RunRequest:
    masks = options.mask or options.mask_report or options.mask_with is not None
    if options.json:
        raise ArgumentValueError("standard output belongs to the command", hint="leave --json out")
    if options.give and not options.broker:
        raise ArgumentValueError("--give is for --broker: without it, the command gets every value")
    if options.contain and not options.broker:
        raise ArgumentValueError("--contain is for --broker, which is the command's only way out then")
    return RunRequest(
        options.command,
        options.scope,
        options.profile is not None,
        options.only,
        options.besides,
        options.no_inherit,
        options.env_file,
        masks,
        options.mask_with,
        options.mask_report,
        options.contain,
        options.files,
    )


def _advise(session: Session, plan: RunPlan) -> None:
    for warning in plan.warnings:
        session.output.warning(warning)
    if plan.advice:
        from .run_notes import warn_once

        for text in plan.advice:
            warn_once(session.output, text)
    if plan.is_empty:
        from .run_notes import say_nothing

        say_nothing(session.output, plan.project)
    elif plan.overriding and any(map(os.path.lexists, (".env", ".env.local"))):
        from .run_notes import warn_of_other_values

        warn_of_other_values(session.output, plan.overriding)


def _confirm_disk(session: Session, options: Options, names: str, reason: PlatformError) -> None:
    from ...cli.disk_consent import confirm_disk

    confirm_disk(session, names, reason, is_allowed=options.allow_disk)


def _show_at_console(descriptor: int, text: str) -> None:
    from ...cli.terminal.windows_console import enable_escapes, write_utf8

    with enable_escapes(descriptor):
        write_utf8(descriptor, memoryview(text.encode()))
