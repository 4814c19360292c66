"""`Journal`: the plan of a run, written down before the run begins, and its progress.

It holds no value: a value or a file appears in it as a fingerprint.  `Moving` finds its files after the home directory
has got a different path.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Mapping, Sequence
from enum import StrEnum
from typing import Any, Final, Generic, NamedTuple, TypeVar

from ..model import Secret
from ..model.home import user_home
from ..model.stored_format import StoredFormat

Item = TypeVar("Item")

FORMAT: Final = StoredFormat("the run journal", 1)


class Stage(StrEnum):
    """The progress of a run.  An item may have stages of its own, known only to the capability that defines it."""

    ACTING = "acting"  # `resume` continues
    DONE = "done"
    UNDOING = "undoing"  # `resume` continues undoing


class Journal(NamedTuple, Generic[Item]):
    """One run.

    Attributes:
        identity: unique; journals sort by the time at which they began.
        begun: seconds since 1970.
        undo_until: when the run's copies may be swept, in seconds since 1970.
        items: what the run changes, as its `Room` defines them: files, rotated logins.
    """

    identity: str
    begun: int
    undo_until: int
    stage: Stage
    items: tuple[Item, ...]

    @property
    def unfinished(self) -> bool:
        """Whether the run was interrupted, unless it is going on."""
        return self.stage is not Stage.DONE


class Codec(NamedTuple, Generic[Item]):
    """The JSON form of one ledger's items.

    Attributes:
        form: the items' format; its number rises whenever an earlier version could not read them any more.
        encode: an item as JSON values.
        decode: the item again, of values in the latest form.
        upgrades: convert an item's JSON values to the next form, the first from form 1 to 2.
    """

    form: StoredFormat
    encode: Callable[[Item], Mapping[str, Any]]
    decode: Callable[[dict[str, Any]], Item]
    upgrades: Sequence[Callable[[dict[str, Any]], dict[str, Any]]] = ()

    def read(self, document: dict[str, Any], found: Any) -> Item:
        """The item in JSON values of any form that there was.

        Args:
            found: the number that was written with them, or ``None``.

        Raises:
            UnavailableError: a later version wrote them.
        """
        for upgrade in self.upgrades[self.form.checked(found) - 1 :]:
            document = upgrade(document)
        return self.decode(document)


def opened(items: Sequence[Item], begun: int, seconds: int) -> Journal[Item]:
    """The journal of a run that begins now.

    Args:
        begun: seconds since 1970.
        seconds: how long the run can be undone.
    """
    identity = f"{time.time_ns():020d}-{os.urandom(4).hex()}"
    return Journal(identity, begun, begun + seconds, Stage.ACTING, tuple(items))


def encoded(journal: Journal[Item], codec: Codec[Item]) -> bytes:
    """The journal as bytes."""
    from json import dumps

    document = journal._asdict() | {
        "version": [FORMAT.number, codec.form.number],
        "items": [codec.encode(item) for item in journal.items],
    }
    return dumps(document).encode()


def decoded(raw: bytes, codec: Codec[Item]) -> Journal[Item]:
    """The journal that `encoded` wrote, in this version or an earlier one.

    Raises:
        UnavailableError: a later version wrote it.
    """
    from json import loads

    document: dict[str, Any] = loads(raw)
    own, items, *_ = document.pop("version", (None, None))
    FORMAT.checked(own)
    return Journal(
        **document
        | {"stage": Stage(document["stage"]), "items": tuple(codec.read(item, items) for item in document["items"])}
    )


def encoded_item(item: Item, codec: Codec[Item]) -> bytes:
    """An item that has advanced, as bytes.  It has its own number, because its journal may be of an earlier form."""
    from json import dumps

    document, number = codec.encode(item), codec.form.number
    return dumps(document if number == 1 else [number, document]).encode()


def decoded_item(raw: bytes, codec: Codec[Item]) -> Item:
    """The item that `encoded_item` wrote; raises what `decoded` raises."""
    from json import loads

    said = loads(raw)
    number, document = said if isinstance(said, list) else (None, said)
    return codec.read(document, number)


# --- paths ------------------------------------------------------------------------------------

HOME_NAME: Final = "home"
"""The name under which a journal keeps the user's home directory."""


class Moving(NamedTuple):
    """Finds a user's files again after the home directory has got a different path: on a new machine, under a new name.

    Journals have absolute paths, which earlier versions read too.  Beside each journal lies the home's path then.

    Attributes:
        before, now: the home directory when a path was written down, and the present one.
    """

    before: str
    now: str

    def __call__(self, path: str) -> str:
        """The path of the same file today.

        The old home may still exist, as another user's.  But ``HOME`` may also have a different value for the moment:
        so a file that exists only in the old home is meant.
        """
        own = f"{self.before}{os.sep}"
        if self.before == self.now or not path.startswith(own):
            return path
        moved = f"{self.now}{os.sep}{path.removeprefix(own)}"
        return path if os.path.lexists(path) and not os.path.lexists(moved) else moved

    @classmethod
    def since(cls, kept: Secret | None) -> Moving:
        """From the home that a journal has kept; earlier versions kept none."""
        home = _home()
        if kept is None:
            return cls(home, home)
        with kept.lease() as view:
            return cls(os.fsdecode(bytes(view)), home)


def present_home() -> Secret:
    """The home directory, to be kept."""
    return Secret(os.fsencode(_home()))


def _home() -> str:
    home = user_home()
    return "" if home is None else os.path.realpath(home)
