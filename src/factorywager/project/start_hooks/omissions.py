"""The values that a start hook's program goes without. Unless it is deployed, it still gets all the others."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.project.outcome import ValueOutcome, ValueStatus

if TYPE_CHECKING:
    from factorywager.project.resolver import Resolver


class HookOmissions:
    """Collects what `fw run` would stop at.

    Attributes:
        names: the variables that the program does not get.
        errors: the reasons, each with its hint.
    """

    def __init__(self) -> None:
        self.names: list[str] = []
        self.errors: list[FactoryWagerError] = []
        self._has_secret = False

    def omit_supervised(self, outcomes: Mapping[str, ValueOutcome]) -> dict[str, ValueOutcome]:
        """Return the outcomes without those that need `fw` to keep running beside the program."""
        others = {}
        for name, outcome in outcomes.items():
            if outcome.status is ValueStatus.WOULD_LEASE:
                reason = "is leased for each run"
            elif outcome.value is not None and outcome.declaration.file is not None:
                reason = "is passed as a file"
            else:
                others[name] = outcome
                continue
            self.names.append(name)
            self.errors.append(ArgumentValueError(f"{name} {reason}", hint="start the program with `fw run`"))
        return others

    def require(self, resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> None:
        """Like `Resolver.require`, but only note the problems that leave other values to pass."""
        self._has_secret |= any(outcome.is_present and outcome.declaration.secret for outcome in outcomes.values())
        try:
            resolver.require(outcomes)
        except FactoryWagerError as error:
            if any(map(self._affects_all, outcomes.values())):
                raise
            self.errors.append(error)
            self.names += [name for name, outcome in outcomes.items() if _is_lacking(resolver, outcome)]

    def omit_errors(self, resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> dict[str, ValueOutcome]:
        """Note the invalid and unreadable values of a member or another file, and return those still to check."""
        unreported = {
            name: outcome for name, outcome in outcomes.items() if outcome.value is not None or name not in self.names
        }
        if not any(outcome.is_error for outcome in unreported.values()):
            return unreported
        self.require(resolver, unreported)
        return {}

    def _affects_all(self, outcome: ValueOutcome) -> bool:
        if outcome.error is None or outcome.is_protected:
            return False
        # The profile's settings must not reach a user who may not have its secrets.
        if outcome.is_restricted or outcome.error.is_about_project:
            return True
        # The store is locked or does not answer, and asking it for other files' secrets would only delay the program.
        return outcome.status is ValueStatus.FAILED and not self._has_secret


def _is_lacking(resolver: Resolver, outcome: ValueOutcome) -> bool:
    if outcome.value is not None or outcome.status is ValueStatus.MISSING_OPTIONAL:
        return False
    return outcome.is_error or resolver.manifest.requires(outcome.declaration)
