"""The documented call signatures, for type checkers. `arguments` checks the same rules at run time.

Each is generic in its return type: a value in the blocking API, an awaitable in the asyncio one. At run time, only
tools that read annotations import this module.
"""

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from datetime import datetime
from typing import Literal, NotRequired, Protocol, TypedDict, overload

from factorywager.model import Secret

type Text = str | Secret
type Persist = Literal["local", "enterprise"]


class EntryOptions(TypedDict):
    """Bun's options of ``get`` and ``delete``; ``service`` defaults to the facade's service."""

    service: NotRequired[str]
    name: str


class SetOptions(EntryOptions):
    """Bun's options of ``set``, and `expires`, which Bun ignores."""

    value: NotRequired[Text]
    persist: NotRequired[Persist]
    allowUnrestrictedAccess: NotRequired[bool]
    allow_unrestricted_access: NotRequired[bool]
    expires: NotRequired[datetime | None]


class MakeOptions(EntryOptions):
    """The options of ``get_or_create``."""

    make: NotRequired[Callable[[], Text | Awaitable[Text]]]


class EntrySignature[T](Protocol):
    """``verb(service, name)``, ``verb({"service": …, "name": …})``; ``verb(name)`` on a facade with a service."""

    @overload
    def __call__(self, service: str, name: str) -> T: ...
    @overload
    def __call__(self, name: str, /) -> T: ...
    @overload
    def __call__(self, *, name: str) -> T: ...
    @overload
    def __call__(self, options: EntryOptions, /) -> T: ...


class VersionSignature[T](Protocol):
    """The call forms of `EntrySignature`, with the number of a version."""

    @overload
    def __call__(self, service: str, name: str, *, number: int) -> T: ...
    @overload
    def __call__(self, name: str, /, *, number: int) -> T: ...
    @overload
    def __call__(self, *, name: str, number: int) -> T: ...
    @overload
    def __call__(self, options: EntryOptions, /, *, number: int) -> T: ...


class SetSignature[T](Protocol):
    """``set``: as `EntrySignature`, with a value."""

    @overload
    def __call__(
        self,
        service: str,
        name: str,
        value: Text,
        *,
        persist: Persist = ...,
        allow_unrestricted_access: bool = ...,
        expires: datetime | None = None,
    ) -> T: ...
    @overload
    def __call__(
        self,
        name: str,
        value: Text,
        /,
        *,
        persist: Persist = ...,
        allow_unrestricted_access: bool = ...,
        expires: datetime | None = None,
    ) -> T: ...
    @overload
    def __call__(
        self,
        *,
        name: str,
        value: Text,
        persist: Persist = ...,
        allow_unrestricted_access: bool = ...,
        expires: datetime | None = None,
    ) -> T: ...
    @overload
    def __call__(
        self,
        options: SetOptions,
        /,
        *,
        value: Text = ...,
        persist: Persist = ...,
        allow_unrestricted_access: bool = ...,
        expires: datetime | None = None,
    ) -> T: ...


class GetOrCreateSignature[T, M](Protocol):
    """``get_or_create``: as `EntrySignature`, with a function that makes the value."""

    @overload
    def __call__(self, service: str, name: str, make: Callable[[], M]) -> T: ...
    @overload
    def __call__(self, name: str, make: Callable[[], M], /) -> T: ...
    @overload
    def __call__(self, *, name: str, make: Callable[[], M]) -> T: ...
    @overload
    def __call__(self, options: MakeOptions, /, *, make: Callable[[], M] = ...) -> T: ...


class GetManySignature[T](Protocol):
    """``get_many``: some or all entries of a service; ``get_many(["name"])`` on a facade with a service."""

    @overload
    def __call__(self, service: str | None = None, names: Iterable[str] | None = None) -> T: ...
    @overload
    def __call__(self, names: list[str] | tuple[str, ...] | set[str], /) -> T: ...


class SetManySignature[T](Protocol):
    """``set_many``: values by name; ``set_many({"name": "value"})`` on a facade with a service."""

    @overload
    def __call__(self, service: str | None, values: Mapping[str, Text]) -> T: ...
    @overload
    def __call__(self, values: Mapping[str, Text], /) -> T: ...
    @overload
    def __call__(self, *, values: Mapping[str, Text]) -> T: ...


class SyncPermissions(TypedDict, total=False):
    """Permissions for changes that are not made by default.

    Attributes:
        prune: propagate deletions.
        deletions: propagate exactly this many deletions, however large the number.
        adopt: the names of remote secrets to take over from another owner.
        here, there: the names of conflicting secrets for which the local or the remote value wins.
        newer: the names of conflicting secrets for which the later write wins, by each store's own clock.
    """

    prune: bool
    deletions: int | None
    adopt: Collection[str]
    here: Collection[str]
    there: Collection[str]
    newer: Collection[str]
