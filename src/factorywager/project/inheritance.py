"""Tell the caller's own variables from those that an outer `fw run` or the shell hook has set.

There are two exceptions, both within one project.  What the user chose for the outer command (a profile, a store, an
env file or a reference) still applies.  And a value that cannot be read again, such as a protected one, is reused.

The same goes for what an earlier step of a CI job has exported.  A later step may lack that step's store or key, so
it reads the values again only if it selects another profile, or has the same profile, store and key.
"""

from __future__ import annotations

import os
from collections import UserDict
from collections.abc import Collection, Mapping, MutableMapping, Sequence
from typing import TYPE_CHECKING, Final

from ..flow import Deadline
from ..model import Secret
from ..model.msys import build_msys_exclusions
from ..model.settings import HOOK_STATE, PROFILE, STORE, Settings
from ..model.wsl import build_wslenv
from ..system.files.reading import FileKind, read_user_file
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
from .outcome import ValueOutcome, ValueStatus, wipe_outcomes

if TYPE_CHECKING:
    from ..flow import Flow
    from ..model import Info
    from .manifest.compiled import Declaration
    from .project import Project
    from .resolver import Resolver

OUTER_RUN: Final = "an outer `fw run`"

_HOOK_ORIGIN: Final[VariableOrigin] = (KIND_DECLARED, "", "", 1)  # it never loads a value that cannot be read again
_PER_RUN_KINDS: Final = frozenset({"prompt", "lease"})
_VALUE_FILE: Final = FileKind("a value that is passed as a file", max_size=1 << 24)
# What the library has returned, by a hash of name and value: its origin, and whether the call named a profile.
_returned: dict[int, tuple[VariableOrigin, bool]] = {}


class _WindowsVariables(UserDict[str, str]):
    """A copy of ``os.environ`` on Windows, which has the names in capitals and finds them in any case."""

    def __getitem__(self, name: str) -> str:
        return self.data[name.upper()]

    def __contains__(self, name: object) -> bool:
        return str(name).upper() in self.data


class InheritedEnvironment:
    """An environment, split into the caller's own variables and those that `fw` has set.

    Attributes:
        caller_variables: the caller's own variables.
        origins: the origin of each variable that `fw` has set.
        replaceable: the variables set by `fw` that do not count as the caller's own.
        reusable: the replaceable variables that this project may reuse if it cannot read the value again.
        overridden: see `find_overridden_settings`.
    """

    def __init__(
        self, environment: Mapping[str, str], project: Project | None = None, settings: Settings | None = None
    ) -> None:
        self._environment = environment
        self.caller_variables: MutableMapping[str, str] = (_WindowsVariables if os.name == "nt" else dict)(environment)
        self.replaceable = self._undo_hook(project) if HOOK_STATE in environment else set()
        self.origins = dict.fromkeys(self.replaceable, _HOOK_ORIGIN)
        self.reusable: dict[str, VariableOrigin] = {}
        settings = settings or Settings.current()
        current = "" if project is None else describe_choice(project.manifest, settings)
        record = read_delivery_record(self.caller_variables)
        self.overridden = {name: record.pop(name) for name in (PROFILE.variable, STORE.variable) if name in record}
        step = ""
        if project is not None and any(choice.startswith(STEP_PREFIX) for _, _, choice, _ in record.values()):
            step = describe_step(project.manifest, settings)
        for name, origin in record.items():
            kind, service, choice, _ = self.origins.setdefault(name, origin)
            is_own = project is not None and is_related(project, name, service)
            if choice.startswith(STEP_PREFIX):
                is_same_choice = choice == step
                has_same_profiles = choice.rpartition("/")[0] == step.rpartition("/")[0]
                still_applies = choice != step and (has_same_profiles or not settings.profiles)
            else:
                is_same_choice = choice == current or Choice(choice).has_same_values(Choice(current))
                still_applies = bool(choice) and not (current or settings.profiles)
            # Only another selection replaces a value that the program's loader has set.
            is_loaders = kind == KIND_EXPECTED and (not current or (is_same_choice and choice != step))
            if is_loaders or (is_own and (kind == KIND_EXPLICIT or still_applies)):
                continue
            del self.caller_variables[name]
            self.replaceable.add(name)
            if (is_own and is_same_choice) or (kind == KIND_EXPLICIT and not service):
                self.reusable[name] = origin

    def keep_chosen(self, project: Project) -> None:
        """Count what an outer run has delivered from a selected profile or store as the caller's own."""
        for name in list(self.replaceable):
            _, service, choice, _ = self.origins[name]
            if choice and not choice.startswith(STEP_PREFIX) and is_related(project, name, service):
                self.caller_variables[name] = self._environment[name]
                self.replaceable.remove(name)

    def exclude_copies(self, resolver: Resolver, *, names_profile: bool, names_directory: bool) -> None:
        """Stop counting a value as the caller's if it came from the library, or through a loader from ``FW_NAME_…``."""
        known = dict(_returned)
        for reference, origin in self.origins.items():
            name = reference.partition("FW_")[2].rpartition("_")[0]
            known[hash((name, self._environment[reference]))] = (origin, True)
        hashes = {name: hash((name.upper(), value)) for name, value in self.caller_variables.items()}
        copies = {name: known[key] for name, key in hashes.items() if key in known}
        if all(origin[0] == KIND_SETTING for origin, _ in copies.values()):
            return  # a program may well set LOG_LEVEL=debug itself
        imported = {name for table in resolver.manifest.dotenvs for name in table.variables}
        for name, ((_, service, choice, _), is_chosen) in copies.items():
            is_own = is_related(resolver.project, name, service)
            if is_own and is_chosen and not names_profile:
                continue  # such as the test profile's database
            if not is_own and not (names_directory and name in imported):
                continue
            del self.caller_variables[name]
            resolver.is_nested = True
            if not is_own or choice == resolver.describe_choice():  # it may still stand in for a missing value
                self.reusable[name] = (KIND_EXPLICIT, service, choice, 1)

    def list_replaced(self, resolver: Resolver) -> list[str]:
        """Return the replaceable variables that the project declares or has in a dotenv file, so none may stay."""
        if not self.replaceable:
            return []
        names: set[str] = set()
        for each in (resolver, *resolver.open_members()):
            declarations = each.manifest.declarations
            names.update(
                declarations, (declaration.file.variable for declaration in declarations.values() if declaration.file)
            )
            names.update(name for layout in each.dotenv.layouts for file in layout.files for name in file.lines)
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
        found = yield from quiet.resolve_all(
            list(origins), callers_first=callers_first, files_first=True, is_start=is_start
        )
        listed: dict[tuple[str, str], Mapping[str, Info]] = {}
        for name, outcome in list(found.items()):
            if _may_reuse(quiet, outcome, origins[name]):
                info = (yield from quiet.find_info(outcome, listed)) if outcome.is_protected else None
                is_changed = info and info.modified and info.modified.timestamp() * 1000 > origins[name][3] + 1
                if not is_changed and (inherited := read_inherited(outcome.declaration, self._environment)):
                    wipe_outcomes({name: outcome})
                    problem = None if outcome.is_protected or outcome.error is None else outcome.problem
                    found[name] = inherited._replace(source=OUTER_RUN, tried=outcome.tried, problem=problem)
            elif outcome.status is ValueStatus.DEFAULTED:
                wipe_outcomes({name: found.pop(name)})  # a prompt may come first
        return {name: each for name, each in found.items() if each.value is not None}

    def _undo_hook(self, project: Project | None) -> set[str]:
        """Undo the shell hook's changes to `caller_variables`, and return the variables that it had loaded."""
        from .hook_state import HookState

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
        for name in changed:
            self.caller_variables.pop(name, None)
            if loaded[name] in former and (project is None or project.root != state.root):  # in it, the hook's wins
                self.caller_variables[name] = former[loaded[name]]
        return changed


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
        settings, modes: those of the variables that are settings; see `DotenvDelivery.modes`.
        timestamp: see `VariableOrigin`.
        step: the result of `describe_step`, if the values are for the later steps of a CI job.
    """
    before = InheritedEnvironment(os.environ) if resolver is None else resolver.inheritance
    service, choice = ("", "") if resolver is None else (resolver.manifest.service, resolver.describe_choice(modes))
    origins = {name: origin for name, origin in (before.overridden | before.origins).items() if name in os.environ}
    for name, value in values.items():
        if before.caller_variables.get(name) != value and name not in EXTENDED_VARIABLES:
            origins[name] = (
                KIND_SETTING if name in settings else KIND_DECLARED if service else KIND_EXPLICIT,
                service,
                step or choice,
                timestamp,
            )
    variables = {
        os.fsencode(name): os.fsencode(values[name] if name in values else os.environ[name]) for name in origins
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


def _get_delivered_variable(declaration: Declaration) -> str:
    name = declaration.variable if declaration.file is None else declaration.file.variable
    return name.upper() if os.name == "nt" else name


def is_related(project: Project, name: str, service: str) -> bool:
    """Whether a variable was delivered for this project, or for the folder above that declares it."""
    manifest = project.manifest
    return service == manifest.service or (name in manifest.declarations and service in manifest.services_of(name))


def _may_reuse(resolver: Resolver, outcome: ValueOutcome, origin: VariableOrigin) -> bool:
    """Return whether reusing a delivered value is the only way to get this one without prompting again."""
    manifest, (kind, service, _, _) = resolver.manifest, origin
    if outcome.error is not None and outcome.is_protected:
        is_own_entry = (outcome.error.service or "").startswith(manifest.service)
        return service == manifest.service or (bool(service) and not is_own_entry)
    kinds = [manifest.sources[item.source]["kind"] for item in outcome.declaration.chain]
    if outcome.name not in resolver.dotenv.layout_by_variable and not (
        "env" in kinds and _PER_RUN_KINDS.isdisjoint(kinds[: kinds.index("env")])
    ):
        return False  # the manifest does not take it from the environment
    if outcome.status in (ValueStatus.RESOLVED, ValueStatus.INVALID):
        return False
    is_unreadable = outcome.status in (ValueStatus.FAILED, ValueStatus.WOULD_ASK, ValueStatus.WOULD_LEASE)
    return is_unreadable or kind == KIND_EXPLICIT or not _PER_RUN_KINDS.isdisjoint(kinds)
