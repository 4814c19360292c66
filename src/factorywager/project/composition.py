"""Build the values of declarations that have a ``compose`` template."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.errors import TooLongError
from factorywager.model import Secret
from factorywager.model.filters import check_length

from .manifest.composing import compose_value, list_inputs, sort_by_inputs
from .outcome import ValueOutcome, ValueStatus

if TYPE_CHECKING:
    from .manifest.compiled import Declaration
    from .sources.source import SourceAttempt


class ValueComposer:
    """Builds composed values from the outcomes of their inputs.

    Args:
        checked: the outcome of a value, after the rules of its declaration.
        missing: the outcome of a declaration without a value.
    """

    def __init__(
        self,
        checked: Callable[[Declaration, Secret, str, Sequence[SourceAttempt]], ValueOutcome],
        missing: Callable[[Declaration, Sequence[SourceAttempt], str], ValueOutcome],
    ) -> None:
        self._validate = checked
        self._report_missing = missing

    def compose_all(self, needed: Mapping[str, Declaration], outcomes: dict[str, ValueOutcome]) -> None:
        """Compose each value after its inputs.  Manifest validation has already rejected cycles."""
        templates = {
            name: declaration.compose
            for name, declaration in needed.items()
            if declaration.compose is not None and name not in outcomes
        }
        needs = {name: set(list_inputs(text)) for name, text in templates.items()}

        size = 0  # total length: it can double with each value that uses the previous one twice
        for name in sort_by_inputs(needs):
            try:
                check_length(size)  # once the limit is exceeded, the rest are not built
                outcome = self._compose(needed[name], needs[name], outcomes)
                size += 0 if outcome.value is None else len(outcome.value)
                check_length(size)
            except TooLongError as error:
                outcome = ValueOutcome(needed[name], ValueStatus.FAILED, problem=error.message, error=error)
            outcomes[name] = outcome

    def _compose(
        self, declaration: Declaration, names: Iterable[str], outcomes: Mapping[str, ValueOutcome]
    ) -> ValueOutcome:
        values = {}
        for name in sorted(names):
            dependency = outcomes[name]
            if dependency.value is None:
                return self._explain_missing_input(declaration, dependency)
            with dependency.value.bytes as view:
                text = bytes(view)
            try:
                values[name] = text.decode()
            except UnicodeDecodeError:
                problem = f"it depends on {name}, which is not valid UTF-8"
                return ValueOutcome(declaration, ValueStatus.INVALID, problem=problem)
        assert declaration.compose is not None
        return self._validate(declaration, Secret(compose_value(declaration.compose, values)), "compose", ())

    def _explain_missing_input(self, declaration: Declaration, dependency: ValueOutcome) -> ValueOutcome:
        """Return the outcome of a composed value that has an input without a value."""
        match dependency.status:
            case ValueStatus.FAILED:
                problem = (
                    f"it depends on {dependency.name}, "
                    f"which {'is protected' if dependency.is_protected else 'could not be read'}"
                )
                return ValueOutcome(declaration, ValueStatus.FAILED, problem=problem, error=dependency.error)
            case ValueStatus.INVALID:
                return ValueOutcome(
                    declaration,
                    ValueStatus.INVALID,
                    problem=f"it depends on {dependency.name}, which is invalid",
                )
            case ValueStatus.WOULD_GENERATE | ValueStatus.WOULD_ASK | ValueStatus.WOULD_LEASE:
                action = _PENDING_ACTIONS[dependency.status]
                problem = f"it depends on {dependency.name}, which would be {action}"
                return ValueOutcome(declaration, dependency.status, problem=problem)
        return self._report_missing(declaration, (), f"it depends on {dependency.name}, which is missing")


_PENDING_ACTIONS = {
    ValueStatus.WOULD_GENERATE: "generated",
    ValueStatus.WOULD_ASK: "prompted for",
    ValueStatus.WOULD_LEASE: "leased for each run",
}
