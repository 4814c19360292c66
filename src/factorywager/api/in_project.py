"""The current project, as `SecretsManager` and `HybridConfig` see it.

They ask for an entry, such as ``tier-api-token``. If it stands for a variable of the project, `resolve_variables` has
the value. Other entries, such as those of `fw store-db`, are read from the project's services.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from ..errors import DeadlineError, FactoryWagerError, NotFoundError, StoreError
from ..flow import Flow
from ..model import Ref, Secret
from ..model.partial_values import PartialValues
from ..model.settings import STORE, Settings, is_behind_broker
from ..model.standard_names import (
    DATABASE_ENTRIES,
    LOGIN_VARIABLES,
    MIGRATED_DATABASE_ENTRIES,
    SERVICE,
    name_for_variable,
    variable_for_name,
)
from ..operations import Operations
from ..operations.follow import follow, get_reference_text
from ..project.folder_services import find_folder_service
from ..project.legacy_names import find_names_in_use, find_stored_spelling, get_alternate_ref
from ..project.location import may_have_project
from ..stores.choice import is_isolated
from .discovery import list_program_files, list_search_folders
from .hybrid import BulkRead, read_bulk

if TYPE_CHECKING:
    from ..project.outcome import ValueOutcome
    from ..project.outer_choice import ProgramProject
    from ..project.resolver import Resolver

_Place = tuple[str, PartialValues[Secret] | None]  # a service, and the values to use instead of its entries
_PASSWORDS = ("db-password", "database-password")


class ProjectEntries:
    """Finds the project of one call, and holds what it has for the entries that the call asks for.

    Args:
        is_given: whether the program has passed the `Secrets` object that ``operations`` belongs to.

    Attributes:
        services: the project's services, the strongest first, without those that its manifest may not use.
        values: by entry, the value of its declared variable, or the error that `fw run` would report.
        fallbacks: by entry, a setting or a default, over which a stored value wins.
        declared: the entries that the resolver has decided on, so that no copy in a service counts.
    """

    def __init__(self, operations: Operations, *, is_given: bool) -> None:
        self._operations = operations
        self._is_given = is_given
        self._has_failed = False
        self._replaced: set[str] = set()  # the fallbacks whose variables `fw` has set, perhaps for another project
        self._faked: set[str] = set()  # the entries in which a test may have put a value
        self._program, self.services = _find_project()
        self.values: PartialValues[Secret] = PartialValues()
        self.fallbacks: PartialValues[Secret] = PartialValues()
        self.declared: set[str] = set()

    def read_variables(self, variables: Mapping[str, str], *, reads_environment: bool = True) -> Flow[None]:
        """Fill the attributes for some entries, each of which is given with its environment variable."""
        if self._program is None:
            return
        from .project import open_resolver, resolve_variables

        project, settings, _ = self._program
        needs_own_store = not self._is_given and (settings.find(STORE)[1] == "flag" or project.manifest.needs_reason)
        operations = None if needs_own_store else self._operations
        with open_resolver(self._program, operations, self._operations.timeout) as resolver:
            if not reads_environment:
                resolver.limit_environment({})
            wanted = {}
            for name, variable in variables.items():
                declared = yield from self._find_declared(resolver, name, variable, reads_environment)
                if declared is None:
                    if reads_environment and variable in resolver.list_settings():
                        wanted[name] = variable
                elif resolver.is_nested and declared in resolver.inheritance.reusable and os.environ[declared]:
                    self.values[name] = Secret(os.fsencode(os.environ[declared]))  # `fw run` has just resolved it
                else:
                    wanted[name] = declared
            if not wanted or self._has_failed:  # the search that follows reports it
                return
            outcomes = yield from resolve_variables(resolver, [*wanted.values()], {})
            for name, variable in wanted.items():
                self._add_outcome(resolver, name, outcomes[variable])

    def _find_declared(self, resolver: Resolver, name: str, variable: str, reads_environment: bool) -> Flow[str | None]:
        """Return the declared variable that an entry stands for, or ``None`` if the entry is read as it is stored."""
        from ..project.manifest.conversion import is_delivered_as_stored

        declarations = resolver.manifest.declarations
        is_set = reads_environment and bool(os.environ.get(variable))
        if not is_set:
            variable = next((other for other in declarations if declarations[other].entry == name), variable)
        declaration = declarations.get(variable)
        if declaration is None or not declaration.allows_delivery("get") or is_behind_broker():
            return None
        if is_isolated() or (self._is_given and self._operations.name == "memory"):
            self._faked.add(name)
            return None
        if (is_set and declaration.file) or not (reads_environment or is_delivered_as_stored(declaration)):
            return None
        may_have_fake = self._is_given or resolver.settings.store == "memory"
        if may_have_fake and (yield from self._has_entry(SERVICE, name_for_variable(SERVICE, variable), name)):
            return None
        # `fw store-db` writes db-password beside the imported database-password, and the later one counts.
        if name not in (declaration.entry, variable):
            for service in self.services[:1]:
                if (yield from self._has_entry(service, name)):
                    in_use = yield from find_names_in_use(self._operations, service, {declaration.entry: name})
                    return variable if declaration.entry in in_use.values() else None
        return variable

    def _add_outcome(self, resolver: Resolver, name: str, outcome: ValueOutcome) -> None:
        is_declared = outcome.name in resolver.manifest.declarations
        if is_declared:
            self.declared.add(name)
        if outcome.value is not None and not outcome.value.empty and get_reference_text(outcome.value) is None:
            if is_declared and outcome.status == "resolved" and outcome.source != f"env (${outcome.name})":
                self.values[name] = Secret(outcome.value.bytes)
            else:
                self.fallbacks[name] = Secret(outcome.value.bytes)
                if outcome.name in os.environ and outcome.name not in resolver.environment:
                    self._replaced.add(name)
        is_foreign = outcome.error is not None and outcome.error.is_about_project  # as if it had no entries
        if is_declared and outcome.is_error and not is_foreign:
            try:
                resolver.require({outcome.name: outcome})
            except StoreError as error:
                self.values.unreadable[name] = error

    def list_places(self, name: str) -> Flow[list[_Place]]:
        """Return where to look for an entry, in order. Each search also tries the environment."""
        if name in self.values:
            return [(SERVICE, self.values)]
        own: list[_Place] = [(service, None) for service in self.list_services(name)]
        if name in self.fallbacks:
            own.append((SERVICE, self.fallbacks))
        is_first = yield from self._comes_first(name)
        if name in self._replaced and not is_first:
            own.reverse()
            is_shared = yield from self._has_entry(SERVICE, name)
            is_first = not is_shared
        if own and not is_first and name in DATABASE_ENTRIES and (yield from self._has_entry(SERVICE, "db-password")):
            # The parts of a login come from where its password does.
            if "db-password" not in self.declared:
                yield from self.read_variables({"db-password": "DATABASE_PASSWORD"})
            is_first = yield from self._comes_first("db-password")
        return [*own, (SERVICE, None)] if is_first else [(SERVICE, None), *own]

    def _comes_first(self, name: str) -> Flow[bool]:
        """Return whether the project's entry wins over the shared service's, which may be another project's."""
        spellings = _PASSWORDS if name in _PASSWORDS else (name,)
        if any(spelling in self.values for spelling in spellings):
            return True
        if self._faked.intersection(spellings) or (self.services and (yield from self._has_entry(SERVICE, name))):
            for service in self.list_services(name):
                alternate = get_alternate_ref(Ref(service, name)) or Ref(service, name)
                if (yield from self._has_entry(service, name, alternate.name)):
                    return True
        return False

    def list_services(self, name: str) -> Sequence[str]:
        """Return the project's services in which an entry is still to be looked for."""
        return () if name in self.declared else self.services

    def read_stored(self, name: str) -> Flow[Secret | None]:
        """Return the project's value of an entry, without the environment, settings and defaults."""
        yield from self.read_variables({name: variable_for_name(SERVICE, name)}, reads_environment=False)
        for service in self.list_services(name):
            ref = yield from find_stored_spelling(self._operations, Ref(service, name))
            stored = yield from self._operations.get(ref)
            if stored is not None:
                return (yield from follow(self._operations, stored))
        value: Secret | None = self.values.get(name)
        return value

    def list_login_services(self) -> Flow[Sequence[str]]:
        """Return the services to try for a database login. Its parts never come from two of them."""
        services = self.services
        if self._program is not None and not services:  # another repository's, but the team file may have the login
            services = [self._program.project.manifest.service]
        is_first = yield from self._comes_first("db-password")
        return services if is_first else [SERVICE, *services]

    def read_login(self, service: str) -> Flow[BulkRead]:
        """Return the parts of a database login in one of the project's services, with its variables over them."""
        pairs = dict(zip(DATABASE_ENTRIES, MIGRATED_DATABASE_ENTRIES, strict=True))
        set_names = {name for name, variable in LOGIN_VARIABLES.items() if os.environ.get(variable)}
        skipped = {*self.declared, *self.values}
        if "database-password" in set_names & self.values.keys():  # the caller's login wins over `fw store-db`
            skipped |= {name for name, other in pairs.items() if other in set_names}
        names = [name for name in LOGIN_VARIABLES if name not in skipped]
        parts: BulkRead = PartialValues()
        if service in self.services:
            parts = yield from read_bulk(self._operations, service, names)
        if isinstance(parts, StoreError):
            return parts
        parts = PartialValues(parts | self.values, parts.unreadable | self.values.unreadable)
        set_names -= self._replaced
        for pair in pairs.items():
            for name in pair:
                if name in self.fallbacks and not any(other in parts or other in set_names for other in pair):
                    parts[name] = self.fallbacks[name]
        if service == SERVICE:  # which has only the standard names
            parts |= {name: parts[other] for name, other in pairs.items() if name not in parts and other in parts}
        return parts

    def _has_entry(self, service: str, *names: str) -> Flow[bool]:
        """Return whether a service has one of these entries. The read that follows reports a failure."""
        try:
            for name in dict.fromkeys(names):
                if not self._has_failed and (yield from self._operations.exists(Ref(service, name))):
                    return True
        except FactoryWagerError as error:
            self._has_failed = isinstance(error, DeadlineError)  # do not wait for it again
        return False


def _find_project() -> tuple[ProgramProject | None, Sequence[str]]:
    """Return the program's project and its services. A folder that `migrate` gave a service has no manifest."""
    for folder in list_search_folders(list_program_files()):
        with suppress(FactoryWagerError):
            if may_have_project(folder):
                from ..project.outer_choice import load_program_project
                from ..project.ownership.guard import ServiceGuard
                from ..project.trust import Trust

                with suppress(NotFoundError):
                    program = load_program_project(folder, Settings.current())
                    guard = ServiceGuard(program.project, partial(Trust().is_allowed, program.project))
                    return program, list(filter(guard.may_reach, program.project.manifest.services))
            if folder_service := find_folder_service(folder):
                return None, (folder_service,)
    return None, ()
