"""The interface of a store: three methods, and the conditions and options of a call; `abilities.py` has the rest.

Every method is a flow.  Every failure is one of ``errors.py``, named after what happened to *this* call:

- ``get`` returns ``None`` only if the store was readable and the entry is not in it.
- ``set`` returns only when the store has acknowledged the value.
- ``delete`` returns ``True`` if it removed something, ``False`` if there was nothing to remove.
- a locked store is `LockedError`, `InteractionNotAllowedError` or `CanceledError`, never "missing";
- past ``terms.deadline`` every method raises `DeadlineError`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, Generic, Protocol, TypeVar

from ..errors import ArgumentTypeError, ArgumentValueError
from ..flow import Deadline, Flow
from ..model import Ref, Secret
from ..model.named_tuple import NamedTuple

if TYPE_CHECKING:
    from datetime import datetime

T = TypeVar("T")


class Terms(NamedTuple):
    """The conditions that an operation runs under.

    Attributes:
        deadline: when it gives up.
        interactive: whether the store may put a prompt before the user.
    """

    deadline: Deadline
    interactive: bool


class Option(Generic[T]):
    """An option of ``set`` that a store declares in its ``options``, for what only its platform has.

    Attributes:
        name: as callers spell it: ``persist``.
        default: its value if it is not given.
        read: checks a given value, and returns it; raises `ArgumentValueError` or `ArgumentTypeError`.

    .. versionadded:: 1.4
    """

    def __init__(self, name: str, default: T, read: Callable[[object], T]) -> None:
        self.name = name
        self.default = default
        self.read = read

    def of(self, options: Options) -> T:
        """Its value in one call of ``set``."""
        given = options.specific.get(self.name, self)
        return self.default if given is self else self.read(given)


class Options(NamedTuple):
    """The arguments of ``set`` besides the value.

    Attributes:
        expires: a time with a zone, after which reading warns (see `checked_expiry`); only stores that are
            `KeepsExpiry` keep it.
        specific: options of one kind of store, by name.  Bun's two, ``persist`` (Windows) and ``unrestricted``
            (macOS), are ignored by stores that do not declare them; any other is refused (`check_options`).
    """

    expires: datetime | None = None
    specific: Mapping[str, object] = MappingProxyType({})

    @property
    def persist(self) -> object:
        """Bun's option, for stores that read it here, as in version 1.3."""
        return self.specific.get("persist", "enterprise")

    @property
    def unrestricted(self) -> object:
        """Bun's ``allowUnrestrictedAccess``; see `persist`."""
        return self.specific.get("unrestricted", False)


PLAIN: Final = Options()
"""Nothing besides the value."""


def checked_expiry(expires: object) -> datetime | None:
    """Check a time after which reading warns, and return it in UTC, as a plain `datetime`.

    Raises:
        ArgumentTypeError: it is neither ``None`` nor a `datetime`.
        ArgumentValueError: it has no time zone, or lies outside of the years 1 to 9999 in UTC.

    .. versionadded:: 1.4
    """
    if expires is None:
        return None
    from datetime import UTC, datetime

    if not isinstance(expires, datetime):
        raise ArgumentTypeError("Expected 'expires' to be a datetime with a time zone")
    if expires.tzinfo is None or expires.utcoffset() is None:
        raise ArgumentValueError("Expected 'expires' to have a time zone")
    try:
        moment = expires.astimezone(UTC)
    except (OverflowError, ValueError):
        raise ArgumentValueError("Expected 'expires' to be in the years 1 to 9999, in UTC") from None
    return datetime.combine(moment.date(), moment.time(), UTC)


VERSIONS_KEPT: Final = 10
"""How many values of an entry are kept, with the current one."""

BUNS_OPTIONS: Final = frozenset({"persist", "unrestricted"})


def check_options(store: Store, options: Options) -> None:
    """Refuse what the store cannot do, before anything is written.

    Raises:
        ArgumentValueError: the store does not declare an option, or cannot use its value; or it keeps no expiry dates.
        ArgumentTypeError: an option's value has the wrong type.
    """
    if checked_expiry(options.expires) is not None and not getattr(store, "keeps_expiry", False):
        raise ArgumentValueError(
            f"the {store.name} store does not support expiry dates", hint="use the vault (FACTORYWAGER_STORE=vault)"
        )
    if not options.specific:
        return
    own: Sequence[Option[Any]] = getattr(store, "options", ())
    declared = {option.name: option for option in own}
    for name, value in options.specific.items():
        if name in declared:
            declared[name].read(value)
        elif name not in BUNS_OPTIONS:
            raise ArgumentValueError(
                f"unknown option {name!r} for the {store.name} store",
                hint=f"valid options: {', '.join(declared)}" if declared else "remove the option; this store has none",
            )


def check_value(store: Store, value: Secret) -> None:
    """Refuse what the store would not return as it is, before anything is written.

    Raises:
        ArgumentValueError: the value is not UTF-8 text, and the store is `TextOnly`.

    .. versionadded:: 1.4
    """
    if getattr(store, "text_only", False):
        from ..model.utf8 import is_text

        if not is_text(value):
            raise ArgumentValueError(
                f"the value is not valid UTF-8, and the {store.name} store only supports text",
                hint="encode it, for example with base64, or use the vault (FACTORYWAGER_STORE=vault)",
            )


class Store(Protocol):
    """The least a store can do.

    On the way to a secret an ability is looked for by its attribute, because `isinstance` with a protocol imports
    `inspect` from Python 3.12 on.
    """

    @property
    def name(self) -> str:
        """The name that ``--store`` and errors use: ``vault``, ``secret-service``."""
        ...

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]: ...

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]: ...

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]: ...

    def close(self) -> None:
        """Close connections and wipe keys.  The store opens again when it is next used."""
        ...


if not TYPE_CHECKING:

    def __getattr__(name):
        """The names that this module had in version 1.3."""
        if not name.startswith("_"):
            from . import earlier

            if name in earlier.__all__:
                return getattr(earlier, name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
