"""Validate arguments as ``Bun.secrets`` does: the same call forms, order of checks and error messages.

They were observed in Bun 1.4.4, and a test compares them with the real Bun. The checks run in this order: the options'
type, service and name, value, persist, emptiness, NUL bytes, and UTF-8, which Bun does not check.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import ArgumentTypeError, ArgumentValueError
from factorywager.flow import Request
from factorywager.flow.blocking import scrub_error
from factorywager.model import Ref, Secret
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.ref import NOT_UTF8_MESSAGE, NUL_MESSAGE, validate_name
lazy from factorywager.model.utf8 import is_text

if TYPE_CHECKING:
    from factorywager.middleware.observers import Observer


# An argument that was left out, as opposed to `None`. Its type is Any, so that it can be any parameter's default.
MISSING: Final[Any] = sentinel("MISSING")

NEEDS_OPTIONS = "secrets.{verb} requires an options object"
NOT_AN_OBJECT = "Expected options to be an object"
NOT_STRINGS = "Expected service and name to be strings"
NO_VALUE = "Expected 'value' to be a string. To delete the secret, call secrets.delete instead."
VALUE_NOT_STRING = "Expected 'value' to be a string"
BAD_PERSIST = "The property 'options.persist' must be one of: `local`, `enterprise`"
_SERVICE_HINT = "pass the service and then the name; only an object that was created with `service=` can omit it"


class SetArguments(NamedTuple):
    """The validated arguments of a ``set`` call."""

    ref: Ref
    value: Secret
    specific: Mapping[str, object]  # `Options.specific`


def read_ref(verb: str, service: object, name: object, default_service: str | None = None) -> Ref:
    """The entry that a call of ``get``, ``delete`` and the like names.

    Args:
        verb: the method's name, for the message.
        service: a service, or a mapping of options, or `MISSING`.
        name: a name, or `MISSING`.
        default_service: the facade's own service; then one positional string is the name.

    Raises:
        ArgumentTypeError, ArgumentValueError: as the module says.
    """
    if isinstance(service, str) and isinstance(name, str):  # nothing to unpack
        return Ref.of(service, name)
    return _validate_ref(*_unpack(verb, service, name, default_service))


def read_get_or_create_args(
    service: object, name: object, make: object, default_service: str | None = None
) -> tuple[Ref, Callable[[], object]]:
    """A call of ``get_or_create``; see `read_ref`.  A mapping may also hold ``make``.

    Raises:
        ArgumentTypeError, ArgumentValueError: as the module says.
    """
    if isinstance(service, Mapping):
        make = service.get("make", MISSING) if make is MISSING else make
    elif default_service is not None and make is MISSING and name is not MISSING:
        # The call is get_or_create("name", make), on an object that has its own service.
        service, name, make = default_service, service, name
    ref = read_ref("get_or_create", service, name, default_service)
    if not callable(make):
        raise ArgumentTypeError("Expected 'make' to be a function that returns the value")
    return ref, make


def read_names(names: object, what: str = "names") -> list[str] | None:
    """Several names, or ``None`` for all.

    Args:
        what: the argument's name, for the message.

    Raises:
        ArgumentTypeError: it is not an iterable of strings, or it is a single string.
        ArgumentValueError: as `read_name`.
    """
    if names is None:
        return None
    if isinstance(names, (str, bytes, Mapping, Secret)) or not isinstance(names, Iterable):
        raise ArgumentTypeError(f"Expected '{what}' to be a list or other iterable of strings")
    return [read_name(name) for name in names]


def read_values(values: object) -> dict[str, Secret]:
    """The values of ``set_many``, by name; if one is rejected, those that were read before it are wiped.

    Raises:
        ArgumentTypeError, ArgumentValueError: as the module says.
    """
    if not isinstance(values, Mapping):
        raise ArgumentTypeError("Expected 'values' to be a mapping of names to strings")
    secrets: dict[str, Secret] = {}
    try:
        for name, value in values.items():
            secrets[read_name(name)] = read_value(value)
    except BaseException:
        for secret in secrets.values():
            secret.wipe()
        raise
    return secrets


def read_set_args(
    service: object,
    name: object,
    value: object,
    persist: object,
    unrestricted: object,
    default_service: str | None = None,
) -> SetArguments:
    """A call of ``set``; see `read_ref`.  A mapping may also hold ``value``, ``persist`` and the access flag.

    Raises:
        ArgumentTypeError, ArgumentValueError: as the module says.
    """
    if isinstance(service, Mapping):
        options = service
        if value is MISSING:
            value = options.get("value", MISSING)
        if persist is MISSING:
            persist = options.get("persist", MISSING)
        if unrestricted is MISSING:
            unrestricted = options.get("allowUnrestrictedAccess", options.get("allow_unrestricted_access", MISSING))
    elif default_service is not None and value is MISSING and name is not MISSING and service is not MISSING:
        # The call is set("name", "value"), on an object that has its own service.
        service, name, value = default_service, service, name

    service, name = _unpack("set", service, name, default_service)
    if not isinstance(service, str) or not isinstance(name, str):
        raise ArgumentTypeError(NOT_STRINGS)
    if value is MISSING or value is None:
        raise ArgumentTypeError(NO_VALUE, hint=_SERVICE_HINT)
    if not isinstance(value, (str, Secret)):
        raise ArgumentTypeError(VALUE_NOT_STRING)
    if persist is MISSING:
        persist = "enterprise"
    if persist not in ("local", "enterprise"):
        raise ArgumentValueError(BAD_PERSIST)

    ref = _validate_ref(service, name)
    specific = {"persist": persist, "unrestricted": unrestricted is not MISSING and bool(unrestricted)}
    return SetArguments(ref, read_value(value), specific)


def read_value(value: object) -> Secret:
    """A value as a `Secret` that the caller may wipe: a given `Secret` is copied, so that it stays usable.

    Raises:
        ArgumentTypeError: it is neither text nor a `Secret`.
        ArgumentValueError: it holds a NUL, or cannot be encoded.
    """
    if isinstance(value, str):
        if "\0" in value:
            raise ArgumentValueError(NUL_MESSAGE)
        return Secret(value)
    if not isinstance(value, Secret):
        raise ArgumentTypeError(VALUE_NOT_STRING)
    secret = Secret(value.bytes)
    if 0 in secret.bytes:
        secret.wipe()
        raise ArgumentValueError(NUL_MESSAGE)
    return secret


def read_text_value(value: object) -> Secret:
    """A value that is returned as text once it is stored; see `read_value`.

    Raises:
        ArgumentTypeError, ArgumentValueError: as `read_value`; also if it is not UTF-8 text.
    """
    secret = read_value(value)
    if not is_text(secret):
        secret.wipe()
        raise ArgumentValueError(NOT_UTF8_MESSAGE)
    return secret


def call_value_factory(make: Callable[[], object]) -> Secret | Request[Secret]:
    """Call ``make`` and validate its result with `read_text_value`. A rejected value is in no frame of the traceback.

    For a coroutine function, return a request that awaits the value.
    """
    result = make()
    return _AwaitValue(result) if hasattr(result, "__await__") else _validate_factory_result(result)


def _validate_factory_result(result: object) -> Secret:
    try:
        return read_text_value(result)
    except (ArgumentTypeError, ArgumentValueError) as error:
        scrub_error(error)
        raise


class _AwaitValue(Request[Secret]):
    """A request that awaits the result of an async ``make`` function. It fails in the blocking API."""

    __slots__ = ("_awaitable",)

    def __init__(self, result: Any) -> None:
        self._awaitable = result

    def perform(self) -> Secret:
        if hasattr(self._awaitable, "close"):
            self._awaitable.close()  # else Python warns that it was never awaited
        raise ArgumentTypeError(
            "Expected 'make' to be a regular function; use AsyncSecrets to pass a coroutine function"
        )

    async def perform_async(self) -> Secret:
        return _validate_factory_result(await self._awaitable)


def read_name(text: object) -> str:
    """A service or a name on its own, for verbs that take one of them.

    Raises:
        ArgumentTypeError, ArgumentValueError: as the module says.
    """
    if not isinstance(text, str):
        raise ArgumentTypeError(NOT_STRINGS)
    return validate_name(text)


def read_observers(observers: Collection[Observer] | None) -> Collection[Observer]:
    """The observers of a facade; ``None`` is none.

    Raises:
        ArgumentTypeError: it is not a collection of functions.
    """
    if observers is None:
        return ()
    if not isinstance(observers, Collection) or not all(map(callable, observers)):
        raise ArgumentTypeError("Expected 'observers' to be a list of functions")
    return observers


def read_version_number(number: object) -> int:
    """The number of a version.

    Raises:
        ArgumentTypeError: it is not a whole number, or is below one.
    """
    if not isinstance(number, int) or isinstance(number, bool) or number < 1:
        raise ArgumentTypeError("Expected 'number' to be a positive integer")
    return number


def _unpack(verb: str, service: object, name: object, default_service: str | None) -> tuple[object, object]:
    if isinstance(service, Mapping):
        options = service
        service = options.get("service", MISSING)
        if name is MISSING:
            name = options.get("name", MISSING)
    elif service is MISSING and name is MISSING:
        # Bun's message for set differs
        raise ArgumentTypeError(NOT_AN_OBJECT if verb == "set" else NEEDS_OPTIONS.format(verb=verb))
    elif name is MISSING:
        if not isinstance(service, str):
            raise ArgumentTypeError(NOT_AN_OBJECT)
        if default_service is not None:
            service, name = MISSING, service

    if service is MISSING and default_service is not None:
        service = default_service
    return service, name


def _validate_ref(service: object, name: object) -> Ref:
    if not isinstance(service, str) or not isinstance(name, str):
        raise ArgumentTypeError(NOT_STRINGS, hint=_SERVICE_HINT)
    return Ref.of(service, name)


def read_seconds(what: str, value: object) -> float:
    """A length of time, in seconds.

    Raises:
        ArgumentTypeError: it is not a number.
        ArgumentValueError: it is not above zero.
    """
    if isinstance(value, bool) or not hasattr(value, "__float__"):
        raise ArgumentTypeError(f"Expected '{what}' to be a number of seconds")
    if not isinstance(value, (int, float)):
        value = float(value)  # a `Fraction`, or a number of numpy's
    if not value > 0:
        raise ArgumentValueError(f"Expected '{what}' to be a positive number of seconds")
    return value if value < 1e300 else float("inf")  # an integer may be longer than a float
