"""Runs a command with the secrets that it needs in its environment.

Put options before COMMAND; everything after it belongs to the command.  The command gets the values that this
directory's project declares, and the values of references (`fw://SERVICE/NAME`) in the environment or in a file of
`--env-file`.  `@NAME` runs a command that the project's file defines.  The exit status is the command's, or 127 if
there is no such command, and 126 if it cannot be run.

With `--broker`, the command gets placeholders, and the values go into its requests.  `rule add` allows a request.

The process becomes the command, unless it has to stay: for `--mask` and `--watch`, for leases, and for values that
are delivered as files.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ...cli.options import ScopedOptions, command, flag, option, repeated
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError, NotFoundError, PlatformError
from ...model.named_tuple import NamedTuple
from ...model.settings import BROKER
from ...project import current
from ...transports.launch import NotStartedError, Program
from ..environment import inherited
from ..preparation import Prepared, Wish, prepare
from ..references import unread

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...model import Secret
    from ...project.manifest.compiled import Declaration, File
    from ...project.project import Project
    from ...transports.supervision.files import FolderFiles, MemoryFiles
    from ..declared import DeclaredValues
    from .run_broker import BrokeredRun
    from .run_leases import LeaseRenewal
    from .run_watch import RunWatch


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
    command: tuple[str, ...] = command("COMMAND", "the command and its arguments, or @NAME")


def run(session: Session, options: Options) -> Result[None]:
    if os.name == "nt" and (options.mask or options.mask_report or options.mask_with is not None or options.watch):
        raise _not_on_windows("--mask and --watch")
    if options.json:
        raise ArgumentValueError("standard output belongs to the command", hint="leave --json out")
    if options.give and not options.broker:
        raise ArgumentValueError("--give is for --broker: without it, the command gets every value")
    if options.contain and not options.broker:
        raise ArgumentValueError("--contain is for --broker, which is the command's only way out then")
    return _Run(session, options).result()


def _not_on_windows(what: str) -> PlatformError:
    return PlatformError(
        f"{what} need signals and pseudo-terminals, which Windows does not have",
        hint="leave them out here, or use them in WSL",
    )


def _without_file(names: Sequence[str]) -> NotFoundError:
    return NotFoundError(
        f"the project's file is missing, which leads to the {'value' if len(names) == 1 else 'values'} of "
        f"{', '.join(names)}",
        hint="restore factorywager.toml, or write it anew with `factorywager import`",
    )


class CommandInput(NamedTuple):
    """The command's words, environment and files; two that are equal make no difference to it."""

    argv: Sequence[str]
    prepared: Prepared
    files: Sequence[tuple[File, bytes]]
    of_npm: bytes | None = None

    def __repr__(self) -> str:
        return f"CommandInput({self.prepared!r}, {len(self.files)} files)"


class _Run:
    """One run."""

    def __init__(self, session: Session, options: Options) -> None:
        self._session = session
        self._options = options
        self._words = list(options.command)
        session.purpose = os.path.basename(self._words[0])
        self._mask = options.mask or options.mask_report or options.mask_with is not None
        self._holder: MemoryFiles | FolderFiles | None = None
        self._of_npm: MemoryFiles | None = None
        self._watch: RunWatch[CommandInput] | None = None
        self._answers: dict[str, Secret] = {}
        self._watched: Sequence[str] = ()
        self._leases: LeaseRenewal | None = None
        self._ruling: Project | None = None
        self._gives_nothing = False
        self._broker: BrokeredRun | None = None
        self._of_project: Mapping[bytes, bytes] = {}

    def result(self) -> Result[None]:
        try:
            if self._options.broker:
                from .run_broker import BrokeredRun

                self._broker = BrokeredRun(self._session, self._options)
            return self._result()
        finally:
            self._end_leases()
            if self._broker is not None:
                self._broker.close()

    def _result(self) -> Result[None]:
        if self._options.watch:
            self._watch = self._watching("restart", "SIGTERM")
        given = self._find()
        if self._gives_nothing:
            from .run_notes import say_nothing

            say_nothing(self._session.output, self._ruling)
        elif self._of_project and any(map(os.path.lexists, (".env", ".env.local"))):
            from .run_notes import warn_of_other_values

            warn_of_other_values(self._session.output, self._of_project)
        try:
            if self._leases is not None and not self._leases.leases:
                self._end_leases()
            program = self._program(given)
            if self._watch is None and self._leases is None:
                self._session.close()
            if os.name == "nt":
                return self._on_windows(program)
            if self._becomes_it:
                if self._of_npm is not None:
                    self._of_npm.hand_over()
                self._session.become(program)
            return self._supervised(program, given)
        except NotStartedError as error:
            self._session.output.failure(str(error), error.hint)
            return Result(status=error.status)
        finally:
            for opened in (self._watch, self._holder, self._of_npm):
                if opened is not None:
                    opened.close()

    @property
    def _becomes_it(self) -> bool:
        """Whether this process becomes the program: nothing is left to do beside it."""
        return self._watch is None and self._holder is None and self._leases is None and not self._mask

    def _find(self) -> CommandInput:
        """The input that the command would get now."""
        options = self._options
        argv, project, scope = self._project()
        parent = inherited()
        inner = BROKER.encode() in parent  # the placeholders are there already
        declared = None if project is None or inner else self._declared(project, scope)
        given = () if inner else None if self._broker is None else self._broker.given
        wish = Wish(options.env_file, options.only, options.besides, not options.no_inherit, given)
        is_unread, commented = unread(parent) if project is None and not options.env_file else ([], [])
        if commented:
            raise _without_file(commented)
        if is_unread:
            self._session.output.warning("the references in .env were not read: `run --env-file .env` reads them")
        of_npm = None
        if is_npm := os.path.basename(argv[0]) in ("npm", "npx", "pnpm", "pnpx"):
            from ..tool_files import global_file, named_by_tool, without_values  # costs 2 ms

            of_tool = named_by_tool(parent)
            parent = {**parent, **of_tool}
            if given is not None:
                wish = wish._replace(given=[*given, *(os.fsdecode(name) for name in of_tool if name[:4] == b"npm_")])
        prepared = self._session.run(prepare(self._session.operations, parent, wish, declared))
        if self._broker is not None:
            prepared = self._broker.behind(os.path.basename(argv[0]), prepared, parent)
        if is_npm:
            if given is not None:
                prepared = self._session.run(without_values(prepared))
            if not options.contain:  # its path would lead nowhere there
                of_npm = self._session.run(global_file(argv[0], prepared))
        is_chosen = options.env_file or options.only or options.besides or scope
        is_given = prepared.secret or (declared is not None and (declared.values or declared.files))
        is_said = is_chosen or is_given or is_unread or self._broker is not None
        self._ruling, self._gives_nothing = project, not is_said
        of_project = {} if declared is None or self._broker is not None else declared.values
        self._of_project = {name: value for name, value in of_project.items() if parent.get(name) != value}
        return CommandInput(argv, prepared, () if declared is None else declared.files, of_npm)

    def _program(self, given: CommandInput) -> Program:
        environment = dict(given.prepared.environment)
        for file, value in given.files:
            assert self._holder is not None
            environment[file.variable.encode()] = os.fsencode(self._holder.put(file.name, value, file.mode))
        if given.of_npm is not None:
            from ..tool_files import name_global_file

            self._of_npm = name_global_file(
                given.argv[0], environment, given.of_npm, self._of_npm, inherited=self._becomes_it
            )
        program = Program([os.fsencode(word) for word in given.argv], environment)
        if self._broker is None:
            return program
        return self._broker.contained(program, [environment[file.variable.encode()] for file, _ in given.files])

    # --- the project --------------------------------------------------------------------------

    def _project(self) -> tuple[Sequence[str], Project | None, str | None]:
        """The command line, the project that gives it values, and the scope."""
        options, words = self._options, self._options.command
        named = words[0][1:] if words[0].startswith("@") else None
        needed = named is not None or options.scope is not None or options.profile is not None or options.broker
        if not needed:
            from ...project.location import here, may_have_project

            if not may_have_project(here()):
                return words, None, None
        try:
            project = current.project_of(self._session, self._session.settings.profiles)
        except NotFoundError:
            if needed:
                raise
            return words, None, None
        self._watched = [*project.present, *project.absent, *project.source_files]
        return (words, project, options.scope) if named is None else self._named(project, named)

    def _named(self, project: Project, name: str) -> tuple[Sequence[str], Project, str | None]:
        """Take a command from the project's file, once its user has allowed that."""
        from ...project.trust import Trust

        said = project.manifest.commands.get(name)
        if said is None:
            known = ", ".join(f"@{each}" for each in project.manifest.commands)
            raise ArgumentValueError(
                f"the project has no command @{name}", hint=f"it has {known}" if known else "it has none"
            )
        profile = said.get("profile")
        if profile and not self._session.settings.profiles:
            project = current.project_of(self._session, [profile])
        trust = Trust()
        record = filter(None, [trust.record(project)])
        self._watched = [*project.present, *project.absent, *project.source_files, *record]
        trust.require(project, f"its command @{name} is not run")
        self._mask = self._mask or bool(said.get("mask"))
        how = said.get("watch", "no")
        if os.name == "nt" and (self._mask or how != "no"):
            raise _not_on_windows("`mask` and `watch`")
        if how != "no" and self._watch is None:
            self._watch = self._watching(how, said.get("signal") or ("SIGTERM" if how == "restart" else "SIGHUP"))
        return [*said["run"], *self._options.command[1:]], project, self._options.scope or said.get("scope")

    def _declared(self, project: Project, scope: str | None) -> DeclaredValues:
        from ..declared import chosen, declared

        session, options = self._session, self._options
        level = "run" if self._broker is None else "broker"
        names = chosen(project.manifest, scope, options.only, options.besides, level)
        if self._broker is not None:
            names = self._broker.admitted(project, names)
        if self._holder is None and any(project.manifest.declarations[name].file for name in names):
            self._holder = self._files()  # its watcher is forked before any value is here
        if self._leases is None and any(said["kind"] == "lease" for said in project.manifest.sources.values()):
            self._leases = self._leasing()
        leases = None if self._leases is None else self._leases.leases
        resolver = current.resolver_of(session, project, self._ask, leases)
        try:
            may_ask = bool(self._answers) or (session.at_terminal and project.manifest.may_prompt)
            find = declared if self._broker is None else self._broker.declared
            return session.run(find(resolver, names, ask=may_ask))
        finally:
            resolver.close()

    def _ask(self, declaration: Declaration) -> Secret:
        """Ask for a value; once, also if the command is started again, or gets a new lease."""
        if self._watch is None and self._leases is None:
            return self._session.prompts.secret(declaration.variable)
        answer = self._answers.get(declaration.variable)
        if answer is None:
            answer = self._answers[declaration.variable] = self._session.prompts.secret(declaration.variable)
        from ...model import Secret

        return Secret(answer.bytes)

    def _leasing(self) -> LeaseRenewal:
        """The leases of the command, above which this process stays."""
        from ...leases.leases import Leases
        from .run_leases import LeaseRenewal

        leases = Leases(self._session.operations, os.environ, self._session.output.warning)
        if self._watch is not None:
            return LeaseRenewal(leases, self._watch.look)
        return LeaseRenewal(leases, None if self._broker is None else self._find)

    def _end_leases(self) -> None:
        if self._leases is not None:
            self._leases.end()
            self._leases = None

    def _files(self) -> MemoryFiles | FolderFiles:
        if os.name == "nt":
            raise _not_on_windows("values as files")
        from ...transports.supervision.files import FolderFiles, MemoryFiles

        if self._options.files == "folder" or self._options.contain or not hasattr(os, "memfd_create"):
            return FolderFiles()
        return MemoryFiles()

    def _on_windows(self, program: Program) -> Result[None]:
        from ...transports.launch_windows import run

        if self._leases is not None:
            self._leases.begin()
        return Result(status=run(program))

    # --- under this process -------------------------------------------------------------------

    def _watching(self, how: str, signal: str) -> RunWatch[CommandInput]:
        from .run_watch import RunWatch, signal_named

        for path in self._options.env_file:
            if os.path.exists(path) and not os.path.isfile(path):
                raise ArgumentValueError(f"{path} can be read only once, so it cannot be watched", hint="name a file")

        def again() -> CommandInput:
            given = self._find()
            if how == "signal":
                self._program(given)  # renews the files
            return given

        watch: RunWatch[CommandInput] = RunWatch(
            self._session.operations,
            signal_named(signal),
            restarts=how == "restart",
            again=again,
            paths=lambda: [*self._watched, *self._options.env_file],
            report=self._session.output.warning,
        )
        watch.start()
        return watch

    def _supervised(self, program: Program, given: CommandInput) -> Result[None]:
        from .run_supervised import SupervisedCommand

        if self._watch is not None or self._leases is not None:
            self._session.stop_asking()
        if self._leases is not None:
            self._leases.begin()
        if self._watch is not None:
            self._watch.begin(given)
        command = SupervisedCommand(self._session.output, self._options, self._program, self._watch, masks=self._mask)
        supervisor, status = command.run(program, given)
        if self._holder is not None:
            self._holder.close()
            self._holder = None
        self._end_leases()
        return Result(status=command.end(supervisor, status))
