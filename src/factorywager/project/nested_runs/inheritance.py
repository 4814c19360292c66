"""Tell the caller's own variables from those that an outer `fw run` or the shell hook has set.

There are two exceptions, both within one project.  What the user chose for the outer command (a profile, a store, an
env file or a reference) still applies.  And a value that cannot be read again, such as a protected one, is reused.

The same goes for what an earlier step of a CI job has exported.  A later step may lack that step's store or key, so
it reads the values again only if it selects another profile, or has the same profile, store and key.
"""

import os
from collections import UserDict
from collections.abc import Collection, Mapping, MutableMapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.flow import Deadline
from factorywager.model import Secret
from factorywager.model.msys import build_msys_exclusions
from factorywager.model.settings import (
    DIRENV_STATE,
    DROPPED_VARIABLE,
    ENTERED_APP_VARIABLE,
    HOOK_STATE,
    PROFILE,
    STORE,
    Settings,
)
from factorywager.model.wsl import build_wslenv
from factorywager.project.outcome import ValueOutcome, ValueStatus, wipe_outcomes
from factorywager.system.files.reading import FileKind, encode_variable, read_user_file
lazy from factorywager.project.dotenv.app_environments import list_entered_names, list_restored_names, name_app_variable
lazy from factorywager.project.dotenv.preload import SETTING_VARIABLES

from .delivery_record import (
    EXTENDED_VARIABLES,
    KIND_DECLARED,
    KIND_EXPECTED,
    KIND_EXPLICIT,
    KIND_SETTING,
    STEP_PREFIX,
    Choice,
    VariableOrigin,
    describe_choice,
    describe_step,
    encode_delivery_record,
    find_key,
    read_delivery_record,
)
lazy from .hook_state import HookState

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Info
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver

OUTER_RUN: Final = "an outer `fw run`"

_HOOK_ORIGIN: Final[VariableOrigin] = (KIND_DECLARED, "", "", 1)  # it never loads a value that cannot be read again
_PER_RUN_KINDS: Final = frozenset({"prompt", "lease"})
_VALUE_FILE: Final = FileKind("a value that is passed as a file", max_size=1 << 24)
# The values that the library has returned, by a hash of name and value: the origin, and whether the call named a
# profile.
_returned: dict[int, tuple[VariableOrigin, bool]] = {}


class _WindowsVariables(UserDict[str, str]):
    """A copy of ``os.environ`` on Windows, which has the names in capitals and finds them in any case."""

    def __getitem__(self, name: str) -> str:
        return self.data[name.upper()]

    def __contains__(self, name: object) -> bool:
        return str(name).upper() in self.data


class _Selection:
    """The profiles and the store of this command, to compare with the *choice* under which a variable was set."""

    def __init__(self, project: Project | None, settings: Settings, record: Mapping[str, VariableOrigin]) -> None:
        self._settings = settings
        self._as_run = ""  # empty for the default profile and store
        self._as_step = ""  # empty unless an earlier step of a CI job has set a variable
        if project is not None:
            self._as_run = describe_choice(project.manifest, settings)
            if any(choice.startswith(STEP_PREFIX) for _, _, choice, _ in record.values()):
                self._as_step = describe_step(project.manifest, settings)

    def reads_same_entries(self, choice: str) -> bool:
        if choice.startswith(STEP_PREFIX):
            return choice == self._as_step
        return choice == self._as_run or Choice(choice).has_same_values(Choice(self._as_run))

    def defers_to(self, choice: str) -> bool:
        """Whether the values of an outer run or an earlier step stay, instead of being read again."""
        if not choice.startswith(STEP_PREFIX):
            # Inside `fw run --profile production`, a command that selects nothing keeps the production values.
            return bool(choice) and not (self._as_run or self._settings.profiles)

        # A step with the same profile, store and key can read the values again.
        if choice == self._as_step:
            return False
        # Any other step may lack the store or the key, so it keeps the values unless it selects another profile.
        has_same_profiles = choice.rpartition("/")[0] == self._as_step.rpartition("/")[0]
        return has_same_profiles or not self._settings.profiles

    def keeps_loaded_value(self, choice: str) -> bool:
        """Whether this command selects nothing, or the same as the run in which a dotenv loader has set a value."""
        if not self._as_run:
            return True
        return self.reads_same_entries(choice) and choice != self._as_step


class InheritedEnvironment:
    """An environment, split into the caller's own variables and those that `fw` has set.

    Attributes:
        caller_variables: the caller's own variables.
        origins: the origin of each variable that `fw` has set.
        replaceable: the variables set by `fw` that do not count as the caller's own.
        reusable: the replaceable variables that this project may reuse if it cannot read the value again.
        left_behind: the replaceable variables that the shell hook has loaded for a project which the shell has left.
        overridden: see `find_overridden_settings`.
    """

    def __init__(
        self, environment: Mapping[str, str], project: Project | None = None, settings: Settings | None = None
    ) -> None:
        self._environment = environment
        self.caller_variables: MutableMapping[str, str] = (_WindowsVariables if os.name == "nt" else dict)(environment)
        self.left_behind: set[str] = set()
        self.replaceable = self._undo_hook(project) if HOOK_STATE in environment else set()
        self.origins = dict.fromkeys(self.replaceable, _HOOK_ORIGIN)
        self.reusable: dict[str, VariableOrigin] = {}

        settings = settings or Settings.current()
        record = read_delivery_record(self.caller_variables)
        self.overridden = {name: record.pop(name) for name in (PROFILE.variable, STORE.variable) if name in record}
        record = _add_preloaded(environment, record)
        selection = _Selection(project, settings, record)

        for name, origin in record.items():
            kind, service, choice, _ = self.origins.setdefault(name, origin)
            is_for_project = project is not None and is_related(project, name, service)

            # Only another selection replaces a value that the program's dotenv loader has set.
            if kind == KIND_EXPECTED and selection.keeps_loaded_value(choice):
                continue
            # Within one project, the outer command's env file, reference, profile or store still applies.
            if is_for_project and (kind == KIND_EXPLICIT or selection.defers_to(choice)):
                continue
            del self.caller_variables[name]
            self.replaceable.add(name)

            # A value may be reused if it is from the entries that would be read now, or was given outside any project.
            is_from_same_entries = is_for_project and selection.reads_same_entries(choice)
            if is_from_same_entries or (kind == KIND_EXPLICIT and not service):
                self.reusable[name] = origin

        if DIRENV_STATE in environment:
            self._leave_direnv(project)

    def keep_chosen(self, project: Project) -> None:
        """Count the values that an outer run has delivered from a selected profile or store as the caller's own."""
        for name in list(self.replaceable):
            _, service, choice, _ = self.origins[name]
            if choice and not choice.startswith(STEP_PREFIX) and is_related(project, name, service):
                self.caller_variables[name] = self._environment[name]
                self.replaceable.remove(name)

    def exclude_copies(self, resolver: Resolver, *, names_profile: bool, names_directory: bool) -> None:
        """Stop counting a value as the caller's if it came from the library, or through a loader from ``FW_NAME_…``."""
        copies = self._find_copies()
        # Equal settings alone prove nothing: a program may well set LOG_LEVEL=debug itself.
        if all(origin[0] == KIND_SETTING for origin, _ in copies.values()):
            return

        imported = {name for table in resolver.manifest.dotenvs for name in table.variables}
        for name, ((_, service, choice, _), was_chosen) in copies.items():
            if is_related(resolver.project, name, service):
                # A chosen value, such as the test profile's DATABASE_URL, stays unless this call names a profile.
                if was_chosen and not names_profile:
                    continue
                may_stand_in = choice == resolver.describe_choice()
            else:
                # A value borrowed from another project stays, unless this call names a folder that has imported it.
                if not (names_directory and name in imported):
                    continue
                may_stand_in = True

            del self.caller_variables[name]
            resolver.is_nested = True
            if may_stand_in:  # for a value that turns out to be missing
                self.reusable[name] = (KIND_EXPLICIT, service, choice, 1)

    def _find_copies(self) -> dict[str, tuple[VariableOrigin, bool]]:
        """Return the caller's variables that equal a value from `fw`, with its origin and whether it was chosen."""
        known = dict(_returned)
        for reference, origin in self.origins.items():
            # A loader copies FW_API_KEY_… to API_KEY.
            name = reference.partition("FW_")[2].rpartition("_")[0]
            known[hash((name, self._environment[reference]))] = (origin, True)

        copies = {}
        for name, value in self.caller_variables.items():
            key = hash((name.upper(), value))
            if key in known:
                copies[name] = known[key]
        return copies

    def list_replaced(self, resolver: Resolver) -> list[str]:
        """Return the replaceable variables that must not stay: the project's own, and another one's from the hook."""
        if not self.replaceable:
            return []
        # These and the variables of the yielding lines would give a loader the values of an outer run's profile.
        names = {*SETTING_VARIABLES, *self.left_behind}
        for app in (resolver, *resolver.open_imported_members()):
            declarations = app.manifest.declarations
            names.update(
                declarations, (declaration.file.variable for declaration in declarations.values() if declaration.file)
            )
            for file in (file for layout in app.dotenv.layouts for file in layout.files):
                names.update(file.lines, file.yielding.values())
        return [*self.replaceable & ({name.upper() for name in names} if os.name == "nt" else names)]

    def resolve_reusable(
        self, quiet: Resolver, names: Sequence[str], *, callers_first: bool, is_start: bool
    ) -> Flow[dict[str, ValueOutcome]]:
        """Return the current values of those names that were delivered before, or else the delivered ones.

        Args:
            quiet: a resolver that never prompts.
        """
        declared = quiet.manifest.declarations
        origins = {
            name: origin for name in names if (origin := self.reusable.get(_get_delivered_variable(declared[name])))
        }
        if not origins:
            return {}

        outcomes = yield from quiet.resolve_all(
            list(origins), callers_first=callers_first, files_first=True, is_start=is_start
        )
        listed: dict[tuple[str, str], Mapping[str, Info]] = {}
        for name, outcome in list(outcomes.items()):
            if _may_reuse(quiet, outcome, origins[name]):
                info = (yield from quiet.find_info(outcome, listed)) if outcome.is_protected else None
                is_changed = info and info.modified and info.modified.timestamp() * 1000 > origins[name][3] + 1
                if not is_changed and (inherited := read_inherited(outcome.declaration, self._environment)):
                    wipe_outcomes({name: outcome})
                    problem = None if outcome.is_protected or outcome.error is None else outcome.problem
                    outcomes[name] = inherited._replace(source=OUTER_RUN, tried=outcome.tried, problem=problem)
            elif outcome.status is ValueStatus.DEFAULTED:
                wipe_outcomes({name: outcomes.pop(name)})  # a prompt may come first
        return {name: outcome for name, outcome in outcomes.items() if outcome.value is not None}

    def _undo_hook(self, project: Project | None) -> set[str]:
        """Undo the shell hook's changes to `caller_variables`, and return the variables that it had loaded."""
        state, key = HookState.read(self.caller_variables[HOOK_STATE]), find_key()
        if key is None:
            return set()
        former = state.decrypt_former_values(key)
        still_set = state.list_still_set(self.caller_variables, key)
        loaded = {name.upper() if os.name == "nt" else name: name for name in still_set}
        changed = {
            name
            for name in loaded
            if name not in EXTENDED_VARIABLES and former.get(loaded[name]) != self.caller_variables.get(name)
        }
        if state.is_left_for(project):
            self.left_behind |= changed
        is_inside = project is not None and project.root == state.root and not self.left_behind
        for name in changed:
            self.caller_variables.pop(name, None)
            if loaded[name] in former and not is_inside:  # in the project, the hook's value wins
                self.caller_variables[name] = former[loaded[name]]
        return changed

    def _leave_direnv(self, project: Project | None) -> None:
        """Note what direnv has loaded for another project. It has the record of a run, and no hashes."""
        if HookState.read(self._environment[DIRENV_STATE]).is_left_for(project):
            self.left_behind |= {name for name in self.replaceable if self.origins[name][0] != KIND_EXPLICIT}


def remember_returned(resolver: Resolver, outcomes: Mapping[str, ValueOutcome], *, names_profile: bool) -> None:
    """Note the values that a program gets and may export, for `InheritedEnvironment.exclude_copies`."""
    choice = resolver.describe_choice()
    for name, outcome in outcomes.items():
        value = None if outcome.value is None else os.fsdecode(bytes(outcome.value.bytes))
        if value and value != resolver.environment.get(name):
            kind = KIND_DECLARED if outcome.declaration.secret else KIND_SETTING
            _returned[hash((name.upper(), value))] = ((kind, resolver.manifest.service, choice, 1), names_profile)


def build_record_variables(
    values: Mapping[str, str],
    resolver: Resolver | None,
    settings: Collection[str] = (),
    modes: Collection[str] = (),
    timestamp: int = 0,
    step: str = "",
) -> dict[str, str]:
    """Return the variables to set along with these values: the record, and the lists for WSL and Git Bash.

    Call it before adding the values to this process's environment.

    Args:
        resolver: of their project, if they have one.
        settings, modes: those of the variables that are settings; see `Delivery.modes`.
        timestamp: see `VariableOrigin`.
        step: the result of `describe_step`, if the values are for the later steps of a CI job.
    """
    if resolver is None:
        before = InheritedEnvironment(os.environ)
        service = choice = ""
    else:
        before = resolver.inheritance
        service = resolver.manifest.service
        choice = resolver.describe_choice(modes)

    # The new record replaces the outer one, so it repeats those of its variables that are still set.
    origins = {name: origin for name, origin in (before.overridden | before.origins).items() if name in os.environ}
    for name, value in values.items():
        # A variable stays the caller's if it keeps its value, or if `run` only adds to it, as to NODE_OPTIONS.
        if before.caller_variables.get(name) == value or name in EXTENDED_VARIABLES:
            continue
        if name in settings:
            kind = KIND_SETTING
        elif service:
            kind = KIND_DECLARED
        else:
            kind = KIND_EXPLICIT
        origins[name] = (kind, service, step or choice, timestamp)

    variables = {
        os.fsencode(name): encode_variable(values[name] if name in values else os.environ[name]) for name in origins
    }
    record = encode_delivery_record(variables, {os.fsencode(name): origin for name, origin in origins.items()})
    shared = build_wslenv({**os.environ, **values}, values) | build_msys_exclusions(os.environ, values)
    return {name.decode(): text.decode() for name, text in record.items()} | shared


def read_inherited(declaration: Declaration, environment: Mapping[str, str]) -> ValueOutcome | None:
    """Return the value that `fw run` has passed for a declaration, in its variable or in a file."""
    text = environment.get(_get_delivered_variable(declaration))
    if text is None or (declaration.file is not None and not os.path.isfile(text)):
        return None
    # The path of a file in memory, /proc/PID/fd/N, is a symbolic link.
    value = os.fsencode(text) if declaration.file is None else read_user_file(text, _VALUE_FILE, Deadline(None)).raw
    return ValueOutcome(declaration, ValueStatus.RESOLVED, Secret(value), "the environment")


def _add_preloaded(environment: Mapping[str, str], record: dict[str, VariableOrigin]) -> dict[str, VariableOrigin]:
    """Return a delivery record with the variables that Node's preload has set since."""
    if ENTERED_APP_VARIABLE in environment:
        record |= _find_entered(environment, record)
    if DROPPED_VARIABLE in environment and DROPPED_VARIABLE not in record:
        record = dict.fromkeys(list_restored_names(environment), (KIND_SETTING, "", "", 1)) | record
    return record


def _find_entered(environment: Mapping[str, str], record: Mapping[str, VariableOrigin]) -> dict[str, VariableOrigin]:
    """Return the origins of the variables that Node's preload has set for an app. Turborepo drops the record."""
    origin = record.get(name_app_variable(environment[ENTERED_APP_VARIABLE]), _HOOK_ORIGIN)
    return dict.fromkeys(list_entered_names(environment), origin)


def _get_delivered_variable(declaration: Declaration) -> str:
    name = declaration.variable if declaration.file is None else declaration.file.variable
    return name.upper() if os.name == "nt" else name


def is_related(project: Project, name: str, service: str) -> bool:
    """Whether a variable was delivered for this project, or for the folder above that declares it."""
    manifest = project.manifest
    if service == manifest.service:
        return True
    if name not in manifest.declarations or manifest.is_above_home(name, service):
        return False
    return service in manifest.services_of(name)


def _may_reuse(resolver: Resolver, outcome: ValueOutcome, origin: VariableOrigin) -> bool:
    """Return whether reusing a delivered value is the only way to get this one without prompting again."""
    manifest = resolver.manifest
    kind, service, _, _ = origin
    if outcome.error is not None and outcome.is_protected:
        if service == manifest.service:
            return True
        # A run for the folder above has unlocked shop/key, which says nothing about this app's own shop.web/key.
        # A value from outside any project has no service, and never replaces a protected one.
        is_own_entry = (outcome.error.service or "").startswith(manifest.service)
        return bool(service) and not is_own_entry

    # The manifest must take the variable from the environment: it is imported, or `env` precedes any prompt or lease.
    chain = [manifest.sources[item.source]["kind"] for item in outcome.declaration.chain]
    is_imported = outcome.name in resolver.dotenv.layout_by_variable
    reads_environment = "env" in chain and _PER_RUN_KINDS.isdisjoint(chain[: chain.index("env")])
    if not (is_imported or reads_environment):
        return False

    # A value that was read just now wins, even if it is invalid.
    if outcome.status in (ValueStatus.RESOLVED, ValueStatus.INVALID):
        return False
    if outcome.status in (ValueStatus.FAILED, ValueStatus.WOULD_ASK, ValueStatus.WOULD_LEASE):
        return True
    # No source has a value now. The delivered one counts if it was given explicitly, or may be from a prompt or lease.
    return kind == KIND_EXPLICIT or not _PER_RUN_KINDS.isdisjoint(chain)
