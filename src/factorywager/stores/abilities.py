"""Optional capabilities of a store, beyond get, set and delete. Each is a small protocol that a store may implement.

Every method is a flow, and follows the error rules in ``store.py``.
"""

import builtins
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Literal, Protocol, runtime_checkable
lazy import datetime

from factorywager.errors import ConflictError, NotFoundError, StoreError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.info import Change, Foreign, Info, Version
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.ref import format_ref_arguments

from .store import VERSIONS_KEPT, Options, Terms


@runtime_checkable
class Reachable(Protocol):
    """Can check whether it is available on this machine, without prompting."""

    def reach(self, terms: Terms) -> Flow[str]:
        """Check that the store is available, without prompting.

        Returns:
            A short description for `fw doctor`, such as "found a default keychain".

        Raises:
            UnavailableError: the store does not exist here or, if ``absent`` is false, is temporarily unavailable.
        """
        ...


@runtime_checkable
class Remote(Protocol):
    """Keeps its secrets on a server, which may be unreachable."""

    def where(self) -> str | None:
        """Return a string that identifies the store's location, or ``None`` if that would require a request.

        This must not prompt or contact the server, and the result must not contain a secret.
        """
        ...


@runtime_checkable
class Lists(Protocol):
    """Can list its secrets by querying the store itself, not a separate index of names."""

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]: ...


@runtime_checkable
class ReadsMany(Protocol):
    """Can read many secrets of a service in bulk. Names that are not found are omitted from the result.

    Return a `PartialValues` to also report individual secrets that are unreadable. An exception fails the whole read.
    """

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]: ...


@runtime_checkable
class WritesMany(Protocol):
    """Can write several secrets of a service atomically."""

    def set_many(self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options) -> Flow[None]: ...


@runtime_checkable
class WritesEach(Protocol):
    """Can write several secrets in bulk, but not atomically: some writes may succeed while others fail."""

    def set_each(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[dict[str, StoreError | None]]:
        """Return the result for each name: ``None`` if the store acknowledged the write, otherwise the error."""
        ...


@runtime_checkable
class Probes(Protocol):
    """Can check whether a secret exists without reading its value."""

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]: ...


@runtime_checkable
class Creates(Protocol):
    """Can atomically create a secret unless it already exists. Returns whether it was created."""

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]: ...


@runtime_checkable
class CreatesMany(Protocol):
    """Can atomically create several secrets, skipping existing ones. Returns the names that already existed."""

    def create_many(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Sequence[str]]: ...


@runtime_checkable
class DeletesMany(Protocol):
    """Can delete several secrets of a service in bulk. Names that are not found are ignored.

    This is atomic if the store's `set_many` is. Otherwise, if one deletion fails, the others still take effect.
    """

    def delete_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[None]: ...


@runtime_checkable
class Lasting(Protocol):
    """Persists its secrets after the process exits."""

    lasting: bool


@runtime_checkable
class KeepsExpiry(Protocol):
    """Stores ``Options.expires`` with a secret, and returns it in ``Secret.expires``."""

    keeps_expiry: bool


@runtime_checkable
class TextOnly(Protocol):
    """Supports only UTF-8 text. Other values are rejected by `check_value`.

    A store without this attribute must preserve arbitrary bytes exactly.
    """

    text_only: Literal[True]


@runtime_checkable
class Limited(Protocol):
    """Has size or naming limits, and rejects a secret that exceeds them before changing anything.

    Attributes:
        longest_value: the maximum size in bytes. A longer value raises `TooLongError`.
        shares_places: whether two secrets collide if their ``service/name`` differs only in case or in the position
            of the slash. While one of them exists, every operation on the other raises `ConflictError`.
    """

    longest_value: int
    shares_places: bool


@runtime_checkable
class Revises(Protocol):
    """Supports compare-and-swap: reports each secret's revision without reading its value, and writes conditionally."""

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        """Return the current revision of each secret in a service. A revision must change whenever the value does,
        even if the secret was deleted and created again.

        Raises an error instead of returning an incomplete result.
        """
        ...

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """Write or delete a secret if it is still at ``revision``. A revision of ``None`` means "does not exist".

        Returns:
            The new revision, at which the secret holds this value.

        Raises:
            ConflictError: the revision has changed; nothing was changed.
        """
        ...


@runtime_checkable
class RevisesMany(Protocol):
    """Is `Revises`, and keeps all secrets in one file. Every read and write processes the whole file, so callers
    combine as many as they can.
    """

    def revise_many(
        self, service: str, changes: Mapping[str, tuple[Secret | None, str | None]], terms: Terms
    ) -> Flow[dict[str, str | None]]:
        """Like `Revises.revise`, for a value and a revision per name. Either all changes are made, or none.

        Raises:
            ConflictError, CorruptError: its ``name`` is set if one secret is the cause.
        """
        ...


def revised(store: str, ref: Ref) -> ConflictError:
    """Return the error that `Revises.revise` raises when the revision has changed."""
    return ConflictError(
        "the secret was changed by another process", hint="try again", store=store, service=ref.service, name=ref.name
    )


@runtime_checkable
class KnowsOwners(Protocol):
    """Can record which tool manages a secret, so that tools do not overwrite each other's changes."""

    def owners(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        """Return the owner of each secret in a service, omitting secrets that have none."""
        ...

    def own(self, ref: Ref, owner: str, terms: Terms) -> Flow[None]:
        """Set the owner of a secret, which does not have to exist yet."""
        ...


@runtime_checkable
class KnowsRights(Protocol):
    """Can check the user's permissions on a secret in advance."""

    def refused(self, service: str, names: Sequence[str], terms: Terms, *, deletes: bool) -> Flow[set[str]]:
        """Return the names that the user may not write (or delete, with ``deletes``). Empty if this is unknown."""
        ...


type Stamp = int | tuple[int, ...]
"""An opaque token for the state of a store. It is only compared for equality."""


class Stamps(Protocol):
    """Tracks the state of a store: two equal stamps mean that nothing changed in between.

    Attributes:
        stamp: takes a new value after every change, and never repeats one, even from an earlier `Stamps` of the
            same store. It is ``None`` while the store cannot report changes.
    """

    @property
    def stamp(self) -> Stamp | None: ...

    def close(self) -> None: ...


@runtime_checkable
class Coherent(Protocol):
    """Can detect changes cheaply enough for its values to be cached until the next change."""

    def stamps(self, terms: Terms) -> Flow[Stamps | None]:
        """Start tracking changes. Returns ``None`` if this store cannot report them reliably."""
        ...


class Watch(Protocol):
    """An active subscription to a store's changes."""

    def next(self) -> Flow[Change]:
        """Wait for the next change, with no timeout.

        Raises:
            UnavailableError: the watch was closed before or during the wait.
        """
        ...

    def close(self) -> None:
        """Close the subscription. Safe to call from any thread."""
        ...


@runtime_checkable
class Watches(Protocol):
    """Can report changes made by other processes."""

    def watch(self, service: str | None, terms: Terms) -> Flow[Watch]: ...


@runtime_checkable
class KeepsVersions(Protocol):
    """Keeps previous versions of a secret."""

    def versions(self, ref: Ref, terms: Terms) -> Flow[list[Version]]:
        """Return the stored versions, oldest first, or an empty list if the secret does not exist."""
        ...

    def get_version(self, ref: Ref, number: int, terms: Terms) -> Flow[Secret | None]: ...

    def restore(self, ref: Ref, number: int, terms: Terms) -> Flow[None]:
        """Store a previous version's value as a new, current version. The expiry date is unchanged.

        Raises:
            NotFoundError: the version does not exist, or is no longer kept.
        """
        ...


@runtime_checkable
class TakesHistory(Protocol):
    """Can transfer previous versions to a secret that was copied or renamed from another one."""

    def inherit(self, ref: Ref, former: Sequence[Former], since: datetime.datetime | None, terms: Terms) -> Flow[None]:
        """Atomically insert versions before the current one, dropping the oldest if there are too many.

        Args:
            former: the versions to insert, oldest first.
            since: when the original secret got its current value. Ignored by stores that set timestamps themselves.
        """
        ...


class Former(NamedTuple):
    """A previous value of a secret, and when it was written, if known."""

    value: Secret
    written: datetime.datetime | None


def drop_excess_repeats(former: Sequence[Former], present: Former) -> Sequence[Former]:
    """If there are more previous versions than every store keeps, leave out those that equal the next version."""
    if len(former) < VERSIONS_KEPT:
        return former
    return [version for version, successor in pairwise((*former, present)) if version.value != successor.value]


type PreviousVersionRows = list[tuple[str, Version, Secret | None]]


@runtime_checkable
class HasFormer(Protocol):
    """Can read the previous versions of many secrets in bulk: by name, oldest first, ``None`` if unreadable."""

    def former(self, service: str, names: Sequence[str], terms: Terms) -> Flow[PreviousVersionRows]: ...


@runtime_checkable
class KeepsDeleted(Protocol):
    """Implements `delete` as a soft delete, and can also remove a secret permanently."""

    def purge(self, ref: Ref, terms: Terms) -> Flow[None]:
        """Permanently remove a secret and all its versions, even if it is already soft-deleted."""
        ...


def no_version(store: str, ref: Ref, number: int) -> NotFoundError:
    """Return the error that `KeepsVersions.restore` raises when a version is not found."""
    return NotFoundError(
        f"version {number} not found",
        hint=f"run `fw secret history {format_ref_arguments(ref)}` to see the available versions",
        store=store,
        service=ref.service,
        name=ref.name,
    )


@runtime_checkable
class KnowsWriters(Protocol):
    """Can list, read and delete entries stored by other libraries, but never writes in their formats."""

    def list_foreign(self, service: str | None, terms: Terms) -> Flow[list[Foreign]]:
        """List other libraries' entries in one service or in all. FactoryWager's and Bun's are excluded."""
        ...

    def get_foreign(self, wanted: Foreign, terms: Terms) -> Flow[Secret | None]:
        """Return the value converted to UTF-8, or ``None`` if the entry no longer exists.

        Raises:
            CorruptError: the value is not in the format that the library uses.
        """
        ...

    def delete_foreign(self, wanted: Foreign, terms: Terms) -> Flow[bool]: ...


class Diagnosis(NamedTuple):
    """One result that `fw doctor` reports for a store.

    Attributes:
        state: ``ok``, ``note`` (worth knowing), ``problem`` (something will not work).
        what, detail: a short label for the check, such as ``key mode``, and its result.
        hint, damaged: the suggested fix for a note or a problem, and whether stored data is unreadable.
    """

    state: Literal["ok", "note", "problem"]
    what: str
    detail: str
    hint: str | None = None
    damaged: bool = False


@runtime_checkable
class Diagnoses(Protocol):
    """Can run health checks. Returns problems instead of raising them, and changes nothing."""

    def examine(self, terms: Terms) -> Flow[list[Diagnosis]]: ...
