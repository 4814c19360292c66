"""`ValueOutcome`: the result of the search for one declared value."""

from collections.abc import Mapping, Sequence
from enum import StrEnum

from factorywager.errors import FactoryWagerError, make_untrusted_error
from factorywager.model import Secret
from factorywager.model.named_tuple import NamedTuple

from .manifest.compiled import Declaration
from .sources.source import ONLY_DEVELOPMENT, ONLY_INHERITED, ONLY_WEAKER, SourceAttempt
lazy from .sources.team_precedence import find_excluding_profile


class ValueStatus(StrEnum):
    """The kinds of results; each is also the text that JSON documents have."""

    RESOLVED = "resolved"
    DEFAULTED = "defaulted"
    WOULD_GENERATE = "would_generate"  # it is missing, and the caller did not ask for generation
    WOULD_ASK = "would_ask"  # each run prompts for it, and the caller does not
    WOULD_LEASE = "would_lease"  # it is made for each run of a program, and the caller runs none
    MISSING_REQUIRED = "missing_required"
    MISSING_OPTIONAL = "missing_optional"
    INVALID = "invalid"
    FAILED = "failed"  # a source could not answer, so there may be a value


class ValueOutcome(NamedTuple):
    """The result of the search for one declared value.

    Attributes:
        declaration: the declaration.
        status: the kind of result.
        value: the value in the form in which it is delivered; ``None`` unless it is resolved or defaulted.
        source: the origin of the value, as part of a sentence; ``None`` without one.
        tried: the sources that were asked before, in order, and why each had no value.
        problem: the reason why there is no value, as a clause without any part of a value.
        error: the source's own error, if it failed.
        is_from_env_source: whether the chain's ``env`` source has read the value from the variable itself.
        is_ciphertext: whether it failed because the value is ciphertext or a call; see `stored_ciphertext`.
    """

    declaration: Declaration
    status: ValueStatus
    value: Secret | None = None
    source: str | None = None
    tried: Sequence[SourceAttempt] = ()
    problem: str | None = None
    error: FactoryWagerError | None = None
    is_from_env_source: bool = False
    is_ciphertext: bool = False

    @property
    def name(self) -> str:
        """The variable."""
        return self.declaration.variable

    @property
    def is_error(self) -> bool:
        """Whether a source failed or the value is invalid, as opposed to missing."""
        return self.status in (ValueStatus.FAILED, ValueStatus.INVALID)

    @property
    def is_protected(self) -> bool:
        """Whether it failed because it needs a protected secret that was not unlocked."""
        return self.error is not None and self.error.is_protected

    @property
    def is_present(self) -> bool:
        """Whether it has a value, readable or protected."""
        return self.value is not None or self.is_protected

    @property
    def is_restricted(self) -> bool:
        """Whether it failed because it needs a restricted profile, of which the user is no member."""
        return find_excluding_profile(self.error) is not None

    @property
    def has_skipped_inherited(self) -> bool:
        """Whether the user's store has a value that the profile does not get, because the team has the profile's."""
        return any(attempt.why == ONLY_INHERITED for attempt in self.tried)

    @property
    def is_kept_from_profile(self) -> bool:
        """Whether a store has a value that the profile may not inherit; see `profile_inheritance`."""
        return self.is_lost or any(attempt.why == ONLY_DEVELOPMENT for attempt in self.tried)

    @property
    def is_lost(self) -> bool:
        """Whether the profile's dotenv file refers to a value of its own, and only a weaker profile has one."""
        return any(attempt.why.startswith(ONLY_WEAKER) for attempt in self.tried)

    @property
    def state(self) -> str:
        """The status for reports, in which a protected secret is no failure."""
        return "protected" if self.is_protected else self.status.value


def wipe_outcomes(outcomes: dict[str, ValueOutcome]) -> None:
    """Wipe every value."""
    for outcome in outcomes.values():
        if outcome.value is not None:
            outcome.value.wipe()


def reveal_and_wipe(outcomes: Mapping[str, ValueOutcome]) -> dict[str, str]:
    """Return the text of each outcome that has a value, and wipe the values."""
    texts = {}
    for name, outcome in outcomes.items():
        if outcome.value is not None:
            texts[name] = outcome.value.reveal()
            outcome.value.wipe()
    return texts


def reject_untrusted(outcome: ValueOutcome) -> ValueOutcome:
    """Return the failure for a dangerous variable, which only an allowed project may set."""
    if outcome.value is not None:
        outcome.value.wipe()
    error = make_untrusted_error(
        f"this project is not allowed to set {outcome.name}, which can make commands run other code or send "
        f"credentials elsewhere"
    )
    return ValueOutcome(
        outcome.declaration, ValueStatus.FAILED, tried=outcome.tried, problem=error.message, error=error
    )
