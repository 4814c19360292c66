"""`Source`: the interface for reading many of a project's values at once.

If a source *does not have* a value, the search moves on to the next one in the chain. A source that *fails* (locked,
slow, denied, unreachable, damaged) might have the value, so it raises, or reports an error for that one value.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final, Protocol

from factorywager.errors import ArgumentValueError, CorruptError, FactoryWagerError
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Secret
from factorywager.model.named_tuple import NamedTuple
from factorywager.project.manifest.compiled import Declaration

ONLY_INHERITED: Final = "has only an inherited value"  # see `team_precedence`
ONLY_DEVELOPMENT: Final = "has only development's value"  # for these two, see `profile_inheritance`
ONLY_WEAKER: Final = "has only another profile's value"

RENAME_RECORDS: Final = ("team-copies", "renamed")  # the folder of `team.renamed_values`

NO_VALUE = "has no value"
NO_FILE = "does not exist"
_NOT_SET = "is not set"


class SourceAnswer(NamedTuple):
    """A source's answer, by variable.

    Attributes:
        values: the values that it has.
        failures: the errors of values that it could not read.
        reasons: the reasons why it does not have the others, as clauses; without one, it has no such entry.
        services: in a store, the service of the entry that has each value or error.
    """

    values: dict[str, Secret]
    failures: Mapping[str, FactoryWagerError] = {}
    reasons: Mapping[str, str] = {}
    services: Mapping[str, str] = {}


class SourceAttempt(NamedTuple):
    """A source that was asked and had no value.

    Attributes:
        source: its name, and the place: ``store (vault: shop-api/db-password)``.
        why: the reason, as a clause: ``has no value``.
    """

    source: str
    why: str

    @property
    def is_plain_miss(self) -> bool:
        """Whether the reason adds nothing to "not found"."""
        return self.why in (NO_VALUE, _NOT_SET, NO_FILE)

    def __str__(self) -> str:
        return f"{self.source} {self.why}"


def describe_failure(place: str, error: FactoryWagerError) -> str:
    """A place and the reason why it could not be read. A store or entry that both name is mentioned once."""
    entry = f"{error.store}: {error.service}/{error.name}"
    if f"({error.store}: " not in place:
        return f"{place}: {error}"
    if error.name is None:
        return f"{place}: {str(error).removeprefix(f'{error.store}: ').removeprefix(f'{error.service}: ')}"
    return f"{place.partition(' (')[0]} ({entry}){str(error).removeprefix(entry)}"


class Source(Protocol):
    """A source of values.

    Attributes:
        name: its name in the manifest.
        may_block: whether it waits for I/O. Such sources are queried concurrently.
        is_expensive: whether each value costs a prompt or a subprocess. Such a source is only queried for values that
            no earlier source has.
        is_text: whether its values are hand-written text, which may contain references at any position.
    """

    name: str
    may_block: bool
    is_expensive: bool
    is_text: bool

    def describe_location(self, declaration: Declaration) -> str:
        """The place where it looks, for messages: ``store (vault: shop-api/db-password)``."""
        ...

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        """Read the values of these declarations.

        Raises:
            FactoryWagerError: it failed.
        """
        ...


class EnvironmentSource:
    """Environment variables; an empty one is an empty value, and not a missing one."""

    may_block = is_expensive = False
    is_text = True

    def __init__(self, name: str, prefix: str, environment: Mapping[str, str]) -> None:
        self.name = name
        self._prefix = prefix
        self._environment = environment

    def describe_location(self, declaration: Declaration) -> str:
        return f"{self.name} (${self.get_variable(declaration)})"

    def get_variable(self, declaration: Declaration) -> str:
        return declaration.name_in_source(self.name) or f"{self._prefix}{declaration.variable}"

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        yield from ()
        values: dict[str, Secret] = {}
        failures: dict[str, FactoryWagerError] = {}
        reasons: dict[str, str] = {}

        for declaration in wanted:
            text = self._environment.get(self.get_variable(declaration))
            if text is None:
                reasons[declaration.variable] = _NOT_SET
                continue
            try:
                values[declaration.variable] = Secret(text)
            except ArgumentValueError:
                failures[declaration.variable] = CorruptError(
                    f"the environment variable {self.get_variable(declaration)} is not valid UTF-8"
                )
        return SourceAnswer(values, failures, reasons)


class AbsentSource:
    """A file source that is treated as if its file did not exist."""

    may_block = is_expensive = is_text = False

    def __init__(self, name: str, path: str) -> None:
        self.name = name
        self._path = path

    def describe_location(self, declaration: Declaration) -> str:
        return f"{self.name} ({self._path})"

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        yield from ()
        return SourceAnswer({}, {}, dict.fromkeys((declaration.variable for declaration in wanted), NO_FILE))


class FailedSource:
    """Replaces a source that could not be opened, such as one whose provider is missing. `read` raises the error."""

    may_block = is_expensive = is_text = False

    def __init__(self, name: str, error: FactoryWagerError) -> None:
        self.name = name
        self._error = error

    def describe_location(self, declaration: Declaration) -> str:
        return self.name

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        yield from ()
        raise self._error


class PromptSource:
    """A prompt at each run; the value is not stored.

    Args:
        ask: prompts, hidden; ``None`` if prompts are not possible.
        why_not: the reason for that, as a clause.
    """

    may_block = is_text = False
    is_expensive = True

    def __init__(self, name: str, ask: Callable[[Declaration], Secret] | None, why_not: str) -> None:
        self.name = name
        self._ask = ask
        self._why_not = why_not

    def describe_location(self, declaration: Declaration) -> str:
        return f"{self.name} (terminal)"

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        values: dict[str, Secret] = {}
        failures: dict[str, FactoryWagerError] = {}
        if self._ask is None:
            yield from ()
            return SourceAnswer({}, {}, {declaration.variable: self._why_not for declaration in wanted})

        dismissed: FactoryWagerError | None = None
        for declaration in wanted:
            if dismissed is None:
                try:
                    # the time that a person takes does not count
                    values[declaration.variable] = yield Work(partial(self._ask, declaration), Deadline(None))
                except FactoryWagerError as error:
                    dismissed = error
            if dismissed is not None:  # a user who dismisses one prompt gets no further ones
                failures[declaration.variable] = dismissed
        return SourceAnswer(values, failures)
