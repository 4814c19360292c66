"""`Resolver`: finds the values of a project's declarations. Every command and the library read them through it.

The sources in a declaration's chain are queried in order, and the first that has the value wins. A source without the
value is skipped. A source that *fails* ends the search with its error, unless its chain item has
``on_failure = "next"``. The stored value is then converted for delivery (`project.manifest.conversion`). If no source
has one, the default is used, or else a value is generated. Composed values are built last, in dependency order.

For a variable under a ``[dotenv]`` table, its line in the dotenv file is the fallback. When starting a program
(``files_first``), that line takes precedence.

Each source gets one query for all the values that it may have, and blocking sources are queried concurrently, under one
deadline. Only a store gets a second query, which looks for the missing values under their variable names.
"""

from __future__ import annotations

import re
from collections import ChainMap
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property, partial
from typing import TYPE_CHECKING

from ..errors import (
    ArgumentValueError,
    BestPracticeWarning,
    FactoryWagerError,
    UnreadableWarning,
    warn,
)
from ..flow import Deadline, Flow
from ..model import Secret
from ..model.fields import InvalidValueError
from ..model.paths import format_path, identify_path
from ..model.settings import DELIVERED_VARIABLE, FORWARDED_STORE, HOOK_STATE, Settings
from ..operations import Operations
from .delivery import check_declared
from .delivery_record import describe_choice
from .manifest import conversion
from .manifest.compiled import DEFAULT_PROFILE, Declaration
from .outcome import ValueOutcome, ValueStatus, reject_untrusted
from .sources.search import ChainSearch
from .sources.source import EnvironmentSource, Source, SourceAttempt, describe_failure
from .sources.sources import ProjectSources

if TYPE_CHECKING:
    from ..model import Info, Ref
    from .dotenv.resolving import DotenvSources
    from .inheritance import InheritedEnvironment
    from .manifest.policy import DueDate
    from .project import Project
    from .sources.lease_source import LeaseProvider
    from .sources.store_source import StoreSource

_REFERENCE = re.compile(b"fw://")
_NUL_OR_NON_ASCII = re.compile(b"[^\x01-\x7f]")
_PROFILES_WITHOUT_DEFAULTS = frozenset({"prod", "production"})  # a secret has no default there


class Resolver:
    """Finds the values that a project declares.

    Args:
        project: the project.
        operations: the store in use.
        environment: passed to the programs that it starts. The ``env`` source reads those that `fw` did not set.
        timeout: seconds for one call, all sources together; ``None`` for no limit.
        ask: prompts for a value, hidden; ``None`` if prompts are not possible.
        allowed: whether the project's manifests may start programs and read files outside of the project; called only
            when they try to.
        settings: for further stores; by default those of this process.
        leases: obtains credentials for one run of a program; only callers that run one have it.

    .. versionadded:: 1.4
    """

    def __init__(
        self,
        project: Project,
        operations: Operations,
        *,
        environment: Mapping[str, str],
        timeout: float | None = 30.0,
        ask: Callable[[Declaration], Secret] | None = None,
        allowed: Callable[[], bool] = lambda: False,
        settings: Settings | None = None,
        leases: LeaseProvider | None = None,
    ) -> None:
        self.project = project
        self.manifest = project.manifest
        self.operations = operations
        self.is_allowed = allowed
        self.differing_from_team: list[str] = []  # variables whose value in the store in use is not the team's
        self._environment = environment
        self._timeout = timeout
        self.settings = settings or Settings.current()
        self.is_nested = DELIVERED_VARIABLE in environment or HOOK_STATE in environment  # `fw` may have set variables
        self._sources = ProjectSources(project, operations, environment, ask, allowed, settings, leases)

    @cached_property
    def inheritance(self) -> InheritedEnvironment:
        """Which variables of the environment `fw` has set."""
        from .inheritance import InheritedEnvironment

        return InheritedEnvironment(self._environment, self.project, self.settings)

    @property
    def environment(self) -> Mapping[str, str]:
        """The caller's own variables."""
        return self.inheritance.caller_variables if self.is_nested else self._environment

    def limit_environment(self, variables: Mapping[str, str]) -> None:
        """Take only these for the caller's variables; programs still get all. Call it before any other use."""
        from .inheritance import InheritedEnvironment

        self.inheritance = InheritedEnvironment(variables)
        self.is_nested = True

    def describe_choice(self, modes: Collection[str] = ()) -> str:
        """See `delivery_record.describe_choice`."""
        return describe_choice(self.manifest, self.settings, modes)

    @cached_property
    def dotenv(self) -> DotenvSources:
        """The dotenv files of the project's ``[dotenv]`` tables."""
        from .dotenv.resolving import DotenvSources

        return DotenvSources(self.project, self.environment)

    def open_directory(self, directory: str, profile: str | None) -> Resolver:
        """A resolver for another folder of the repository or another profile; the caller closes it.

        Args:
            profile: ``None`` for the active ones, if that project has them.

        Raises:
            NotFoundError, ArgumentValueError, AccessDeniedError: see `project.load_project`.
        """
        active = [each for each in self.manifest.profiles if each != DEFAULT_PROFILE]
        if profile is None and active:
            with suppress(ArgumentValueError):
                return self.open_profiles(directory, active)
        return self.open_profiles(directory, [profile] if profile else ())

    def open_profiles(self, directory: str, profiles: Sequence[str]) -> Resolver:
        """Like `open_directory`, with exactly these profiles."""
        from ..model import __version__
        from .project import load_project

        def is_allowed() -> bool:
            from .trust import Trust

            return Trust().is_allowed(other)

        other = load_project(directory, profiles, self._environment, __version__)
        return self._derive(Resolver, other, self.operations, is_allowed)

    def with_operations(self, kind: type[Resolver], operations: Operations) -> Resolver:
        """A resolver for the same project that reads through other operations; the caller closes it."""
        other = self._derive(kind, self.project, operations, self.is_allowed)
        other.dotenv = self.dotenv
        return other

    def _derive(
        self, kind: type[Resolver], project: Project, operations: Operations, allowed: Callable[[], bool]
    ) -> Resolver:
        environment, timeout, settings = self._environment, self._timeout, self.settings
        other = kind(project, operations, environment=environment, timeout=timeout, allowed=allowed, settings=settings)
        other._sources.team_stores = self._sources.team_stores
        return other

    def open_members(self) -> Iterator[Resolver]:
        """Resolvers for the imported apps below this project's folder that have a manifest; the caller closes each."""
        for folder in self.project.list_member_folders():
            try:
                member = self.open_directory(folder, None)
            except ArgumentValueError as error:  # its locations are relative to the app's folder
                error.message = f"{format_path(folder)}: {error.message}"
                raise
            if any(table.directory == identify_path(folder) for table in member.manifest.dotenvs):
                yield member

    def is_inherited(self, name: str) -> bool:
        """Whether a variable may only come from the environment; see `BrokeredResolver`."""
        return False

    def exclude_served_file(self, path: str) -> None:
        """Note a file of the values that this process serves itself, so that none is looked for in it."""
        self._sources.served_path = identify_path(path)
        for layout in self.dotenv.layouts:
            layout.ignored = self._sources.served_path

    def close(self) -> None:
        """Close the stores that were opened for the project's own sources; the one in use stays open."""
        self._sources.close()

    def resolve_all(
        self,
        names: Sequence[str] | None = None,
        *,
        mint: bool = False,
        ask: bool = False,
        callers_first: bool = False,
        unlock: bool = True,
        files_first: bool = False,
    ) -> Flow[dict[str, ValueOutcome]]:
        """The outcome of each of these declarations, in the order of the files.

        A source's failure is not raised: the outcome has it.

        Args:
            names: the variables; ``None`` for all.
            mint: whether values that are missing are generated and stored, where declarations say so.
            ask: whether prompts are allowed.
            callers_first: whether the environment wins for variables under a ``[dotenv]`` table, as it does over
                a dotenv file.  That is right for starting a program, and not for showing or changing stored values.
            unlock: whether protected secrets are unlocked, if the operations may do that.
            files_first: whether a live or commented-out line in a dotenv file wins, as it does for a program.

        Raises:
            ArgumentValueError: a name is not declared, or a profile demands a reason and the caller gives none.
        """
        if self.manifest.needs_reason and self.operations.caller.reason is None:
            profiles = ", ".join(self.manifest.profiles)
            raise ArgumentValueError(
                f"a reason is required to read the values of {self.manifest.project} (profiles: {profiles})",
                hint="say why you need them (FACTORYWAGER_REASON)",
            )
        declared = self.manifest.declarations
        if names is not None:
            check_declared(self.manifest, names)
        listed = set(declared if names is None else names)
        wanted = {name: declaration for name, declaration in declared.items() if name in listed}
        needed = self._add_inputs(wanted)
        deadline = Deadline(self._timeout)

        def search(declarations: Collection[Declaration]) -> Flow[dict[str, ValueOutcome]]:
            from_files: dict[str, ValueOutcome] = {}
            if self.manifest.dotenvs:
                from_files = yield from self.dotenv.resolve_from_files(self, declarations, files_first)
            rest = [each for each in declarations if each.variable not in from_files]
            return from_files | (
                yield from self._search(rest, deadline, mint=mint, ask=ask, callers_first=callers_first, unlock=unlock)
            )

        outcomes = yield from search(needed.values())
        if self.manifest.dotenvs:
            yield from self.dotenv.complete(
                outcomes, lambda more: search([declared[name] for name in more]), callers_first=callers_first
            )
            if files_first:
                self.dotenv.relax_absent(outcomes)
        if any(name not in outcomes for name in needed):
            from .composition import ValueComposer

            ValueComposer(self._validate, self._report_missing).compose_all(needed, outcomes)
        for name, declaration in wanted.items():
            value = outcomes[name].value
            if value is not None and not self._sources.may_set(declaration, value):
                outcomes[name] = reject_untrusted(outcomes[name])
            elif value is not None:
                _warn_of_op_reference(outcomes[name], value)
        for name, outcome in outcomes.items():
            if name not in wanted and outcome.value is not None:
                outcome.value.wipe()
        return {name: outcomes[name] for name in wanted}

    def resolve_for_program(
        self,
        names: Sequence[str],
        *,
        mint: bool = False,
        ask: bool = False,
        callers_first: bool = False,
        unlock: bool = True,
    ) -> Flow[dict[str, ValueOutcome]]:
        """Like `resolve_all` with ``files_first``.

        A value that cannot be read again is taken from an outer `fw run`.
        """
        resolve = partial(self.resolve_all, mint=mint, ask=ask, callers_first=callers_first, unlock=unlock)
        if not (self.is_nested and self.inheritance.reusable):
            return (yield from resolve(names, files_first=True))
        check_declared(self.manifest, names)
        operations = self.operations.unprompted()
        operations.interactive = False
        quiet = self.with_operations(Resolver, operations)
        quiet.inheritance, quiet.differing_from_team = self.inheritance, self.differing_from_team
        try:
            found = yield from self.inheritance.resolve_reusable(quiet, names, callers_first=callers_first)
        finally:
            quiet.close()
        found |= yield from resolve([name for name in names if name not in found], files_first=True)
        return {name: found[name] for name in self.manifest.declarations if name in found}

    def predict_run(self, names: Sequence[str]) -> Flow[dict[str, ValueOutcome]]:
        """Return outcomes whose ``source`` is the place from which a program under `run` gets each value."""
        outcomes = yield from self.resolve_for_program(names, callers_first=True)
        for name, each in outcomes.items():
            if each.value is not None and self.dotenv.read_caller_value(name) is not None:
                outcomes[name] = self._validate(each.declaration, each.value, f"env (${name})", (), is_extracted=True)
            else:
                outcomes[name] = self.dotenv.prefer_file(each)
        return outcomes

    def list_settings(self) -> Collection[str]:
        """Return the variables that an imported file sets and the manifest does not declare. No value is read."""
        return self.dotenv.settings.keys() if self.manifest.dotenvs else ()

    def read_settings(
        self, names: Iterable[str] | None = None, *, callers_first: bool = False, unlock: bool = True
    ) -> Flow[dict[str, ValueOutcome]]:
        """Return the outcomes of those names that are settings; ``None`` for all. Check them with `require`.

        A setting comes from the imported file, with the selected profile's mode file over the base file. ``source`` is
        that file's path. The declaration is marked ``secret`` if the value is built from a secret or looks like one.

        Args:
            callers_first: whether the caller's own variable wins, as it does in a program.
            unlock: see `resolve_all`, which finds the secrets that settings are built from.
        """
        known = self.list_settings()
        if not (wanted := [name for name in (known if names is None else names) if name in known]):
            return {}
        from .dotenv.settings import read_settings

        return (yield from read_settings(self, wanted, callers_first=callers_first, unlock=unlock))

    def read_variables(self, names: Sequence[str]) -> Flow[dict[str, ValueOutcome]]:
        """Return the outcomes of variables by name, whether they are declared or settings; raises as `resolve_all`."""
        settings = yield from self.read_settings(names)
        return settings | (
            yield from self.resolve_all([name for name in names if name not in settings], files_first=True)
        )

    def list_inputs(self, names: Iterable[str]) -> list[str]:
        """These variables, with each composed one replaced by those that it is made of.

        Raises:
            ArgumentValueError: a name is not declared.
        """
        names = list(names)
        self.check_names(names)
        declared = self.manifest.declarations
        needed = self._add_inputs({name: declared[name] for name in names})
        return [name for name, declaration in needed.items() if declaration.compose is None]

    def check_names(self, names: Sequence[str]) -> None:
        """Like `check_declared`, but the error says so if a dotenv file sets the variable.

        Raises:
            ArgumentValueError: a name is not declared.
        """
        for name in names:
            if name not in self.manifest.declarations and name in self.list_settings():
                primary = self.dotenv.settings[name].find_primary_file(name)
                raise ArgumentValueError(
                    f"{name} is a setting in {primary and format_path(primary.path)}, and not declared in the manifest",
                    hint=f"run `fw get {name}` to see its value, or edit the file to change it",
                )
        check_declared(self.manifest, names)

    def require(self, outcomes: Mapping[str, ValueOutcome], *, is_for_run: bool = True) -> None:
        """Raise one error for everything that is missing or not valid; see `requirement.require_values`."""
        if self.manifest.groups or any(each.value is None for each in outcomes.values()):
            from .requirement import require_values

            require_values(self, outcomes, is_for_run=is_for_run)

    def find_due_dates(self, outcomes: Mapping[str, ValueOutcome]) -> Flow[dict[str, DueDate]]:
        """The due dates of values whose declaration has a policy and whose store keeps dates."""
        from .due_dates import find_due_dates

        return find_due_dates(outcomes, self._sources)

    def find_info(
        self, outcome: ValueOutcome, listed: dict[tuple[str, str], Mapping[str, Info]] | None = None
    ) -> Flow[Info | None]:
        """The store's information on the entry that has a value, such as its modification time and expiry."""
        from .due_dates import find_entry_info

        return find_entry_info(outcome, self._sources, {} if listed is None else listed)

    def find_writable_store(self, declaration: Declaration) -> StoreSource | None:
        """The store to which a new value goes; ``None`` if no source in the chain keeps values."""
        return self._sources.find_writable_store(declaration)

    def list_stores(self, declaration: Declaration) -> list[StoreSource]:
        """The writable stores in its chain, in order."""
        return [self._sources.open_store(name) for name in self.manifest.list_writable_sources(declaration)]

    def list_entries(self, names: Iterable[str]) -> list[Ref]:
        """Return the entries of the store in use that may hold these variables or their inputs; none is read."""
        declared, sources = self.manifest.declarations, self.manifest.sources
        return [
            ref
            for each in self._add_inputs({name: declared[name] for name in names if name in declared}).values()
            for item in each.chain
            if sources[item.source]["kind"] == "store" and each.foreign_entry is None
            for ref in self._sources.open_store(item.source).list_refs(each)
        ]

    def open_sources(self, *, ask: bool = False, update_cache: bool = False) -> Mapping[str, Source]:
        """Return the manifest's sources by name; nothing is connected yet. See `ProjectSources.open_all`."""
        opened = self._sources.open_all(ask=ask, update_cache=update_cache)
        if not self.is_nested:
            return opened
        env_sources = {
            name: EnvironmentSource(name, source_keys.get("prefix", ""), self.environment)
            for name, source_keys in self.manifest.sources.items()
            if source_keys["kind"] == "env"
        }
        return ChainMap[str, Source](env_sources, opened)  # type: ignore[arg-type]  # it is only read

    def read_forwarded(
        self, declarations: Sequence[Declaration], deadline: Deadline
    ) -> Flow[tuple[dict[str, ValueOutcome], list[Declaration]]]:
        """Return the values that `fw project ssh` has forwarded, and the declarations that still need a search."""
        from .sources.forwarded import read_forwarded

        operations, declared = self.operations.until(deadline), self.manifest.declarations
        values, rest = yield from read_forwarded(operations, self.manifest, declarations, self.environment)
        return {
            name: self._validate(declared[name], value, "the forwarded store", (), is_extracted=True)
            for name, value in values.items()
        }, rest

    def describe_sources(self, declaration: Declaration) -> list[str]:
        """The places of its chain's sources, in order; none is asked."""
        opened = self.open_sources()
        return [opened[item.source].describe_location(declaration) for item in declaration.chain]

    # --- internals ----------------------------------------------------------------------------

    def _search(
        self,
        declarations: Iterable[Declaration],
        deadline: Deadline,
        *,
        mint: bool,
        ask: bool,
        callers_first: bool,
        unlock: bool,
    ) -> Flow[dict[str, ValueOutcome]]:
        """The outcomes of these, except composed values that the caller has not set."""
        to_query = list(declarations)
        outcomes: dict[str, ValueOutcome] = {}
        if self.manifest.dotenvs:
            outcomes = self.dotenv.resolve_from_caller(to_query) if callers_first else {}
            to_query = [self.dotenv.skip_stale(each) for each in to_query if each.variable not in outcomes]
        if self.operations.name == FORWARDED_STORE and to_query:
            forwarded, to_query = yield from self.read_forwarded(to_query, deadline)
            outcomes |= forwarded
        search = ChainSearch(self.open_sources(ask=ask, update_cache=mint), deadline)
        found = yield from search.run([each for each in to_query if each.table.get("compose") is None])
        if unlock and any(lookup.failure is not None and lookup.failure.is_protected for lookup in found.values()):
            yield from self._sources.unlock_values(found.values(), deadline)
        if self.manifest.reads_team:
            self.differing_from_team += yield from self._sources.compare_with_team(search, found, deadline)
        if any(lookup.value is not None and _has_reference(lookup.value) for lookup in found.values()):
            from .sources.references import expand_references

            operations = self.operations if unlock else self.operations.locked()
            yield from expand_references(operations.until(deadline), found.values(), self._sources.may_reach)
        for name, lookup in found.items():
            for warning in lookup.warnings:
                warn(warning, UnreadableWarning)
            outcome = self._build_outcome(lookup.declaration, lookup.value, lookup.place, lookup.tried, lookup.failure)
            if outcome.status is ValueStatus.WOULD_GENERATE and mint:
                may_set = self._sources.may_set(lookup.declaration)
                outcome = (yield from self._generate(outcome)) if may_set else reject_untrusted(outcome)
            outcomes[name] = outcome
        return outcomes

    def _add_inputs(self, wanted: Mapping[str, Declaration]) -> dict[str, Declaration]:
        """These, and the inputs of composed values, in the order of the files."""
        declared = self.manifest.declarations
        names, pending = set(wanted), list(wanted)
        while pending:
            compose = declared[pending.pop()].table.get("compose")
            if compose is None:
                continue
            from .manifest.composing import list_inputs

            for name in list_inputs(compose):
                if name not in names:
                    names.add(name)
                    pending.append(name)
        return {name: declaration for name, declaration in declared.items() if name in names}

    def _build_outcome(
        self,
        declaration: Declaration,
        value: Secret | None,
        place: str | None,
        tried: Sequence[SourceAttempt],
        failure: FactoryWagerError | None,
    ) -> ValueOutcome:
        """The outcome of a search."""
        if failure is not None:
            problem = failure.message if failure.is_protected else describe_failure(place or "", failure)
            return ValueOutcome(declaration, ValueStatus.FAILED, None, place, tried, problem, failure)
        if value is not None:
            return self._validate(declaration, value, place, tried)
        default = declaration.default
        if default is not None and self.may_default(declaration):
            return self._validate(declaration, Secret(default), "the default", tried, ValueStatus.DEFAULTED)
        if self._sources.can_generate(declaration):
            return ValueOutcome(
                declaration, ValueStatus.WOULD_GENERATE, None, None, tried, "it has not been generated yet"
            )
        per_run_status = self._sources.find_per_run_status(declaration)
        if per_run_status is not None:
            return ValueOutcome(declaration, per_run_status, None, None, tried)
        return self._report_missing(declaration, tried, None)

    def _validate(
        self,
        declaration: Declaration,
        value: Secret,
        place: str | None,
        tried: Sequence[SourceAttempt],
        status: ValueStatus = ValueStatus.RESOLVED,
        *,
        is_extracted: bool = False,
    ) -> ValueOutcome:
        try:
            if (
                status is ValueStatus.RESOLVED
                and not is_extracted
                and not conversion.is_delivered_as_stored(declaration)
            ):
                extracted = conversion.extract_value(declaration, _copy_bytes(value))
                value.wipe()
                value = Secret(extracted)
            if not conversion.accepts_any_text(declaration) or not _is_plain_text(value):
                conversion.validate_value(declaration, _copy_bytes(value))
                if "jwt" in declaration.type:
                    from .requirement import warn_of_expiry

                    warn_of_expiry(declaration.variable, _copy_bytes(value).decode())
        except InvalidValueError as error:
            from .requirement import describe_invalid

            value.wipe()
            problem = describe_invalid(declaration.variable, place, str(error))
            return ValueOutcome(declaration, ValueStatus.INVALID, None, place, tried, problem)
        return ValueOutcome(declaration, status, value, place, tried)

    def may_default(self, declaration: Declaration) -> bool:
        return not declaration.secret or _PROFILES_WITHOUT_DEFAULTS.isdisjoint(self.manifest.profiles)

    def _report_missing(
        self, declaration: Declaration, tried: Sequence[SourceAttempt], problem: str | None
    ) -> ValueOutcome:
        status = ValueStatus.MISSING_REQUIRED if self.manifest.requires(declaration) else ValueStatus.MISSING_OPTIONAL
        return ValueOutcome(declaration, status, None, None, tried, problem)

    def _generate(self, outcome: ValueOutcome) -> Flow[ValueOutcome]:
        """Generate the value, and store it at once."""
        declaration = outcome.declaration
        try:
            value, place = yield from self._sources.generate(declaration)
        except FactoryWagerError as error:
            problem = f"could not generate a value: {error}"
            return ValueOutcome(declaration, ValueStatus.FAILED, None, None, outcome.tried, problem, error)
        return self._validate(declaration, value, place, outcome.tried)


def _warn_of_op_reference(outcome: ValueOutcome, value: Secret) -> None:
    """Warn of a 1Password reference.  It is delivered all the same, because the command may be ``op run``."""
    with value.bytes as view:
        if bytes(view[:5]) != b"op://":
            return
    from ..model.op_references import describe_unresolved

    problem = describe_unresolved([outcome.name], outcome.source)
    warn(f"{problem}; store the value with `fw set {outcome.name}`, or use `op run`", BestPracticeWarning)


def _has_reference(value: Secret) -> bool:
    """Whether a value contains a reference; no copy of it is made."""
    with value.bytes as view:
        return _REFERENCE.search(view) is not None


def _copy_bytes(value: Secret) -> bytes:
    with value.bytes as view:
        return bytes(view)


def _is_plain_text(value: Secret) -> bool:
    """Whether it is text without a NUL; no copy of it is made."""
    with value.bytes as view:
        if _NUL_OR_NON_ASCII.search(view) is None:  # ASCII needs no further expression, which saves 2% of `run`
            return True
        from ..model.utf8 import is_utf8

        return 0 not in view and is_utf8(view)
