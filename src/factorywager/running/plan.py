"""`build_plan`: work out the command that `run` starts, and everything that it gets."""

from __future__ import annotations

import os
from functools import partial
from typing import TYPE_CHECKING, Final

from ..cli.project import current
from ..errors import ArgumentValueError, NotFoundError
from ..model.named_tuple import NamedTuple
from ..model.settings import BROKER, PROFILE
from .child_environment import ChildEnvironment, EnvironmentRequest, prepare_environment
from .environment import encode_name, read_own_environment
from .recording import OriginTracker
from .references import find_references, find_unresolved_in_dotenv

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from ..model import Ref
    from ..project.delivery_record import VariableOrigin
    from ..project.manifest.compiled import DeliveryFile
    from ..project.project import Project
    from .declared import DeclaredValues
    from .resources import RunResources

_NPM: Final = ("npm", "npx", "pnpm", "pnpx")
_AGENTS: Final = ("claude", "codex", "cursor", "gemini", "opencode")  # those that `fw integrate` gives `fw agent mcp`


class CommandInput(NamedTuple):
    """The command's arguments, environment and files.  Equal inputs need no restart.

    Attributes:
        child_env: its environment.
        npmrc: the contents of npm's global configuration file, with the credentials; ``None`` if not needed.
    """

    argv: Sequence[str]
    child_env: ChildEnvironment
    files: Sequence[tuple[DeliveryFile, bytes]]
    npmrc: bytes | None = None
    origins: Mapping[bytes, VariableOrigin] = {}  # for the record

    def __repr__(self) -> str:
        return f"CommandInput({self.child_env!r}, {len(self.files)} files)"


class RunPlan(NamedTuple):
    """What `execute_plan` starts, and what the user should know about it.

    Attributes:
        masks_output: whether secrets are hidden in the command's output.
        is_empty: whether the command gets nothing, and the user has not been told why.
        dotenv_overrides: the values of a manifest without ``[dotenv]``, which override those of a ``.env`` file.
        advice: warnings about dotenv files, shown on every run at a terminal, and otherwise once per directory.
        one_time_notices: notices that are shown once per directory.
        loader_secrets: see `DeclaredValues`.
    """

    command_input: CommandInput
    masks_output: bool
    project: Project | None
    is_empty: bool
    dotenv_overrides: Mapping[bytes, bytes]
    warnings: Sequence[str]
    advice: Sequence[str]
    one_time_notices: Sequence[str] = ()
    loader_secrets: Collection[bytes] = ()

    def __repr__(self) -> str:
        return f"RunPlan({self.command_input!r})"


class _ResolvedCommand(NamedTuple):
    """The command line, and the project that gives it values."""

    argv: Sequence[str]
    project: Project | None = None
    scope: str | None = None
    masks_output: bool = False
    profile: str | None = None  # of a command in the manifest


def build_plan(resources: RunResources) -> RunPlan:
    """The plan as of now.  It opens the resources that have to exist before a value is read.

    Raises:
        FactoryWagerError: the manifest is wrong, or a value is missing or cannot be delivered.
    """
    request, broker = resources.request, resources.broker
    command = _find_command(resources)
    parent, warnings, advice, mentions = read_own_environment(), list[str](), list[str](), list[str]()
    if broker is not None and not request.is_sandboxed:  # no server outside can be reached from there
        from .shared_servers import reject_server_commands

        reject_server_commands(command.argv)
    is_brokered = BROKER.encode() in parent  # the placeholders are there already
    unlocker = resources.session.unlocker
    unlocker.expect_refs(lambda: _list_referenced_refs(resources, command, parent))
    declared = None if is_brokered else _find_declared(resources, command, warnings, advice, mentions)
    tracker = OriginTracker(command.project, resources.session.settings, declared)
    kept = [*request.excluded_names, *(() if broker is None else broker.revealed_names)]
    parent = tracker.remove_replaced(parent, kept, everything=broker is not None)
    allowed = () if is_brokered else None if broker is None else broker.revealed_names
    if command.project is None and not request.env_file:
        warnings += _check_dotenv_references(parent)
    wanted = EnvironmentRequest(request.env_file, request.only, request.excluded_names, not request.no_inherit, allowed)
    prepared, npmrc = _prepare(resources, command.argv, parent, wanted, declared, warnings)
    if broker is not None or any("codex" in word for word in command.argv):
        from .shared_servers import avoid_codex_server

        prepared = prepared._replace(environment=avoid_codex_server(prepared.environment))
    profile = ",".join(resources.session.settings.profiles) or command.profile
    if profile and (broker is not None or any(agent in word for word in command.argv for agent in _AGENTS)):
        selected = {PROFILE.variable.encode(): os.fsencode(profile)}  # the agent's `fw agent mcp` must use it too
        prepared = prepared._replace(environment={**prepared.environment, **selected})
    if any(b"op://" in value for value in prepared.environment.values()):
        warnings += _check_op_references(
            prepared, command.argv, request.env_file, () if declared is None else declared.known_names
        )
    is_chosen = request.env_file or request.only or request.excluded_names or command.scope
    has_values = prepared.secret_values or (
        declared is not None and (declared.values or declared.files or declared.is_imported)
    )
    overriding = {} if declared is None or broker is not None else declared.dotenv_overrides
    origins = tracker.find_origins(prepared, has_unlocked=bool(unlocker.keys)) if broker is None else {}
    return RunPlan(
        CommandInput(command.argv, prepared, () if declared is None else declared.files, npmrc, origins),
        request.masks_output or command.masks_output,
        command.project,
        not (is_chosen or has_values or warnings or broker is not None),
        {name: value for name, value in overriding.items() if parent.get(name) != value},
        warnings,
        advice,
        mentions,
        () if declared is None else declared.loader_secrets,
    )


def _list_referenced_refs(
    resources: RunResources, command: _ResolvedCommand, parent: Mapping[bytes, bytes]
) -> Iterator[Ref]:
    """Yield the entries that `prepare_environment` will resolve, so an earlier prompt can name them."""
    from ..formats.dotenv import read_values
    from ..system.files.reading import read_regular_file

    request, broker = resources.request, resources.broker
    variables = dict(parent)
    for path in filter(os.path.isfile, request.env_file):  # a pipe can be read only once
        written = read_values(read_regular_file(path, 1 << 24), path, {})
        variables |= {encode_name(name): os.fsencode(value) for name, value in written.items()}
    hidden = {
        *map(
            encode_name, [*request.excluded_names, *(command.project.manifest.declarations if command.project else ())]
        )
    }
    admitted = {*map(encode_name, request.only)} or {*variables}
    if broker is not None:
        admitted &= {*map(encode_name, broker.revealed_names)}
    for name, reference in find_references(variables, "the environment", whole=False).items():
        if name in admitted and name not in hidden:
            yield reference.ref


def _find_command(resources: RunResources) -> _ResolvedCommand:
    session, request = resources.session, resources.request
    words = request.command
    command_name = words[0][1:] if words[0].startswith("@") else None
    needed = (
        command_name is not None or request.scope is not None or request.has_profile or resources.broker is not None
    )
    if not needed:
        from ..project.location import get_current_directory, may_have_project

        if not may_have_project(get_current_directory()):
            return _ResolvedCommand(words)
    try:
        project = (
            current.project(session)
            if request.is_for_hook
            else current.load_project(session, session.settings.profiles)
        )
    except NotFoundError:
        if needed:
            raise
        return _ResolvedCommand(words)
    resources.watched_paths = [*project.existing_paths, *project.missing_paths, *project.source_files]
    return (
        _ResolvedCommand(words, project, request.scope)
        if command_name is None
        else _find_manifest_command(resources, project, command_name)
    )


def _find_manifest_command(resources: RunResources, project: Project, name: str) -> _ResolvedCommand:
    """Take a command from the manifest, once its user has allowed that."""
    from ..project.trust import Trust

    session, request = resources.session, resources.request
    definition = project.manifest.commands.get(name)
    if definition is None:
        from ..model.suggestions import suggest_name

        known = ", ".join(f"@{each}" for each in project.manifest.commands)
        hint = f"use one of: {known}" if known else f"define it under [commands.{name}]"
        if suggestion := suggest_name(name, project.manifest.commands):
            hint = f"did you mean @{suggestion}?"
        raise ArgumentValueError(f"no command named @{name} in factorywager.toml", hint=hint)
    profile = definition.get("profile")
    if profile and not session.settings.profiles:
        project = current.load_project(session, [profile])
    trust = Trust()
    resources.watched_paths = [
        *project.existing_paths,
        *project.missing_paths,
        *project.source_files,
        *filter(None, [trust.locate_record(project)]),
    ]
    trust.require(project, f"@{name} was not run", None if session.settings.profiles else profile)
    masks_output, watch_mode = bool(definition.get("mask")), definition.get("watch", "no")
    if watch_mode != "no":
        resources.start_watch(
            watch_mode, definition.get("signal") or ("SIGTERM" if watch_mode == "restart" else "SIGHUP")
        )
    return _ResolvedCommand(
        [*definition["run"], *request.command[1:]],
        project,
        request.scope or definition.get("scope"),
        masks_output,
        profile,
    )


def _find_declared(
    resources: RunResources, command: _ResolvedCommand, warnings: list[str], advice: list[str], mentions: list[str]
) -> DeclaredValues | None:
    """The values that the project gives the command."""
    project = command.project
    if project is None:
        return None
    from .declared import match_declared_case, resolve_declared, select_declared

    session, request, broker = resources.session, resources.request, resources.broker
    manifest = project.manifest
    only, excluded_names = (
        match_declared_case(request.only, manifest),
        match_declared_case(request.excluded_names, manifest),
    )
    names = select_declared(manifest, command.scope, only, excluded_names, "run" if broker is None else "broker")
    if broker is not None:
        names = broker.select_variables(project, names)
    if not request.is_for_hook:
        resources.open_for_declarations(manifest, names)
    leases = None if resources.leases is None else resources.leases.leases
    resolver = current.create_resolver(session, project, resources.ask, leases)
    imported = None
    if manifest.dotenvs or manifest.members:
        from ..project.dotenv.delivery import DeliveryRequest, make_name_filter

        may_deliver = make_name_filter(manifest, names, only, excluded_names, is_scoped=command.scope is not None)
        imported = DeliveryRequest(
            resolver.environment,
            warnings.append,
            command.argv,
            requested=only,
            may_deliver=may_deliver
            if broker is None
            else lambda name: name in broker.revealed_names and may_deliver(name),
            callers_first=not request.no_inherit,
            advise=advice.append,
            mention=mentions.append,
            # a placeholder does not show whether a reference can deliver the value
            may_edit=broker is None,  # a placeholder does not show whether a reference can deliver the value
        )
    try:
        may_ask = resources.has_answers or (session.can_prompt_at_terminal and manifest.may_prompt)
        find = partial(resolve_declared, is_for_hook=request.is_for_hook) if broker is None else broker.resolve_declared
        found = session.run(find(resolver, names, ask=may_ask, imported=imported))
        if found.files:
            resources.open_folder([file.variable for file, _ in found.files])
        return found if command.scope is None else found._replace(settings={})
    finally:
        if imported is not None:
            resources.watched_paths += [path for layout in resolver.dotenv.layouts for path in layout.watched]
            resources.watched_paths += resolver.dotenv.watched
        resolver.close()


def _check_dotenv_references(parent: Mapping[bytes, bytes]) -> list[str]:
    """The warnings about a ``.env`` file that has references, where there is no project.

    Raises:
        NotFoundError: its secrets were imported, and the manifest is gone.
    """
    referring, imported = find_unresolved_in_dotenv(parent)
    if imported:
        raise NotFoundError(
            f"factorywager.toml is missing, so the command would not get {', '.join(imported)}",
            hint="restore factorywager.toml, or run `fw import` to recreate it",
        )
    return (
        ["the references in .env were not resolved; use `fw run --env-file .env` to resolve them"] if referring else []
    )


def _check_op_references(
    prepared: ChildEnvironment, argv: Sequence[str], files: Sequence[str], declared: Collection[bytes]
) -> list[str]:
    """The warning about 1Password references that the command inherits.  The resolver warns of declared ones."""
    from ..model.op_references import describe_unresolved, has_op_reference, runs_op
    from ..model.shell import quote_argument

    if runs_op(argv):
        return []
    if written := [
        os.fsdecode(name) for name, value in prepared.file_literals.items() if has_op_reference(os.fsdecode(value))
    ]:
        return [
            f"{describe_unresolved(written, 'the env file')}; run `fw import {' '.join(map(quote_argument, files))}` "
            f"to store the values, or let op resolve them: `fw run --env-file FILE -- op run -- COMMAND`"
        ]
    names = [
        os.fsdecode(name)
        for name, value in prepared.environment.items()
        if value.startswith(b"op://") and name not in declared
    ]
    if not names:
        return []
    return [f"{describe_unresolved(names, 'the environment')}; use `op run` to resolve references"]


def _prepare(
    resources: RunResources,
    argv: Sequence[str],
    parent: Mapping[bytes, bytes],
    wanted: EnvironmentRequest,
    declared: DeclaredValues | None,
    warnings: list[str],
) -> tuple[ChildEnvironment, bytes | None]:
    """The environment, and the configuration file that npm gets if the command is npm."""
    session, broker, name = resources.session, resources.broker, os.path.basename(argv[0])
    if name in _NPM:
        from .npm_credentials import find_unneeded_logins, list_npm_references  # costs 2 ms

        npm_references = list_npm_references(parent)
        parent = {**parent, **npm_references}
        if not wanted.only and (skipped := session.run(find_unneeded_logins(session.operations, argv, npm_references))):
            wanted = wanted._replace(excluded_names=[*wanted.excluded_names, *skipped])
            warnings.append(
                f"skipped the protected {', '.join(sorted({*skipped.values()}))}; if a script needs it, start the "
                f"npm command in that script with `fw run`"
            )
        if wanted.resolvable is not None:
            wanted = wanted._replace(
                resolvable=[*wanted.resolvable, *(os.fsdecode(each) for each in npm_references if each[:4] == b"npm_")]
            )
    prepared = session.run(prepare_environment(session.operations, parent, wanted, declared))
    if broker is not None:
        prepared = broker.route_environment(name, prepared, parent)
    if name not in _NPM:
        return prepared, None
    from .npm_credentials import build_global_npmrc, replace_with_placeholders

    if wanted.resolvable is not None:
        prepared = session.run(replace_with_placeholders(prepared))
    if resources.request.is_sandboxed:  # the file's path would lead nowhere there
        return prepared, None
    return prepared, session.run(build_global_npmrc(argv[0], prepared))
