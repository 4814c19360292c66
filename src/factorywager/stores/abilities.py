"""Abilities of stores beyond get, set and delete: small protocols, each of which a store has or lacks.

Every method is a flow, and fails as ``store.py`` defines.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Literal, Protocol, TypeAlias, runtime_checkable

from ..errors import ConflictError, NotFoundError, StoreError
from ..flow import Flow
from ..model import Ref, Secret
from ..model.info import Change, Foreign, Info, Version
from ..model.named_tuple import NamedTuple
from ..model.ref import typed
from .store import Options, Terms

if TYPE_CHECKING:
    from datetime import datetime


@runtime_checkable
class Reachable(Protocol):
    """A store that may not be there, and can find out without a prompt."""

    def reach(self, terms: Terms) -> Flow[str]:
        """Check that the store answers, without a prompt.

        Returns:
            Text for a sentence, such as "a secret service answers".

        Raises:
            UnavailableError: the store is not there; with ``absent`` false, it is there and does not serve now.
        """
        ...


@runtime_checkable
class Remote(Protocol):
    """Has its entries on a server, which may be out of reach.

    .. versionadded:: 1.4
    """

    def where(self) -> str | None:
        """A string that identifies this location; ``None`` if only the server knows it.

        It is found without a question to the user or the server, and contains nothing secret.
        """
        ...


@runtime_checkable
class Lists(Protocol):
    """Can list what it holds, from the store itself and not from a list of known names."""

    def list(self, service: str | None, terms: Terms) -> Flow[list[Info]]: ...


@runtime_checkable
class ReadsMany(Protocol):
    """Can read a whole service in fewer steps than one by one; names that are absent are left out.

    A `Several` also reports the entries that exist and cannot be read; an error raised concerns all of them.
    """

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]: ...


@runtime_checkable
class WritesMany(Protocol):
    """Can write several entries of a service as one change: all of them, or none."""

    def set_many(self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options) -> Flow[None]: ...


@runtime_checkable
class WritesEach(Protocol):
    """Can write several entries at a time, each for itself: some may be stored when others are not."""

    def set_each(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[dict[str, StoreError | None]]:
        """The result for each name: ``None`` if the store has acknowledged the entry, else its error."""
        ...


@runtime_checkable
class Probes(Protocol):
    """Can find out whether an entry exists without reading its value."""

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]: ...


@runtime_checkable
class Creates(Protocol):
    """Can write an entry only if it is absent, as one step; returns whether it did."""

    def create(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[bool]: ...


@runtime_checkable
class CreatesMany(Protocol):
    """Can write those of several entries that are absent, as one change; returns the names of those that were there."""

    def create_many(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Sequence[str]]: ...


@runtime_checkable
class DeletesMany(Protocol):
    """Can delete several entries of a service in fewer steps than one by one; absent names are not an error.

    As one change if the store's `set_many` is one; else the other entries are gone when one cannot be deleted.

    .. versionadded:: 1.4
    """

    def delete_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[None]: ...


@runtime_checkable
class Lasting(Protocol):
    """Keeps its entries after the process has ended."""

    lasting: bool


@runtime_checkable
class KeepsExpiry(Protocol):
    """Keeps ``Options.expires`` with an entry, and reports it in ``Secret.expires``."""

    keeps_expiry: bool


@runtime_checkable
class TextOnly(Protocol):
    """Cannot keep bytes that are not UTF-8 text, so they are refused (`check_value`).

    A store without this ability keeps every byte exactly.

    .. versionadded:: 1.4
    """

    text_only: Literal[True]


@runtime_checkable
class Limited(Protocol):
    """Cannot hold every entry, and refuses what it cannot hold before it changes anything.

    Attributes:
        longest_value: bytes; a longer value is a `TooLongError`.
        shares_places: whether two entries have one place when ``service/name`` differs in capitals only, or in where
            the slash stands; while the one is there, every verb on the other is a `ConflictError`.
    """

    longest_value: int
    shares_places: bool


@runtime_checkable
class Revises(Protocol):
    """Can tell each state of an entry from every other without its value, and change an entry only from a known state.

    .. versionadded:: 1.4
    """

    def revisions(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        """A text for the present state of each entry of a service, which differs whenever the value does, also if the
        entry was deleted in between.

        Fails as a whole if it cannot see all of them.
        """
        ...

    def revise(self, ref: Ref, value: Secret | None, revision: str | None, terms: Terms) -> Flow[str | None]:
        """Write a value, or delete the entry, if its state is still ``revision`` (``None``: it is absent).

        Returns:
            The state after that, in which the entry holds this value.

        Raises:
            ConflictError: its state is different; nothing was changed.
        """
        ...


def revised(store: str, ref: Ref) -> ConflictError:
    """The error of `Revises.revise` for an entry whose state is different.

    .. versionadded:: 1.4
    """
    return ConflictError(
        "the secret was changed by another process", hint="try again", store=store, service=ref.service, name=ref.name
    )


@runtime_checkable
class KnowsOwners(Protocol):
    """Keeps a mark of the program in charge with an entry, so that programs do not undo each other's work.

    .. versionadded:: 1.4
    """

    def owners(self, service: str, terms: Terms) -> Flow[dict[str, str]]:
        """The marks of a service's entries; those without one are not in it."""
        ...

    def own(self, ref: Ref, owner: str, terms: Terms) -> Flow[None]:
        """Mark an entry, which may not be there yet."""
        ...


@runtime_checkable
class KnowsRights(Protocol):
    """Can find out what users may do with an entry before they do it.

    .. versionadded:: 1.4
    """

    def refused(self, service: str, names: Sequence[str], terms: Terms, *, deletes: bool) -> Flow[set[str]]:
        """The entries that the user may not write, or not delete; none if the store does not report that."""
        ...


Stamp: TypeAlias = int | tuple[int, ...]
"""The state of a store, as a value that is compared and never read."""


class Stamps(Protocol):
    """Stamps a store's state, so that two equal stamps mean: nothing has changed in between.

    Attributes:
        stamp: differs after every change to the store from every stamp before it, also from those of an earlier
            `Stamps` of the same store; ``None`` while the store cannot report changes.
    """

    @property
    def stamp(self) -> Stamp | None: ...

    def close(self) -> None: ...


@runtime_checkable
class Coherent(Protocol):
    """Reports changes so cheaply that a cache may keep values between them."""

    def stamps(self, terms: Terms) -> Flow[Stamps | None]:
        """Stamps from now on; ``None`` if this store does not reliably report its changes."""
        ...


class Watch(Protocol):
    """A running subscription."""

    def next(self) -> Flow[Change]:
        """The next change, however long that takes.

        Raises:
            UnavailableError: the watch was closed, also while this waits.
        """
        ...

    def close(self) -> None:
        """End the subscription; any thread may call this."""
        ...


@runtime_checkable
class Watches(Protocol):
    """Can report changes that others make."""

    def watch(self, service: str | None, terms: Terms) -> Flow[Watch]: ...


@runtime_checkable
class KeepsVersions(Protocol):
    """Keeps earlier values of an entry."""

    def versions(self, ref: Ref, terms: Terms) -> Flow[list[Version]]:
        """The versions that it keeps, the oldest first; an empty list if there is no such entry."""
        ...

    def get_version(self, ref: Ref, number: int, terms: Terms) -> Flow[Secret | None]: ...

    def restore(self, ref: Ref, number: int, terms: Terms) -> Flow[None]:
        """Make an earlier value the current one again, as a new version; the expiry date stays.

        Raises:
            NotFoundError: there is no such version (any more).
        """
        ...


@runtime_checkable
class TakesHistory(Protocol):
    """Can give an entry the history of another one, whose value it has.

    .. versionadded:: 1.4
    """

    def inherit(self, ref: Ref, former: Sequence[Former], since: datetime | None, terms: Terms) -> Flow[None]:
        """Put values before the present one, as one change.  The oldest go if there are too many.

        Args:
            former: the oldest first.
            since: since when the other entry had the present value; a store that dates its entries itself ignores it.
        """
        ...


class Former(NamedTuple):
    """A value that an entry had, and when it was written, if that is known."""

    value: Secret
    written: datetime | None


Formers: TypeAlias = list[tuple[str, Version, Secret | None]]


@runtime_checkable
class HasFormer(Protocol):
    """Has the earlier values of many entries at hand: by name, the oldest first; ``None`` for an unreadable one.

    .. versionadded:: 1.4
    """

    def former(self, service: str, names: Sequence[str], terms: Terms) -> Flow[Formers]: ...


@runtime_checkable
class KeepsDeleted(Protocol):
    """Keeps what `delete` has removed, and can remove an entry for good.

    .. versionadded:: 1.4
    """

    def purge(self, ref: Ref, terms: Terms) -> Flow[None]:
        """Remove an entry, which may be deleted already, with every value that it had."""
        ...


def no_version(store: str, ref: Ref, number: int) -> NotFoundError:
    """The error of `KeepsVersions.restore` for a version that is not there.

    .. versionadded:: 1.4
    """
    return NotFoundError(
        f"version {number} not found",
        hint=f"run `fw history {typed(ref)}` to see the available versions",
        store=store,
        service=ref.service,
        name=ref.name,
    )


@runtime_checkable
class KnowsWriters(Protocol):
    """Recognizes what other programs wrote in it; reads and removes it, and never writes as they do."""

    def list_foreign(self, service: str | None, terms: Terms) -> Flow[list[Foreign]]:
        """Entries in other writers' forms, of one service or of all; ours and Bun's are not among them."""
        ...

    def get_foreign(self, wanted: Foreign, terms: Terms) -> Flow[Secret | None]:
        """The value as UTF-8, whatever encoding its writer uses; ``None`` if the entry is gone.

        Raises:
            CorruptError: the value is not what that writer writes.
        """
        ...

    def delete_foreign(self, wanted: Foreign, terms: Terms) -> Flow[bool]: ...


class Diagnosis(NamedTuple):
    """One finding of `factorywager doctor` about a store.

    Attributes:
        state: ``ok``, ``note`` (worth knowing), ``problem`` (something will not work).
        what, detail: the thing looked at, in a word or two (``key mode``), and what was seen.
        hint, damaged: what to do about notes and problems; whether something stored cannot be read.
    """

    state: Literal["ok", "note", "problem"]
    what: str
    detail: str
    hint: str | None = None
    damaged: bool = False


@runtime_checkable
class Diagnoses(Protocol):
    """Can examine itself; never raises for what it finds, and changes nothing."""

    def examine(self, terms: Terms) -> Flow[list[Diagnosis]]: ...
