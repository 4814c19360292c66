"""Track which variables a run inherits from earlier deliveries, and which it records for later ones."""

import os
from typing import TYPE_CHECKING

from factorywager.model.reference import SCHEME
from factorywager.model.settings import DELIVERED_VARIABLE, DROPPED_VARIABLE, HOOK_STATE
from factorywager.project.nested_runs.delivery_record import (
    EXTENDED_VARIABLES,
    KIND_DECLARED,
    KIND_EXPLICIT,
    KIND_SETTING,
    VariableOrigin,
)
lazy from factorywager.project.nested_runs.inheritance import InheritedEnvironment

from .environment import encode_name, read_own_environment

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from factorywager.model.settings import Settings
    from factorywager.project.project import Project

    from .child_environment import ChildEnvironment
    from .declared import DeclaredValues


class OriginTracker:
    """Works out the origin of each of the command's variables, for the delivery record."""

    def __init__(self, project: Project | None, settings: Settings | None, declared: DeclaredValues | None) -> None:
        self._service = "" if project is None else project.manifest.service
        self._declared = declared
        self._inherited = None
        if any(name in os.environ for name in (DELIVERED_VARIABLE, HOOK_STATE, DROPPED_VARIABLE)):
            self._inherited = InheritedEnvironment(os.environ, project, settings)

    def remove_replaced(
        self, parent: Mapping[bytes, bytes], kept: Collection[str], *, everything: bool
    ) -> Mapping[bytes, bytes]:
        """Return the caller's environment without earlier settings, and without values that this project decides on.

        Args:
            everything: whether to remove all other delivered values too, as the broker must.
        """
        if (inherited := self._inherited) is None:
            return parent
        removed = set(inherited.left_behind)
        if self._declared is not None:
            settings = {name for name in inherited.replaceable if inherited.origins[name][0] == KIND_SETTING}
            other_delivered = inherited.origins if everything else ()
            removed |= {*other_delivered, *settings}.difference(kept).union(self._declared.stale_names)

        environment = dict(parent)
        for name in removed:
            environment.pop(encode_name(name), None)
            # Restore its value from before the shell hook ran.
            if name in inherited.caller_variables and name in inherited.replaceable:
                environment[encode_name(name)] = os.fsencode(inherited.caller_variables[name])
        return environment

    def find_origins(self, prepared: ChildEnvironment, *, has_unlocked: bool = False) -> dict[bytes, VariableOrigin]:
        """Return the origins of the command's variables that are not the caller's own, and of those that name files."""
        variables, declared, inherited, service = prepared.environment, self._declared, self._inherited, self._service
        when = 0 if has_unlocked or inherited is not None else 1  # only protected values need the time, which varies

        fresh: dict[bytes, VariableOrigin] = {}
        if declared is not None:
            fresh = dict.fromkeys(declared.values, (KIND_DECLARED, service, declared.choice, when))
            fresh |= {
                encode_name(name): (KIND_DECLARED, own_service, declared.choice, when)
                for name, own_service in declared.services.items()
            }
            fresh |= {
                name: (KIND_SETTING, service, declared.choice, when)
                for name, value in declared.settings.items()
                if variables.get(name) == value
            }

        given_origin: VariableOrigin = (KIND_EXPLICIT, service, "", 1)
        origins = dict.fromkeys((*prepared.file_literals, *prepared.secret_values), given_origin) | fresh

        parent = read_own_environment()
        caller_variables = (
            parent
            if inherited is None
            else {encode_name(name): os.fsencode(text) for name, text in inherited.caller_variables.items()}
        )
        for name in origins.keys() & caller_variables.keys():
            if caller_variables[name] == variables.get(name):
                del origins[name]
            elif caller_variables[name].startswith(SCHEME.encode()):
                origins[name] = given_origin

        if inherited is not None:
            inherited_origins = {encode_name(name): origin for name, origin in inherited.origins.items()}
            origins = {
                name: origin for name, origin in inherited_origins.items() if variables.get(name) == parent.get(name)
            } | origins

        for name in (origins.keys() - variables.keys()) | {*map(encode_name, EXTENDED_VARIABLES)}:
            origins.pop(name, None)
        if declared is not None:
            origins |= {
                encode_name(file.variable): (KIND_DECLARED, service, declared.choice, when)
                for file, _ in declared.files
            }
        return origins
