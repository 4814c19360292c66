"""Resolve a project's declarations for the library, and load them into the environment."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, MutableMapping, Sequence
from typing import TYPE_CHECKING

from ..errors import AccessDeniedError, ArgumentTypeError, BestPracticeWarning, FallbackWarning, NotFoundError, warn
from ..flow import Deadline, Flow, Work
from ..flow.request import DEFAULT_TIMEOUT
from ..model import Secret, __version__
from ..model.named_tuple import NamedTuple
from ..model.operation import Caller
from ..model.reference import is_reference
from ..model.settings import STORE, Settings, is_behind_broker, may_prompt
from ..operations import Operations, make_unlocker
from ..project.delivery import check_declared, list_deliverable, select_deliverable
from ..project.inheritance import build_record_variables
from ..project.manifest.conversion import get_required_newline
from ..project.outcome import ValueOutcome, ValueStatus, reveal_and_wipe, wipe_outcomes
from ..project.resolver import Resolver
from ..stores.registry import open_store_lazily
from .discovery import discover_project, list_program_files, load_program_project

if TYPE_CHECKING:
    from typing import TypedDict

    from ..project.project import Project
    from .secrets_base import SecretsBase

    class ResolveOptions(TypedDict, total=False):
        """Keyword arguments that control how a project's values are resolved.

        Keys:
            profile: a list or comma-separated string of profiles; later ones override earlier ones. Defaults to
                ``FACTORYWAGER_PROFILE``, or else to the profile of the `fw run` that started the program.
            secrets: the `Secrets` or `AsyncSecrets` object whose store to use. Defaults to the default store.
            timeout: seconds for the whole call, across all sources, or ``None`` for no limit.
            mint: generate and store missing values, where the manifest says how.
        """

        profile: str | Sequence[str] | None
        secrets: SecretsBase | None
        timeout: float | None
        mint: bool

    class ProjectLookupOptions(ResolveOptions, total=False):
        """The keyword arguments of `ResolveOptions`, plus the project's location.

        Keys:
            directory: where to start looking for the manifest. Defaults to the current directory, then the directories
                of your application's source files.
        """

        directory: str | os.PathLike[str] | None


class ProjectCall:
    """The context of one library call: finds the project, and opens and closes its resolver.

    Args:
        options: see `ProjectLookupOptions`.
        bypass_broker: read secrets from their sources even under ``fw agent run``.
        follows_run: whether the profile and the store default to those of an outer `fw run`.

    Raises:
        ArgumentTypeError: ``options`` has an unknown key.
    """

    def __init__(self, options: ProjectLookupOptions, *, bypass_broker: bool = False, follows_run: bool = True) -> None:
        unknown = set(options) - {"directory", "profile", "secrets", "timeout", "mint"}
        if unknown:
            raise ArgumentTypeError(f"unexpected keyword argument {sorted(unknown)[0]!r}")
        directory = options.get("directory")
        self._directory = None if directory is None else os.fspath(directory)
        self._files = list_program_files() if directory is None else ()  # now: another thread may look for the project
        profile = options.get("profile")
        named = profile if isinstance(profile, str) else ",".join(profile or ())
        self._settings = Settings.current(profile=named)
        self._follows_run = follows_run
        self._secrets = options.get("secrets")
        self._is_brokered = is_behind_broker() and self._secrets is None and not bypass_broker
        self._timeout = options.get("timeout", DEFAULT_TIMEOUT)
        self._mint = options.get("mint", False)

    def open_resolver(self) -> Flow[Resolver]:
        """Load the project, and create the resolver of its variables.

        Raises:
            NotFoundError: there is no project.
            ArgumentValueError: the project's files have a mistake.
        """
        resolver: Resolver = yield Work(
            self._create_resolver, Deadline(self._timeout), "could not read the project's manifest"
        )
        return resolver

    def _create_resolver(self) -> Resolver:
        from ..project.project import load_project
        from ..project.trust import Trust
        from .secrets_base import make_offline_cache

        def load_from(directory: str | None) -> Project:
            if not self._follows_run:
                return load_project(directory, self._settings.profiles, os.environ, __version__)
            project, self._settings = load_program_project(directory, self._settings)
            return project

        project = discover_project(self._files, load_from) if self._directory is None else load_from(self._directory)
        for warning in project.warnings:
            warn(warning, UserWarning)
        if self._secrets is not None:
            operations = self._secrets.operations
        else:
            caller = Caller(reason=Settings.current().reason)
            interactive = may_prompt()
            store, origin = self._settings.find(STORE)
            operations = Operations(
                open_store_lazily(store if origin == "flag" else None),
                timeout=self._timeout,
                interactive=interactive,
                caller=caller,
                offline=make_offline_cache(),
                unlocker=make_unlocker(may_ask=interactive),
            )
        resolver_class = Resolver
        if self._is_brokered:
            from ..project.brokered_resolver import BrokeredResolver

            resolver_class = BrokeredResolver
        return resolver_class(
            project,
            operations,
            environment=os.environ,
            timeout=self._timeout,
            allowed=lambda: Trust().is_allowed(project),
            settings=self._settings,
        )

    def close(self, resolver: Resolver) -> None:
        """Close what was opened for this call."""
        resolver.close()
        if self._secrets is None:
            resolver.operations.close()

    def resolve_outcomes(self, resolver: Resolver, names: Sequence[str]) -> Flow[dict[str, ValueOutcome]]:
        """The outcomes of these declarations and settings."""
        settings = yield from resolver.read_settings(names, callers_first=True)
        declared = [name for name in names if name not in settings]
        find = resolver.resolve_for_program if self._secrets is None else resolver.resolve_all
        return (yield from find(declared, mint=self._mint)) | settings


def resolve(name: str, options: ProjectLookupOptions) -> Flow[str]:
    """The value of one declaration."""
    found = yield from resolve_all([name], options)
    if name not in found:
        raise NotFoundError(f"the optional variable {name} has no value", hint=f"run `fw setup {name}` to enter one")
    return found[name]


class ProjectValues(NamedTuple):
    """Resolved values by variable name, and the names of those that are secrets."""

    values: dict[str, str]
    secret_names: frozenset[str]


def resolve_all(names: Sequence[str] | None, options: ProjectLookupOptions) -> Flow[dict[str, str]]:
    """The values of several declarations, or of all that a command would be given."""
    return (yield from resolve_values(names, options)).values


def resolve_values(names: Sequence[str] | None, options: ProjectLookupOptions) -> Flow[ProjectValues]:
    """The values that `resolve_all` returns, and which of them are secrets."""
    call = ProjectCall(options)
    if isinstance(names, str):
        raise ArgumentTypeError("Expected 'names' to be a list or other iterable of strings")
    resolver = yield from call.open_resolver()
    try:
        wanted = select_allowed_names(resolver, names)
        outcomes = yield from call.resolve_outcomes(resolver, wanted)
        try:
            if names is None:  # nobody has asked for a setting that has no usable value
                for name in [name for name in resolver.list_settings() if outcomes[name].value is None]:
                    warn(f"skipped {name}: {outcomes.pop(name).problem}", BestPracticeWarning)
            resolver.require(outcomes)
            return ProjectValues(
                {name: each.value.reveal() for name, each in outcomes.items() if each.value is not None},
                frozenset(name for name, each in outcomes.items() if each.declaration.secret),
            )
        finally:
            wipe_outcomes(outcomes)
    finally:
        call.close(resolver)


def read_declared_secrets(options: ProjectLookupOptions) -> Flow[dict[str, str]]:
    """The values of all declared secrets, as far as there are any; others only from the environment."""
    call = ProjectCall(options, bypass_broker=True)  # they are to be redacted
    resolver = yield from call.open_resolver()
    try:
        declared = resolver.manifest.declarations
        names = [name for name in list_deliverable(resolver.manifest, "get") if declared[name].secret]
        outcomes = yield from resolver.resolve_all(names, mint=options.get("mint", False), unlock=False)
        try:
            found = {name: each.value.reveal() for name, each in outcomes.items() if each.value is not None}
            return found | {name: os.environ[name] for name in names if name not in found and name in os.environ}
        finally:
            wipe_outcomes(outcomes)
    finally:
        call.close(resolver)


def select_allowed_names(resolver: Resolver, names: Sequence[str] | None) -> list[str]:
    """The variables that a program may have: those of these names, or all that a command would be given.

    Raises:
        ArgumentValueError: a name is not declared.
        AccessDeniedError: a declaration is never delivered, or only in requests.
    """
    if names is None:
        return [*list_deliverable(resolver.manifest, "run"), *resolver.list_settings()]
    declared = [name for name in names if name not in resolver.list_settings()]
    check_declared(resolver.manifest, declared)
    readable = list_deliverable(resolver.manifest, "get")
    for name in declared:
        if resolver.manifest.declarations[name].delivery == "broker":
            raise AccessDeniedError(
                f"{name} is only available through the broker, so your code cannot read its value",
                hint="start your app with `fw agent run`",
            )
        if name not in readable:
            raise AccessDeniedError(
                f"{name} is only used to build other values, so your code cannot read it",
                hint="to make it readable, change its `deliver` key in factorywager.toml",
            )
    return list(dict.fromkeys(names))


def load(override: bool, environment: MutableMapping[str, str], options: ProjectLookupOptions) -> Flow[bool]:
    """Set the variables of a project; returns whether there are any.

    Args:
        override: whether variables that are there are replaced.
    """
    call = ProjectCall(options, follows_run=override)  # otherwise, what that run has delivered is kept
    try:
        resolver = yield from call.open_resolver()
    except NotFoundError:
        return False  # as `load_dotenv` without a file: in production, say, the variables are set in a different way
    try:
        names = [name for name in list_deliverable(resolver.manifest, "run") if not resolver.is_inherited(name)]
        caller_environment, delivery = resolver.environment, None
        if resolver.manifest.dotenvs:  # its settings are only in its dotenv files
            from ..project.dotenv.loading import begin_delivery, load_variables

            delivery = begin_delivery(resolver, caller_environment, override=override)
        governed = resolver.dotenv.layout_by_variable if delivery is not None else ()
        already_set = (
            {}
            if override
            else _find_already_set(resolver, [name for name in names if name not in governed], caller_environment)
        )
        outcomes = yield from resolver.resolve_for_program(
            [name for name in names if name not in already_set],
            mint=options.get("mint", False),
            callers_first=not override,
        )
        try:
            resolver.require(
                {**(outcomes if delivery is None else delivery.relax_requirements(outcomes)), **already_set}
            )
            deliverable = select_deliverable(resolver.manifest, outcomes, "run")
            files = {name: each for name, each in deliverable.items() if each.declaration.file}
            variables = reveal_and_wipe({name: each for name, each in deliverable.items() if name not in files})
            if delivery is not None:
                variables = yield from load_variables(
                    resolver, delivery, variables, caller_environment, override=override
                )
            for name, each in files.items():
                variables |= _write_file(name, each)
            record = build_record_variables(
                variables, resolver, resolver.list_settings(), delivery.modes if delivery else ()
            )
            replaced = resolver.inheritance.list_replaced(resolver)
            restored = {name: caller_environment[name] for name in replaced if name in caller_environment}
            for name in {*replaced, *(delivery.unset if delivery else ())} - variables.keys():
                environment.pop(name, None)
            is_new = any(environment.get(name) != value for name, value in variables.items())
            _update(environment, {**restored, **variables, **record})
            return is_new or (bool(variables or deliverable) and (override or delivery is not None))
        finally:
            wipe_outcomes(outcomes)
            wipe_outcomes(already_set)
    finally:
        call.close(resolver)


def find_resolver(path: str) -> Flow[Resolver | None]:
    """A closed resolver of a dotenv file's project, which tells what its variables are; ``None`` outside a project."""
    call = ProjectCall({"directory": os.path.dirname(os.path.abspath(path))}, follows_run=False)
    try:
        resolver = yield from call.open_resolver()
    except NotFoundError:
        return None
    call.close(resolver)
    return resolver


def read_imported(path: str, commented: Sequence[str] = ()) -> Flow[dict[str, str]]:
    """The stored values that `import` or `migrate --replace` took out of one dotenv file; none outside a project.

    Args:
        commented: the variables whose references are comments in the file.  In a project without ``[dotenv]``,
            `migrate` has done that to the ones that the manifest declares.
    """
    call = ProjectCall({"directory": os.path.dirname(os.path.abspath(path))}, follows_run=False)
    try:
        resolver = yield from call.open_resolver()
    except NotFoundError:
        return {}
    try:
        from ..project.dotenv.loading import begin_delivery

        if resolver.dotenv.layouts:
            return (yield from begin_delivery(resolver, resolver.environment, override=True).read_file(path))
        declared = resolver.manifest.declarations
        names = [name for name in commented if name in declared and declared[name].allows_delivery("get")]
        outcomes = yield from resolver.resolve_for_program(names)
        resolver.require(outcomes)
        return reveal_and_wipe(outcomes)
    finally:
        call.close(resolver)


def _find_already_set(
    resolver: Resolver, names: Sequence[str], environment: Mapping[str, str]
) -> dict[str, ValueOutcome]:
    """Return the outcomes of the declarations whose variables are already set, and are left unchanged.

    References are excluded: whatever set them (``flask run``, an editor) read a `.env` file without resolving them.
    """
    found = {}
    for name in names:
        declaration = resolver.manifest.declarations[name]
        variable = declaration.file.variable if declaration.file else name
        text = environment.get(variable)
        if text is not None and not is_reference(text):
            value = Secret(os.fsencode(text))
            found[name] = ValueOutcome(declaration, ValueStatus.RESOLVED, value, "the environment")
    return found


def _update(environment: MutableMapping[str, str], variables: Mapping[str, str]) -> None:
    environment.update(variables)
    if sys.platform == "win32" and environment is os.environ:
        from ..system.windows_environment import keep_case

        keep_case(variables)


def _write_file(name: str, outcome: ValueOutcome) -> dict[str, str]:
    """The variable with the path of a value that is delivered as a file."""
    file = outcome.declaration.file
    assert outcome.value is not None
    assert file is not None
    if sys.platform == "linux":
        return {file.variable: _write_memory_file(file.name, file.mode, outcome.value)}
    else:
        warn(
            f"skipped {name}: load() cannot deliver a secret as a file on this platform; use `fw run` instead",
            FallbackWarning,
        )
        return {}


def _write_memory_file(name: str, mode: int, value: Secret) -> str:
    """The path of a file in this process's memory, which ends with it (memfd_create(2)); children can read it."""
    if sys.platform != "linux":
        raise NotImplementedError
    from ..system.libc import create_memory_file

    descriptor = create_memory_file(name)
    with value.bytes as view, open(descriptor, "wb", buffering=0, closefd=False) as file:
        file.write(view)
        file.write(get_required_newline(view))
    os.fchmod(descriptor, mode)
    return f"/proc/{os.getpid()}/fd/{descriptor}"
