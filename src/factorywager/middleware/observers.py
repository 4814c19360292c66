"""Report every operation to observers, for metrics. Observers never see a value."""

import time
from collections.abc import Callable, Collection, Mapping
from enum import StrEnum
from typing import TYPE_CHECKING, Any

from factorywager.errors import CorruptError, FactoryWagerError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.operation import ANONYMOUS_CALLER, Caller, Operation, Verb
lazy from factorywager.model.utf8 import is_text

from .stack import CallNext, OperationContext, warn_observer_failure


class Outcome(StrEnum):
    """The result of an operation that did not raise a FactoryWager error. Each member is also a string."""

    OK = "ok"
    MISSING = "missing"
    CACHED = "cached"  # the cache answered, the store was not asked
    CANCELED = "canceled"  # the task was canceled, or Ctrl-C was pressed
    FAILED = "failed"  # an exception that is not this library's


class _Fields(NamedTuple):
    operation: str
    store: str
    service: str | None
    name: str | None
    outcome: str
    seconds: float


class Event(_Fields):
    """A finished operation, as reported to observers.

    It unpacks to its first six attributes: ``operation, store, service, name, outcome, seconds = event``.

    Attributes:
        operation: ``get``, ``set``, ``delete``, ``list``, ``get_many``, ``restore``, … (`Verb.name`).
        store: the store's name.
        service: ``None`` for all services, and for operations on the store itself.
        name: the secret's name, or ``None`` for an operation on several secrets or a whole service.
        outcome: an `Outcome`, or the error's ``code``.
        seconds: how long it took.
        names: the names of all the secrets involved. When a whole service is read, the names that were found.
        caller: the program that performed it.
    """

    names: tuple[str, ...]
    caller: Caller

    __match_args__ = ("operation", "store", "service", "name", "outcome", "seconds", "names", "caller")

    def __new__(
        cls,
        operation: str,
        store: str,
        service: str | None,
        name: str | None,
        outcome: str,
        seconds: float,
        names: tuple[str, ...] = (),
        caller: Caller = ANONYMOUS_CALLER,
    ) -> Event:
        event = super().__new__(cls, operation, store, service, name, outcome, seconds)
        event.names = names
        event.caller = caller
        return event

    if not TYPE_CHECKING:

        def __getitem__(self, index):
            """``event[6]`` and ``event[7]`` are ``names`` and ``caller``, although unpacking omits them."""
            return (self.names, self.caller)[index - 6] if index in (6, 7) else super().__getitem__(index)

        @classmethod
        def _make(cls, values):
            return cls(*values)

        def _asdict(self):
            return {field: getattr(self, field) for field in self.__match_args__}

        def _replace(self, /, **changes):
            return type(self)(**{**self._asdict(), **changes})

        __replace__ = _replace  # for `copy.replace`


type Observer = Callable[[Event], object]
"""Called with an `Event` after every operation, on the thread that runs it.  An exception becomes an
`ObserverWarning`, and does not change the operation's result."""


class ObserverMiddleware:
    """The outermost middleware: reports to observers what the caller gets, including errors and rejections."""

    verbs: frozenset[Verb] | None = None
    every_read = True

    def __init__(self, observers: Collection[Observer]) -> None:
        self._observers = observers

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        began = time.perf_counter()
        outcome: str = Outcome.CANCELED
        names = operation.names
        try:
            result = yield from call_next()
            outcome = get_outcome(operation, context, result)
            names = get_affected_names(operation, result)
            if context.as_text:
                outcome, names = _adjust_for_text(operation, result, outcome, names)
            return result
        except FactoryWagerError as error:
            outcome = error.code
            raise
        except Exception:
            outcome = Outcome.FAILED
            raise
        finally:
            verb, service, _, caller = operation
            seconds = time.perf_counter() - began
            event = Event(verb.name, context.store_name, service, operation.name, outcome, seconds, names, caller)
            for observer in self._observers:
                try:
                    observer(event)
                except Exception as error:  # noqa: BLE001 - an observer cannot fail an operation
                    warn_observer_failure(f"an observer failed during the {operation}", error)


def get_affected_names(operation: Operation, result: Any) -> tuple[str, ...]:
    """The entries that an operation names, or has read."""
    return tuple(result) if _has_read_service(operation, result) else operation.names


def _has_read_service(operation: Operation, result: object) -> bool:
    """Whether ``result`` has the values of a whole service by name. `administer` returns anything, with any verb."""
    return operation.verb is Verb.GET_MANY and not operation.names and isinstance(result, Mapping)


def _adjust_for_text(
    operation: Operation, result: Any, outcome: str, names: tuple[str, ...]
) -> tuple[str, tuple[str, ...]]:
    """Outcome and names for a caller who gets no value that is not text."""
    if isinstance(result, Secret):
        return (outcome if is_text(result) else CorruptError.code), names
    if _has_read_service(operation, result):
        names = tuple(name for name, value in result.items() if not isinstance(value, Secret) or is_text(value))
    return outcome, names


def get_outcome(operation: Operation, context: OperationContext, result: object) -> Outcome:
    """The outcome of an operation that returned ``result``."""
    if context.cached:
        return Outcome.CACHED
    return Outcome.MISSING if (result is None and operation.verb.reads) or result is False else Outcome.OK
